//go:build system

package libraries

import (
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestSystemPythonWorksUnderGevent(t *testing.T) {
	t.Parallel()
	dir := application(t)
	finish(t, startCluster(t, harness.Program(t), 1, "jobs").start(t, dir, python, "patched/green.py"))
}

func TestSystemPythonWorksWithFakeClocks(t *testing.T) {
	t.Parallel()
	dir := application(t)
	finish(t, startCluster(t, harness.Program(t), 1, "jobs").start(t, dir, python, "patched/fake_clock.py"))
}
