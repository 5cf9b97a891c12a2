//go:build system

package libraries

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"testing"
)

// editionFlag lets you see the test of recovery fail: edition 1 lacks the rules that it needs.
var editionFlag = flag.Int("edition", 0,
	"run the tests of the money and of recovery only in this edition, 1 or 2")

// codeEdit is a pattern in a guide's program, and its replacement.
type codeEdit [2]string

// edited applies edits in order. Each one must match, so that a changed guide cannot disarm a test.
func edited(t *testing.T, code string, edits ...codeEdit) string {
	t.Helper()
	for _, edit := range edits {
		pattern := regexp.MustCompile(edit[0])
		if !pattern.MatchString(code) {
			t.Fatalf("the guide's program lacks %s:\n%s", edit[0], code)
		}
		code = pattern.ReplaceAllString(code, edit[1])
	}
	return code
}

// inEdition sets the edition of a program's App. Edition 1 has no option, as in version 0.6.
func (l shopLanguage) inEdition(t *testing.T, code string, edition int) string {
	t.Helper()
	if l.newApp == "" {
		return code
	}
	option := ""
	if edition > 1 {
		option = fmt.Sprintf(l.editionOption, edition)
	}
	pattern := `(` + regexp.QuoteMeta(l.newApp) + `\("\w+")(` +
		regexp.QuoteMeta(fmt.Sprintf(l.editionOption, 2)) + `)?\)`
	return edited(t, code, codeEdit{pattern, "${1}" + option + ")"})
}

// with returns the same program with more environment variables, each as NAME=VALUE.
func (p shopProgram) with(variables ...string) shopProgram {
	return shopProgram{p.dir, slices.Concat([]string{"env"}, variables, p.line)}
}
