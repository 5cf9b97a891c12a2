//go:build system

package libraries

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const thisPlatform = runtime.GOOS + "-" + runtime.GOARCH

// serverPlatforms has the released platforms, each with machines in the spelling of pip.
var serverPlatforms = map[string][]string{
	"linux-amd64":  {"manylinux2014_x86_64", "musllinux_1_1_x86_64"},
	"linux-arm64":  {"manylinux2014_aarch64", "musllinux_1_1_aarch64"},
	"darwin-amd64": {"macosx_14_0_x86_64"},
	"darwin-arm64": {"macosx_14_0_arm64"},
}

// packServers builds the server's packages for all platforms. This platform gets the given binary,
// and the others get their name in place of one.
func packServers(t *testing.T, dir, version, binary string) {
	must(t, os.WriteFile(dir+"/LICENSES.txt", []byte("the licenses"), 0o644))
	for platform := range serverPlatforms {
		content := platform
		if platform == thisPlatform {
			content = binary
		}
		must(t, os.WriteFile(dir+"/fastqueue-v"+version+"-"+platform, []byte(content), 0o644))
		run(t, repository, "scripts/release_server.py", "v"+version, dir, strings.Replace(platform, "-", "/", 1))
	}
}

// newcomer has a folder with the downloaded packages, and a PATH without Go and FastQueue.
type newcomer struct {
	t         *testing.T
	dir, path string
}

func newNewcomer(t *testing.T) newcomer {
	n := newcomer{t, t.TempDir(), t.TempDir()}
	servers := once(t, "servers", func(dir string) {
		packServers(t, dir, client.Version, harness.ReadText(t, harness.Program(t)))
	})
	files, err := filepath.Glob(servers + "/fastqueue?server-*")
	must(t, err)
	run(t, ".", append(append([]string{"cp"}, files...), released(t, wheelName), released(t, tarballName), n.dir)...)
	must(t, os.CopyFS(n.dir, os.DirFS("testdata/server_package")))
	for _, name := range []string{"sh", "node", "npm"} {
		path, err := exec.LookPath(name)
		must(t, err)
		must(t, os.Symlink(path, filepath.Join(n.path, name)))
	}
	return n
}

func (n newcomer) shell(commands string) []string {
	return []string{"env", "PATH=" + n.path, "npm_config_audit=false", "sh", "-ec", commands}
}

func (n newcomer) run(commands string) string {
	n.t.Helper()
	return run(n.t, n.dir, n.shell(commands)...)
}

func (n newcomer) fails(commands, want string) {
	n.t.Helper()
	out, err := command(n.dir, n.shell(commands)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), want) {
		n.t.Errorf("%s: got %v and %s, want a failure with %q", commands, err, out, want)
	}
}

// documented returns the line of docs/install.md with this beginning.
func (n newcomer) documented(beginning string) string {
	n.t.Helper()
	for line := range strings.Lines(fixture.RepositoryFile(n.t, "docs/install.md")) {
		if strings.HasPrefix(line, beginning) {
			return strings.ReplaceAll(strings.TrimSpace(line), "linux-amd64", thisPlatform)
		}
	}
	n.t.Fatalf("no line of docs/install.md begins with %s", beginning)
	return ""
}

// runFirstJob runs the README's program with "fastqueue dev", which must then obey SIGTERM.
func (n newcomer) runFirstJob(program, language, runner, file string) {
	t := n.t
	must(t, os.WriteFile(filepath.Join(n.dir, file), []byte(codeIn(firstJobsText(t), language)[0]), 0o644))
	home := t.TempDir()
	dev := startWithoutCluster(t, n.dir, "PATH="+n.path, "HOME="+home, "XDG_CONFIG_HOME="+home, "TMPDIR="+home,
		program, "dev", "--port", strconv.Itoa(fixture.FreeDevPort(t)), "--disk-reserve", "64MiB")
	must(t, dev.WaitOutput(t.Context(), "receive jobs"))
	export := regexp.MustCompile(`export FASTQUEUE_URL=.*`).FindString(dev.Output())
	if export == "" {
		t.Fatal("dev has printed no export line")
	}
	if got := n.run(export + "\n" + runner + " " + file); !strings.Contains(got, "Hello, Ada!") {
		t.Errorf("%s printed %q", file, got)
	}
	stop(t, dev)
	run(t, n.dir, "cmp", program, harness.Program(t)) // no wrapper
}

// prefersPath checks that a test runs a program in the PATH instead of that of the package.
func (n newcomer) prefersPath(test string) {
	const script = "#!/bin/sh\necho the other program >&2\nexit 1\n"
	must(n.t, os.WriteFile(n.path+"/fastqueue", []byte(script), 0o755))
	n.fails(test, "the other program")
}

// The virtual environment is never activated.
func TestSystemServerPackageForPython(t *testing.T) {
	t.Parallel()
	n, began := newNewcomer(t), time.Now()
	const test = "venv/bin/pytest test_first.py"
	install := n.documented("pip install --no-index")
	run(t, n.dir, "python3", "-m", "venv", "venv")
	n.run("venv/bin/" + install + "\nvenv/bin/" + n.documented("pip install ./") + " pytest")
	n.runFirstJob("venv/bin/fastqueue", "python", python, "first.py")
	n.run(test)
	t.Logf("from the files to a first job and a test: %.1f s", time.Since(began).Seconds())

	n.fails(python+` -c 'from fastqueue.testing import Node; Node("absent").close()'`, `no program "absent"`)
	n.run("venv/bin/pip uninstall --yes fastqueue-server")
	n.fails(test, install)
	n.run("venv/bin/" + install + " --target tools\nPYTHONPATH=tools " + test)
	n.prefersPath("PYTHONPATH=tools " + test)
}

// No test runs through npx or a script of npm, which would add the server to the PATH.
func TestSystemServerPackageForTypeScript(t *testing.T) {
	t.Parallel()
	n, began := newNewcomer(t), time.Now()
	const test = "node --test first.test.mjs"
	install := n.documented("npm install --save-dev")
	n.run("echo {} >package.json\n" + install + "\n" + n.documented("npm install ./"))
	n.runFirstJob("node_modules/.bin/fastqueue", "ts", "node", "first.mts")
	n.run(test)
	t.Logf("from the files to a first job and a test: %.1f s", time.Since(began).Seconds())

	for _, build := range []string{"dist", "dist/commonjs"} { // from another working directory
		n.run(`node -e 'import("./node_modules/fastqueue/` + build + `/testing.js")
			.then(({ startNode }) => { process.chdir(".."); return startNode(); })'`)
	}
	n.fails(`node -e 'require("fastqueue/testing").startNode({ program: "absent" })'`, "absent ENOENT")
	n.run("npm uninstall fastqueue-server-" + thisPlatform)
	n.fails(test, install)
	n.run(n.documented("npm install --save-optional") + "\nnpm ci\nnode_modules/.bin/fastqueue version\n" + test)

	// In place of this link, pnpm has a script that passes on no signals, so startNode must skip it.
	link := n.dir + "/node_modules/.bin/fastqueue"
	must(t, os.Remove(link))
	must(t, os.WriteFile(link, []byte("#!/bin/sh\nexit 1\n"), 0o755))
	n.run("PATH=node_modules/.bin:$PATH " + test)
	n.prefersPath(test)
}

func TestSystemServerPackagesOfAllPlatforms(t *testing.T) {
	t.Parallel()
	const version = "7.8.9-rc.1"
	dist, pip := t.TempDir(), wheelProject(t)+"/venv/bin/pip"
	packServers(t, dist, version, thisPlatform)
	for platform, machines := range serverPlatforms {
		has := func(dir, binary, licenses string) {
			t.Helper()
			if got := run(t, dir, "cat", binary, licenses); got != platform+"the licenses" {
				t.Errorf("on %s, %s and its licenses contain %q", platform, binary, got)
			}
		}
		for _, machine := range machines {
			dir := t.TempDir()
			run(t, dist, pip, "install", "--no-index", "--find-links", ".", "fastqueue-server",
				"--no-deps", "--platform", machine, "--target", dir)
			has(dir, "bin/fastqueue", "fastqueue_server-7.8.9rc1.dist-info/licenses/LICENSES.txt")
		}
		dir, name := t.TempDir(), "fastqueue-server-"+platform
		system, cpu, _ := strings.Cut(strings.Replace(platform, "amd64", "x64", 1), "-")
		run(t, dir, "npm", "install", "--no-audit", "--prefix", ".", "--save-optional",
			"--os", system, "--cpu", cpu, dist+"/"+name+"-"+version+".tgz")
		has(dir+"/node_modules", ".bin/fastqueue", name+"/LICENSES.txt")
	}

	later := t.TempDir()
	packServers(t, later, version, thisPlatform)
	run(t, ".", "diff", "--recursive", dist, later)
}
