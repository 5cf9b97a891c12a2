//go:build system

package libraries

import (
	"regexp"
	"slices"
	"testing"
)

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

// with returns the same program with more environment variables, each as NAME=VALUE.
func (p shopProgram) with(variables ...string) shopProgram {
	return shopProgram{p.dir, slices.Concat([]string{"env"}, variables, p.line)}
}
