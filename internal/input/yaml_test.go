package input

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// lastValue returns the line and the text of the last value in a file.
func lastValue(content string) (string, error) {
	documents, wrong := YAML([]byte(content), 1)
	if wrong != nil {
		return "", wrong
	}
	n := documents[len(documents)-1]
	for len(n.Content) > 0 {
		n = n.Content[len(n.Content)-1]
	}
	return fmt.Sprintf("%d:%s", n.Line, n.Value), nil
}

func TestYAMLAsEditorsSaveIt(t *testing.T) {
	for _, text := range []string{"a:\n  - süß 🎉\n", "{\"a\": [\n\"süß \\ud83c\\udf89\"]}\n"} {
		expect(t, lastValue, allGive("2:süß 🎉", append(savedForms(text), strings.ReplaceAll(text, "\n", "\r"))...), nil)
	}
}

func TestYAMLKeepsItsValues(t *testing.T) {
	expect(t, lastValue, map[string]string{
		`{"a": "a\/b \ud83c\udf89\uD83C\uDF89 \u003c"}`:           "1:a/b 🎉🎉 <",
		`{"a": "\\/ \\\/ \\ud83c\\udf89"}`:                        `1:\/ \/ \ud83c\udf89`,
		"\t{\n\t\n\t\"a\" : \"a \u2028 b\u0085c\x7f\uffff\"}\n\t": "3:a \u2028 b\u0085c\x7f\uffff",
		`{"a": 1.50}`:                                     "1:1.50",
		`{"<<": "null"}`:                                  "1:null",
		`a: "a\/b \U0001F389"`:                            "1:a/b 🎉",
		`a: '{"a": "\/\ud83c\udf89"}'`:                    `1:{"a": "\/\ud83c\udf89"}`,
		"a: |\n  b\n  \t\n  \t# c\n":                      "1:b\n\t\n\t# c\n",
		"a: [http://b:1/?c=d]":                            "1:http://b:1/?c=d",
		"a: [b:1, 007]":                                   "1:007",
		"a:\tb\t# c\n":                                    "1:b",
		"\t\n\t# a\na: b\n\t\n \t # c\nd: e\n\t":          "6:e",
		"---\n# a\n---\na: b\n...\n":                      "4:b",
		"a: b\n...\nc: d":                                 "3:d",
		"a: &a b\nc: *a":                                  "2:b",
		"a: &a {b: 1, c: 2}\nd: {<<: [{b: 3}, *a], c: 4}": "2:4",
		"a: &a {b: 1, c: 2}\nd: {c: 4, <<: [{b: 3}, *a]}": "2:3",
	}, map[string]string{
		`{"a": "\ud83c"}`:                            "line 1: the next text has half of a surrogate pair",
		"a: b\nc: \"\\ud83c\\udf89\"":                "line 2: this is not YAML: found invalid Unicode character escape code; write an emoji",
		"{\"a\": 1,\n\"a\": 2}":                      `line 2: "a" is given twice, first in line 1`,
		"// c\n{\"a\":[]}":                           "begin a comment with #",
		"{\"a\": [] // c\n}":                         "line 1: this is not JSON: invalid character '/'",
		"{\n\"a\": 1,\n}\n{\"b\": 2}":                "line 3: this is not JSON",
		"{\"a\": \"\\ud83c\\udf89\",\n\t\"b\": NaN}": "line 2: this is not JSON: invalid character 'N'",
		"%YAML 1.2\n---\na: b":                       "line 1: this is not YAML: found incompatible YAML document; remove the line",
		"a: b\n# caf\xe9":                            "line 2: the line is not UTF-8",
		"a: b\n\nc: \x1b":                            "line 3: this is not YAML: control characters",
		"a: b\nc: 'd\n\ne: f\n":                      "line 2: this is not YAML",
		"a: b\nc\n\nd: e\n":                          "line 2: this is not YAML",
		"a:\u00a0b":                                  `line 1: use lines of the form "name: value"; replace the no-break space`,
		"a: {<<: b}":                                 "line 1: the value of << must",
	})
}

func TestYAMLRefusesLargeFilesWithLittleMemory(t *testing.T) {
	aliases := "a0: &a0 {a: b}\n"
	for i := 1; i < 80; i++ {
		aliases += fmt.Sprintf("a%d: &a%[1]d {<<: *a%d, b: *a%[2]d, c: *a%[2]d}\n", i, i-1)
	}
	for _, c := range [][2]string{
		{"a: " + strings.Repeat("[", 100_000) + strings.Repeat("]", 100_000), "depth of 100"},
		{strings.Repeat("[", 100_000) + strings.Repeat("]", 100_000), "depth of 100"},
		{strings.Repeat("- ", 100_000), "depth of 100"},
		{strings.Repeat("a: b\n", 200_000), "lines and entries"},
		{"a: [" + strings.Repeat("[[[[[[[[[]]]]]]]]],", 50_000) + "]", "lines and entries"},
		{strings.Repeat("- - - - - - - - - a\n", 50_000), "lines and entries"},
		{aliases, "the aliases expand"},
		{"a: &a [*a]", "an anchor contains itself"},
		{strings.Repeat("#", 1<<20+1), "more than 1 MiB"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, wrong := YAML([]byte(c[0]), 1)
		runtime.ReadMemStats(&after)
		if used := (after.TotalAlloc - before.TotalAlloc) >> 20; wrong == nil || !strings.Contains(wrong.Reason, c[1]) || used > 20 {
			t.Errorf("%.30q: got %v with %d MiB, want %s", c[0], wrong, used, c[1])
		}
	}
}
