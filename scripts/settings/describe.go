package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
)

// Describe returns the meaning and the default of a setting.
func (t *table) Describe(language string, s *setting) string {
	label := " Default:" + keepTogether
	switch language {
	case "api":
		label = " The default is "
	case "java": // its formatter decides where lines end
		label = " Default: "
	}
	return t.Meaning(language, s) + label + s.DefaultIn(language) + "."
}

// Meaning returns the description of a setting with its range and its restrictions.
func (t *table) Meaning(language string, s *setting) string {
	text := s.Doc
	for _, languages := range slices.Sorted(maps.Keys(s.Notes)) {
		if slices.Contains(strings.Fields(languages), language) {
			text += " " + s.Notes[languages]
		}
	}
	if s.IsNumber() {
		text += " From " + humanize.Comma(max(s.Min, s.Least)) + " to " + s.withUnit(s.Max) + "."
	}
	if s.Zero != "" {
		text += " The value 0 means " + s.Zero + "."
	}
	text += map[string]string{
		"create": " This setting can never change.", "update": " Only an update takes it.",
	}[s.Only]
	return t.translate(language, text)
}

var (
	backquoted   = regexp.MustCompile("`[^`]+`")
	libraryWords = strings.NewReplacer(
		" message", " job", "Messages ", "Jobs ", " body", " payload", " consumers", " workers")
)

// translate gives a text the names, the markup and the terms of a language.
func (t *table) translate(language, text string) string {
	if language != "api" && language != "go" {
		text = libraryWords.Replace(text)
	}
	return backquoted.ReplaceAllStringFunc(text, func(code string) string {
		code, javaTag := strings.Trim(code, "`"), "{@code "
		if s := t.All.Named(code); s != nil {
			code, javaTag = s.NameIn(language), "{@link #"
		}
		switch language {
		case "go":
			return code
		case "java":
			return javaTag + code + "}"
		}
		return "`" + code + "`"
	})
}

func (s *setting) DefaultIn(language string) string {
	switch {
	case s.Library != 0 && language != "api":
		return s.withUnit(s.Library)
	case s.IsNumber():
		return s.withUnit(s.Default)
	case s.Type != "switch":
		return "none"
	case language == "python":
		return "False"
	}
	return "false"
}

// withUnit returns a text such as "1,024 bytes" or "43,200 seconds (12 hours)".
func (s *setting) withUnit(n int64) string {
	if n == 0 || s.Type == "number" {
		return humanize.Comma(n)
	}
	text := counted(n, s.Type)
	units := []string{"years", "days", "hours", "minutes"}
	for i, seconds := range []int64{365 * 86_400, 86_400, 3_600, 60} {
		if s.Type == "seconds" && n%seconds == 0 {
			return fmt.Sprintf("%s (%s)", text, counted(n/seconds, units[i]))
		}
	}
	return text
}

func counted(n int64, plural string) string {
	if n == 1 {
		return "1 " + strings.TrimSuffix(plural, "s")
	}
	return humanize.Comma(n) + " " + plural
}
