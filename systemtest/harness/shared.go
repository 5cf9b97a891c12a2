package harness

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// sharedPaths has a *sharedPath for each key of Shared.
var sharedPaths sync.Map

type sharedPath struct {
	once sync.Once
	path string
}

// Shared returns a file or directory outside the checkout for all tests of a package. The first
// caller with a key creates it, while the others wait.
func Shared(t testing.TB, key string, create func(path string)) string {
	t.Helper()
	entry, _ := sharedPaths.LoadOrStore(key, &sharedPath{})
	shared := entry.(*sharedPath)
	shared.once.Do(func() {
		dir, err := os.MkdirTemp(Scratch(), "")
		Must(t, err)
		path := filepath.Join(dir, "shared")
		create(path)
		shared.path = path
	})
	if shared.path == "" {
		t.Fatalf("another test has failed to create %s", key)
	}
	return shared.path
}
