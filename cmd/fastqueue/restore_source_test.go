package main

import (
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// stoppedNodeDir returns a data directory with two ready messages. The second one is only in the log.
func stoppedNodeDir(t *testing.T, kind logstore.Kind) string {
	if testing.Short() {
		t.Skip("runs a node")
	}
	dir := t.TempDir()
	restoreSays(t, 0, "1 ready", changedBackup(t, func(*store.Batch) {}), "--data-dir", dir, "--log-store", string(kind))
	log, err := logstore.Open(filepath.Join(dir, "log"), kind, logstore.Options{SegmentBytes: 1 << 16, Fatal: func(err error) { t.Error(err) }})
	must(t, err)
	must(t, log.StoreLogs([]*raft.Log{logEntry(t, 4, sendToJobs(0))}))
	must(t, log.Close())
	return dir
}

func TestRestoresOfOneSourceIssueDifferentIDs(t *testing.T) {
	backup := changedBackup(t, func(*store.Batch) {})
	lastQueue, lastMessage := uint64(1000), uint64(1000) // the old cluster went on after the backup
	for range 2 {
		dir := t.TempDir()
		restoreSays(t, 0, "1 ready", backup, "--data-dir", dir)
		f, err := fsm.Open(filepath.Join(dir, "state"), fsm.Options{Fatal: func(err error) { t.Error(err) }})
		must(t, err)
		create := &fsmpb.CreateQueue{Name: "new", Settings: &fsmpb.QueueSettings{MaxLength: 10, VisibilityTimeoutS: 30}}
		send := sendToJobs(0)
		send.GetSendMessage().Queue = create.Name
		results := f.Apply(logEntry(t, 4, &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: create}}, send)).([]*fsmpb.Result)
		sent := results[1].GetSend()
		if sent.GetQueue() <= lastQueue || sent.GetFirst() <= lastMessage {
			t.Errorf("after queue %d and message %d, a restored cluster issues %v", lastQueue, lastMessage, sent)
		}
		lastQueue, lastMessage = sent.GetQueue(), sent.GetFirst()
		must(t, f.Close())
	}
}
