//go:build system

package libraries

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// devCluster is a running "fastqueue dev", and the line that a reader has pasted.
type devCluster struct {
	*nodes.Process
	export string
	api    *client.Client
}

// startWithoutCluster starts a program that gets no address and no key. The line can begin with variables.
// With PYTHONUNBUFFERED, print would write each argument separately, and log lines could land between them.
func startWithoutCluster(t *testing.T, dir string, line ...string) *nodes.Process {
	t.Helper()
	none := &cluster{Cluster: &nodes.Cluster{}}
	return none.start(t, dir, append([]string{"env", "-u", "FASTQUEUE_URL", "-u", "FASTQUEUE_API_KEY", "-u", "PYTHONUNBUFFERED"}, line...)...)
}

// startDev starts "fastqueue dev" with one node, for a user with this home directory.
func startDev(t *testing.T, port int, home string) *devCluster {
	t.Helper()
	return startDevWith(t, port, home, "--nodes", "1")
}

func startDevWith(t *testing.T, port int, home string, flags ...string) *devCluster {
	t.Helper()
	line := []string{
		"HOME=" + home, "XDG_CONFIG_HOME=" + home, "TMPDIR=" + t.TempDir(),
		harness.Program(t), "dev", "--port", strconv.Itoa(port), "--disk-reserve", "64MiB",
	}
	p := startWithoutCluster(t, home, append(line, flags...)...)
	must(t, p.WaitOutput(t.Context(), "receive jobs"))
	t.Cleanup(func() { // before its directory is removed
		if !p.Exited() {
			must(t, p.Signal(syscall.SIGTERM))
			_, err := p.Wait(context.Background()) // that of the test has ended
			must(t, err)
		}
	})
	export := regexp.MustCompile(`export FASTQUEUE_URL=(\S+) FASTQUEUE_API_KEY=(\S+).*`).FindStringSubmatch(p.Output())
	if export == nil {
		t.Fatal("dev has printed no export line")
	}
	api, err := client.New(client.Config{URLs: []string{export[1]}, APIKey: export[2], Protocol: client.OnlyHTTP})
	must(t, err)
	t.Cleanup(api.Close)
	return &devCluster{p, export[0], api}
}

// paste runs commands in a shell that has the export line, and the program in its PATH.
func (d *devCluster) paste(t *testing.T, dir, commands string) *nodes.Process {
	t.Helper()
	path := "PATH=" + dir + "/venv/bin:" + filepath.Dir(harness.Program(t)) + ":" + os.Getenv("PATH")
	return startWithoutCluster(t, dir, path, "bash", "-euc", d.export+"\n"+commands)
}

// firstJob is a program of the README in a user's project.
type firstJob struct{ name, dir, command string }

// TestSystemFirstJob runs each program of the README as a reader does: again and again, and after a restart of dev.
func TestSystemFirstJob(t *testing.T) {
	t.Parallel()
	programs := installFirstJobs(t)
	port, home := fixture.FreeDevPort(t), t.TempDir()
	dev := startDev(t, port, home)
	greets := func(p firstJob) {
		t.Helper()
		got := finish(t, dev.paste(t, p.dir, p.command))
		if withoutStartLog(got) != "Hello, Ada!" {
			t.Errorf("%s printed %q", p.name, got)
		}
	}
	for _, p := range programs {
		greets(p) // creates the queue

		// The languages can be mixed, because they all read and write the same JSON.
		_, err := dev.api.Send(t.Context(), "hello.greet", client.Message{Body: `"Ada"`})
		must(t, err)
		greets(p)
		done := 0
		for job, err := range dev.api.Peek(t.Context(), "hello.greet", client.Filter{State: client.Done}) {
			must(t, err)
			if done++; job.Body != `"Ada"` || job.Result != `"Hello, Ada!"` {
				t.Errorf("%s: a job has the body %s and the result %s", p.name, job.Body, job.Result)
			}
		}
		if done != 3 {
			t.Errorf("%s: %d jobs are done, want 3", p.name, done)
		}

		stop(t, dev.Process)
		dev.Process = startDev(t, port, home).Process // the reader keeps the old export
	}
}

// withoutStartLog removes the lines in which a worker names its job type and its new queue.
func withoutStartLog(output string) string {
	line := regexp.MustCompile(`(?i).*(working|created? queue) .*hello\.greet.*`)
	return strings.TrimSpace(line.ReplaceAllString(output, ""))
}

// readmeSection returns the text below a heading of the README.
func readmeSection(t *testing.T, heading string) string {
	_, section, _ := strings.Cut(fixture.RepositoryFile(t, "README.md"), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	return section
}

// firstJobsText returns the instructions for the first job in all languages.
func firstJobsText(t *testing.T) string {
	return readmeSection(t, "Your first job") + fixture.RepositoryFile(t, "docs/first-job.md")
}

func installFirstJobs(t *testing.T) []firstJob {
	section := firstJobsText(t)
	// typed returns a command that stands in the text.
	typed := func(command string) string {
		t.Helper()
		if !strings.Contains(section, "`"+command+"`") {
			t.Fatalf("the first jobs lack the command %s", command)
		}
		return command
	}
	save := func(language, dir, name string) {
		t.Helper()
		blocks := codeIn(section, language)
		if len(blocks) != 1 {
			t.Fatalf("the first jobs have %d blocks of %s, want one", len(blocks), language)
		}
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(blocks[0]), 0o644))
	}

	wheel, git, npm, module := wheelProject(t), gitProject(t), t.TempDir(), t.TempDir()
	save("python", wheel, "first.py")
	save("python", git, "first.py")

	save("ts", npm, "first.mts")
	run(t, npm, "npm", "init", "--yes")
	run(t, npm, strings.Fields(strings.Replace(typed("npm install git+file:///src/fastqueue"), "git+file:///src/fastqueue", gitURL(t), 1))...)
	checkTypeScript(t, npm, "first.mts", "--typeRoots", application(t)+"/node_modules/@types", "--types", "node")

	save("go", module, "first.go")
	run(t, module, "go", "mod", "init", "first")
	run(t, module, "go", "mod", "edit", "-replace", "github.com/fastqueue/fastqueue="+repository)
	run(t, module, "go", "mod", "tidy")

	return []firstJob{
		{"Python from the wheel", wheel, typed("python first.py")},
		{"Python from Git", git, typed("python first.py")},
		{"TypeScript", npm, typed("node first.mts")},
		{"Go", module, typed("go run first.go")},
	}
}
