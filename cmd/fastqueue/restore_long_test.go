//go:build long

package main

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func TestRestoreBeforeAnEntry(t *testing.T) {
	backup := changedBackup(t, func(*store.Batch) {})
	restoreSays(t, cli.ExitUsage, "A backup has no log", backup, "--check", "--before-entry=2")
	for _, kind := range []string{"wal", "bolt"} {
		old, target := t.TempDir(), t.TempDir()
		restoreSays(t, 0, "1 ready", backup, "--data-dir", old, "--log-store", kind) // its state is at entry 3
		log, err := logstore.Open(filepath.Join(old, "log"), logstore.Kind(kind), logstore.Options{Fatal: func(err error) { t.Error(err) }})
		must(t, err)
		must(t, log.StoreLogs([]*raft.Log{logEntry(t, 4, sendToJobs(0)), {Index: 5, Term: 1, Data: []byte{0xff}}, logEntry(t, 6, sendToJobs(0))}))
		restoreSays(t, cli.ExitFailed, "stop it first", old, "--data-dir", target, "--before-entry=5")
		must(t, log.Close())

		restoreSays(t, cluster.ExitBug, "with --before-entry 5:", old, "--data-dir", target)
		restoreSays(t, cluster.ExitBug, "applyEntry", old, "--data-dir", target, "--before-entry=6")
		restoreSays(t, cli.ExitUsage, "at least 1", old, "--data-dir", target, "--before-entry=0")
		restoreSays(t, cli.ExitUsage, "includes all entries up to 3", old, "--data-dir", target, "--before-entry=3")
		restoreSays(t, cli.ExitUsage, "ends at entry 6", old, "--data-dir", target, "--before-entry=7")
		restoreSays(t, cli.ExitUsage, "belongs to the source", old, "--data-dir", old+"/.", "--before-entry=5")
		restoreSays(t, cli.ExitUsage, "belongs to the source", old, "--data-dir", old+"/state/new", "--before-entry=5")
		restoreSays(t, 0, `"dropped_entries": 3`, old, "--check", "--before-entry=4", "--output=json")
		restoreSays(t, cli.ExitPartly, "The first entry that fails is 5", old, "--data-dir", t.TempDir(), "--before-entry=4")
		restoreSays(t, 0, "entry 4 dropped entries 2 (5 to 6)", old, "--data-dir", target, "--before-entry=5")
		restoreSays(t, 0, "2 ready, 0 leased, 1 delayed", target, "--check") // the rehearsal has not ended the delay
	}
}

func TestCheckVerifiesTheWholeState(t *testing.T) {
	orphan := store.Due{At: time.Now().Add(time.Minute).UnixMilli(), Kind: store.DueDelayed, Owner: 99}
	for _, test := range []struct {
		change func(*store.Batch)
		code   int
		text   string
	}{
		{func(*store.Batch) {}, 0, "API keys 0 problems none"},
		{func(b *store.Batch) { b.Set(orphan.Key(), nil) }, 0, "API keys 0 harmless"},
		{func(b *store.Batch) { b.Set(store.FailuresKey(99, 1), nil) }, cli.ExitFailed, "has records of the deleted queue 99"},
	} {
		backup, dir := changedBackup(t, test.change), t.TempDir()
		restoreSays(t, test.code, test.text, backup, "--check")
		restoreSays(t, 0, "has this data now", backup, "--data-dir", dir)
		restoreSays(t, test.code, test.text, dir, "--check")
	}
}
