package main

import (
	"cmp"
	_ "embed" // for settings.yaml
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

//go:embed settings.yaml
var tableText []byte

// table is the content of settings.yaml, and the data of each template.
type table struct {
	Sections []struct { // the layout of the form in the console
		Title string
		Names []string
	}
	All settings `yaml:"settings"`
}

// Settings returns the settings that users can give.
func (t *table) Settings() settings {
	return t.All.where(func(s *setting) bool { return !s.Retired })
}

type setting struct {
	Name  string // as in the HTTP API
	Value `yaml:"value"`

	// Doc is the description for the libraries, OpenAPI and the reference. Write the names of
	// other settings in backquotes. The generator adds the range and the default.
	Doc     string
	Zero    string            // completes the sentence "0 means ..."
	Notes   map[string]string // more sentences, for the languages that the key lists
	Guide   string            // the page in docs to which the reference links
	Schema  string            // the name in OpenAPI, if it differs from the name in Go
	Example string            // the JSON in examples of responses, if it differs from the default

	Flag              string // the help of the flag and of apply; can use MIN, MAX and DEFAULT
	Label, Unit, Hint string // the row in the console
}

// Value says what a setting accepts, and when.
type Value struct {
	Type              string // a key of types
	Min, Max, Default int64
	Library           int64  // documents the default of a queue that a library creates, if it differs
	Least             int64  // documents the smallest value besides 0, which handlers check
	Implied           bool   // queues from before the setting store its default as 0, so that can never change
	Only              string // "create" or "update", if only that request takes the setting
	Long              bool   // Java takes a long instead of an int
	Retired           bool   // only nodes know it, because the previous release's Go library can send it
}

func (v Value) IsNumber() bool { return types[v.Type]["api"] == "integer" }
func (v Value) IsCollection() bool {
	return slices.Contains([]string{"array", "object"}, types[v.Type]["api"])
}

func parseTable(text []byte) (*table, error) {
	var t table
	if err := yaml.UnmarshalWithOptions(text, &t, yaml.Strict()); err != nil {
		return nil, err
	}
	for _, s := range t.All {
		if err := t.check(s); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		s.Schema = cmp.Or(s.Schema, s.NameIn("go"))
		s.Example = cmp.Or(s.Example, emptyJSON[s.TypeIn("api")], fmt.Sprint(s.Default))
		if s.Type == "seconds" || s.Type == "bytes" {
			s.Unit = s.Type
		}
	}
	return &t, nil
}

func (t *table) check(s *setting) error {
	switch {
	case types[s.Type] == nil || s.Doc == "":
		return errors.New("give it a doc, and one of the types in language.go")
	case (s.Type == "bytes") != strings.HasSuffix(s.Name, "_bytes"):
		return errors.New("the type bytes and a name that ends in _bytes need each other")
	case s.IsNumber() && (s.Max == 0 || s.Default < s.Min || s.Default > s.Max):
		return errors.New("give it a max, and a default from min to max")
	case s.Max > math.MaxInt32 && !s.Long:
		return errors.New("the max does not fit into Java's int, so set long")
	case s.Implied && s.Min == 0:
		return errors.New("a stored 0 means the default, so min must be at least 1")
	case !slices.Contains([]string{"", "create", "update"}, s.Only):
		return errors.New("only must be create or update")
	}
	return nil
}
