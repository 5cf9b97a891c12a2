//go:build system

package compatibility

import (
	"errors"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Three nodes and a standby of the latest release get today's version under load, while workers
// and senders of that release run in all four languages.
func TestSystemRollingUpgrade(t *testing.T) {
	t.Parallel()
	u := startUpgrade(t)
	first, others := u.Nodes[0], u.Nodes[1:]
	ofRelease := u.newStock("release")
	shown := u.stockContents()

	u.install(u.today, first)
	u.lead(first)
	ofMixed := u.newStock("mixed") // today's leader writes, and old followers apply
	u.checkCommandLine(first)
	u.checkCommandLine(others[0])
	u.install(u.today, others...)
	u.installOnStandby(u.today)
	u.waitLevel(fsm.MinLevel)

	before := u.stockContents().onlyFieldsOf(shown).requireSome(t, len(shown))
	u.install(u.released, first)
	u.lead(first)
	u.requireContents("after the rollback of a node", before)
	ofMixed.use()

	before = u.stockContents()
	u.shortenLevelDelay()
	u.install(u.today, u.Nodes...)
	u.waitLevel(fsm.MaxLevel)
	u.waitProgress()
	u.requireContents("after the level has risen", before)
	u.releaseCannotReturn(first)
	ofRelease.use()
	for _, w := range u.workers {
		w.finish()
	}
	u.finishLoad()

	u.joinFromSnapshot(ofRelease)
	u.waitStandby()
	u.waitSameState()
}

// upgrade is a cluster of the latest release under load.
type upgrade struct {
	*cluster
	load            *load.Load
	released, today string // programs
	workers         []*worker
}

func startUpgrade(t *testing.T) *upgrade {
	u := &upgrade{released: release.Program(t, release.Latest), today: harness.Program(t)}
	programs := buildLibraryPrograms(t) // before the load, which would slow the compilers down
	u.cluster = startWithOldLog(t, u.released)
	u.addStandby()
	o := load.Options{Plain: 4, Registers: 1, Interval: 50 * time.Millisecond, Seed: 1, Logf: t.Logf}
	o.Clients = func(worker int, base http.RoundTripper) (*client.Client, error) {
		config := client.Config{URLs: u.URLs(worker), Token: u.Token(), RetryTimeout: nodes.Timeout, Transport: base}
		if worker%5%2 == 1 { // the workers that the load puts on the stream
			config.Protocol = client.OnlyStream
		}
		return u.NewClient(config)
	}
	u.load = get(load.Start(t.Context(), u.Cluster, o))(t)
	t.Cleanup(u.load.Stop)
	u.workers = u.startWorkers(programs)
	return u
}

// startWithOldLog starts three nodes of the latest release. Their log begins with the recording of
// the release before it, whose entries today's version cannot apply.
func startWithOldLog(t *testing.T, released string) *cluster {
	data := unpackData(t, olderReleases[len(olderReleases)-1], "wal")
	c := newCluster(t, released, 3)
	c.origin, c.Nodes[0].DataDir = release.Latest, filepath.Join(data.dir, recordedNode)
	must(t, c.Open(t.Context()))
	equal(t, "first level", c.level(), fsm.MinLevel-1)

	flags := c.Nodes[0].Flags
	c.stop(c.Nodes...)
	c.shortenLevelDelay()
	c.start(released, c.Nodes...)
	c.waitLevel(fsm.MinLevel)
	for _, n := range c.Nodes {
		n.Flags = flags
	}
	return c
}

// stockContents returns the contents of the stocks that the upgrade has stored.
func (u *upgrade) stockContents() facts {
	f := u.contents()
	maps.DeleteFunc(f, func(fact string, _ bool) bool {
		return !strings.Contains(fact, stockPrefix+"release") && !strings.Contains(fact, stockPrefix+"mixed")
	})
	return f.requireSome(u.t, 500)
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
	must(u.t, u.load.WaitAcknowledged(u.t.Context(), 20, 5))
	for _, w := range u.workers {
		w.waitProgress()
	}
}

func (u *upgrade) lead(n *nodes.Node) {
	u.t.Helper()
	must(u.t, nodes.Until(u.t.Context(), nodes.Timeout, n.Name+" leads", func() error {
		_, err := admin.New(n.API()).TransferLeadership(u.t.Context(), n.Name)
		return err
	}))
}

// releaseCannotReturn checks that the old program rejects a directory of a higher level, and leaves it usable.
func (u *upgrade) releaseCannotReturn(n *nodes.Node) {
	u.t.Helper()
	u.stop(n)
	n.Binary = u.released
	must(u.t, n.Start())
	if code := get(n.Process().Wait(u.t.Context()))(u.t); code != 1 || !strings.Contains(n.Process().Output(), "install version") {
		u.t.Errorf("the release ended with code %d:\n%s", code, n.Process().LastOutput())
	}
	u.start(u.today, n)
}

// joinFromSnapshot adds a node with the join token of a stock. It could not apply the log.
func (u *upgrade) joinFromSnapshot(s *stock) {
	t := u.t
	t.Helper()
	n := get(u.Add(append(u.Nodes[0].Flags, "--log-level=debug")...))(t)
	n.Env = []string{"FASTQUEUE_JOIN_TOKEN=" + s.joinToken.Token}
	must(t, u.ConnectTo(n))
	u.start(u.today, n)
	isVoter := func(m admin.Member) bool { return m.Name == n.Name && m.Voter }
	must(t, nodes.Until(t.Context(), nodes.Timeout, n.Name+" votes", func() error {
		view, err := admin.New(u.admin()).ClusterNow(t.Context())
		if err == nil && !slices.ContainsFunc(view.Members, isVoter) {
			err = errors.New(view.Summary)
		}
		return err
	}))
	if !strings.Contains(strings.ToLower(n.Process().Output()), "installed remote snapshot") {
		t.Error("the new node has installed no snapshot")
	}
}

// finishLoad empties the queues of the load, and checks that no confirmed message was lost.
func (u *upgrade) finishLoad() {
	u.t.Helper()
	must(u.t, u.load.Finish(u.t.Context()))
	findings, undecided := u.load.History().Findings()
	for _, finding := range findings {
		u.t.Error(finding)
	}
	if len(undecided) > 0 {
		u.t.Errorf("undecided: %q", undecided)
	}
}
