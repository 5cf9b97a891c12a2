package main

import "strings"

// types has the spelling of each type in each language. The language "api" stands for OpenAPI and
// the reference. The template for "java" has its own types.
var types = map[string]map[string]string{
	"number":  spelled("integer", "int64", "int", "number"),
	"bytes":   spelled("integer", "int64", "int", "number"),
	"seconds": spelled("integer", "int64", "int | timedelta", "number"),
	"switch":  spelled("boolean", "bool", "bool", "boolean"),
	"text":    spelled("string", "string", "str", "string"),
	"queue":   spelled("string", "string", "str | Named", "string"),
	"queues":  spelled("array", "[]string", "Sequence[str | Named]", "string[]"),
	"names":   spelled("array", "[]string", "Sequence[str]", "string[]"),
	"labels":  spelled("object", "map[string]string", "dict[str, str]", "Record<string, string>"),
}

var emptyJSON = map[string]string{"boolean": "false", "string": `""`, "array": "[]", "object": "{}"}

func spelled(api, golang, python, typescript string) map[string]string {
	return map[string]string{"api": api, "go": golang, "python": python, "typescript": typescript}
}

func (s *setting) TypeIn(language string) string { return types[s.Type][language] }

func (s *setting) NameIn(language string) string {
	if language == "api" || language == "python" {
		return s.Name
	}
	words := strings.Split(s.Name, "_")
	for i, word := range words {
		if language == "go" && (word == "fifo" || word == "sqs") {
			words[i] = strings.ToUpper(word)
		} else if language == "go" || i > 0 {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

const (
	columns      = 100
	keepTogether = "\x00" // a space at which wrap does not end a line
)

// List repeats a pattern with the NAME and the EXAMPLE of each setting, as input for wrap.
func (all settings) List(pattern string) string {
	var items []string
	for _, s := range all {
		item := strings.NewReplacer("NAME", s.Name, "EXAMPLE", s.Example).Replace(pattern)
		items = append(items, strings.ReplaceAll(item, " ", keepTogether))
	}
	return strings.Join(items, ", ")
}

// wrap fills lines that begin with a prefix.
func wrap(prefix, text string) string {
	var lines []string
	for word := range strings.FieldsSeq(text) {
		if last := len(lines) - 1; last >= 0 && len(lines[last]+" "+word) <= columns {
			lines[last] += " " + word
		} else {
			lines = append(lines, prefix+word)
		}
	}
	return strings.ReplaceAll(strings.Join(lines, "\n"), keepTogether, " ")
}

// docComment returns the comment of a member in the layout of google-java-format.
func docComment(text string) string {
	if line := "  /** " + text + " */"; len(line) <= columns {
		return wrap("  ", line)
	}
	return "  /**\n" + wrap("   * ", text) + "\n   */"
}
