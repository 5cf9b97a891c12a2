//go:build system

package cluster

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const testDrainTime = 3 * time.Second

// TestSystemQuickSigtermDrains stops the leader under load. It must respond until its drain time is
// over, and no request may fail for clients that know the other nodes.
func TestSystemQuickSigtermDrains(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--drain-time", testDrainTime.String())
	c.MustCreateQueue("aside", time.Second)
	l := harness.StartLoad(c)
	l.MustWaitAcknowledged(200, 20)
	leader := c.MustWaitLeader()
	leader.MustTerminate()
	leader.MustWaitUnready()
	checkAnswersWithClose(t, leader)
	if code := leader.Wait(); code != 0 {
		t.Errorf("ended with code %d, want 0", code)
	}
	l.MustWaitWriteAfter(time.Now())
	l.MustFinish()
	if unknown := l.History().UnknownSends(); unknown > 0 {
		t.Errorf("%d sends with an unknown outcome: nothing may be in flight when leadership moves", unknown)
	}
}

// checkAnswersWithClose checks that a draining node responds and closes the connection.
func checkAnswersWithClose(t *testing.T, n *harness.Node) {
	t.Helper()
	body := strings.NewReader(`{"Action":"SendMessage","MessageBody":"while draining"}`)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.URL()+"/v1/queue/aside", body)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+n.Cluster.Token())
	answer, err := (&http.Client{Timeout: harness.Patience}).Do(r)
	if err != nil {
		t.Errorf("request to the draining node: %v", err)
		return
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK || !answer.Close {
		t.Errorf("the draining node answered %d %s, close %t, %v; want 200 and Connection: close", answer.StatusCode, text, answer.Close, err)
	}
}

func TestSystemLongPollsEndEmptyWhenTheNodeDrains(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--drain-time", testDrainTime.String())
	c.MustCreateQueue("quiet", time.Second)
	n := c.Members[1]
	type result struct {
		got []client.Delivery
		err error
	}
	polled := make(chan result, 1)
	begin := time.Now()
	go func() {
		got, err := n.API().Receive(t.Context(), "quiet", client.ReceiveOptions{Wait: 20 * time.Second})
		polled <- result{got, err}
	}()
	// The long poll must begin before the signal. When a second poll returns, the first one has
	// begun.
	if _, err := n.API().Receive(t.Context(), "quiet", client.ReceiveOptions{Wait: time.Second}); err != nil {
		t.Fatal(err)
	}
	n.MustTerminate()
	select {
	case r := <-polled:
		if r.err != nil || len(r.got) != 0 {
			t.Errorf("the poll ended with %v, %v; want empty", r.got, r.err)
		}
	case <-time.After(harness.Patience):
		t.Error("the poll goes on")
	}
	t.Logf("the poll of 20 s ended after %s", time.Since(begin).Round(time.Millisecond))
	if code := n.Wait(); code != 0 {
		t.Errorf("ended with code %d, want 0", code)
	}
}

// No other node could take the requests of a node that is alone.
func TestSystemSingleNodeStopsWithoutDrainTime(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, "--drain-time", "10m")
	n := c.Members[0]
	n.MustTerminate()
	if code := n.Wait(); code != 0 {
		t.Errorf("ended with code %d, want 0", code)
	}
}

func TestSystemSecondSignalStopsTheNodeAtOnce(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 2, "--drain-time", "10m")
	n := c.Members[0]
	n.MustTerminate()
	n.MustWaitUnready()
	time.Sleep(500 * time.Millisecond) // signals within 300 ms are one stop
	n.MustTerminate()
	n.Wait()
}
