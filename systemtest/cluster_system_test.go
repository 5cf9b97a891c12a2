//go:build system

package systemtest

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
)

func TestSystemConfirmedMessagesSurviveAKillOfAllNodesWithBolt(t *testing.T) {
	surviveKillOfAll(t, startCluster(t, 3, "--log-store", "bolt"))
}

func TestSystemWritesFailWithoutAQuorum(t *testing.T) {
	c := startCluster(t, 3)
	c.createQueue("orders", time.Second)
	alone := c.nodes[0]
	for _, n := range c.others(alone) {
		n.kill()
	}
	// The first send may reach a leader that still has a quorum in its view. Later ones are not
	// proposed.
	eventually(t, "a send is refused without having been proposed", func() error {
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
	alone.waitUnready()
	c.nodes[1].start()
	c.nodes[1].waitReady()
	eventually(t, "a send succeeds with two of three nodes", func() error {
		_, err := c.client(0).Send(t.Context(), "orders", client.Message{Body: "hello again"})
		return err
	})
}

func TestSystemNodeWithEmptyDirectoryRejoinsItsCluster(t *testing.T) {
	c := startPeers(t, 3)
	c.createQueue("orders", time.Second)
	if _, err := c.client(0).Send(t.Context(), "orders", client.Message{Body: "before"}); err != nil {
		t.Fatal(err)
	}
	before, err := c.nodes[1].API().Cluster(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	wiped := c.nodes[0]
	wiped.kill()
	if err := os.RemoveAll(wiped.DataDir); err != nil {
		t.Fatal(err)
	}
	wiped.start()
	wiped.waitReady()
	c.waitVoters(3)
	after, err := wiped.API().Cluster(t.Context())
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
	c.nodes[1].kill()
	eventually(t, "a send succeeds after losing another node", func() error {
		_, err := c.client(0).Send(t.Context(), "orders", client.Message{Body: "after"})
		return err
	})
}

// TestSystemEachRequestOnAnotherNode sends each request of a new user to another node. No node may
// reject what another one has just created.
func TestSystemEachRequestOnAnotherNode(t *testing.T) {
	c := startCluster(t, 3)
	for i := range 100 {
		if err := firstMinute(t.Context(), c, i); err != nil {
			t.Fatalf("round %d: %v", i, err)
		}
	}
}

func firstMinute(ctx context.Context, c *testCluster, round int) error {
	user, queue := fmt.Sprintf("user%d", round), fmt.Sprintf("queue%d", round)
	clientOf := func(node int, token string) *client.Client {
		return c.newClient(client.Config{URLs: []string{c.nodes[(round+node)%3].URL()}, Username: user, Password: testPassword, Token: token})
	}
	if err := clientOf(0, "").Register(ctx, user, testPassword); err != nil {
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
	c := startCluster(t, 3)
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
