package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/memory"
	"github.com/fastqueue/fastqueue/fsm/store"
)

const (
	applyStallTimeout = 10 * time.Second // without a step of the state machine
	watchInterval     = time.Second
	raftTimeout       = 5 * time.Second // of one Raft RPC, except snapshots
)

// Config is what a replica needs from its node.
type Config struct {
	ID       string // Raft server ID
	Port     *transport.Port
	LogDir   string
	StateDir string
	LogStore string
	Logger   hclog.Logger
	Metrics  *Metrics
	Fatal    func(error)         // called when the disk fails or hangs; ends the process
	Restart  func(reason string) // restarts the process
	Members  func()              // called after a change of the members, on Raft's FSM goroutine. It must not block
	Wall     func() time.Time    // returns the time of this machine's clock
	History  *history.History    // see fsm.Options
	Memory   memory.Limit        // memory limit of the process; 0: none

	// HasWorkers asks all members whether a worker subscribes to a queue, and reports whether all have responded. It can be nil.
	HasWorkers func(ctx context.Context, queue string) (found, complete bool)
	// DisksFull reports whether schedules and moves of messages must wait for disk space. It can be nil.
	DisksFull func() bool
	// DisksLow does the same for customer schedules, which have the limits of producers.
	DisksLow func() bool
	// RejectsSends reports whether disks are too low for sends, and so for reruns. It can be nil.
	RejectsSends func() bool
	// LogHasMarker says that an earlier start has called RecordMarker, which makes that fact durable
	// outside of LogDir. RecordMarker can be nil.
	LogHasMarker bool
	RecordMarker func() error
	// TestClock says that a time ahead of Wall comes from Leadership.Skip.
	TestClock bool

	Tuning

	WrapLog    func(logstore.Store) logstore.Store // tests only
	Unbuffered bool                                // tests only: Raft gets no buffer for proposals
}

// Tuning has the timeouts and sizes of Raft and its log.
type Tuning struct {
	Heartbeat       time.Duration // heartbeat and election timeout
	LeaderLease     time.Duration // a leader without a quorum steps down after this time; default: 0.8 * Heartbeat
	Commit          time.Duration // followers learn of a commit after this time if no entry follows; default: 200 ms
	TrailingLogs    uint64        // entries that stay in the log after a snapshot
	SnapshotEntries uint64        // entries that trigger a snapshot
	SnapshotBytes   uint64        // log size that triggers a snapshot
	SegmentBytes    uint64        // size of a log segment of the wal log store
	FlushAfter      time.Duration // time spent applying entries that triggers a flush; 0: none
}

// Replica is one Raft log with its state machine. It exists as long as its node is a member.
type Replica struct {
	config Config
	id     string
	log    hclog.Logger
	port   *transport.Port

	fsm       *fsm.FSM
	logs      *leaderLog
	conns     *raftConns
	transport *retryingTransport
	raft      *raft.Raft
	notify    chan bool

	leadership atomic.Pointer[Leadership]
	distant    atomic.Bool
	agreed     atomic.Pointer[clockReading] // last reliable sample of the voters' clocks, or nil
	skippedMS  atomic.Int64                 // see Skipped
	lag        atomic.Uint64                // entries to keep, see KeepLog
	keepFrom   atomic.Uint64                // request of ShortenLog; 0: none

	// snapshotting is full during a snapshot, because Raft has only one setting for how much of the log stays.
	snapshotting chan struct{}
	lagged       time.Time  // when a member last lagged; only KeepLog uses it
	changed      *broadcast // signals a change of the leader or of this node's leadership
	ctx          context.Context
	stop         context.CancelFunc
	done         chan struct{} // closed when watchLeadership returns
	started      time.Time

	leaders       atomic.Pointer[[]LeaderChange] // only observeLeader replaces it
	writesStalled atomic.Bool
	replayCost    replayCost
	readWaits     readWaits
}

// Open opens the log and the state, checks that they match, and starts Raft. If bootstrap is set
// and the log is empty, it starts a cluster of this one node.
func Open(c Config, bootstrap bool) (*Replica, error) {
	r := &Replica{
		config: c, id: c.ID, log: c.Logger.Named("cluster"), port: c.Port,
		notify: make(chan bool, 16), changed: newBroadcast(), done: make(chan struct{}), started: time.Now(),
		snapshotting: make(chan struct{}, 1),
	}
	r.ctx, r.stop = context.WithCancel(context.Background())
	state, _ := os.ReadDir(c.StateDir) // a state is created after its log
	logs, err := logstore.Open(c.LogDir, logstore.Kind(c.LogStore), logstore.Options{
		Logger: c.Logger.Named("log"), Fatal: c.Fatal, SegmentBytes: int(c.SegmentBytes), Observe: c.Metrics.wrote,
		Member: &logstore.Member{HadLog: len(state) > 0, HadMarker: c.LogHasMarker},
	})
	if err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	if !c.LogHasMarker && c.RecordMarker != nil {
		if err := c.RecordMarker(); err != nil {
			return nil, closeAfter(err, logs)
		}
	}
	r.logs = newLeaderLog(c.WrapLog(logs), r.Leads)
	r.logs.wrote = r.diskIsFree
	if err := r.reconcile(); err != nil {
		return nil, closeAfter(err, r.logs)
	}
	r.fsm, err = fsm.Open(c.StateDir, fsm.Options{
		Logger: c.Logger.Named("state"), Fatal: c.Fatal, Restart: c.Restart, Log: r.logs, OnCommit: r.wakePolls, OnChange: r.wakeWaits,
		Clock: time.Now, OnFlush: c.Metrics.flushed, FS: timedFS{vfs.Default, &r.readWaits}, History: c.History,
		Memory: c.Memory,
	})
	if err != nil {
		return nil, closeAfter(err, r.logs)
	}
	if err := r.start(bootstrap); err != nil {
		return nil, closeAfter(err, r.fsm, r.logs)
	}
	go r.watchLeadership()
	go r.watchProgress()
	go r.watchDistance()
	go r.watchWrites()
	return r, nil
}

// reconcile checks the log against the state before the state is opened. Pebble takes damage in its
// MANIFEST for the end of that file, and opening would then delete all newer tables.
func (r *Replica) reconcile() error {
	options := fsm.Options{Logger: r.config.Logger.Named("state"), Fatal: r.config.Fatal}
	position, installed, err := fsm.StoredMarks(r.config.StateDir, options)
	if err != nil {
		return err
	}
	if err := logstore.Reconcile(r.logs, applied(position, installed)); err != nil {
		return fmt.Errorf("check log against state: %w", err)
	}
	r.replayCost.inherited, err = r.logs.LastIndex()
	return err
}

// start starts Raft.
func (r *Replica) start(bootstrap bool) error {
	r.conns = &raftConns{StreamLayer: r.port.RaftLayer(), open: map[*raftConn]bool{}}
	log := newQuietLogger(r.log.Named("raft"))
	r.transport = &retryingTransport{written: r.logs.written, hanging: r.logs.hanging, getLog: r.logs.GetLog}
	r.transport.entriesOfRaft = r.config.Memory.Share(appendEntries)
	library := newRaftTransport(r.conns, raftTimeout, log)
	network := newAppendTransport(library, r.port.AppendLayer(), r.transport.admitCandidate)
	r.transport.memberTransport = redialingTransport{memberTransport: network, ctx: r.ctx, stream: r.conns, log: log}
	r.transport.connect, r.transport.isDistant = network.connection, r.IsDistant
	config := r.raftConfig()
	if bootstrap {
		if err := r.bootstrap(config); err != nil {
			return err
		}
	}
	machine := writtenFSM{r.fsm, r.logs, r.config.Metrics.applySeconds, r.config.Members, &r.replayCost, &r.readWaits}
	backlog := newApplyBacklog(r.config.Memory.Share(maxBacklogBytes), func() (passed, committed uint64) {
		if started := r.transport.raft.Load(); started != nil {
			return started.AppliedIndex(), started.CommitIndex()
		}
		return 0, 0
	})
	started, err := raft.NewRaft(config, backlogFSM{machine, backlog}, backlogLog{r.logs, backlog}, r.logs, r.fsm.Snapshots(), r.transport)
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	r.raft = started
	r.transport.raft.Store(started)
	r.observeLeader()
	return nil
}

// applied returns what the log must match.
func applied(position store.Position, installed store.Mark) logstore.Applied {
	return logstore.Applied{
		Index: position.Index, Term: position.Term, InstalledIndex: installed.Index, InstalledTerm: installed.Term,
	}
}

// raftConfig disables Raft's own snapshots, because watchProgress triggers them.
func (r *Replica) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.id)
	c.HeartbeatTimeout, c.ElectionTimeout = r.config.Heartbeat, r.config.Heartbeat
	c.LeaderLeaseTimeout = r.config.LeaderLease
	c.CommitTimeout = r.config.Commit
	c.MaxAppendEntries = r.config.Memory.Share(appendEntries) // Raft reads this many at once, and each can have a megabyte
	c.BatchApplyCh = !r.config.Unbuffered
	c.ShutdownOnRemove = false
	c.TrailingLogs = r.config.TrailingLogs
	c.SnapshotThreshold = 1 << 62
	c.SnapshotInterval = 24 * time.Hour
	c.NoSnapshotRestoreOnStart = true
	c.NotifyCh = r.notify
	c.Logger = newQuietLogger(r.log.Named("raft"))
	return c
}

func (r *Replica) bootstrap(config *raft.Config) error {
	last, err := r.logs.LastIndex()
	if err != nil || last > 0 || r.fsm.Position().Index > 0 {
		return err
	}
	// A crash during an earlier attempt leaves a term without a configuration. No other node can
	// have voted in it.
	if err := r.logs.SetUint64([]byte("CurrentTerm"), 0); err != nil {
		return fmt.Errorf("bootstrap cluster: %w", err)
	}
	servers := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(r.id), Address: raft.ServerAddress(r.id)}}}
	if err := raft.BootstrapCluster(config, r.logs, r.logs, r.fsm.Snapshots(), r.transport, servers); err != nil {
		return fmt.Errorf("bootstrap cluster: %w", err)
	}
	return nil
}

// Halt ends the leadership and stops Raft. Call Close afterwards.
func (r *Replica) Halt() error {
	r.stop()
	err := r.raft.Shutdown().Error()
	<-r.done
	return closeAfter(err, r.transport)
}

// Close flushes the state and closes the log. Raft must have stopped, because it uses both.
func (r *Replica) Close() error { return closeAfter(nil, r.fsm, r.logs) }

// FSM returns the state machine.
func (r *Replica) FSM() *fsm.FSM { return r.fsm }

// Context returns a context that ends when the replica stops.
func (r *Replica) Context() context.Context { return r.ctx }

// Changed returns a channel that is closed when the leader or this node's leadership changes.
func (r *Replica) Changed() <-chan struct{} { return r.changed.wait() }

// Leadership returns nil unless this node leads.
func (r *Replica) Leadership() *Leadership { return r.leadership.Load() }

// Raft returns the Raft node. Only the tests of package cluster use it.
func (r *Replica) Raft() *raft.Raft { return r.raft }

// Term returns the current Raft term.
func (r *Replica) Term() uint64 { return r.raft.CurrentTerm() }

// LastIndex returns the last index of the log.
func (r *Replica) LastIndex() uint64 { return r.raft.LastIndex() }

// LastEntry returns the term and the index of the last entry in the log or the snapshot.
func (r *Replica) LastEntry() transport.Standing {
	stats := r.raft.Stats() // the library has no other way to read these terms
	read := func(name string) (s transport.Standing) {
		s.Term, _ = strconv.ParseUint(stats[name+"_term"], 10, 64)
		s.Index, _ = strconv.ParseUint(stats[name+"_index"], 10, 64)
		return s
	}
	log, snapshot := read("last_log"), read("last_snapshot")
	if snapshot.Index > log.Index {
		return snapshot
	}
	return log
}

// WrittenIndex returns the last index that is on this node's disk.
func (r *Replica) WrittenIndex() uint64 { return min(r.raft.LastIndex(), r.logs.written()) }

// CommitIndex returns the last index that this node knows to be committed.
func (r *Replica) CommitIndex() uint64 { return r.raft.CommitIndex() }

// AppliedIndex returns the last index that Raft has passed to the state machine.
func (r *Replica) AppliedIndex() uint64 { return r.raft.AppliedIndex() }

// Leader returns the ID of the leader that this node knows, or "".
func (r *Replica) Leader() string {
	_, id := r.raft.LeaderWithID()
	return string(id)
}

// Leads reports whether Raft considers this node the leader. It is safe to call while Raft starts.
func (r *Replica) Leads() bool {
	started := r.transport.raft.Load()
	return started != nil && started.State() == raft.Leader
}

// SinceLeader returns the time since the last contact with the leader. On the leader itself, it is
// 0.
func (r *Replica) SinceLeader() time.Duration {
	if r.raft.State() == raft.Leader {
		return 0
	}
	last := r.raft.LastContact()
	if last.IsZero() {
		return time.Since(r.started)
	}
	return time.Since(last)
}

// watchLeadership starts and ends a Leadership for each term in which this node leads.
func (r *Replica) watchLeadership() {
	defer close(r.done)
	var current *Leadership
	end := func() {
		if current != nil {
			r.leadership.Store(nil)
			current.close()
			current = nil
			r.changed.all()
		}
	}
	defer end()
	for {
		select {
		case leads := <-r.notify:
			end()
			if leads {
				current = r.begin()
			}
		case <-r.ctx.Done():
			return
		}
	}
}

func (r *Replica) begin() *Leadership {
	l, err := r.lead(r.ctx)
	for err != nil && r.raft.State() == raft.Leader && r.ctx.Err() == nil {
		r.log.Debug("cannot begin the term yet", "error", err)
		select {
		case <-time.After(retryPause):
		case <-r.ctx.Done():
		}
		l, err = r.lead(r.ctx)
	}
	if err != nil {
		return nil
	}
	r.log.Info("this node is the leader", "term", l.term)
	r.leadership.Store(l)
	r.changed.all()
	return l
}

// wakePolls runs on Raft's FSM goroutine and must not block.
func (r *Replica) wakePolls(queues []string) {
	if l := r.leadership.Load(); l != nil {
		l.wakeSoon(queues)
	}
}

// wakeWaits runs on Raft's FSM goroutine and must not block.
func (r *Replica) wakeWaits(c fsm.Changes) {
	if l := r.leadership.Load(); l != nil {
		l.waits.wake(c)
	}
}

// closeAfter closes in order and joins the errors to err.
func closeAfter(err error, closers ...io.Closer) error {
	for _, c := range closers {
		err = errors.Join(err, c.Close())
	}
	return err
}
