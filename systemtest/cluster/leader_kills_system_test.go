//go:build system

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
)

// The minimum for a meaningful test.
const (
	leaderKills        = 5
	acknowledgedSends  = 10_000 // over the whole run
	acknowledgedDelete = 1_000
)

// TestSystemQuickConfirmedMessagesSurviveLeaderKills kills the leader again and again while clients
// send, receive and delete through all nodes, and checks what the clients saw against what they
// were promised.
func TestSystemQuickConfirmedMessagesSurviveLeaderKills(t *testing.T) {
	t.Parallel()
	surviveLeaderKills(t, harness.StartCluster(t, 3))
}

func surviveLeaderKills(t *testing.T, c *harness.Cluster) {
	l := harness.StartLoad(c)
	var outages []time.Duration
	for range leaderKills {
		l.MustWaitAcknowledged(acknowledgedSends/leaderKills, acknowledgedDelete/leaderKills)
		outages = append(outages, killLeader(l))
	}
	l.MustFinish()
	sends, deletes := l.History().Acknowledged()
	t.Logf("%d sends and %d deletes acknowledged; until writes went on after each kill: %v", sends, deletes, outages)
	if sends < acknowledgedSends || deletes < acknowledgedDelete {
		t.Errorf("too little happened to prove anything: %d sends and %d deletes, want %d and %d", sends, deletes, acknowledgedSends, acknowledgedDelete)
	}
}

// killLeader kills the leader while enough requests are under way, waits until writes go on, and
// starts it again. It returns how long nothing was written.
func killLeader(l *harness.Load) time.Duration {
	l.T.Helper()
	kill, err := fault.Named([]string{"kill-leader"})
	must(l.T, err)
	e, err := kill[0].Inject(l.T.Context(), &fault.Scene{Cluster: l.Cluster.Cluster, Load: l.Load, Random: rand.New(rand.NewPCG(1, 1))})
	must(l.T, err)
	if !e.Effective {
		l.T.Errorf("the kill proves nothing: %s", e.Details)
	}
	return e.Outage.Round(time.Millisecond)
}

const (
	repeatedKills = 3  // minimum number of leader kills
	mostKills     = 15 // limit until a send needs a retry because its response was lost
)

// TestSystemRetriesSendOnceWhenTheLeaderDies kills the leader while clients send with a retry
// timeout. Each send must have a known outcome, and no message may exist twice.
func TestSystemRetriesSendOnceWhenTheLeaderDies(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	l := harness.StartLoadThrough(c, func(worker int, base http.RoundTripper) (*client.Client, error) {
		return c.NewClient(client.Config{URLs: c.URLs(worker), Token: c.Token(), RetryTimeout: harness.Patience, Transport: base})
	})
	var outages []time.Duration
	replays := 0.0
	for len(outages) < repeatedKills || replays+clusterReplays(c) == 0 {
		if len(outages) == mostKills {
			t.Fatalf("no send came again after %d kills: nothing was proved", mostKills)
		}
		l.MustWaitAcknowledged(500, 50)
		replays += nodeReplays(c.MustWaitLeader()) // a restarted node counts from 0
		outages = append(outages, killLeader(l))
	}
	l.MustFinish()
	sends, _ := l.History().Acknowledged()
	t.Logf("%d sends acknowledged, %v of them when they came again; until writes went on after each kill: %v", sends, replays+clusterReplays(c), outages)
	if unknown := l.History().UnknownSends(); unknown > 0 {
		t.Errorf("%d sends of unknown outcome", unknown)
	}
}

// clusterReplays returns the number of retried sends for which the nodes returned the stored result.
func clusterReplays(c *harness.Cluster) float64 {
	sum := 0.0
	for _, n := range c.Members {
		sum += nodeReplays(n)
	}
	return sum
}

func nodeReplays(n *harness.Node) (value float64) {
	n.Cluster.T.Helper()
	harness.Eventually(n.Cluster.T, n.Name+" shows its metrics", func() error {
		_, page, err := n.Get("/metrics")
		if err != nil {
			return err
		}
		line := regexp.MustCompile(`(?m)^fastqueue_idempotent_replays_total (.*)$`).FindStringSubmatch(page)
		if line == nil {
			return errors.New("no count of repeated sends")
		}
		if value, err = strconv.ParseFloat(line[1], 64); err != nil {
			return fmt.Errorf("count of repeated sends: %w", err)
		}
		return nil
	})
	return value
}

// These are the longer tests with real processes: the gate runs them, "go test ./..." does not.

func TestSystemConfirmedMessagesSurviveLeaderKillsWithBolt(t *testing.T) {
	t.Parallel()
	surviveLeaderKills(t, harness.StartCluster(t, 3, "--log-store", "bolt"))
}
