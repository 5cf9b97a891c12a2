//go:build system

package compatibility

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A released file of tests often imports one private module, although most of its tests use only
// public names. Private modules may move, so these functions give them their old paths in a copy of
// the library. The tests stay unchanged.

// aliasPythonModules lets fastqueue._calls stand for fastqueue._net._calls, and so on.
func aliasPythonModules(t *testing.T, pkg string) {
	for _, file := range get(filepath.Glob(filepath.Join(pkg, "_*/_[a-z]*.py")))(t) {
		folder, name := filepath.Base(filepath.Dir(file)), filepath.Base(file)
		const alias = "import sys\nfrom .%s import %s as moved\nsys.modules[__name__] = moved\n"
		text := fmt.Sprintf(alias, folder, strings.TrimSuffix(name, ".py"))
		must(t, os.WriteFile(filepath.Join(pkg, name), []byte(text), 0o600))
	}
}

// aliasTypeScriptModules lets dist/protocol.js stand for dist/engine/protocol.js, and so on.
func aliasTypeScriptModules(t *testing.T, dist string) {
	for _, path := range get(filepath.Glob(filepath.Join(dist, "engine/*")))(t) {
		must(t, os.Symlink(path, filepath.Join(dist, filepath.Base(path))))
	}
}
