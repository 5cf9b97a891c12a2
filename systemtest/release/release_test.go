//go:build system

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

func TestSystemQuickSourceIsExtractedOnce(t *testing.T) {
	// Runs alone, because it sets an environment variable.
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			if _, err := os.Stat(filepath.Join(Source(t, Latest), "cmd", "fastqueue", "main.go")); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
}

// failure records why a test would have failed.
type failure struct {
	testing.TB
	text string
}

func (f *failure) Fatalf(format string, args ...any) {
	f.text = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestSystemQuickMissingHistoryFails(t *testing.T) {
	t.Parallel()
	f := &failure{TB: t}
	var caller sync.WaitGroup
	caller.Go(func() { Source(f, strings.Repeat("1", 40)) })
	caller.Wait()
	if !strings.Contains(f.text, "git fetch --unshallow") {
		t.Errorf("the failure names no remedy: %q", f.text)
	}
}
