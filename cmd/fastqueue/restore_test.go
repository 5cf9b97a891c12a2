package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// restoreSays runs "fastqueue restore", and checks its exit code and a part of what it prints, with single spaces.
func restoreSays(t *testing.T, code int, text string, args ...string) {
	t.Helper()
	var out strings.Builder
	root := newRootCommand()
	root.SetArgs(append([]string{"restore"}, args...))
	root.SetOut(&out)
	root.SetErr(&out)
	err := root.ExecuteContext(t.Context())
	fmt.Fprintln(&out, err)
	if cli.ExitCode(err) != code || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), text) {
		t.Errorf("restore %q ended with code %d, want %d and %q:\n%s", args, cli.ExitCode(err), code, text, &out)
	}
}

// logEntry returns an entry with commands of the first user.
func logEntry(t *testing.T, index uint64, commands ...*fsmpb.Command) *raft.Log {
	entry := &fsmpb.Entry{NowMs: time.Now().UnixMilli()}
	for _, c := range commands {
		c.Principal = &fsmpb.Principal{User: 1, Version: 1}
		data, err := c.MarshalVT()
		must(t, err)
		entry.Commands = append(entry.Commands, data)
	}
	data, err := entry.MarshalVT()
	must(t, err)
	return &raft.Log{Index: index, Term: 1, Data: data}
}

func sendToJobs(delayS uint32) *fsmpb.Command {
	messages := []*fsmpb.NewMessage{{DelayS: &delayS}}
	return &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "jobs", Messages: messages}}}
}

// jobsID is the ID of the queue in changedBackup.
const jobsID = 2

// changedBackup writes a backup at entry 2. Before the change, message 1 is ready and message 2 has a delay of ten minutes.
func changedBackup(t *testing.T, change func(*store.Batch)) (path string) {
	f, err := fsm.Open(t.TempDir(), fsm.Options{Fatal: func(err error) { t.Error(err) }})
	must(t, err)
	defer f.Close()
	first := &fsmpb.InitCluster{Cluster: &fsmpb.Cluster{Level: fsm.MaxLevel}, Keys: &fsmpb.Keys{}, AdminName: cli.AdminName, Member: &fsmpb.Member{Id: "n"}}
	queue := &fsmpb.CreateQueue{Name: "jobs", Settings: &fsmpb.QueueSettings{MaxLength: 10, VisibilityTimeoutS: 30}}
	f.Apply(logEntry(t, 1, &fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: first}},
		&fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: queue}}, sendToJobs(0), sendToJobs(600)))
	batch := f.Store().NewBatch()
	change(batch)
	batch.Commit(store.Position{Index: 2, Term: 1})
	backup, err := f.Backup("test", f.Now())
	must(t, err)
	defer backup.Close()
	data, err := io.ReadAll(backup)
	must(t, err)
	path = filepath.Join(t.TempDir(), "cluster.fqb")
	must(t, os.WriteFile(path, data, 0o600))
	return path
}

func TestRestoreBeforeAHarmlessLastEntry(t *testing.T) {
	restoreSays(t, 0, "No entry of this log fails", stoppedNodeDir(t, logstore.Bolt), "--check", "--before-entry=4")
}

func TestRestoreFindsATimerThatWouldStopTheCluster(t *testing.T) {
	backup, target := changedBackup(t, func(b *store.Batch) { b.Delete(store.StateKey(jobsID, 2)) }), t.TempDir()
	restoreSays(t, cli.ExitPartly, "is restored, but a cluster with this data would stop in about", backup, "--data-dir", target)
	for _, source := range []string{backup, target} {
		restoreSays(t, cluster.ExitBug, "lists message 2, which has no state", source, "--check")
	}
}

func TestWrongCountsFailOnlyTheCheck(t *testing.T) {
	backup := changedBackup(t, func(b *store.Batch) { b.Delete(store.MessageKey(jobsID, 1)) })
	restoreSays(t, cli.ExitFailed, "You can still restore", backup, "--check")
	restoreSays(t, 0, "warning: the records contradict", backup, "--data-dir", t.TempDir())
}
