package systemtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// System tests mostly wait, so a few serial ones add minutes to the checks.
func TestTestsAreParallelOrSayWhyNot(t *testing.T) {
	test := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\).*\n.*`)
	files, err := filepath.Glob("*/*_test.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no tests: %v", err)
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range test.FindAllStringSubmatch(string(source), -1) {
			head, name := match[0], match[1]
			if !strings.Contains(head, "t.Parallel()") && !strings.Contains(head, "Runs alone, because") {
				t.Errorf(`%s: begin %s with t.Parallel() or "// Runs alone, because ..."`, file, name)
			}
		}
	}
}
