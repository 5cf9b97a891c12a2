//go:build system

package main

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/trial"
)

// maxMissed is how many faults may have no effect, because a busy machine can miss the right
// moment.
const maxMissed = 2

func TestSystemShortRun(t *testing.T) {
	// Runs alone, because its load takes all CPUs. Starved nodes keep losing their leader, so none can join.
	dependOnAllSources(t)
	dir := t.TempDir()
	binary := filepath.Join(dir, "fastqueue")
	if err := nodes.Build(t.Context(), binary); err != nil {
		t.Fatal(err)
	}
	r, err := shortRun(t.Context(), t.Output(), binary, filepath.Join(dir, "nodes"), 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range r.Violations {
		t.Error(v)
	}
	missed := 0
	for _, w := range r.Inconclusive {
		if !strings.Contains(w, trial.NoEffect) {
			t.Error(w)
		} else if missed++; missed > maxMissed {
			t.Errorf("inconclusive: %q", r.Inconclusive)
		}
	}
}

// dependOnAllSources reads every directory of the repository. Otherwise, "go test" would reuse an
// old result, because it does not know that this test builds the program.
func dependOnAllSources(t *testing.T) {
	t.Helper()
	root, err := nodes.Repository(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && d.Name() == ".git" {
			return filepath.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
