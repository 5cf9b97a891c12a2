//go:build system

package compatibility

import (
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var lightLoad = load.Options{Plain: 8, Registers: 1, Interval: 10 * time.Millisecond}

func TestSystemQuickRollingUpgrade(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Level2)
	workers := buildWorkers(t, commit, "go", "python", "typescript")
	u := startUpgrade(t, commit, "wal", lightLoad)
	u.run(workers, func() {})
	u.finish()
}

func TestSystemRollingUpgradeWithJava(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Level3)
	workers := buildWorkers(t, commit, "java")
	u := startUpgrade(t, commit, "wal", lightLoad)
	u.run(workers, func() {})
	u.finish()
}

// At night, the load uses all kinds of requests, and each version also installs a snapshot of the other.
func TestSystemRollingUpgrade(t *testing.T) {
	// Runs alone, because its clusters take all CPUs. A starved leader loses its role, and a stock cannot
	// repeat a request with an unknown outcome, such as the creation of a join token.
	var loaded sync.Mutex // one cluster at a time; the others wait for their last leases meanwhile
	for _, logStore := range []string{"wal", "bolt"} {
		t.Run(logStore, func(t *testing.T) {
			t.Parallel()
			commit := fullReleaseFrom(t, release.Level1)
			loaded.Lock()
			unlock := sync.OnceFunc(loaded.Unlock)
			defer unlock()
			o := load.Everything()
			o.Interval = 1500 * time.Millisecond // as in scripts/faults.sh. Otherwise each request of a stock waits for the load
			o.Scenarios = 0                      // they expect today's rules
			if commit == release.Level1 {
				o.Streams, o.Subscribers = false, 0
			}
			if commit == release.Level2 {
				o.Handlers = 0 // after the pause of sendSnapshot, its nodes push jobs whose leases have expired
			}
			var workers []workerPair
			if releasedSince(commit, release.Level2) {
				workers = buildWorkers(t, commit, "go", "python", "typescript")
			}
			// raft-wal serves compacted entries until their whole segment is deleted.
			u := startUpgrade(t, commit, logStore, o, "--snapshot-entries=50", "--trailing-logs=5", "--segment-bytes=4KiB")
			u.run(workers, u.sendSnapshot)
			unlock()
			u.finish()
		})
	}
}

// upgrade is a cluster of a release under load.
type upgrade struct {
	*cluster
	load            *load.Load
	released, today string // programs
	workers         []*worker
}

func startUpgrade(t *testing.T, commit, logStore string, o load.Options, flags ...string) *upgrade {
	today := harness.Program(t)
	defaults := []string{"--log-store=" + logStore, "--snapshot-entries=500", "--trailing-logs=50", "--log-level=debug"} // faults read the log
	c := startReleased(t, commit, 3, append(defaults, flags...)...)
	if c.hasLevel3Data() {
		c.addStandby()
	}
	o.Seed, o.Logf = 1, t.Logf
	o.Clients = func(worker int, base http.RoundTripper) (*client.Client, error) {
		config := client.Config{URLs: c.URLs(worker), Token: c.Token(), RetryTimeout: nodes.Timeout, Transport: base}
		if c.hasLevel2Data() && worker%5%2 == 1 { // the workers that the load puts on the stream
			config.Protocol = client.OnlyStream
		}
		return c.NewClient(config)
	}
	l := get(load.Start(t.Context(), c.Cluster, o))(t)
	t.Cleanup(l.Stop)
	return &upgrade{cluster: c, load: l, released: c.Binary, today: today}
}

// run upgrades all nodes, goes back with all of them, and upgrades them until the level has risen. It calls mixed while the leader
// runs another version than both followers. A standby follows a leader of the other version, too.
func (u *upgrade) run(workers []workerPair, mixed func()) {
	t := u.t
	first, others := u.Nodes[0], u.Nodes[1:]
	if u.hasLevel2Data() {
		u.workers = u.startWorkers(workers)
	}
	ofRelease := u.newStock("release")
	shown := u.stockContents()
	u.install(u.today, first)
	u.lead(first)
	ofMixed := u.newStock("mixed") // today's leader writes, and old followers apply
	mixed()
	u.install(u.today, others...)
	u.installOnStandby(u.today)
	ofToday := u.newStock("today")
	u.waitLevel(releasedLevel(t, u.origin))

	before := u.stockContents().onlyFieldsOf(shown).requireSome(t, 2*len(shown))
	u.install(u.released, first)
	u.lead(first)
	u.requireContents("after going back", before)
	ofToday.use()
	mixed()
	u.install(u.released, others...)
	u.installOnStandby(u.released)

	before = u.stockContents()
	u.shortenLevelDelay()
	u.install(u.today, u.Nodes...)
	u.installOnStandby(u.today)
	u.waitLevel(fsm.MaxLevel)
	u.waitProgress()
	u.requireContents("after the level has risen", before)
	ofRelease.use()
	ofMixed.use()
	u.releaseCannotReturn(first)
	u.finishWorkers()
}

// stockContents returns the contents without those of the load.
func (c *cluster) stockContents() facts {
	f := c.contents()
	maps.DeleteFunc(f, func(fact string, _ bool) bool { return !strings.Contains(fact, stockPrefix) })
	return f.requireSome(c.t, 500)
}

// install restarts nodes with a program, one after the other.
func (u *upgrade) install(program string, some ...*nodes.Node) {
	u.t.Helper()
	for _, n := range some {
		u.stop(n)
		u.start(program, n)
		u.waitProgress()
	}
}

func (u *upgrade) waitProgress() {
	u.t.Helper()
	must(u.t, u.load.WaitAcknowledged(u.t.Context(), 50, 10))
	for _, w := range u.workers {
		w.waitProgress()
	}
}

func (u *upgrade) lead(n *nodes.Node) {
	u.t.Helper()
	must(u.t, nodes.Until(u.t.Context(), nodes.Timeout, n.Name+" leads", func() error {
		_, err := n.API().TransferLeadership(u.t.Context(), n.Name)
		return err
	}))
}

// sendSnapshot pauses a follower until it needs a snapshot of the first node. Sometimes it finds all entries in the log instead.
func (u *upgrade) sendSnapshot() {
	u.t.Helper()
	lag := get(fault.Named([]string{"lag-leads"}))(u.t)[0]
	scene := &fault.Scene{Cluster: u.Cluster, Load: u.load, Random: rand.New(rand.NewPCG(1, 1)), Logf: u.t.Logf}
	for range 5 {
		u.lead(u.Nodes[0])
		e := get(lag.Inject(u.t.Context(), scene))(u.t)
		if e.Effective {
			return
		}
		u.t.Log(e.Details)
	}
	u.t.Error("the leader has sent no snapshot")
}

// releaseCannotReturn checks that the old program rejects a directory of a higher level, and leaves it usable.
func (u *upgrade) releaseCannotReturn(n *nodes.Node) {
	u.t.Helper()
	if fsm.MaxLevel == releasedLevel(u.t, u.origin) {
		return
	}
	u.stop(n)
	n.Binary = u.released
	must(u.t, n.Start())
	if code := get(n.Process().Wait(u.t.Context()))(u.t); code != 1 || !strings.Contains(n.Process().Output(), "install version") {
		u.t.Errorf("the release ended with code %d:\n%s", code, n.Process().LastOutput())
	}
	u.start(u.today, n)
}

func (u *upgrade) finishWorkers() {
	u.t.Helper()
	for _, w := range u.workers {
		w.finish()
	}
	if u.hasLevel3Data() {
		for _, w := range u.workers {
			w.handOverWorkflows(w.otherVersion)
		}
	}
}

// finish empties the queues of the load, and checks that no confirmed message was lost.
func (u *upgrade) finish() {
	u.t.Helper()
	must(u.t, u.load.Finish(u.t.Context()))
	findings, undecided := u.load.History().Findings()
	for _, finding := range findings {
		u.t.Error(finding)
	}
	if len(undecided) > 0 {
		u.t.Errorf("undecided: %q", undecided)
	}
	if u.standby != nil {
		u.waitStandby()
	}
	u.waitSameState()
}
