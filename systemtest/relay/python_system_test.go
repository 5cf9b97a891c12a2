//go:build system

package relay

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// runPython runs Python with the library of this checkout.
func runPython(t *testing.T, databaseURL string, args ...string) error {
	const script = `../../sdk/python/check.sh install && exec ../../sdk/python/.venv/bin/python -B "$@"`
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{"-c", script, "python"}, args...)...)
	cmd.Env = append(os.Environ(), "DATABASE_URL="+databaseURL)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("python: %w\n%s", err, output)
	}
	return nil
}

func transactionsInPython(t *testing.T, databaseURL string) error {
	return runPython(t, databaseURL, "testdata/python/transactions.py")
}

func TestSystemRelayInPythonTestNode(t *testing.T) {
	// Runs alone, because it sets PATH.
	programIntoPath(t)
	db := harness.StartPostgres(t)
	db.CreateOutbox()
	db.CreateOutbox("--table=other")
	must(t, runPython(t, db.URL(), "-m", "pytest", "-p", "no:cacheprovider", "testdata/python/test_approval.py"))
}

// programIntoPath lets the test nodes of the libraries find the program of this checkout. The test
// cannot be parallel, because it changes the environment of the process.
func programIntoPath(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Symlink(harness.Program(t), filepath.Join(dir, "fastqueue")))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}
