//go:build system

package compatibility

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

const pythonTests = "sdk/python/*/test_*.py"

func isCeleryTest(file string) bool { return strings.Contains(file, "/test_celery") }

func TestSystemReleasedPythonTests(t *testing.T) {
	t.Parallel()
	suite{
		first:       release.Level2,
		pattern:     pythonTests,
		owns:        func(file string) bool { return !isCeleryTest(file) },
		filesPerRun: 7,
		crossed:     []string{"test_producer.py", "test_worker.py"},
		run:         runPytest,
	}.check(t, expectFailures(t))
}

func TestSystemReleasedCeleryTests(t *testing.T) {
	t.Parallel()
	suite{
		first:       release.Level2,
		pattern:     pythonTests,
		owns:        isCeleryTest,
		filesPerRun: 1,
		crossed:     []string{"test_celery.py"},
		run:         runPytest,
	}.check(t, expectFailures(t))
}

func runPytest(t *testing.T, r suiteRun) []testResult {
	dir := r.workspace(t, "sdk/python")
	// Only the library in r.source may be found.
	must(t, os.RemoveAll(filepath.Join(dir, "src")))
	report := filepath.Join(dir, "report.xml")
	const pkg = "sdk/python/src/fastqueue"
	source := harness.Shared(t, "aliases of "+r.source, func(root string) {
		must(t, os.CopyFS(filepath.Join(root, pkg), os.DirFS(filepath.Join(r.source, pkg))))
		aliasPythonModules(t, filepath.Join(root, pkg))
	})
	cmd := python(t, source, "-m", "pytest", "--quiet", "--tb=short", "--junit-xml="+report,
		"--continue-on-collection-errors")
	cmd.Dir = dir
	for _, file := range r.files {
		path := strings.TrimPrefix(file, "sdk/python/")
		if r.only == nil {
			cmd.Args = append(cmd.Args, path)
		}
		for _, test := range r.only[file] {
			cmd.Args = append(cmd.Args, path+"::"+test)
		}
		for _, test := range testsLeftOut(r.commit, file) {
			cmd.Args = append(cmd.Args, "--deselect="+path+"::"+test)
		}
	}
	return r.executeJUnit(t, cmd, report)
}
