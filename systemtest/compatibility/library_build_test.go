//go:build system

package compatibility

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// builtFrom returns the path of a file or directory that build makes from a source. For a release
// it stays in the user's cache, so choose a new name when you change how it is built.
func builtFrom(t *testing.T, source, name string, build func(path string)) string {
	t.Helper()
	if source == todaysSource(t) {
		return harness.Shared(t, name, build)
	}
	return release.Cached(t, release.CommitOf(source), name, func(path string) error {
		build(path)
		return nil
	})
}

// typeScriptPackage returns a compiled copy of the library in source. Tests may add files to it.
func typeScriptPackage(t *testing.T, source string) string {
	t.Helper()
	library := filepath.Join(source, "sdk/typescript")
	return harness.Shared(t, library, func(dir string) {
		compiled := builtFrom(t, source, "typescript", func(dir string) {
			compileTypeScript(t, library, dir)
		})
		must(t, os.CopyFS(dir, os.DirFS(compiled)))
		must(t, os.Symlink(nodeModules(t), filepath.Join(dir, "node_modules")))
	})
}

func compileTypeScript(t *testing.T, library, dir string) {
	must(t, os.Mkdir(dir, 0o755))
	output(t, library, "cp", "-R", "src", "test", "package.json", "tsconfig.json", dir)
	tools := filepath.Join(dir, "node_modules")
	must(t, os.Symlink(nodeModules(t), tools))
	output(t, dir, "node_modules/.bin/tsc", "--noCheck")
	// Version 0.3 has no build for CommonJS.
	const commonJS = "build-commonjs.mjs"
	if _, err := os.Stat(filepath.Join(library, commonJS)); err == nil {
		output(t, library, "cp", commonJS, dir)
		output(t, dir, "node", commonJS)
	}
	// The cache can outlive this working tree.
	must(t, os.Remove(tools))
}
