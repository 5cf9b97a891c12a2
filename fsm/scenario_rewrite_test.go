package fsm

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the actual results into the scenarios in testdata")

// checkResults compares a scenario with its copy that has the actual results. With -rewrite, the copy replaces the file.
func checkResults(t *testing.T, file, got, want string) {
	t.Helper()
	if err := checkLayout(want); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	switch {
	case got == want:
	case !*rewrite:
		t.Errorf("%s says\n%s\nIf that is right: go test ./fsm -run TestScenarios -rewrite", file, firstDifference(got, want))
	default:
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// checkLayout returns an error for comments and commands that stand among the results, because a rewrite would delete them.
func checkLayout(text string) error {
	inResults := false
	for i, line := range strings.Split(text, "\n") {
		switch {
		case line == "":
			inResults = false
		case inResults && (line == "----" || strings.HasPrefix(line, "#")):
			return fmt.Errorf("line %d is among the results: end them with an empty line", i+1)
		case line == "----":
			inResults = true
		case !inResults && strings.Contains(line, "----"):
			return fmt.Errorf("line %d: ---- must stand alone in its line", i+1)
		}
	}
	return nil
}

func TestRewriteLosesNoText(t *testing.T) {
	for text, ok := range map[string]bool{
		"# a\nshow q\n----\nok\n\n# b\nshow q\n----\n": true,
		"show q\n----\nok\nshow q\n----\nok\n":         false,
		"show q\n----\nok\n# b\n":                      false,
		"# ---- a\nshow q\n----\nok\n":                 false,
	} {
		if err := checkLayout(text); (err == nil) != ok {
			t.Errorf("%q: %v", text, err)
		}
	}
}
