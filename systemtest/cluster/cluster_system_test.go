//go:build system

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestSystemConfirmedMessagesSurviveAKillOfAllNodesWithBolt(t *testing.T) {
	t.Parallel()
	surviveKillOfAll(t, harness.StartCluster(t, 3, "--log-store", "bolt"))
}

func TestSystemWritesFailWithoutAQuorum(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	c.MustCreateQueue("orders", time.Second)
	alone := c.Members[0]
	for _, n := range c.OtherMembers(alone) {
		n.MustKill()
	}
	// The first send may reach a leader that still has a quorum in its view. Later ones are not
	// proposed.
	harness.Eventually(t, "a send is refused without having been proposed", func() error {
		start := time.Now()
		_, err := alone.API().Send(t.Context(), "orders", client.Message{Body: "hello"})
		took := time.Since(start)
		var e *client.Error
		if !errors.As(err, &e) || e.Status != http.StatusServiceUnavailable {
			t.Fatalf("send without a majority: %v, want 503", err)
		}
		t.Logf("refused after %s: %v, outcome %s", took.Round(time.Millisecond), e, e.Outcome)
		if e.RetryAfter <= 0 {
			t.Errorf("no Retry-After with %v", e)
		}
		// A node responds within 5 s. The test allows more for slow machines.
		if took > 50*time.Second {
			t.Errorf("the refusal took %s", took)
		}
		if e.Outcome != client.NotApplied {
			return e
		}
		return nil
	})
	alone.MustWaitUnready()
	c.Members[1].MustStart()
	c.Members[1].MustWaitReady()
	harness.Eventually(t, "a send succeeds with two of three nodes", func() error {
		_, err := c.Client(0).Send(t.Context(), "orders", client.Message{Body: "hello again"})
		return err
	})
}

func TestSystemNodeWithEmptyDirectoryRejoinsItsCluster(t *testing.T) {
	t.Parallel()
	c := harness.StartPeers(t, 3)
	c.MustCreateQueue("orders", time.Second)
	if _, err := c.Client(0).Send(t.Context(), "orders", client.Message{Body: "before"}); err != nil {
		t.Fatal(err)
	}
	before, err := admin.New(c.Members[1].API()).Cluster(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	wiped := c.Members[0]
	wiped.MustKill()
	if err := os.RemoveAll(wiped.DataDir); err != nil {
		t.Fatal(err)
	}
	wiped.MustStart()
	wiped.MustWaitReady()
	c.MustWaitVoters(3)
	after, err := admin.New(wiped.API()).Cluster(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if after.ClusterID != before.ClusterID || len(after.Members) != 3 {
		t.Errorf("the wiped node is in cluster %s of %d members, want %s of 3", after.ClusterID, len(after.Members), before.ClusterID)
	}
	got, err := wiped.API().Receive(t.Context(), "orders", client.ReceiveOptions{Max: 10})
	if err != nil || len(got) != 1 || got[0].Body != "before" {
		t.Errorf("received %+v, %v; want the message sent before", got, err)
	}
	// The cluster must be able to lose another node now.
	c.Members[1].MustKill()
	harness.Eventually(t, "a send succeeds after losing another node", func() error {
		_, err := c.Client(0).Send(t.Context(), "orders", client.Message{Body: "after"})
		return err
	})
}

// TestSystemEachRequestOnAnotherNode sends each request of a new user to another node. No node may
// reject what another one has just created.
func TestSystemEachRequestOnAnotherNode(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	for i := range 100 {
		if err := firstMinute(t.Context(), c, i); err != nil {
			t.Fatalf("round %d: %v", i, err)
		}
	}
}

func firstMinute(ctx context.Context, c *harness.Cluster, round int) error {
	user, queue := fmt.Sprintf("user%d", round), fmt.Sprintf("queue%d", round)
	clientOf := func(node int, token string) *client.Client {
		return c.MustNewClient(client.Config{URLs: []string{c.Members[(round+node)%3].URL()}, Username: user, Password: harness.AdminPassword, Token: token})
	}
	if err := admin.New(clientOf(0, "")).Register(ctx, user, harness.AdminPassword); err != nil {
		return fmt.Errorf("register: %w", err)
	}
	token, err := clientOf(1, "").Token(ctx)
	if err != nil {
		return fmt.Errorf("login: %w", err)
	}
	if _, err := clientOf(2, token).CreateQueue(ctx, queue, client.QueueSettings{}); err != nil {
		return fmt.Errorf("create queue: %w", err)
	}
	if _, err := clientOf(0, token).Send(ctx, queue, client.Message{Body: "hello"}); err != nil {
		return fmt.Errorf("send: %w", err)
	}
	got, err := clientOf(1, token).Receive(ctx, queue, client.ReceiveOptions{})
	if err != nil {
		return fmt.Errorf("receive: %w", err)
	}
	if len(got) != 1 {
		return fmt.Errorf("received %d messages, want the one just sent", len(got))
	}
	if err := clientOf(2, token).Delete(ctx, queue, got[0].ReceiptHandle); err != nil {
		return fmt.Errorf("delete: %w", err)
	}
	return nil
}

// TestSystemThousandUsersOnDifferentNodes does the same for many users at the same time.
func TestSystemThousandUsersOnDifferentNodes(t *testing.T) {
	// Runs alone, because its password hashes take all CPUs, and it allows no request to time out.
	c := harness.StartCluster(t, 3)
	var next atomic.Int64
	var workers sync.WaitGroup
	for range 8 {
		workers.Go(func() {
			for round := next.Add(1); round <= 1_000 && !t.Failed(); round = next.Add(1) {
				if err := firstMinute(t.Context(), c, int(round)); err != nil {
					t.Error(fmt.Errorf("round %d: %w", round, err))
				}
			}
		})
	}
	workers.Wait()
}
