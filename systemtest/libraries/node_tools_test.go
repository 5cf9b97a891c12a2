//go:build system

package libraries

import (
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// Jest has no configuration here, and fakes all timers before it loads the library.
func TestSystemJestWithPackageFromGit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	run(t, ".", "cp", "testdata/jest.test.cjs", dir)
	run(t, dir, "npm", "init", "--yes")
	run(t, dir, "npm", "install", "--no-audit", "--no-fund", "jest@30.5.2", gitURL(t))
	run(t, dir, "env", "PROGRAM="+harness.Program(t), "node_modules/.bin/jest", "--no-watchman", "--cacheDirectory", t.TempDir())
}
