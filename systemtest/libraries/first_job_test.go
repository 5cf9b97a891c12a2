//go:build system

package libraries

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// firstJob is a program of the README in a user's project.
type firstJob struct {
	name, dir string
	line      []string // sends a job, or works with the argument "work"
	result    string   // as the language prints it
}

// TestSystemFirstJob runs the job of each program in the worker of each one, and in a command.
func TestSystemFirstJob(t *testing.T) {
	programs := installFirstJobs(t)
	c := startCluster(t, program(t), 1, "resize")
	runJobs := func(t *testing.T, dir string, line ...string) {
		worker := c.start(t, dir, line...)
		for _, p := range programs {
			if got := finish(t, c.start(t, p.dir, p.line...)); got != p.result {
				t.Errorf("the producer %s printed %q, want %q", p.name, got, p.result)
			}
		}
		stop(t, worker)
	}
	for _, p := range programs {
		t.Run(p.name, func(t *testing.T) { runJobs(t, p.dir, append(p.line, "work")...) })
	}
	t.Run("exec", func(t *testing.T) {
		runJobs(t, t.TempDir(), program(t), "receive", "resize", "--follow", "--result", "--exec", "sed 's/image/thumbnail/; s/a.png/&.small/'")
	})
}

func installFirstJobs(t *testing.T) []firstJob {
	wheel, git, tarball, module := wheelProject(t), gitProject(t), tarballProject(t), t.TempDir()
	saveFirstJob(t, "python", wheel, "first.py")
	saveFirstJob(t, "python", git, "first.py")

	tools := application(t) + "/node_modules"
	saveFirstJob(t, "ts", tarball, "first.mts")
	checkTypeScript(t, tarball, "first.mts", "--typeRoots", tools+"/@types", "--types", "node")

	saveFirstJob(t, "go", module, "first.go")
	run(t, module, "go", "mod", "init", "first")
	run(t, module, "go", "mod", "edit", "-replace", "github.com/fastqueue/fastqueue="+repository)
	run(t, module, "go", "mod", "tidy")
	run(t, module, "go", "build", "first.go")

	return []firstJob{
		{"wheel", wheel, []string{python, "first.py"}, "{'thumbnail': 'a.png.small'}"},
		{"git", git, []string{python, "first.py"}, "{'thumbnail': 'a.png.small'}"},
		// The command tsx kills a program that is slow to notice a signal, so the test uses only its loader.
		{"tarball", tarball, []string{"node", "--import", tools + "/tsx/dist/loader.mjs", "first.mts"}, "{ thumbnail: 'a.png.small' }"},
		{"go", module, []string{"./first"}, "map[thumbnail:a.png.small]"},
	}
}

// saveFirstJob writes the program of a language to a file, unchanged.
func saveFirstJob(t *testing.T, language, dir, name string) {
	t.Helper()
	_, section, _ := strings.Cut(fixture.RepositoryFile(t, "README.md"), "\n## Your first job\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := strings.Split(section, "```"+language+"\n")
	if len(blocks) != 2 {
		t.Fatalf("\"Your first job\" in README.md has %d blocks of %s, want one", len(blocks)-1, language)
	}
	code, _, _ := strings.Cut(blocks[1], "```")
	must(t, os.WriteFile(filepath.Join(dir, name), []byte(code), 0o644))
}
