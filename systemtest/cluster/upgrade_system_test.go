//go:build system

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/seeded"
)

// allOrders makes TestSystemUpgradeInAnyOrder upgrade the nodes in every order instead of one.
const allOrders = "FASTQUEUE_TEST_ALL_ORDERS"

// upgradeTest is a cluster with load whose nodes run two versions.
type upgradeTest struct {
	*harness.Cluster
	load *harness.Load
	next string // binary of the next version
}

// TestSystemUpgradeInAnyOrder upgrades all nodes, goes back with one of them, and waits until the new level starts. Clients
// must not notice any of it.
func TestSystemUpgradeInAnyOrder(t *testing.T) {
	t.Parallel()
	root, err := nodes.Repository(t.Context())
	must(t, err)
	next := filepath.Join(t.TempDir(), "fastqueue")
	must(t, seeded.BuildPatched(t.Context(), root, filepath.Join("testdata", "next_version.patch"), next, "./cmd/fastqueue"))
	orders := [][]int{{1, 0, 2}}
	if os.Getenv(allOrders) != "" {
		orders = [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}
	}
	for _, order := range orders {
		t.Run(fmt.Sprint(order), func(t *testing.T) { upgradeInOrder(t, next, order) })
	}
	t.Run("standby", func(t *testing.T) { upgradeWithOldStandby(t, next) })
}

func upgradeInOrder(t *testing.T, next string, order []int) {
	c := harness.StartCluster(t, 3, "--level-delay=5s", "--drain-time=0s", "--log-level=debug", // the faults read the debug log
		"--snapshot-entries=50", "--trailing-logs=5", "--segment-bytes=4KiB")
	u := &upgradeTest{Cluster: c, next: next, load: startUpgradeLoad(c)}
	first, second, last := c.Members[order[0]], c.Members[order[1]], c.Members[order[2]]

	u.install(first, next)
	u.newFeatureWaits(first)
	u.snapshot(first) // from a new node to an old one
	killLeader(u.load)
	u.install(second, next)
	u.install(first, c.Binary)
	u.install(first, next)
	u.snapshot(last) // from an old node to a new one
	u.newFeatureWaits(first)
	u.install(last, next)
	u.waitLevel(fsm.MaxLevel + 1)
	if _, err := first.API().CreateQueue(t.Context(), "new", client.QueueSettings{DeadLetterQueue: "dead"}); err != nil {
		t.Errorf("the new feature does not start: %v", err)
	}
	u.oldVersionStops(last)

	u.load.MustFinish()
	if unknown := u.load.History().UnknownSends(); unknown > 0 {
		t.Errorf("%d sends of unknown outcome", unknown)
	}
	u.sameHashes()
}

// startUpgradeLoad starts clients that retry each request. Some of their requests are rejected by the state machine.
func startUpgradeLoad(c *harness.Cluster) *harness.Load {
	c.T.Helper()
	l, err := load.Start(c.T.Context(), c.Cluster, load.Options{Seed: 1, Plain: 32, Registers: 2, Logf: c.T.Logf,
		Clients: func(worker int, base http.RoundTripper) (*client.Client, error) {
			return c.NewClient(client.Config{URLs: c.URLs(worker), Token: c.Token(), RetryTimeout: harness.Patience, Transport: base})
		}})
	must(c.T, err)
	c.T.Cleanup(l.Stop)
	return &harness.Load{Load: l, T: c.T, Cluster: c}
}

// install restarts a node with another binary.
func (u *upgradeTest) install(n *harness.Node, binary string) {
	u.T.Helper()
	n.MustTerminate()
	n.Wait()
	n.Binary = binary
	n.MustStart()
	n.MustWaitReady()
	u.load.MustWaitAcknowledged(100, 10)
}

func (u *upgradeTest) lead(n *harness.Node) {
	u.T.Helper()
	harness.Eventually(u.T, n.Name+" leads", func() error {
		_, err := admin.New(n.API()).TransferLeadership(u.T.Context(), n.Name)
		return err
	})
}

// maxSnapshots limits the attempts to send a snapshot. Sometimes the paused node finds all entries in the log of the leader.
const maxSnapshots = 5

// snapshot pauses a follower until it needs a snapshot from the given leader. The follower then becomes the leader.
func (u *upgradeTest) snapshot(leader *harness.Node) {
	u.T.Helper()
	faults, err := fault.Named([]string{"lag-leads"})
	must(u.T, err)
	scene := &fault.Scene{Cluster: u.Cluster.Cluster, Load: u.load.Load, Random: rand.New(rand.NewPCG(1, 1)), Logf: u.T.Logf}
	for range maxSnapshots {
		u.lead(leader)
		e, err := faults[0].Inject(u.T.Context(), scene)
		must(u.T, err)
		if e.Effective {
			return
		}
		u.T.Log(e.Details)
	}
	u.T.Errorf("%s has sent no snapshot", leader.Name)
}

// newFeatureWaits checks that a new node does not accept a command above the level, and says when it will.
func (u *upgradeTest) newFeatureWaits(n *harness.Node) {
	u.T.Helper()
	u.lead(n)
	_, err := n.API().CreateQueue(u.T.Context(), "new", client.QueueSettings{DeadLetterQueue: "dead"})
	e, ok := errors.AsType[*client.Error](err)
	if !ok || e.Status != http.StatusConflict || e.Code != "upgrade_unfinished" || !strings.HasPrefix(e.Detail, "New features start 5s after ") {
		u.T.Errorf("the new feature during the upgrade: %v", err)
	}
}

func (u *upgradeTest) waitLevel(level uint32) {
	u.T.Helper()
	for _, n := range u.Members {
		harness.Eventually(u.T, fmt.Sprintf("%s has level %d", n.Name, level), func() error {
			v, err := n.View(u.T.Context())
			if err == nil && v.Level != level {
				err = fmt.Errorf("level %d: %s", v.Level, v.Summary)
			}
			return err
		})
	}
}

// oldVersionStops checks that a node cannot go back any more, and upgrades it again.
func (u *upgradeTest) oldVersionStops(n *harness.Node) {
	u.T.Helper()
	n.MustTerminate()
	n.Wait()
	n.Binary = u.Binary
	n.MustStart()
	if code := n.Wait(); code != harness.ExitFailed || !strings.Contains(n.Process().Output(), "install version v2.0.0") {
		u.T.Errorf("the old version ended with code %d:\n%s", code, n.Process().LastOutput())
	}
	n.Binary = u.next
	n.MustStart()
	n.MustWaitReady()
}

// sameHashes waits until all nodes are at the same log entry and compares their states. While the nodes run, they compare
// the hashes of every 1,000th entry themselves.
func (u *upgradeTest) sameHashes() {
	u.T.Helper()
	harness.Eventually(u.T, "all nodes have the same state", func() error {
		var first admin.StateHash
		for i, n := range u.Members {
			v, err := n.View(u.T.Context())
			if err != nil {
				return err
			}
			if last := v.StateHashes[len(v.StateHashes)-1]; i == 0 {
				first = last
			} else if last != first {
				return fmt.Errorf("%s has %v, want %v", n.Name, last, first)
			}
		}
		return nil
	})
	for _, n := range u.Members {
		log, err := os.ReadFile(n.LogPath)
		must(u.T, err)
		if strings.Contains(string(log), "replicas differ") {
			u.T.Errorf("%s had another state than the other nodes", n.Name)
		}
	}
}
