package cluster

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm"
)

// recorded returns a directory of level 1, whose state is older than its log.
func recorded(t *testing.T, logStore string) string {
	return unpack(t, filepath.Join("testdata", "recorded", "schema-4-"+logStore+".tar.gz"))
}

func wantSteps(t *testing.T, text, dir string, steps ...string) {
	t.Helper()
	text = strings.ReplaceAll(text, dir, "DIR")
	for _, step := range append(steps, "level 1", "FastQueue 0.7") {
		if !strings.Contains(text, step) {
			t.Errorf("the error lacks %q: %s", step, text)
		}
	}
	if strings.Contains(text, "damaged") || strings.Contains(text, "%!") {
		t.Errorf("the error is misleading: %s", text)
	}
}

func TestDirectoryOfAnOldLevelIsRefusedUnchanged(t *testing.T) {
	t.Parallel()
	logStores(t, func(t *testing.T, logStore string) {
		c, dir := newTestCluster(t, logStore, 0, nil), recorded(t, logStore)
		c.nodes = append(c.nodes, &testNode{dir: dir})
		before := contentOfFiles(t, dir)
		n := c.open(0)
		c.nodes[0].Node = nil
		err := errors.Join(n.Start(), n.Close())
		wantSteps(t, fmt.Sprint(err), dir, "Nothing was changed", "shows level 6. Then run FastQueue 0.8", fmt.Sprint("shows level ", fsm.MinLevel), "scripts/migrate/run.sh DIR")

		stopped, err := ReadStoppedNode(dir)
		if err != nil {
			t.Fatal(err)
		}
		_, err = stopped.Backup(t.TempDir(), "test", hclog.NewNullLogger())
		wantSteps(t, fmt.Sprint(err), dir, "fastqueue restore DIR --data-dir NEW")
		after := contentOfFiles(t, dir)
		// The recording lacks the empty lock files, which each real directory has.
		maps.DeleteFunc(after, func(path, content string) bool { return filepath.Base(path) == "LOCK" && content == "" })
		if !maps.Equal(before, after) {
			t.Error("the directory has changed")
		}
	})
}

// A node that was killed before its first flush has no stored level, and neither has one that joins.
func TestLogOfAnOldLevelStopsTheNode(t *testing.T) {
	t.Parallel()
	dir := recorded(t, "wal")
	if err := os.RemoveAll(filepath.Join(dir, stateDir)); err != nil {
		t.Fatal(err)
	}
	empty, err := fsm.Open(filepath.Join(dir, stateDir), fsm.Options{Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	stopped, err := ReadStoppedNode(dir)
	if err := errors.Join(err, empty.Close()); err != nil {
		t.Fatal(err)
	}
	_, err = stopped.Backup(t.TempDir(), "test", hclog.NewNullLogger())
	wantSteps(t, fmt.Sprint(err), dir, "cannot apply")

	code, reason := 0, ""
	New(Config{DataDir: dir, Logger: hclog.NewNullLogger(), Exit: func(c int, r string) { code, reason = c, r }}).exitAfter(&fsm.OldLevelError{Level: 1})
	if wantSteps(t, reason, dir, "empty DIR and join again"); code != ExitFailed {
		t.Errorf("the exit code is %d", code)
	}
}

// The previous release can have written entries of both its levels, which no earlier one can apply.
func TestLevelOfThePreviousUpgradeNeedsOnlyThePreviousRelease(t *testing.T) {
	for _, steps := range []string{oldStateSteps, oldEntriesSteps, oldLogSteps} {
		text := withUpgradeSteps(&fsm.OldLevelError{Level: fsm.MinLevel - 1}, steps, "DIR").Error()
		if !strings.Contains(text, "FastQueue 0.8") || strings.Contains(text, "0.7") || strings.Contains(text, "%!") {
			t.Errorf("the error is misleading: %s", text)
		}
	}
}

// The first entries of an upgraded cluster have a level whose rules a new member lacks.
func TestNewMemberStartsFromASnapshot(t *testing.T) {
	t.Parallel()
	for _, logStore := range []string{"bolt", "wal"} {
		dir := t.TempDir()
		virtual(t, logStore, 0, nil, func(c *virtualCluster) {
			c.startAtLevel(dir, 1, fsm.MinLevel)
			c.createQueue(0, "q")
			c.send(0, "q", "job")
			c.nodes = append(c.nodes, &testNode{dir: filepath.Join(dir, name(1))})
			c.start(1)
			if installed := c.nodes[1].FSM().Store().Installed(); installed.Index == 0 {
				c.t.Errorf("%s: the new member has replayed the log from its first entry", logStore)
			}
			if got := c.receive(1, "q", 10, 0); !slices.Equal(got, []string{"job"}) {
				c.t.Errorf("%s: received %q", logStore, got)
			}
		})
	}
}

// unpack extracts an archive and returns the directory.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close() // it was only read
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		b, err := io.ReadAll(r)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, b, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}
