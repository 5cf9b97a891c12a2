//go:build system

package libraries

import (
	"os"
	"path/filepath"
	"regexp"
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
	timeout     [2]string // a pattern for the three days, and three seconds
	deploy      [2]string // a pattern for the wait's line, and that line after a new step
	compile     func(t *testing.T, dir string) (line []string)
}

var pythonShop = shopLanguage{
	block: "python", file: "checkout.py",
	timeout: [2]string{`days=3`, "seconds=3"},
	deploy:  [2]string{`job.wait_for`, "job.step('new', str)\n    $0"},
	compile: func(*testing.T, string) []string {
		return []string{repository + "/sdk/python/.venv/bin/python", "-m", "fastqueue", "work", "checkout:app"}
	},
}

var typeScriptShop = shopLanguage{
	block: "ts", file: "checkout.mts",
	timeout: [2]string{`3 \* 86_400`, "3"},
	deploy:  [2]string{`await job.waitFor`, "await job.step('new', () => 1);\n$0"},
	compile: func(t *testing.T, dir string) []string {
		library := repository + "/sdk/typescript"
		must(t, os.Mkdir(dir+"/node_modules", 0o755))
		must(t, os.Symlink(library, dir+"/node_modules/fastqueue"))
		run(t, dir, library+"/node_modules/.bin/tsc", "--noCheck", "--noResolve", "--target", "es2022", "--module", "nodenext", "checkout.mts")
		return []string{"node", "main.mjs"}
	},
}

var goShop = shopLanguage{
	block: "go", file: "checkout.go",
	timeout: [2]string{`72 \* time.Hour`, "3 * time.Second"},
	deploy: [2]string{`if _, err := client.WaitFor`,
		`if err := d.Do(ctx, "new", func(context.Context) error { return nil }); err != nil { return nil, err }` + "\n$0"},
	compile: func(t *testing.T, dir string) []string {
		run(t, repository, "go", "build", "-o", dir+"/worker", dir+"/checkout.go", dir+"/services.go")
		return []string{"./worker"}
	},
}

var javaShop = shopLanguage{
	block: "java", file: "Checkout.java",
	timeout: [2]string{`ofDays\(3\)`, "ofSeconds(3)"},
	deploy:  [2]string{`job.waitFor`, `job.step("new", () -> {});` + "\n$0"},
	compile: func(t *testing.T, dir string) []string {
		classes := ".:" + harness.SpringClasspath(t)
		run(t, dir, "javac", "-cp", classes, "-d", ".", "Checkout.java", "Services.java")
		return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, "shop.Services"}
	},
}

// fromGuide builds the guide's checkout with a shorter timeout, and a later version with another step.
func (l shopLanguage) fromGuide(t *testing.T) [2]shopProgram {
	edit := func(code string, change [2]string) string {
		edited := regexp.MustCompile(change[0]).ReplaceAllString(code, change[1])
		if edited == code {
			t.Fatalf("the guide's checkout lacks %s", change[0])
		}
		return edited
	}
	code := edit(codeIn(fixture.RepositoryFile(t, "docs/rollback.md"), l.block)[0], l.timeout)
	return [2]shopProgram{l.build(t, code), l.build(t, edit(code, l.deploy))}
}

func (l shopLanguage) build(t *testing.T, code string) shopProgram {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/money")))
	must(t, os.WriteFile(filepath.Join(dir, l.file), []byte(code), 0o644))
	return shopProgram{dir, l.compile(t, dir)}
}
