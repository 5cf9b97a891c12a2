//go:build long

package main

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestRestoreNoticesACutOffLog(t *testing.T) {
	dir := stoppedNodeDir(t, logstore.WAL)
	files, err := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
	must(t, err)
	last := files[len(files)-1]
	whole, err := os.ReadFile(last)
	must(t, err)
	end := (len(bytes.TrimRight(whole, "\x00")) + 7) &^ 7 // frames have multiples of eight bytes
	torn := bytes.Clone(whole)
	clear(torn[end-20:])
	const fine, doubt = "problems none <nil>", "warning: the last file of the log"
	for _, test := range []struct {
		content []byte
		code    int
		text    string
	}{
		{torn, 0, fine}, // a power loss keeps the size
		{whole[:end+100], 0, fine},
		{whole[:end], 0, doubt},
		{nil, 0, doubt},
		{whole[:end-20], cli.ExitFailed, "API keys 0 problem the last file of the log"},
	} {
		must(t, os.WriteFile(last, test.content, 0o600))
		restoreSays(t, test.code, test.text, dir, "--check")
	}
	restoreSays(t, 0, "warning: the log is cut off", dir, "--data-dir", t.TempDir())
	must(t, os.Remove(last))
	restoreSays(t, 0, doubt, dir, "--check")

	dir = stoppedNodeDir(t, logstore.Bolt)
	must(t, os.Truncate(filepath.Join(dir, "log", "raft.db"), int64(2*os.Getpagesize())))
	restoreSays(t, cli.ExitFailed, "the log is damaged", dir, "--check")
}

func TestRestoreOnlyReadsItsSource(t *testing.T) {
	for _, kind := range []logstore.Kind{logstore.WAL, logstore.Bolt} {
		dir := stoppedNodeDir(t, kind)
		chmod := func(mode fs.FileMode) {
			must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { return os.Chmod(path, mode) }))
		}
		node, err := logstore.Lock(filepath.Join(dir, "log"))
		must(t, err)
		chmod(0o500)
		restoreSays(t, cli.ExitFailed, "stop it first", dir, "--check")
		must(t, node.Close())
		restoreSays(t, 0, "2 ready", dir, "--data-dir", t.TempDir())
		chmod(0o700)

		lock := filepath.Join(dir, "log", logstore.LockFile)
		must(t, os.Remove(lock))
		restoreSays(t, 0, "2 ready", dir, "--check")
		if _, err := os.Stat(lock); err == nil {
			t.Errorf("the check has created %s", lock)
		}
	}
}
