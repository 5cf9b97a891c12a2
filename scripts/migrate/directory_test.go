package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var oldFiles = map[string]string{
	nodeFile:  `{"format":1,"id":"n0-ab","name":"n0","incarnation":"ab","cluster_id":"cd","log_store":"bolt"}`,
	"log/old": "log", "state/old": "state", "tls/key": "key", "members.json": "{}", "join-token": "token",
}

// prepared returns a directory with old files, whose new files are complete.
func prepared(t *testing.T) *directory {
	root := t.TempDir()
	for name, content := range oldFiles {
		path := filepath.Join(root, name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)))
	}
	d, err := openDirectory(root)
	must(t, err)
	_, err = d.openOldNode()
	must(t, err)
	o := cluster.RestoreOptions{DataDir: d.path(workDir, "new"), NodeName: "n0", LogStore: "bolt", Logger: hclog.NewNullLogger()}
	_, err = cluster.Migrate(o, func(m *fsm.Migration) error {
		m.Begin(1, 1, &fsmpb.Keys{})
		return nil
	})
	must(t, err)
	return d
}

func TestMigrationContinuesAfterEachRename(t *testing.T) {
	const renames = 9 // the marker, four old files, their directory, and three new files
	for last := 1; last <= renames; last++ {
		d, count := prepared(t), 0
		d.renamed = func() {
			if count++; count == last {
				runtime.Goexit()
			}
		}
		var first sync.WaitGroup
		first.Go(func() { t.Errorf("there is no rename %d: %v", last, errors.Join(d.begin(), d.finish())) })
		first.Wait()
		d.close()
		if err := cluster.CheckDirectory(d.root); errors.Is(err, cluster.ErrUnfinishedMigration) != (last < renames) {
			t.Fatalf("after rename %d, a node gets: %v", last, err)
		}

		must(t, options{}.run(d.root, io.Discard))
		must(t, cluster.CheckDirectory(d.root))
		for name, want := range oldFiles {
			if got, err := os.ReadFile(d.path(oldDir, name)); string(got) != want {
				t.Errorf("after rename %d, the old %s is %q: %v", last, name, got, err)
			}
		}
		for name, want := range map[string]bool{"log/LOCK": true, "state/LOCK": true, "join-token": true, "log/old": false, "members.json": false, workDir: false} {
			if exists(d.path(name)) != want {
				t.Errorf("after rename %d, %s exists: %t", last, name, !want)
			}
		}
	}
}
