//go:build system

package compatibility

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// The functions here prepare the libraries in a source, which is the working tree or the latest
// release. Python and TypeScript use the tools and dependencies of the working tree for both.

// shortJavaRun are the options for a JVM that ends before the optimizing compiler would pay off.
var shortJavaRun = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}

func releasedSource(t *testing.T) string { return release.Source(t, release.Latest) }

// builtFrom returns the path of a file or directory that build makes from a source. For a release
// it stays in the user's cache, so choose a new name when you change how it is built.
func builtFrom(t *testing.T, source, name string, build func(path string)) string {
	t.Helper()
	if source == todaysSource(t) {
		return harness.Shared(t, name, build)
	}
	return release.Cached(t, release.CommitOf(source), name, func(path string) error {
		build(path)
		return nil
	})
}

// buildGo builds a package or a list of files with the module in source.
func buildGo(t *testing.T, source, program string, args ...string) {
	t.Helper()
	goTool := filepath.Join(todaysSource(t), "scripts/go.sh")
	// Unlike "go build", this caches the linked program.
	output(t, source, goTool, append(append([]string{"run", "-exec", "cp -f"}, args...), program)...)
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

// pythonEnvironment lets "python" import the library in source, and write nothing there.
func pythonEnvironment(t *testing.T, source string) []string {
	return []string{
		"PYTHONPATH=" + filepath.Join(source, "sdk/python/src"), "PYTHONDONTWRITEBYTECODE=",
		"PYTHONPYCACHEPREFIX=" + filepath.Join(installed(t, "python", ".venv"), "pycache"),
	}
}

func python(t *testing.T, source string, args ...string) *exec.Cmd {
	cmd := command(t, installed(t, "python", ".venv/bin/python"), args...)
	cmd.Env = append(cmd.Env, pythonEnvironment(t, source)...)
	return cmd
}

// typeScriptPackage returns the folder of the compiled library in source.
func typeScriptPackage(t *testing.T, source string) string {
	t.Helper()
	if source == todaysSource(t) {
		return filepath.Dir(installed(t, "typescript", "dist"))
	}
	library, modules := filepath.Join(source, "sdk/typescript"), installed(t, "typescript", "node_modules")
	return harness.Shared(t, library, func(dir string) {
		compiled := builtFrom(t, source, "typescript", func(dir string) {
			must(t, os.Mkdir(dir, 0o755))
			output(t, library, "cp", "-R", "src", "test", "package.json", "tsconfig.json", "build-commonjs.mjs", dir)
			must(t, os.Symlink(modules, filepath.Join(dir, "node_modules")))
			output(t, dir, "node_modules/.bin/tsc", "--noCheck")
			output(t, dir, "node", "build-commonjs.mjs")
			must(t, os.Remove(filepath.Join(dir, "node_modules"))) // the cache can outlive this working tree
		})
		must(t, os.CopyFS(dir, os.DirFS(compiled)))
		must(t, os.Symlink(modules, filepath.Join(dir, "node_modules")))
	})
}

// javaCheck runs sdk/java/check.sh of a source, which keeps what it compiles in the user's cache.
// For a release it runs in a copy, because it also writes beside the source.
func javaCheck(t *testing.T, source, mode string) (dir, printed string) {
	t.Helper()
	root := source
	if source != todaysSource(t) {
		root = builtFrom(t, source, "java-source", func(dir string) {
			must(t, os.Mkdir(dir, 0o755))
			output(t, source, "cp", "-R", "--parents", "sdk/java", "scripts/check/environment.sh", dir)
		})
	}
	dir = filepath.Join(root, "sdk/java")
	return dir, strings.TrimSpace(output(t, dir, "./check.sh", mode))
}

// javaWithClient prepares a JVM with the client in source, and with the programs of its tests.
func javaWithClient(t *testing.T, source string, args ...string) *exec.Cmd {
	dir, _ := javaCheck(t, source, "install")
	return command(t, "java", append([]string{"@" + dir + "/client/target/programs.args"}, args...)...)
}

// withKey lets a program of a library use the cluster.
func (c *cluster) withKey(cmd *exec.Cmd, key admin.APIKey) *exec.Cmd {
	cmd.Env = append(cmd.Env, "FASTQUEUE_URL="+strings.Join(c.URLs(0), ","), "FASTQUEUE_API_KEY="+key.Key)
	return cmd
}
