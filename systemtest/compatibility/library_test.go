//go:build system

package compatibility

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// The libraries for Python and TypeScript of all versions use the tools and dependencies of the working tree.

func TestSystemQuickPythonNames(t *testing.T) {
	t.Parallel()
	today := todaysSource(t)
	commit := fullReleaseFrom(t, release.Level2)
	lost := outputOf(t, python(t, today, "testdata/lost_names.py", release.Source(t, commit), today))
	reportLost(t, slices.Collect(strings.Lines(lost)), nil)
	cache := filepath.Join(today, "sdk/python/.mypy_cache")
	outputOf(t, python(t, today, "-m", "mypy", "--strict", "--cache-dir", cache, "testdata/program/"+commit+".py"))
}

func TestSystemQuickTypeScriptNames(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Level2)
	today := typeScriptPackage(t, todaysSource(t))
	expectFailures(t).report(t, commit, lostTypeScriptNames(t, commit, today)...)
}

// A type error of a program is a break only if the program compiles with its own release.
func TestSystemTypeScriptProgramsCompileWithTheirRelease(t *testing.T) {
	t.Parallel()
	commit := namedReleaseFrom(t, release.Level2)
	released := typeScriptPackage(t, release.Source(t, commit))
	reportLost(t, lostTypeScriptNames(t, commit, released), nil)
}

// lostTypeScriptNames compares a package with a release, and compiles the release's programs with it.
func lostTypeScriptNames(t *testing.T, commit, library string) []string {
	released := typeScriptPackage(t, release.Source(t, commit))
	lost := output(t, "", "node", "testdata/lost_names.mjs", released, library,
		typeScriptProgram(t, commit, library), typeScriptProgram(t, commit+"-fakes", library))
	return slices.Collect(strings.Lines(lost))
}

// bothWays combines the libraries of fullRelease with today's node, and today's libraries with its node.
func bothWays(t *testing.T, first string, test func(t *testing.T, commit, source, node string)) {
	commit := fullReleaseFrom(t, first)
	t.Run("released library", func(t *testing.T) {
		t.Parallel()
		test(t, commit, release.Source(t, commit), harness.Program(t))
	})
	t.Run("released node", func(t *testing.T) {
		t.Parallel()
		test(t, commit, todaysSource(t), release.Program(t, commit))
	})
}

func TestSystemQuickLibrariesWithOtherNodes(t *testing.T) {
	t.Parallel()
	bothWays(t, release.Level2, runLibraryPrograms)
}

func TestSystemOlderPythonAndTypeScriptPrograms(t *testing.T) {
	t.Parallel()
	olderReleasesFrom(release.Level2).eachInParallel(t, func(t *testing.T, commit string) {
		runLibraryPrograms(t, commit, todaysSource(t), harness.Program(t))
	})
}

// The programs expect nothing that their own release did not do.
func TestSystemReleasedLibrariesWithReleasedNode(t *testing.T) {
	t.Parallel()
	commit := namedReleaseFrom(t, release.Level2)
	runLibraryPrograms(t, commit, release.Source(t, commit), release.Program(t, commit))
}

// runLibraryPrograms runs the programs that were written for a release with the libraries in source. They print where these are.
func runLibraryPrograms(t *testing.T, writtenFor, source, node string) {
	library := typeScriptPackage(t, source)
	typeScript := command(t, "node", "--import=tsx", typeScriptProgram(t, writtenFor, library), node)
	typeScript.Dir = library
	for dir, cmd := range map[string]*exec.Cmd{source: python(t, source, "testdata/program/"+writtenFor+".py", node), library: typeScript} {
		if out := outputOf(t, cmd); !strings.Contains(out, dir) {
			t.Errorf("%s printed %q, want a path in %s", cmd, out, dir)
		}
	}
}

// installed returns the path of something that the check of a library installs.
func installed(t *testing.T, library, name string) string {
	t.Helper()
	path := filepath.Join(todaysSource(t), "sdk", library, name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf(`run "sdk/%s/check.sh install" first: %v`, library, err)
	}
	return path
}

func nodeModules(t *testing.T) string { return installed(t, "typescript", "node_modules") }

// python prepares an interpreter that imports the library in source, and writes nothing there.
func python(t *testing.T, source string, args ...string) *exec.Cmd {
	venv := installed(t, "python", ".venv")
	cmd := command(t, filepath.Join(venv, "bin/python"), args...)
	cmd.Env = append(cmd.Env, "PYTHONPATH="+filepath.Join(source, "sdk/python/src"),
		"PYTHONDONTWRITEBYTECODE=", "PYTHONPYCACHEPREFIX="+filepath.Join(venv, "pycache"))
	return cmd
}

// withKey lets a program of a library use the cluster.
func (c *cluster) withKey(cmd *exec.Cmd, key client.APIKey) *exec.Cmd {
	cmd.Env = append(cmd.Env, "FASTQUEUE_URL="+strings.Join(c.URLs(0), ","), "FASTQUEUE_API_KEY="+key.Key)
	return cmd
}

// typeScriptProgram copies a program for a release into a package, so that it imports this one.
func typeScriptProgram(t *testing.T, name, library string) string {
	path := filepath.Join(get(os.MkdirTemp(library, "program"))(t), name+".mts")
	must(t, os.WriteFile(path, []byte(readFile(t, "testdata/program", name+".mts")), 0o600))
	return path
}
