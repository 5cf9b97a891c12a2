//go:build system

package libraries

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

var (
	pythonVersion = strings.NewReplacer("-alpha.", "a", "-beta.", "b", "-rc.", "rc").Replace(client.Version)
	wheelName     = "fastqueue-" + pythonVersion + "-py3-none-any.whl"
	tarballName   = "fastqueue-" + client.Version + ".tgz"
)

// python is the interpreter in a project.
const python = "venv/bin/python"

// once returns a directory outside the checkout. The first test that needs it fills it.
func once(t *testing.T, name string, fill func(dir string)) string {
	t.Helper()
	return harness.Shared(t, name, func(dir string) {
		must(t, os.Mkdir(dir, 0o755))
		fill(dir)
	})
}

// released returns the path of the wheel or the tarball.
func released(t *testing.T, name string) string {
	return filepath.Join(once(t, "release", func(dir string) {
		before := run(t, repository, "git", "diff")
		run(t, repository, "scripts/release_libraries.sh", dir)
		if run(t, repository, "git", "diff") != before {
			t.Error("the release has changed the checkout")
		}
	}), name)
}

// gitURL returns the address of a repository that has the working tree as its only commit.
func gitURL(t *testing.T) string {
	return "git+file://" + once(t, "repository", func(dir string) {
		run(t, dir, "git", "init")
		run(t, dir, "git", "--work-tree", repository, "add", "--all")
		run(t, dir, "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "--no-verify", "--message", "test")
	})
}

func pipInstall(t *testing.T, dir string, packages ...string) {
	run(t, dir, "python3", "-m", "venv", "venv")
	run(t, dir, append([]string{"venv/bin/pip", "install"}, packages...)...)
}

func npmInstall(t *testing.T, dir string) {
	run(t, dir, "npm", "install", "--no-audit", "--no-fund", released(t, tarballName))
}

// The next three projects have only the library and its required dependencies.

func wheelProject(t *testing.T) string {
	return once(t, "wheel", func(dir string) { pipInstall(t, dir, released(t, wheelName)) })
}

func gitProject(t *testing.T) string {
	return once(t, "git", func(dir string) { pipInstall(t, dir, gitURL(t)+"#subdirectory=sdk/python") })
}

func tarballProject(t *testing.T) string {
	return once(t, "tarball", func(dir string) {
		run(t, dir, "npm", "init", "--yes")
		npmInstall(t, dir)
	})
}

// application returns a copy of testdata with the wheel, the tarball, web servers, OpenTelemetry and type checkers.
func application(t *testing.T) string {
	return once(t, "application", func(dir string) {
		must(t, os.CopyFS(dir, os.DirFS("testdata")))
		pipInstall(t, dir, released(t, wheelName), "--requirement", "requirements.txt")
		npmInstall(t, dir)
	})
}

func TestSystemPackagesHaveVersionAndLicense(t *testing.T) {
	t.Parallel()
	license := strings.TrimSpace(fixture.RepositoryFile(t, "LICENSE"))
	const versions = "import fastqueue, importlib.metadata as m; print(m.version('fastqueue'), fastqueue.__version__)"
	for _, c := range []struct {
		dir, want string
		line      []string
	}{
		{wheelProject(t), pythonVersion + " " + pythonVersion, []string{python, "-c", versions}},
		{gitProject(t), pythonVersion + " " + pythonVersion, []string{python, "-c", versions}},
		{wheelProject(t), license, []string{"sh", "-c", "find venv -path '*/fastqueue-*.dist-info/*' -name LICENSE -exec cat {} +"}},
		{tarballProject(t), client.Version, []string{"node", "--print", "require('fastqueue/package.json').version"}},
		{tarballProject(t), client.Version, []string{"node", "--print", "require('fastqueue').VERSION"}},
		{tarballProject(t), license, []string{"cat", "node_modules/fastqueue/LICENSE"}},
	} {
		if got := run(t, c.dir, c.line...); got != c.want {
			t.Errorf("%q printed %.80q, want %.80q", c.line, got, c.want)
		}
	}
}

// The files have marked mistakes, which the type checkers must find. So a library without types fails, too.
func TestSystemPackagesHaveTypes(t *testing.T) {
	t.Parallel()
	app := application(t)
	run(t, app, "venv/bin/mypy", "--strict", "typed.py", "web.py", "traced.py")
	project := tarballProject(t)
	run(t, project, "cp", app+"/typed.mts", ".")
	checkTypeScript(t, project, "typed.mts")
}

// checkTypeScript checks a file and the declarations that it imports.
func checkTypeScript(t *testing.T, project string, args ...string) {
	t.Helper()
	tsc := application(t) + "/node_modules/.bin/tsc"
	run(t, project, append([]string{tsc, "--noEmit", "--strict", "--module", "nodenext", "--target", "es2022"}, args...)...)
}
