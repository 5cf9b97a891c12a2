package query

import "testing"

func TestTextsAreFoundInEverySpelling(t *testing.T) {
	for _, c := range []struct {
		body, text string
		want       bool
	}{
		{`{"name": "J\u00f6rg M\u00FCller"}`, `"name": "Jörg Müller"`, true},
		{`{"name": "M\u00fcller"}`, `M\u00fcller`, true},
		{`{"body": "[[\"M\\u00fcller\"]]"}`, "Müller", true},
		{`["AT\u0026T", "https:\/\/a.example\/b"]`, `AT&T", "https://a.example/b`, true},
		{`"say \"hi\" in C:\\new"`, `say "hi" in C:\new`, true},
		{`"\ud83d\ude00 \ud83d x"`, "😀", true},
		{`"say \u0022hi\u0022"`, `say "hi"`, true},
		{`{"body": "[\"say \\\"hi\\\"\"]"}`, `say "hi"`, true},
		{`{"size":"24\" monitor"}`, `"size":"24"`, false},
		{`{"body":"{\"size\":\"24\\\" monitor\"}"}`, `"size":"24"`, false},
		{`"M\u00f6ller"`, "Müller", false},
		{`no JSON: M\u00fcller`, "Müller", false},
		{`\u12 \uzzzz \ud83d\u \`, "x", false},
	} {
		if hasText(c.body, c.text) != c.want {
			t.Errorf("%s has %s: want %t", c.body, c.text, c.want)
		}
	}
}
