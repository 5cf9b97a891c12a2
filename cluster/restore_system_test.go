//go:build system

package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/asroot"
)

// With DynamicUser, systemd makes the data directory a symbolic link.
func TestSystemRestoreThroughALinkKeepsTheOwner(t *testing.T) {
	asroot.Require(t, "to change the owner of a directory")
	const service = 65532
	c := newTestCluster(t, "wal", 1, nil)
	private, link := t.TempDir(), filepath.Join(t.TempDir(), "fastqueue")
	if err := errors.Join(os.Chown(private, service, service), os.Symlink(private, link)); err != nil {
		t.Fatal(err)
	}
	if _, err := Restore(openBytes(c.backup(0)), c.restoreOptions(link)); err != nil {
		t.Fatal(err)
	}
	files := 0
	err := filepath.Walk(private, func(path string, info fs.FileInfo, err error) error {
		if files++; err == nil && info.Sys().(*syscall.Stat_t).Uid != service {
			t.Errorf("%s does not belong to the user of the node", path)
		}
		return err
	})
	if err != nil || files < 4 {
		t.Errorf("the directory has %d files, %v", files, err)
	}
}
