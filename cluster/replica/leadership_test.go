package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// TestIdleLeaderProposesNothing lets ten virtual minutes pass on a leader without timers, and then
// ten with one lease. The expired lease needs one log entry.
func TestIdleLeaderProposesNothing(t *testing.T) {
	onLoneLeader(t, func(l *Leadership) {
		r := l.r
		apply := func(c *fsmpb.Command) *fsmpb.Result {
			done := make(chan *fsmpb.Result, 1)
			l.writes.submit(proposal{data: encodeCommand(c), done: func(result *fsmpb.Result, err *errcode.Error) {
				if err != nil {
					t.Error(err)
				}
				done <- result
			}})
			return <-done
		}
		apply(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
			Cluster: &fsmpb.Cluster{Level: fsm.MaxLevel, Id: "c"}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{Id: "k"}}}, AdminName: "admin", Member: &fsmpb.Member{Id: "n"},
		}}})
		apply(&fsmpb.Command{Principal: admin, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{
			Name: "q", Settings: &fsmpb.QueueSettings{MaxLength: 10, VisibilityTimeoutS: 30},
		}}})
		before := r.raft.LastIndex()
		time.Sleep(10 * time.Minute)
		if after := r.raft.LastIndex(); after != before {
			t.Errorf("ten idle minutes made %d log entries", after-before)
		}
		apply(&fsmpb.Command{Principal: admin, Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{
			Queue: "q", Messages: []*fsmpb.NewMessage{{Content: []byte("job")}},
		}}})
		apply(&fsmpb.Command{Principal: admin, Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: &fsmpb.ReceiveMessage{Queue: "q", Max: 1}}})
		before = r.raft.LastIndex()
		time.Sleep(10 * time.Minute)
		if after := r.raft.LastIndex(); after != before+1 {
			t.Errorf("a lease that ended made %d log entries, want 1", after-before)
		}
		if n, _ := r.fsm.ReadyMessages("q"); n != 1 {
			t.Errorf("%d messages are ready after the lease, want 1", n)
		}
	})
}

var admin = &fsmpb.Principal{User: 1, Version: 1, Name: "admin"}

// onLoneLeader runs a test on the leader of a cluster of one node, in virtual time.
func onLoneLeader(t *testing.T, test func(*Leadership)) {
	synctest.Test(t, func(t *testing.T) {
		r := newLoneReplica(t)
		defer r.stopLone(t)
		l, err := r.lead(r.ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer l.close()
		r.leadership.Store(l)
		test(l)
	})
}

// newLoneReplica returns the only replica of a cluster, without ports and disks.
func newLoneReplica(t *testing.T) *Replica {
	config := Config{
		Logger: hclog.NewNullLogger(), Metrics: NewMetrics(nil), Wall: time.Now,
		Fatal:   func(err error) { t.Error(err) },
		Restart: func(reason string) { t.Errorf("restart: %s", reason) },
		Tuning:  Tuning{Heartbeat: 400 * time.Millisecond, LeaderLease: 320 * time.Millisecond, Commit: 200 * time.Millisecond, TrailingLogs: 10_000},
	}
	r := &Replica{config: config, id: "n", log: config.Logger, changed: newBroadcast(), started: time.Now()}
	var err error
	if r.fsm, err = fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Fatal: func(err error) { t.Error(err) }}); err != nil {
		t.Fatal(err)
	}
	logs := raft.NewInmemStore()
	_, transport := raft.NewInmemTransport("n")
	c := r.raftConfig()
	servers := raft.Configuration{Servers: []raft.Server{{ID: "n", Address: "n"}}}
	if err := raft.BootstrapCluster(c, logs, logs, r.fsm.Snapshots(), transport, servers); err != nil {
		t.Fatal(err)
	}
	r.notify = make(chan bool, 16)
	c.NotifyCh = r.notify
	if r.raft, err = raft.NewRaft(c, r.fsm, logs, logs, r.fsm.Snapshots(), transport); err != nil {
		t.Fatal(err)
	}
	r.ctx = t.Context()
	<-r.notify
	return r
}

func (r *Replica) stopLone(t *testing.T) {
	if err := r.raft.Shutdown().Error(); err != nil {
		t.Error(err)
	}
	if err := r.fsm.Close(); err != nil {
		t.Error(err)
	}
}

// neverAnswered is an entry that was still in Raft's buffer when Raft shut down.
type neverAnswered struct{ raft.ApplyFuture }

func (neverAnswered) Error() error { select {} }

// Raft may never respond to the first tick of a term, a membership change or the record of a
// member. A node that stops must not wait for them.
func TestLeadershipEndsWithoutResponseFromRaft(t *testing.T) {
	for name, wait := range map[string]func(*Leadership) error{
		"tick":              func(l *Leadership) error { return l.wait(neverAnswered{}) },
		"membership change": func(l *Leadership) error { return notNil((&Configuration{l: l}).change(neverAnswered{})) },
		"record":            func(l *Leadership) error { return notNil(l.Record(&fsmpb.Command{})) },
	} {
		ctx, cancel := context.WithCancel(context.Background())
		apply := func([]byte, time.Duration) raft.ApplyFuture { return neverAnswered{} }
		l := &Leadership{r: &Replica{}, ctx: ctx, writes: newCoalescer(apply, func() int64 { return 0 }, nil, time.Hour, NewMetrics(nil))}
		outcome := make(chan error, 1)
		go func() { outcome <- wait(l) }()
		cancel()
		select {
		case err := <-outcome:
			if err == nil {
				t.Errorf("%s: no error", name)
			}
		case <-time.After(time.Minute):
			t.Errorf("%s: the node waits forever", name)
		}
		l.writes.close()
	}
}

// notNil returns a nil error for a nil *errcode.Error.
func notNil(err *errcode.Error) error {
	if err == nil {
		return nil
	}
	return err
}
