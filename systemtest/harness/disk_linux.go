package harness

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/asroot"
)

// MountDisk returns a directory on a file system of its own. It needs root.
func MountDisk(t *testing.T, size string) string {
	t.Helper()
	asroot.Require(t, "to mount a file system")
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatalf("mount of a small file system (root is needed): %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	return dir
}

// FreeBytes returns the free space of a disk.
func FreeBytes(t *testing.T, disk string) int64 {
	t.Helper()
	var s syscall.Statfs_t
	Must(t, syscall.Statfs(disk, &s))
	return int64(s.Bavail) * int64(s.Bsize)
}

// FillDisk creates a file that leaves only some bytes free, and returns its path.
func FillDisk(t *testing.T, disk string, leftBytes int64) string {
	t.Helper()
	f, err := os.Create(filepath.Join(disk, "filler"))
	Must(t, err)
	defer f.Close()
	Must(t, syscall.Fallocate(int(f.Fd()), 0, 0, FreeBytes(t, disk)-leftBytes))
	return f.Name()
}
