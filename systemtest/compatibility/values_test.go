//go:build system

package compatibility

import (
	"encoding/json"
	"path"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

const chart = "deploy/helm/fastqueue"

func TestSystemQuickHelmValues(t *testing.T) {
	t.Parallel()
	defaults := func(t *testing.T, text string) facts {
		var values map[string]any
		must(t, yaml.Unmarshal([]byte(text), &values))
		f := facts{}
		f.addJSON("default ", values)
		return f.requireSome(t, 50)
	}
	released := defaults(t, recordedFile(t, chart+"/values.yaml"))
	lost := released.without(defaults(t, readFile(t, tree, chart, "values.yaml")))
	reportLost(t, append(lost, lostInSchema(t, chart+"/values.schema.json")...))
}

func TestSystemQuickFilesOfApply(t *testing.T) {
	t.Parallel()
	reportLost(t, lostInSchema(t, "docs/apply.schema.json"))
}

// lostInSchema returns why today's JSON Schema may reject a file that the release accepts. It cannot
// tell whether another pattern or limit is wider, so such a change needs an entry in intendedBreaks.
func lostInSchema(t *testing.T, file string) []string {
	released, today := readSchema(t, recordedFile(t, file)), readSchema(t, readFile(t, tree, file))
	lost := released.offers.requireSome(t, 100).without(today.offers)
	for _, rule := range today.rules.without(released.rules) {
		if value, _, _ := strings.Cut(rule, " "); released.offers[value] {
			lost = append(lost, rule+", which is new")
		}
	}
	return lost
}

// valueSchema describes a JSON Schema. Each fact begins with the path of a value.
type valueSchema struct {
	offers, rules facts
	definitions   map[string]any
}

func readSchema(t *testing.T, text string) *valueSchema {
	var root map[string]any
	must(t, json.Unmarshal([]byte(text), &root))
	s := &valueSchema{offers: facts{}, rules: facts{}}
	s.definitions, _ = root["definitions"].(map[string]any)
	s.add("$", root)
	return s
}

func (s *valueSchema) add(at string, schema any) {
	keywords, ok := schema.(map[string]any)
	if !ok { // false: there is no such value
		return
	}
	s.offers[at] = true
	for keyword, value := range keywords {
		items, isList := value.([]any)
		if !isList {
			items = []any{value}
		}
		for _, item := range items {
			s.addKeyword(at, keyword, item)
		}
	}
}

func (s *valueSchema) addKeyword(at, keyword string, value any) {
	switch keyword {
	case "$schema", "title", "description", "doNotSuggest", "definitions":
	case "$ref":
		s.add(at, s.definitions[path.Base(value.(string))])
	case "properties", "patternProperties":
		for name, property := range value.(map[string]any) {
			s.add(at+"."+name, property)
		}
	case "items", "additionalProperties":
		s.rules.add("%s restricts its %s", at, keyword)
		s.add(at+".*", value)
	case "anyOf", "oneOf":
		s.add(at, value)
	case "default":
		s.offers.add("%s has the default %v", at, value)
	case "type", "enum":
		s.rules.add("%s has the rule %s", at, keyword)
		s.offers.add("%s can be %v", at, value)
	default:
		s.rules.add("%s has the rule %s %v", at, keyword, value)
	}
}
