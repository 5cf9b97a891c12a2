package logstore_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"testing/fstest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm/store"
)

const (
	hashKey   = "hash" // of all commands so far, in order
	valueKeys = "v/"   // one key per command
)

// machine is a minimal state machine. It stores every command and a hash of all commands.
type machine struct{ s *store.Store }

func (m machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

func (m machine) ApplyBatch(logs []*raft.Log) []any {
	p := m.s.Position()
	b := m.s.NewBatch()
	for _, l := range logs {
		if l.Index <= p.Index {
			continue
		}
		p.Index, p.Term = l.Index, l.Term
		if l.Type == raft.LogConfiguration {
			p.Configuration, p.ConfigurationIndex = raft.DecodeConfiguration(l.Data), l.Index
			continue
		}
		b.Set(append([]byte(valueKeys), l.Data...), fmt.Append(nil, l.Index))
		old, _ := b.Get([]byte(hashKey))
		sum := sha256.Sum256(append(append([]byte{}, old...), l.Data...))
		b.Set([]byte(hashKey), sum[:])
	}
	if p.Index > m.s.Position().Index {
		b.Commit(p)
	} else {
		b.Close()
	}
	return make([]any, len(logs))
}

func (m machine) Snapshot() (raft.FSMSnapshot, error) { return m.s.Snapshot() }
func (m machine) Restore(rc io.ReadCloser) error      { return m.s.Restore(rc) }

// node is one member with its disk. Raft runs while the node is started.
type node struct {
	t    *testing.T
	name string
	kind logstore.Kind
	fs   *vfs.MemFS // of the state
	dir  string     // of the log

	trailing  uint64
	onInstall func()
	wrap      func(logstore.Store) logstore.Store // wraps the log of Raft; may be nil
	watch     errorfs.Injector                    // sees calls on the file system of the state; may be nil
	restarts  chan string                         // reasons for requested restarts
	installs  uint64                              // before the last restart

	trans *raft.InmemTransport
	s     *store.Store
	logs  logstore.Store
	raft  *raft.Raft
}

func newNode(t *testing.T, name string, kind logstore.Kind) *node {
	return &node{
		t: t, name: name, kind: kind, fs: vfs.NewCrashableMem(), dir: filepath.Join(t.TempDir(), name),
		trailing: 10, onInstall: func() {}, restarts: make(chan string, 16),
	}
}

// open opens and reconciles the state and the log.
func (n *node) open() {
	n.t.Helper()
	fatal := func(err error) { n.t.Errorf("node %s would end: %v", n.name, err) }
	var err error
	n.logs, err = logstore.Open(n.dir, n.kind, logstore.Options{SegmentBytes: 4 << 10, Fatal: fatal})
	if err != nil {
		n.t.Fatal(err)
	}
	if n.wrap != nil {
		n.logs = n.wrap(n.logs)
	}
	var fs vfs.FS = n.fs
	if n.watch != nil {
		fs = errorfs.Wrap(fs, n.watch)
	}
	n.s, err = store.Open("state", store.Options{
		FS: fs, CacheBytes: 1 << 20, Fatal: fatal, Log: n.logs, OnInstall: func() { n.onInstall() },
		Restart: func(reason string) { n.restarts <- reason },
	})
	if err != nil {
		n.t.Fatal(err)
	}
	p, in := n.s.Position(), n.s.Installed()
	applied := logstore.Applied{Index: p.Index, Term: p.Term, InstalledIndex: in.Index, InstalledTerm: in.Term}
	if err := logstore.Reconcile(n.logs, applied); err != nil {
		n.t.Fatalf("node %s: %v", n.name, err)
	}
}

func (n *node) config() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.name)
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 200*time.Millisecond, 200*time.Millisecond, 150*time.Millisecond
	c.CommitTimeout = 5 * time.Millisecond
	c.MaxAppendEntries, c.BatchApplyCh = 16, true
	c.SnapshotThreshold, c.SnapshotInterval, c.TrailingLogs = 1<<40, time.Hour, n.trailing
	c.NoSnapshotRestoreOnStart = true
	c.Logger = hclog.NewNullLogger()
	return c
}

// start opens the node and runs Raft on it. A new node bootstraps with members.
func (n *node) start(members raft.Configuration) {
	n.t.Helper()
	n.open()
	_, n.trans = raft.NewInmemTransportWithTimeout(raft.ServerAddress(n.name), 500*time.Millisecond)
	has, err := raft.HasExistingState(n.logs, n.logs, n.s.Snapshots())
	if err != nil {
		n.t.Fatal(err)
	}
	if !has {
		if err := raft.BootstrapCluster(n.config(), n.logs, n.logs, n.s.Snapshots(), n.trans, members); err != nil {
			n.t.Fatal(err)
		}
	}
	n.raft, err = raft.NewRaft(n.config(), machine{n.s}, n.logs, n.logs, n.s.Snapshots(), n.trans)
	if err != nil {
		n.t.Fatal(err)
	}
}

// kill stops the node and loses all or some of the unsynced data of its state.
func (n *node) kill(rng *rand.Rand) {
	n.t.Helper()
	if n.raft == nil {
		return
	}
	if err := errors.Join(n.raft.Shutdown().Error(), n.trans.Close()); err != nil {
		n.t.Error(err)
	}
	n.raft = nil
	after := n.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
	n.installs += n.s.Stats().Installs
	if err := errors.Join(n.s.Close(), n.logs.Close()); err != nil { // on the file system before the crash
		n.t.Error(err)
	}
	n.fs = after
}

// copyDisk returns a new node with a copy of this disk, as a crash would leave it now. Other
// goroutines can change the log meanwhile, and no crash leaves files of different moments. So the
// log must be the same before and after the copy of the state.
func (n *node) copyDisk() *node {
	n.t.Helper()
	c := newNode(n.t, n.name, n.kind)
	for {
		before, errBefore := n.logFiles()
		c.fs = n.fs.CrashClone(vfs.CrashCloneCfg{})
		after, errAfter := n.logFiles()
		err := errors.Join(errBefore, errAfter)
		if errors.Is(err, errFileGone) || err == nil && !reflect.DeepEqual(before, after) {
			continue
		}
		if err := errors.Join(err, os.CopyFS(c.dir, after)); err != nil {
			n.t.Error(err)
		}
		return c
	}
}

var errFileGone = errors.New("a file was deleted while the log was read")

// logFiles reads the directory of the log.
func (n *node) logFiles() (fstest.MapFS, error) {
	entries, err := os.ReadDir(n.dir)
	files := fstest.MapFS{}
	for _, e := range entries {
		data, err := os.ReadFile(filepath.Join(n.dir, e.Name()))
		if os.IsNotExist(err) {
			return nil, errFileGone
		} else if err != nil {
			return nil, err
		}
		files[e.Name()] = &fstest.MapFile{Data: data}
	}
	return files, err
}

// hash returns the machine's hash and the number of commands it holds.
func (n *node) hash() (string, int) {
	r := n.s.NewReader()
	defer r.Close()
	h, _ := r.Get([]byte(hashKey))
	count := 0
	r.Scan([]byte(valueKeys), []byte("v0"), func(_, _ []byte) bool { count++; return true })
	return fmt.Sprintf("%x", h), count
}

// holds reports whether the machine has a command.
func (n *node) holds(command string) bool {
	r := n.s.NewReader()
	defer r.Close()
	_, ok := r.Get([]byte(valueKeys + command))
	return ok
}

// eventually waits for a condition, at most half a minute.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	deadline := time.After(30 * time.Second)
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("not within 30 s: %s", what)
		}
	}
}
