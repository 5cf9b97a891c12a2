package cluster

import (
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// who is the identity of a node in its data directory, without the log and the state.
type who struct {
	directory directory
	members   []string // IDs only, because addresses are hints that members update
}

// readWho reads a data directory like a start.
func readWho(dir, logStore string) (w who, err error) {
	n := New(Config{DataDir: dir, NodeName: "n0", LogStore: logStore})
	member := false
	if w.directory, member, err = readDirectory(dir); err != nil {
		return w, err
	}
	if !member {
		return w, rejectRemains(dir)
	}
	if w.directory.LogStore != logStore {
		return w, errors.New("another log store")
	}
	if err := n.loadAddresses(); err != nil {
		return w, err
	}
	w.members = slices.Sorted(maps.Keys(n.addresses))
	w.directory.Checksum = 0
	w.directory.LogHasMarker = false // no part of the identity, and the next start records it again
	return w, err
}

// The test flips every bit of the small files in a data directory. The node must keep its identity,
// or fail to start with an error that says what to do.
func TestFlippedBitDoesNotChangeNodeIdentity(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, nil)
	n := c.nodes[0].Node
	c.stop(0)
	n.updateAddress(&fsmpb.Member{Id: "n1-0123456789", Name: "n1", ClusterAddress: address(1), HttpAddress: "n1.test:9080"})
	n.saveAddresses()
	want, err := readWho(c.nodes[0].dir, "bolt")
	if err != nil || len(want.members) == 0 {
		t.Fatalf("the directory as it was: %+v, %v", want, err)
	}
	rng := rand.New(rand.NewPCG(23, 24))
	for _, name := range []string{directoryFile, membersFile} {
		path := filepath.Join(c.nodes[0].dir, name)
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		unharmed, refused := 0, 0
		for at := range content {
			bit := byte(1) << rng.IntN(8)
			content[at] ^= bit
			err := os.WriteFile(path, content, info.Mode())
			content[at] ^= bit
			if err != nil {
				t.Fatal(err)
			}
			got, err := readWho(c.nodes[0].dir, "bolt")
			switch {
			case err == nil && reflect.DeepEqual(got, want):
				unharmed++
			case err == nil:
				t.Errorf("%s, byte %d: the node is %+v and was %+v", name, at, got.directory, want.directory)
			case errors.Is(err, fs.ErrNotExist) || !instructs(err):
				t.Errorf("%s, byte %d: %v", name, at, err)
			default:
				refused++
			}
		}
		t.Logf("%s: %d times unharmed, %d times refused", name, unharmed, refused)
		if err := os.WriteFile(path, content, info.Mode()); err != nil {
			t.Fatal(err)
		}
	}
}

// instructs reports whether an error says what to do.
func instructs(err error) bool {
	return slices.ContainsFunc([]string{"join again", "delete it if the other members run", "run the version that wrote it", "another log store"},
		func(s string) bool { return strings.Contains(err.Error(), s) })
}
