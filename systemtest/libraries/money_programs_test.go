//go:build system

package libraries

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// shopProgram is the command line of a worker, with its directory.
type shopProgram struct {
	dir  string
	line []string
}

// shopLanguage says how a checkout becomes a worker, together with the files in testdata/money.
type shopLanguage struct {
	block, file string
	timeout     codeEdit // turns the three days into three seconds
	compile     func(t *testing.T, dir string) (line []string)

	// waitLine is a pattern for the beginning of the wait's line. A deploy puts newStep before it,
	// or guard with newStep in the place of %s.
	waitLine, newStep, guard string
}

var pythonShop = shopLanguage{
	block: "python", file: "checkout.py",
	timeout:  codeEdit{`days=3`, "seconds=3"},
	waitLine: `job.wait_for`,
	newStep:  "job.step('new', str)\n    ",
	guard:    "if job.has('new') or not job.has('approval'): %s",
	compile: func(*testing.T, string) []string {
		return []string{repository + "/sdk/python/.venv/bin/python", "-m", "fastqueue", "work", "checkout:app"}
	},
}

var typeScriptShop = shopLanguage{
	block: "ts", file: "checkout.mts",
	timeout:  codeEdit{`3 \* 86_400`, "3"},
	waitLine: `await job.waitFor`,
	newStep:  "await job.step('new', () => 1);\n",
	guard:    "if (job.has('new') || !job.has('approval')) %s",
	compile: func(t *testing.T, dir string) []string {
		library := repository + "/sdk/typescript"
		must(t, os.Mkdir(dir+"/node_modules", 0o755))
		must(t, os.Symlink(library, dir+"/node_modules/fastqueue"))
		tsc := []string{library + "/node_modules/.bin/tsc", "--noCheck", "--noResolve", "--target", "es2022", "--module", "nodenext"}
		run(t, dir, append(tsc, sourcesIn(t, dir, "*.mts")...)...)
		return []string{"node", "main.mjs"}
	},
}

var goShop = shopLanguage{
	block: "go", file: "checkout.go",
	timeout:  codeEdit{`72 \* time.Hour`, "3 * time.Second"},
	waitLine: `if _, err := client.WaitFor`,
	newStep:  `if err := d.Do(ctx, "new", func(context.Context) error { return nil }); err != nil { return nil, err }` + "\n",
	guard:    `if d.Has("new") || !d.Has("approval") { %s }` + "\n",
	compile: func(t *testing.T, dir string) []string {
		build := []string{"go", "build", "-ldflags=-s -w", "-o", dir + "/worker"}
		run(t, repository, append(build, sourcesIn(t, dir, "*.go")...)...)
		return []string{"./worker"}
	},
}

var javaShop = shopLanguage{
	block: "java", file: "Checkout.java",
	timeout:  codeEdit{`ofDays\(3\)`, "ofSeconds(3)"},
	waitLine: `job.waitFor`,
	newStep:  `job.step("new", () -> {});` + "\n",
	guard:    `if (job.has("new") || !job.has("approval")) %s`,
	compile: func(t *testing.T, dir string) []string {
		classes := ".:" + harness.SpringClasspath(t)
		run(t, dir, "javac", "-cp", classes, "-d", ".", "Checkout.java", "Services.java")
		return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, "shop.Services"}
	},
}

func sourcesIn(t *testing.T, dir, pattern string) []string {
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	must(t, err)
	return files
}

// renameCharge is a bad deploy in each language.
var renameCharge = codeEdit{`"charge"`, `"pay"`}

// shopVersions are the programs of a bad day.
type shopVersions struct {
	first   shopProgram
	second  shopProgram // has another step
	renamed shopProgram // is the second one after renameCharge
}

// fromGuide builds the guide's checkout with a shorter timeout, and its later versions.
func (l shopLanguage) fromGuide(t *testing.T) (v shopVersions) {
	code := edited(t, codeIn(fixture.RepositoryFile(t, "docs/rollback.md"), l.block)[0], l.timeout)
	v.first = l.build(t, code)
	// Without the guard, the worker would hold the jobs that are past the new step.
	code = edited(t, code, codeEdit{l.waitLine, fmt.Sprintf(l.guard, l.newStep) + "$0"})
	v.second = l.build(t, code)
	v.renamed = l.build(t, edited(t, code, renameCharge))
	return v
}

func (l shopLanguage) build(t *testing.T, code string) shopProgram {
	return l.buildFiles(t, map[string]string{l.file: code})
}

// buildFiles compiles testdata/money with more files, which can replace those of the same name.
func (l shopLanguage) buildFiles(t *testing.T, files map[string]string) shopProgram {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/money")))
	for name, code := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(code), 0o644))
	}
	return shopProgram{dir, l.compile(t, dir)}
}
