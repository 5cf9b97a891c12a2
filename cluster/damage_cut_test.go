//go:build long

package cluster

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestNodeWithACutLogStopsAndCanBeRestored(t *testing.T) {
	// Not parallel: see startOn.
	for logStore, file := range map[string]string{"bolt": "raft.db", "wal": "00000000000000000001-0000000000000000.wal"} {
		dir := damageable(t, logStore)
		stops := func() {
			t.Helper()
			code, says := startOn(t, dir, logStore)
			if code != ExitStorage || !strings.Contains(says, "fastqueue restore "+dir) {
				t.Errorf("%s: the node ends with code %d and says %q", logStore, code, says)
			}
		}
		restores := func() {
			t.Helper()
			node, err := ReadStoppedNode(dir)
			if err != nil {
				t.Fatal(err)
			}
			log := hclog.NewNullLogger()
			left, err := CheckBackup(func(work string) (io.ReadCloser, error) { return node.Backup(work, "test", log) }, 0, log)
			if err != nil || left.Ready != 200 || !node.ShortEnd.CutOff {
				t.Errorf("%s: %d messages are left, %+v, %v", logStore, left.Ready, node.ShortEnd, err)
			}
		}
		damageFile(t, filepath.Join(dir, logDir, file), func(b []byte) []byte { return b[:9001] })
		stops()
		if logStore == "wal" {
			restores()
		}
		damageFile(t, filepath.Join(dir, logDir), nil)
		restores()
		damageFile(t, filepath.Join(dir, stateDir), nil)
		stops()
	}
}
