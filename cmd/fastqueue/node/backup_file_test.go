package node

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func writing(text string) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}
}

func TestOverlappingBackupsLeaveOneWholeFile(t *testing.T) {
	dir, longAgo := t.TempDir(), time.Now().Add(-2*abandonedAfter)
	path := filepath.Join(dir, "cluster.fqb")
	abandoned := path + ".AAAAAAAA.part"
	err := errors.Join(os.WriteFile(abandoned, nil, 0o600), os.Chtimes(abandoned, longAgo, longAgo),
		writeBackupFile(t.Context(), path, func(w io.Writer) error {
			return errors.Join(writing("slow ")(w), os.Chtimes(w.(*os.File).Name(), longAgo, longAgo),
				writeBackupFile(t.Context(), path, writing("fast")), writing("backup")(w))
		}))
	files, _ := os.ReadDir(dir)
	if got, _ := os.ReadFile(path); err != nil || string(got) != "slow backup" || len(files) != 1 {
		t.Errorf("the file has %q, and its directory %v: %v", got, files, err)
	}
}

func TestBackupToLinksAndPipes(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	follow := func(name, text string) error {
		target, err := followLinks(at(name))
		if err != nil {
			return err
		}
		return writeBackupFile(t.Context(), target, writing(text))
	}
	err := errors.Join(os.MkdirAll(at("nas/daily"), 0o700), os.Symlink("nas/daily", at("mount")),
		os.Symlink("../real", at("nas/daily/latest")), os.Symlink("mount/latest", at("link")),
		os.Symlink("circle", at("circle")), syscall.Mkfifo(at("pipe"), 0o600),
		follow("link", "old"), follow("link", "new"))
	if got, _ := os.ReadFile(at("nas/real")); err != nil || string(got) != "new" {
		t.Errorf("the target of the links has %q: %v", got, err)
	}
	for _, name := range []string{"nas", "circle", "missing/file"} {
		if follow(name, "backup") == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	written := make(chan error)
	go func() { written <- writeBackupFile(t.Context(), at("pipe"), writing("piped")) }()
	if got, _ := os.ReadFile(at("pipe")); <-written != nil || string(got) != "piped" || !isStream(at("pipe")) {
		t.Errorf("the pipe has passed on %q", got)
	}
}
