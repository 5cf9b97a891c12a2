package version

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const (
	repository = "../.."
	source     = "internal/version/version.go"
	script     = "scripts/version.sh"
)

// copies returns the texts that each file has for a version and its spelling in Python.
func copies(number, python string) map[string][]string {
	npm := func(indent string) string {
		return fmt.Sprintf("\"name\": \"fastqueue\",\n%s\"version\": %q", indent, number)
	}
	return map[string][]string{
		"package.json":                         {npm("  ")},
		"sdk/typescript/package.json":          {npm("  ")},
		"sdk/typescript/package-lock.json":     {npm("  "), npm("      ")},
		"sdk/typescript/src/version.ts":        {`VERSION: string = "` + number + `"`},
		"sdk/python/src/fastqueue/_version.py": {`__version__ = "` + python + `"`},
		"deploy/helm/fastqueue/Chart.yaml":     {"\nversion: " + number + "\n", "\nappVersion: v" + number + "\n"},
		"deploy/kubernetes.yaml":               {`image: "fastqueue:v` + number + `"`},
		"sdk/java/pom.xml":                     {"<revision>" + number + "</revision>"},
		"docs/java.md":                         {"client</artifactId>\n  <version>" + number + "</version>", "starter</artifactId>\n      <version>" + number + "</version>"},
		"docs/install.md": {"fastqueue-v" + number + "-linux", "fastqueue:v" + number + "\n", "fastqueue-" + number + ".tgz",
			"fastqueue-chart-" + number + ".tgz", "fastqueue-" + python + "-py3", "fastqueue-client-" + number, "starter-" + number},
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, dir, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, path))
	must(t, err)
	return string(text)
}

func write(t *testing.T, dir, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, path), []byte(text), 0o755))
}

// checkout copies the script and the files that it writes into a new directory.
func checkout(t *testing.T) string {
	dir := t.TempDir()
	write(t, dir, script, read(t, repository, script))
	for path := range copies("", "") {
		write(t, dir, path, read(t, repository, path))
	}
	return dir
}

// set changes the source in a checkout, and runs the script.
func set(t *testing.T, dir, number string) error {
	write(t, dir, source, strings.Replace(read(t, repository, source), `"`+Number+`"`, `"`+number+`"`, 1))
	if out, err := exec.Command(filepath.Join(dir, script), "--write").CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// The script first writes other versions, so a file that it no longer changes is noticed, too.
func TestCopiesHaveTheVersion(t *testing.T) {
	dir := checkout(t)
	for number, python := range map[string]string{
		"7.80.90": "7.80.90", "7.80.90-alpha.1": "7.80.90a1", "7.80.90-beta.2": "7.80.90b2", "7.80.90-rc.10": "7.80.90rc10",
	} {
		must(t, set(t, dir, number))
		for path, texts := range copies(number, python) {
			for _, want := range texts {
				if !strings.Contains(read(t, dir, path), want) {
					t.Errorf("%s does not write %q into %s", script, want, path)
				}
			}
		}
		if strings.Contains(read(t, dir, "docs/install.md"), Number) {
			t.Errorf("%s leaves %s in docs/install.md", script, Number)
		}
	}
	must(t, set(t, dir, Number))
	for path := range copies("", "") {
		if read(t, dir, path) != read(t, repository, path) {
			t.Errorf("%s does not have version %s: run %s --write", path, Number, script)
		}
	}
}

func TestReleaseRejectsAnotherTag(t *testing.T) {
	dir := checkout(t)
	for _, path := range []string{source, "scripts/release.sh"} {
		write(t, dir, path, read(t, repository, path))
	}
	for _, tag := range []string{"v7.80.90", "v" + Number + "-rc.1", Number} {
		out, err := exec.Command(filepath.Join(dir, "scripts/release.sh"), tag, "dist").CombinedOutput()
		if want := "the tag is " + tag + ", but the source is v" + Number; err == nil || !strings.Contains(string(out), want) {
			t.Errorf("got %v and %q, want %q", err, out, want)
		}
	}
}

func TestScriptRejectsOtherForms(t *testing.T) {
	dir := checkout(t)
	for _, number := range []string{"", "1.2", "v1.2.3", "1.2.3-nightly", "1.2.3-rc1"} {
		if err := set(t, dir, number); err == nil || !strings.Contains(err.Error(), "use a form such as") {
			t.Errorf("version %q: got %v, want an error that names the forms", number, err)
		}
	}
}
