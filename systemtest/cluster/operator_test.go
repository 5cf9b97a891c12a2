//go:build long || system

package cluster

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// lostResponse lets a request take effect, and then loses its response.
type lostResponse struct {
	meanwhile atomic.Pointer[func()] // nil: responses arrive
}

func (l *lostResponse) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(r)
	if meanwhile := l.meanwhile.Swap(nil); meanwhile != nil && err == nil {
		_ = response.Body.Close()
		(*meanwhile)()
		return nil, syscall.ECONNRESET
	}
	return response, err
}

func sendOne(c *harness.Cluster, queue string, settings client.QueueSettings) (id string) {
	c.T.Helper()
	must(c.T, c.CreateQueue(c.T.Context(), queue, settings))
	sent, err := c.Client(0).Send(c.T.Context(), queue, client.Message{Body: "job"})
	must(c.T, err)
	return sent.MessageID
}

func TestOperatorHabits(t *testing.T) {
	t.Parallel()
	c, ctx := harness.StartCluster(t, 1), t.Context()
	api, first := c.Client(0), sendOne(c, "orders", client.QueueSettings{VisibilityTimeout: 3600})

	t.Run("a repeated return acts once", func(t *testing.T) {
		transport := &lostResponse{}
		operator := c.MustNewClient(client.Config{
			URLs: c.URLs(0), Token: c.Token(), Transport: transport, Protocol: client.OnlyHTTP, RetryTimeout: nodes.Timeout,
		})
		transport.meanwhile.Store(new(func() { _, _ = api.Receive(ctx, "orders", client.ReceiveOptions{}) }))
		for _, want := range []client.State{client.Leased, client.Ready} { // the second call is no retry
			_, err := operator.Return(ctx, "orders", client.ByID(first), client.ReturnOptions{})
			must(t, err)
			if m, err := api.PeekOne(ctx, "orders", client.ByID(first)); m.State != want {
				t.Errorf("the job is %s, want %s: %v", m.State, want, err)
			}
		}
	})
	t.Run("a return ignores Idempotency-Key", func(t *testing.T) {
		for range 2 {
			_, err := api.Receive(ctx, "orders", client.ReceiveOptions{})
			must(t, err)
			body := strings.NewReader(`{"Action": "ReturnMessage", "MessageId": "` + first + `"}`)
			request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URLs(0)[0]+"/v1/queue/orders", body)
			must(t, err)
			request.Header = http.Header{"Authorization": {"Bearer " + c.Token()}, "Idempotency-Key": {"order-4711"}}
			response, err := http.DefaultClient.Do(request)
			must(t, err)
			must(t, response.Body.Close())
			if m, err := api.PeekOne(ctx, "orders", client.ByID(first)); m.State != client.Ready {
				t.Errorf("after %s, the job is %s: %v", response.Status, m.State, err)
			}
		}
	})
	t.Run("a backup keeps the target of a link", func(t *testing.T) {
		link, target := filepath.Join(t.TempDir(), "latest"), filepath.Join(t.TempDir(), "monday.fqb")
		must(t, os.WriteFile(target, []byte("monday"), 0o600))
		must(t, os.Symlink(target, link))
		_, warning, code := c.Run("", "backup", link)
		if kept, _ := os.ReadFile(target); code != 0 || string(kept) != "monday" || !strings.Contains(warning, "--follow-links") {
			t.Errorf("code %d, and the target has %d bytes: %s", code, len(kept), warning)
		}
	})
	t.Run("another cluster has other IDs", func(t *testing.T) {
		if id := sendOne(harness.StartCluster(t, 1), "orders", client.QueueSettings{}); id == first {
			t.Errorf("both clusters begin with %s", id)
		}
	})
	t.Run("a backup follows a link, and its check names what is overdue", func(t *testing.T) {
		sendOne(c, "brief", client.QueueSettings{Retention: 60})
		sendOne(c, "mortal", client.QueueSettings{MaxAttempts: 1, DeadLetterQueue: "orders"})
		_, err := api.Receive(ctx, "mortal", client.ReceiveOptions{})
		must(t, err)
		link, target := filepath.Join(t.TempDir(), "link"), filepath.Join(t.TempDir(), "cluster.fqb")
		must(t, os.Symlink(target, link))
		c.MustRun("backup", link, "--follow-links")
		out, warning, code := c.Run("", "restore", target, "--check")
		for _, want := range []string{"brief (messages that expire: 1)", "mortal (messages that die: 1)", "you resume the cluster"} {
			if code != 0 || !strings.Contains(out+warning, want) {
				t.Errorf("code %d without %q:\n%s%s", code, want, out, warning)
			}
		}
	})
	t.Run("a tag has a joined emoji", func(t *testing.T) {
		_, err := api.UpdateQueue(ctx, "orders", client.QueueUpdate{Tags: map[string]string{"team": "👩\u200d💻"}})
		must(t, err)
	})
	t.Run("SIGHUP", func(t *testing.T) {
		must(t, c.Members[0].Signal(syscall.SIGHUP))
		time.Sleep(100 * time.Millisecond)
		c.Members[0].MustTerminate()
		if code := c.Members[0].Wait(); code != 0 {
			t.Errorf("the node has ended with code %d", code)
		}
	})
}
