// Package release gives tests the source and the program of each released commit.
//
// Both come from the history of the repository and stay in the user's cache directory. The path of a source never changes,
// so the build cache of Go works for it. Several test processes can use the package at the same time.
package release

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// The released commits.
const (
	Schema2 = "5412592"  // version 0.1: its data directories need scripts/migrate
	Level1  = "2e21edc"  // version 0.2: state schema 4, cluster level 1
	Level2  = "151b220"  // version 0.3: cluster level 2, the stream, the libraries for Python and TypeScript, the Helm chart
	Level3  = "de36f777" // version 0.4: cluster level 3, step records, topics, standbys, the library for Java
	Level4  = "4f776c21" // version 0.5: cluster level 4, quotas, stops, the tags of App
	Level5  = "50bb336c" // version 0.6: cluster level 5, compensations, pauses by jobs
	Level6  = "cff73456" // version 0.7: cluster level 6, editions, limiters
	Level7  = "07be6972" // version 0.8: cluster level 7, live output, labels, claims, schedules of customers

	// Latest can run in one cluster with the working tree.
	Latest = Level7
)

// Commits lists all releases, the oldest first.
var Commits = []string{Schema2, Level1, Level2, Level3, Level4, Level5, Level6, Level7}

// Versions has the version number of each release.
var Versions = map[string]string{
	Schema2: "0.1", Level1: "0.2", Level2: "0.3", Level3: "0.4", Level4: "0.5", Level5: "0.6", Level6: "0.7", Level7: "0.8",
}

// Source returns a directory with the files of a commit. The caller must not change them.
func Source(t testing.TB, commit string) string {
	t.Helper()
	return Cached(t, commit, "source", func(dir string) error {
		root, err := run(".", "git", "rev-parse", "--show-toplevel")
		if err != nil {
			return err
		}
		archive := dir + ".tar"
		defer os.Remove(archive)
		if _, err := run(root, "git", "archive", "--output", archive, commit); err != nil {
			return err
		}
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		_, err = run(dir, "tar", "-xf", archive)
		return err
	})
}

// Program returns the path of the program fastqueue of a commit.
func Program(t testing.TB, commit string) string {
	t.Helper()
	source := Source(t, commit)
	return Cached(t, commit, "program-"+runtime.Version(), func(path string) error {
		root, err := run(".", "git", "rev-parse", "--show-toplevel")
		if err != nil {
			return err
		}
		_, err = run(source, filepath.Join(root, "scripts/go.sh"), "build", "-buildvcs=false", "-o", path, "./cmd/fastqueue")
		return err
	})
}

// CommitOf returns the full hash of the commit for a directory that Source has returned.
func CommitOf(source string) string { return filepath.Base(filepath.Dir(source)) }

// Cached returns the path of a file or directory in the cache of a commit. If it is missing, one process creates it under
// another name while the others wait, so a killed test leaves nothing half done.
func Cached(t testing.TB, commit, name string, create func(path string) error) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("prepare %s of release %s: %v", name, commit, err)
		}
	}
	hash, err := run(".", "git", "rev-parse", "--verify", commit+"^{commit}")
	if err != nil {
		t.Fatalf("the history of this checkout lacks release %s: run the tests in a Git clone, and \"git fetch --unshallow\" in a shallow one\n%v",
			commit, err)
	}
	cache, err := os.UserCacheDir()
	check(err)
	path := filepath.Join(cache, "fastqueue", "releases", hash, name)
	check(os.MkdirAll(filepath.Dir(path), 0o755))
	lock, err := os.Create(path + ".lock")
	check(err)
	defer lock.Close()
	check(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		check(err)
		return path
	}
	unfinished := path + ".unfinished"
	check(os.RemoveAll(unfinished))
	check(create(unfinished))
	check(os.Rename(unfinished, path))
	return path
}

// run runs a program in a directory and returns its output.
func run(dir, program string, args ...string) (string, error) {
	var errs bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &errs)
	}
	return strings.TrimSpace(string(out)), nil
}
