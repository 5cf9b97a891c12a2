//go:build long

package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// damageable returns the data directory of a stopped single-node cluster. The tests damage copies
// of it.
func damageable(t *testing.T, logStore string) string {
	t.Helper()
	c := newTestCluster(t, logStore, 1, nil)
	c.createQueue(0, "q")
	for i := range 200 {
		c.send(0, "q", fmt.Sprintf("<%d>%s", i, strings.Repeat("x", 200)))
	}
	c.stop(0)
	return c.nodes[0].dir
}

func copyOf(t *testing.T, dir string) string {
	t.Helper()
	copied := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return copied
}

// startOn starts a node on a directory in another process. The process ends when the node exits or
// has read everything. startOn returns the exit code, which is 0 if the node works, and the output.
//
// Between its fork and its exec, the child holds the read-only file locks of other tests. A node in
// virtual time cannot wait for those, so a test that calls startOn must not be parallel.
func startOn(t *testing.T, dir, logStore string) (code int, says string) {
	t.Helper()
	c := exec.Command(os.Args[0], "-test.run=^TestStartOnChild$")
	c.Env = append(os.Environ(), childDirectory+"="+dir, childLogStore+"="+logStore)
	out, err := c.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	return c.ProcessState.ExitCode(), string(out)
}

func TestDamagedFileStopsNodeWithInstructions(t *testing.T) {
	// Not parallel: see startOn.
	invert := func(b []byte) []byte {
		for i := range b {
			b[i] ^= 0x55
		}
		return b
	}
	middle := func(b []byte) []byte {
		clear(b[len(b)/4 : len(b)*3/4])
		return b
	}
	sound := map[string]string{"bolt": damageable(t, "bolt"), "wal": damageable(t, "wal")}
	if err := os.WriteFile(filepath.Join(sound["bolt"], membersFile), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, says := startOn(t, copyOf(t, sound["bolt"]), "bolt"); code != 0 || says != "served" {
		t.Fatalf("a sound directory: code %d, %q", code, says)
	}
	half := func(b []byte) []byte { return b[:len(b)/2] }
	for name, test := range map[string]struct {
		logStore, file string
		damage         func(b []byte) []byte // nil: the file is deleted
		code           int
		want           string
	}{
		"node.json":                 {"bolt", "node.json", half, 1, "node.json is damaged"},
		"members.json":              {"bolt", "members.json", func([]byte) []byte { return []byte("{") }, 1, "members.json is damaged"},
		"bolt: the tree":            {"bolt", "log/raft.db", middle, ExitStorage, "log"},
		"bolt: everything":          {"bolt", "log/raft.db", invert, ExitStorage, "log"},
		"wal: the segment":          {"wal", "log/*.wal", func(b []byte) []byte { clear(b[4096:8192]); return b }, ExitStorage, ".wal"},
		"wal: the list":             {"wal", "log/wal-meta.db", invert, ExitStorage, "log"},
		"Pebble: a table's end":     {"bolt", "state/g-*/*.sst", func(b []byte) []byte { clear(b[len(b)-50:]); return b }, ExitStorage, ".sst"},
		"Pebble: a table's middle":  {"bolt", "state/g-*/*.sst", middle, ExitStorage, ".sst"},
		"Pebble: a table is short":  {"bolt", "state/g-*/*.sst", half, ExitStorage, ".sst"},
		"Pebble: a table is gone":   {"bolt", "state/g-*/*.sst", nil, ExitStorage, "state"},
		"Pebble: the manifest":      {"bolt", "state/g-*/MANIFEST-*", invert, ExitStorage, "MANIFEST"},
		"Pebble: no manifest":       {"bolt", "state/g-*/MANIFEST-*", nil, ExitStorage, "MANIFEST"},
		"Pebble: the options":       {"bolt", "state/g-*/OPTIONS-*", invert, ExitStorage, "state"},
		"Pebble: the engine's mark": {"bolt", "state/g-*/marker.manifest*", nil, ExitStorage, "state"},
		"the whole log, of two":     {"bolt", "log", nil, ExitStorage, "its files are missing"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := copyOf(t, sound[test.logStore])
			paths, err := filepath.Glob(filepath.Join(dir, test.file))
			if err != nil || len(paths) == 0 {
				t.Fatalf("%s: %v, %v", test.file, paths, err)
			}
			damageFile(t, slices.MaxFunc(paths, bySize), test.damage)
			before := tree(t, dir)
			code, says := startOn(t, dir, test.logStore)
			if code != test.code || !strings.Contains(says, test.want) || !strings.Contains(says, dir) {
				t.Errorf("it ends with code %d and says %q", code, says)
			}
			if code == ExitStorage && (!strings.Contains(says, "fastqueue join") || !strings.Contains(says, "mv "+dir)) {
				t.Errorf("it does not say what to do: %q", says)
			}
			nothingRemoved(t, before, !strings.HasPrefix(test.file, "state/"))
		})
	}
}

// nothingRemoved checks that files are still there, except those that Pebble replaces when it
// opens. If Pebble opened, it may also have compacted tables.
func nothingRemoved(t *testing.T, paths []string, opened bool) {
	t.Helper()
	for _, path := range paths {
		if strings.Contains(path, "/state/") && (opened || filepath.Ext(path) != ".sst") {
			continue
		}
		if _, err := os.Stat(path); err != nil {
			t.Errorf("the node has removed something: %v", err)
		}
	}
}

func bySize(a, b string) int {
	x, err1 := os.Stat(a)
	y, err2 := os.Stat(b)
	if errors.Join(err1, err2) != nil {
		return 0
	}
	return int(x.Size() - y.Size())
}

func damageFile(t *testing.T, path string, damage func([]byte) []byte) {
	t.Helper()
	if damage == nil { // delete the path with everything in it
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
		return
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, damage(b), 0o600); err != nil {
		t.Fatal(err)
	}
}

// tree lists all files below a directory.
func tree(t *testing.T, dir string) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// A valid directory that does not match the command line or the version must stay unchanged, and
// the error must explain the problem.
func TestWrongDirectoryIsRejectedUnchanged(t *testing.T) {
	// Not parallel: see startOn.
	sound := damageable(t, "bolt")
	rewrite := func(old, replacement string) func(b []byte) []byte {
		return func(b []byte) []byte { return []byte(strings.Replace(string(b), old, replacement, 1)) }
	}
	for name, test := range map[string]struct {
		logStore string
		change   func(b []byte) []byte // of node.json; nil: delete it
		want     string
	}{
		"another format":            {"bolt", rewrite(`"format": 1`, `"format": 2`), "has format 2 and this version reads format 1"},
		"another log store":         {"wal", rewrite("", ""), "--log-store bolt"},
		"another log store's files": {"wal", rewrite(`"log_store": "bolt"`, `"log_store": "wal"`), "contains a log of the bolt backend"},
		"no node.json":              {"bolt", nil, "but no node.json"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := copyOf(t, sound)
			damageFile(t, filepath.Join(dir, directoryFile), test.change)
			before := tree(t, dir)
			code, says := startOn(t, dir, test.logStore)
			if code != 1 || !strings.Contains(says, test.want) {
				t.Errorf("it ends with code %d and says %q", code, says)
			}
			nothingRemoved(t, before, false)
		})
	}
}
