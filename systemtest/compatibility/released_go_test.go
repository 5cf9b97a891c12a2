//go:build system

package compatibility

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

func TestSystemReleasedGoTests(t *testing.T) {
	t.Parallel()
	expected := expectFailures(t)
	for dir, first := range map[string]string{
		"client": release.Schema2,
		// In version 0.3, all tests of clienttest use private names.
		"client/clienttest":    release.Level3,
		"client/app":           release.Level4,
		"sdk/go/otelfastqueue": release.Level2,
	} {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			t.Parallel()
			// The files of a package share their helpers, so they all run together.
			s := suite{first: first, pattern: dir + "/*_test.go", filesPerRun: 1000, run: runGoTests}
			s.check(t, expected)
		})
	}
}

// runGoTests compiles the tests outside the package, so that they see it as a user does.
func runGoTests(t *testing.T, r suiteRun) []testResult {
	pkg, dir := filepath.Dir(r.files[0]), t.TempDir()
	tests := loadGoTests(t, r.commit, pkg)
	cmd := command(t, "go", "test", "-json", "-vet=off", "-count=1", "-timeout=4m", "-ldflags=-s")
	cmd.Dir = filepath.Join(r.source, pkg)
	// Otherwise they would run in dir, and miss the source from which some of them build a node.
	cmd.Args = append(cmd.Args, "-exec=env -C '"+cmd.Dir+"'")
	if r.only != nil {
		cmd.Args = append(cmd.Args, "-run=^"+r.selectedNames()+"$")
	}
	for _, name := range slices.Sorted(maps.Keys(tests.files)) {
		path := filepath.Join(dir, name)
		must(t, os.WriteFile(path, tests.publicPart(t, name), 0o600))
		cmd.Args = append(cmd.Args, path)
	}
	return r.execute(t, cmd, func(out []byte) []testResult { return goResults(t, pkg, out) })
}

// goResults reads the output of "go test -json".
func goResults(t *testing.T, pkg string, out []byte) (results []testResult) {
	outputs, last := map[string]string{}, "none"
	for line := range bytes.Lines(out) {
		var event struct{ Action, Test, Output string }
		if json.Unmarshal(line, &event) != nil {
			// The go command reports its downloads and its own errors as plain text.
			outputs[""] += string(line)
			continue
		}
		outputs[event.Test] += event.Output
		last = cmp.Or(event.Test, last)
		if event.Test == "" || !slices.Contains([]string{"pass", "fail", "skip"}, event.Action) {
			continue
		}
		// A test fails with its subtest, which is the more exact result.
		hasFailedSubtest := slices.ContainsFunc(results, func(r testResult) bool {
			return r.failed && strings.HasPrefix(r.name, event.Test+"/")
		})
		if !hasFailedSubtest {
			results = append(results, testResult{
				file: pkg, name: event.Test, output: outputs[event.Test],
				failed: event.Action == "fail", skipped: event.Action == "skip",
			})
		}
	}
	// A panic, even in a test that is expected to fail, ends the program before this verdict.
	lines := strings.Split(outputs[""], "\n")
	if !slices.Contains(lines, "PASS") && !slices.Contains(lines, "FAIL") {
		t.Fatalf("the tests have not run to their end:\n%s%s", outputs[last], outputs[""])
	}
	return results
}
