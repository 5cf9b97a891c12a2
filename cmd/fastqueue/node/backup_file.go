package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/cluster/archive"
)

const (
	maxLinks = 40
	// A command locks its part right after it has created it. A part that has no lock and is older
	// than abandonedAfter belongs to a killed command.
	abandonedAfter = 5 * time.Second
)

// isStream reports whether a path leads to something that must not be replaced, such as a pipe.
func isStream(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

// writeBackupFile replaces a file or link once the backup is complete. Commands
// that overlap have their own parts, and the last one to finish wins.
func writeBackupFile(ctx context.Context, path string, write func(io.Writer) error) error {
	if isStream(path) {
		return writeStream(ctx, path, write)
	}
	removeAbandonedParts(path)
	return archive.WriteFile(path, path+"."+rand.Text()[:8]+".part", func(w io.Writer) error {
		if part, ok := w.(*os.File); ok {
			tryLock(part) // on a file system without locks, no command takes a part for abandoned
		}
		return write(w)
	})
}

// writeStream returns when ctx ends, even if a pipe has no reader. The process then exits.
func writeStream(ctx context.Context, path string, write func(io.Writer) error) error {
	done := make(chan error, 1)
	go func() {
		stream, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err == nil {
			err = errors.Join(write(stream), stream.Close())
		}
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func tryLock(f *os.File) bool {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil
}

// followLinks returns the file to which a path leads. That file need not exist.
func followLinks(path string) (string, error) {
	for range maxLinks {
		dir, name := filepath.Split(path) // does not shorten "link/..", unlike filepath.Dir
		dir, err := filepath.EvalSymlinks(dir + ".")
		if err != nil {
			return "", err
		}
		path = filepath.Join(dir, name)
		next, err := os.Readlink(path)
		if err != nil { // it is no link
			return path, nil
		}
		path = next
		if !filepath.IsAbs(next) {
			path = dir + string(filepath.Separator) + next
		}
	}
	return "", fmt.Errorf("%s leads through more than %d links", path, maxLinks)
}

var partName = regexp.MustCompile(`^(.+)\.[A-Z2-7]{8}\.part$`)

// removeAbandonedParts ignores errors, because a leftover is no reason to make no backup.
func removeAbandonedParts(target string) {
	dir := filepath.Dir(target)
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		match := partName.FindStringSubmatch(file.Name())
		if match == nil || match[1] != filepath.Base(target) {
			continue
		}
		if info, err := file.Info(); err != nil || time.Since(info.ModTime()) < abandonedAfter {
			continue
		}
		if part, err := os.OpenFile(filepath.Join(dir, file.Name()), os.O_RDWR, 0); err == nil {
			if tryLock(part) {
				_ = os.Remove(part.Name())
			}
			_ = part.Close() // nothing was written
		}
	}
}
