//go:build system

package compatibility

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

func TestSystemReleasedTypeScriptTests(t *testing.T) {
	t.Parallel()
	suite{
		first:       release.Level2,
		pattern:     "sdk/typescript/test/*.test.*",
		filesPerRun: 4,
		crossed:     []string{"producer.test.mjs", "worker.test.mjs"},
		run:         runVitest,
	}.check(t, expectFailures(t))
}

func runVitest(t *testing.T, r suiteRun) []testResult {
	dir := r.workspace(t, "sdk/typescript")
	// Only the library in r.source may be found.
	must(t, os.RemoveAll(filepath.Join(dir, "src")))
	output(t, typeScriptPackage(t, r.source), "cp", "-R", "dist", "package.json", dir)
	aliasTypeScriptModules(t, filepath.Join(dir, "dist"))
	must(t, os.Symlink(nodeModules(t), filepath.Join(dir, "node_modules")))

	report := filepath.Join(dir, "report.xml")
	cmd := command(t, filepath.Join(nodeModules(t), ".bin/vitest"), "run", "--no-cache",
		"--maxWorkers=1", "--reporter=dot", "--reporter=junit", "--outputFile.junit="+report)
	cmd.Dir = dir
	names := "^"
	for _, file := range r.files {
		cmd.Args = append(cmd.Args, strings.TrimPrefix(file, "sdk/typescript/"))
		for _, test := range testsLeftOut(r.commit, file) {
			names += "(?! ?" + regexp.QuoteMeta(test) + "$)"
		}
	}
	if r.only != nil {
		names += " ?" + r.selectedNames() + "$"
	}
	cmd.Args = append(cmd.Args, "--testNamePattern="+names)
	return r.executeJUnit(t, cmd, report)
}
