//go:build system

package compatibility

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// tree is the root of the working tree.
const tree = "../.."

func TestMain(m *testing.M) { harness.Main(m) }

// listTree opens all directories. "go test" then reuses no result after a change that only the programs of a test would read.
var listTree = sync.OnceValue(func() error {
	return filepath.WalkDir(tree, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && entry.Name() == ".git" {
			return fs.SkipDir
		}
		return err
	})
})

// todaysSource returns the root of the working tree.
func todaysSource(t *testing.T) string {
	t.Helper()
	must(t, listTree())
	return get(filepath.Abs(tree))(t)
}

// facts is a set of statements about a version, such as "GET /v1/queues exists".
type facts map[string]bool

func (f facts) add(format string, args ...any) { f[fmt.Sprintf(format, args...)] = true }

// without returns the facts that the other set lacks.
func (f facts) without(other facts) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(fact string) bool { return other[fact] })
}

// requireSome ends a test that has found fewer facts than any release has, because it would compare nothing.
func (f facts) requireSome(t *testing.T, least int) facts {
	t.Helper()
	if len(f) < least {
		t.Fatalf("found %d facts, want at least %d: %q", len(f), least, f.without(nil))
	}
	return f
}

// command prepares a program that sees none of the user's settings for FastQueue.
func command(t *testing.T, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "FASTQUEUE_") })
	cmd.Env = append(cmd.Env, "FASTQUEUE_CONFIG="+os.DevNull)
	return cmd
}

// output runs a program that must succeed in a directory, and returns its standard output.
func output(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := command(t, program, args...)
	cmd.Dir = dir
	return outputOf(t, cmd)
}

func outputOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &errs)
	}
	return string(out)
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(text)
}

var must = harness.Must
