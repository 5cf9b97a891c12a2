package cluster

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/backup"
	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/cluster/metrics"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/memory"
)

// Exit codes that tell supervisors and operators why the process ended.
const (
	ExitFailed   = 1  // the version is too old for the cluster
	ExitBug      = 70 // a log entry cannot be applied
	ExitStorage  = 75 // the disk failed or stalled
	ExitDiverged = 77 // the state differs from that of two other members
)

// Config configures a node. Zero values mean the defaults.
type Config struct {
	DataDir          string
	NodeName         string
	ClusterAddr      string   // listen address of the cluster port
	AdvertiseCluster string   // address for other members; DNS names are resolved for each connection
	AdvertiseHTTP    string   // URL of the HTTP API for clients
	PlainHTTP        bool     // the API serves other machines without HTTPS
	Peers            []string // cluster addresses of nodes, see JoinOrBootstrap
	JoinToken        string   // lets the node find the members again if all that it knows are gone
	Standby          bool     // the node never votes, see standby.go
	TestClock        bool     // the node stays alone, and a TestNode can advance its clock
	LogStore         string   // "bolt" or "wal"
	Version          string
	Logger           hclog.Logger
	DiskReserve      DiskReserve // zero: the larger of 5 % and 1 GiB
	LevelDelay       time.Duration
	DrainTime        time.Duration     // how long the node sends its clients away before it is removed
	Metrics          *metrics.Counters // no other node may share them; may be nil
	Backups          backup.Schedule
	Memory           memory.Limit // memory limit of the process; 0: none

	Exit    func(code int, reason string)                           // ends the process; returns only in tests
	Restart func(reason string)                                     // restarts the process
	Dial    func(context.Context, string, string) (net.Conn, error) // nil: net.Dialer
	Listen  func(network, address string) (net.Listener, error)     // opens the cluster port; nil: net.Listen
	Wall    func() time.Time                                        // time of this machine's clock; nil: time.Now
	Disk    func(dir string) (free, total uint64, err error)        // bytes on the disk of dir, which may not exist yet; nil: DiskSpace

	replica.Tuning

	// step is called between the steps of a membership change, where a crash could happen; tests
	// only.
	step func(name string)

	// wrapLog wraps the log store; tests only.
	wrapLog func(logstore.Store) logstore.Store

	// unbuffered disables Raft's buffer for proposals; tests only. Raft never responds to proposals
	// that are in the buffer at shutdown, and synctest rejects goroutines that wait forever.
	unbuffered bool
}

// Defaults of the timing and size fields of Config.
const (
	DefaultHeartbeat       = 400 * time.Millisecond
	DefaultTrailingLogs    = 10_000
	DefaultSnapshotEntries = 50_000
	DefaultSnapshotBytes   = 128 << 20
	DefaultSegmentBytes    = 64 << 20
)

// withDefaults sets the defaults. A shorter Heartbeat replaces a failed leader sooner but causes
// more unnecessary elections. A shorter Commit keeps idle nodes busy, and only stale reads benefit.
func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.Metrics == nil {
		c.Metrics = metrics.NewCounters(nil)
	}
	if c.Wall == nil {
		c.Wall = time.Now
	}
	if c.Disk == nil {
		c.Disk = DiskSpace
	}
	if c.Dial == nil {
		c.Dial = (&net.Dialer{}).DialContext
	}
	if c.wrapLog == nil {
		c.wrapLog = func(s logstore.Store) logstore.Store { return s }
	}
	if c.step == nil {
		c.step = func(string) {}
	}
	setDefault(&c.LevelDelay, DefaultLevelDelay)
	setDefault(&c.Heartbeat, DefaultHeartbeat)
	setDefault(&c.LeaderLease, c.Heartbeat*4/5)
	setDefault(&c.Commit, 200*time.Millisecond)
	setDefault(&c.TrailingLogs, DefaultTrailingLogs)
	setDefault(&c.SnapshotEntries, DefaultSnapshotEntries)
	setDefault(&c.SnapshotBytes, DefaultSnapshotBytes)
	setDefault(&c.SegmentBytes, DefaultSegmentBytes)
	return c
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
