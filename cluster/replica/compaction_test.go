package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Many short Apply calls in a row are not a stall.
func TestOnlyOneLongApplyIsAStall(t *testing.T) {
	w := stallWatch{limit: applyStallTimeout}
	look := func(started, finished uint64) bool { return w.stalled(started != finished, started) }
	for i := range uint64(30) {
		if look(i+1, i) {
			t.Fatalf("busy for %d s with one Apply a second: counted as a stall", i)
		}
	}
	for range 20 {
		if look(30, 30) {
			t.Fatal("idle: counted as a stall")
		}
	}
	for i := range 11 {
		if got, want := look(31, 30), i >= 10; got != want {
			t.Errorf("an Apply seen running for %d s: stalled is %v", i, got)
		}
	}
}

func TestLongBatchStallsOnlyWithoutSteps(t *testing.T) {
	const working = 60 // seconds
	r, w, seconds := &Replica{}, stallWatch{limit: applyStallTimeout}, 0
	inBatch := func(fsm.Changes) {
		for ; seconds < 2*working && !w.stalled(r.applyProgress()); seconds++ {
			if seconds < working {
				r.fsm.Store().NewBatch().Step()
			}
		}
	}
	var err error
	if r.fsm, err = fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Fatal: func(err error) { t.Error(err) }, OnChange: inBatch}); err != nil {
		t.Fatal(err)
	}
	defer r.fsm.Close()
	entry, err := (&fsmpb.Entry{NowMs: 1, Commands: [][]byte{
		encodeCommand(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
			Cluster: &fsmpb.Cluster{Level: fsm.MaxLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}},
			AdminName: "admin", Member: &fsmpb.Member{Id: "n"},
		}}}),
		encodeCommand(&fsmpb.Command{Principal: admin, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: "q"}}}),
		encodeCommand(&fsmpb.Command{Principal: admin, Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: "q"}}}),
	}}).MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	if r.fsm.Apply(&raft.Log{Index: 1, Term: 1, Data: entry}); seconds != working+10 {
		t.Errorf("a batch that hangs after %d s has stalled after %d s", working, seconds)
	}
}

// A member that has caught up may lag again right after a snapshot, so the log is kept a little
// longer.
func TestLogIsKeptForLaggingMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Replica
		for _, step := range []struct {
			after   time.Duration
			lag     uint64
			diskLow bool
			want    uint64
		}{
			{0, 50, false, 50},
			{lagPeriod, 0, false, 50},
			{time.Second, 0, false, 0},
			{0, 50, false, 50},
			{0, 0, true, 0},
		} {
			time.Sleep(step.after)
			r.KeepLog(step.lag, step.diskLow)
			if got := r.lag.Load(); got != step.want {
				t.Errorf("%+v: %d entries are kept", step, got)
			}
		}
	})
}
