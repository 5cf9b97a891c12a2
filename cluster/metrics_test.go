package cluster

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	dto "github.com/prometheus/client_model/go"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/metrics"
	"github.com/fastqueue/fastqueue/fsm"
)

// measured gives each node of a test cluster a registry of its own.
func measured(c *Config) { c.Metrics = metrics.NewCounters(prometheus.NewRegistry()) }

func (n *testNode) registry() *prometheus.Registry {
	return n.config.Metrics.Registry.(*prometheus.Registry)
}

// sample reads one value. For a histogram, append _count or _sum to its name. Labels have the form
// "peer=n1".
func sample(t testing.TB, g prometheus.Gatherer, name string, labels ...string) (value float64, ok bool) {
	t.Helper()
	families, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		rest, isOf := strings.CutPrefix("fastqueue_"+name, f.GetName())
		if !isOf || rest != "" && rest != "_count" && rest != "_sum" {
			continue
		}
		for _, m := range f.Metric {
			if !slices.ContainsFunc(labels, func(l string) bool { return !hasLabel(m, l) }) {
				return number(m, rest), true
			}
		}
	}
	return 0, false
}

func hasLabel(m *dto.Metric, label string) bool {
	return slices.ContainsFunc(m.Label, func(p *dto.LabelPair) bool { return p.GetName()+"="+p.GetValue() == label })
}

func number(m *dto.Metric, of string) float64 {
	switch {
	case of == "_count":
		return float64(m.GetHistogram().GetSampleCount())
	case of == "_sum":
		return m.GetHistogram().GetSampleSum()
	case m.Counter != nil:
		return m.GetCounter().GetValue()
	}
	return m.GetGauge().GetValue()
}

// must returns a value that must exist.
func (n *testNode) must(t testing.TB, name string, labels ...string) float64 {
	t.Helper()
	v, ok := sample(t, n.registry(), name, labels...)
	if !ok {
		t.Fatalf("%s shows no %s %v", n.Name(), name, labels)
	}
	return v
}

// proposed returns the number of log entries of a leader and of the commands in them.
func (n *testNode) proposed(t testing.TB) (entries, commands int) {
	t.Helper()
	return int(n.must(t, "raft_entry_commands_count")), int(n.must(t, "raft_entry_commands_sum"))
}

// moved checks how much the values of one node change during a function.
func (n *testNode) moved(t testing.TB, want map[string]float64, do func()) {
	t.Helper()
	before := map[string]float64{}
	for name := range want {
		before[name] = n.must(t, name)
	}
	do()
	for name, by := range want {
		if got := n.must(t, name) - before[name]; got != by {
			t.Errorf("%s of %s moved by %v, want %v", name, n.Name(), got, by)
		}
	}
}

func (n *testNode) eventually(t testing.TB, name string, want float64, labels ...string) {
	t.Helper()
	eventually(t, name+" of "+n.Name(), func() bool {
		v, ok := sample(t, n.registry(), name, labels...)
		return ok && v == want
	})
}

// TestWriteMetrics checks that each of three sends is one entry, written, committed and applied
// once.
func TestWriteMetrics(t *testing.T) {
	t.Parallel()
	logStores(t, func(t *testing.T, logStore string) {
		c := newTestCluster(t, logStore, 1, measured)
		n := c.nodes[0]
		c.createQueue(0, "q")
		n.eventually(t, "raft_proposals_pending", 0) // the gauge decreases after the response
		n.moved(t, map[string]float64{
			"raft_commit_index": 3, "raft_applied_index": 3, "raft_last_written_index": 3, "raft_term": 0, "raft_leader_changes_total": 0,
			"raft_entry_commands_count": 3, "raft_entry_commands_sum": 3, "raft_commit_seconds_count": 3, "apply_seconds_count": 3,
			"wal_fsync_seconds_count": 3, "raft_proposals_failed_total": 0, "raft_proposals_pending": 0, "forwarded_requests_total": 0,
		}, func() {
			written := n.must(t, "wal_appended_bytes_total")
			for range 3 {
				c.send(0, "q", strings.Repeat("x", 1_000))
			}
			if by := n.must(t, "wal_appended_bytes_total") - written; by < 3_000 || by > 4_000 {
				t.Errorf("three messages of 1,000 bytes appended %v bytes", by)
			}
			n.eventually(t, "raft_proposals_pending", 0)
		})
		for _, name := range []string{"raft_commit_seconds_sum", "apply_seconds_sum", "wal_fsync_seconds_sum"} {
			if n.must(t, name) <= 0 {
				t.Errorf("%s takes no time", name)
			}
		}
	})
}

func TestDiskMetrics(t *testing.T) {
	t.Parallel()
	var free atomic.Uint64
	free.Store(50 << 30)
	virtual(t, "bolt", 1, func(c *Config) {
		measured(c)
		c.Disk = func(string) (uint64, uint64, error) { return free.Load(), 100 << 30, nil }
	}, func(c *virtualCluster) {
		t := c.t
		n := c.nodes[0]
		n.eventually(t, "disk_free_bytes", 50<<30)
		n.eventually(t, "disk_reserve_bytes", 5<<30)
		n.eventually(t, "disk_low", 0)
		free.Store(4 << 30)
		n.eventually(t, "disk_low", 1)
		n.eventually(t, "disk_free_bytes", 4<<30)
	})
}

func TestMetricsOfNonMember(t *testing.T) {
	config := Config{Disk: func(string) (uint64, uint64, error) { return 7, 100 << 30, nil }}
	measured(&config)
	n := &testNode{Node: New(config)}
	for name, want := range map[string]float64{"node_ready": 0, "raft_is_leader": 0, "raft_has_leader": 0, "disk_free_bytes": 7, "disk_low": 1} {
		if got := n.must(t, name); got != want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	for _, name := range []string{"voters", "raft_term", "cert_expiry_timestamp_seconds", "queue_messages"} {
		if v, ok := sample(t, n.registry(), name); ok {
			t.Errorf("%s is %v: nobody can know", name, v)
		}
	}
}

func TestSnapshotMetrics(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, measured)
	n := c.nodes[0]
	c.createQueue(0, "q")
	began := float64(time.Now().UnixMilli()) / 1000
	n.moved(t, map[string]float64{"snapshot_seconds_count": 1, "store_flush_seconds_count": 1}, func() {
		if !n.replica.Load().Snapshot() {
			t.Fatal("no snapshot")
		}
	})
	if at := n.must(t, "snapshot_last_timestamp_seconds"); at < began || at > began+testDeadline.Seconds() {
		t.Errorf("the snapshot was made at %v, it began at %v", at, began)
	}
	if n.must(t, "store_flush_seconds_sum") <= 0 || n.must(t, "snapshot_seconds_sum") <= 0 {
		t.Error("a snapshot takes no time")
	}
}

func TestDivergedReplicaMetrics(t *testing.T) {
	config := Config{}
	measured(&config)
	n := &testNode{Node: New(config)}
	differing := &clusterpb.StatusResult{Hashes: []*clusterpb.ReplicaHash{{Index: 1_000, Hash: 8}, {Index: 2_000, Hash: 7}, {Index: 3_000, Hash: 1}}}
	n.statuses["a"] = memberStatus{StatusResult: differing, at: time.Now()}
	n.moved(t, map[string]float64{"state_hash_mismatch_total": 2}, func() {
		for range 3 { // each position counts once, however often it is compared
			for _, own := range []fsm.Hash{{Index: 1_000, Hash: 9}, {Index: 2_000, Hash: 7}, {Index: 3_000, Hash: 2}} {
				n.compareHash(own)
			}
		}
	})
}

func TestClockMetrics(t *testing.T) {
	t.Parallel()
	const ahead = 3 * time.Second
	virtual(t, "bolt", 2, func(c *Config) {
		measured(c)
		if c.NodeName == name(1) {
			c.Wall = func() time.Time { return time.Now().Add(ahead) }
		}
	}, func(c *virtualCluster) {
		t := c.t
		for i, want := range []float64{3, -3} {
			n, peer := c.nodes[i], "peer="+name(1-i)
			eventually(t, "the other clock to be known", func() bool {
				skew, ok := sample(t, n.registry(), "clock_skew_seconds", peer)
				return ok && skew > want-0.5 && skew < want+0.5
			})
		}
	})
}

// TestMetricNamesFollowConventions checks the conventions of Prometheus: units, suffixes and help
// texts.
func TestMetricNamesFollowConventions(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 2, measured, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.nodes[0].eventually(t, "voters_up", 2)
		problems, err := testutil.GatherAndLint(c.nodes[0].registry())
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range problems {
			t.Errorf("%s: %s", p.Metric, p.Text)
		}
	})
}
