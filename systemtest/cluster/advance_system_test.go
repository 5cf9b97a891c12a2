//go:build system

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func advanceFails(c *harness.Cluster, want string, args ...string) {
	c.T.Helper()
	_, stderr, code := c.Run("", append([]string{"cluster", "advance"}, args...)...)
	if code == 0 || !strings.Contains(stderr, want) {
		c.T.Errorf("%q: code %d, want %q in %s", args, code, want, stderr)
	}
}

// One access token serves the whole test, and a producer writes on its stream while the clock jumps.
func TestSystemAdvanceKeepsClientsAndSurvivesARestart(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, "--test-clock")
	api, node := c.Client(0), c.Members[0]
	c.MustCreateQueue("jobs", time.Minute)
	c.MustCreateQueue("log", time.Minute)
	for hour := range 100 {
		m := client.Message{Body: "x", Delay: time.Duration(hour) * time.Hour}
		_, err := api.Send(t.Context(), "jobs", m)
		harness.Must(t, err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var runs, sends atomic.Int64
	running.Go(func() {
		time.Sleep(2 * time.Second) // longer than the node waits for an unexpected worker
		_ = api.Work(ctx, "jobs", client.WorkerOptions{}, func(context.Context, client.Delivery) error {
			runs.Add(1)
			return nil
		})
	})
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
			if _, err := api.Send(t.Context(), "log", client.Message{Body: "x"}); err != nil {
				t.Error(err)
			}
			sends.Add(1)
		}
	})
	c.MustRun("cluster", "advance", "5d", "--await-workers", "jobs", "--advance-timeout", "2m")
	stop()
	running.Wait()
	log, err := api.Queue(t.Context(), "log")
	if err != nil || runs.Load() != 100 || int64(log.Ready) != sends.Load() {
		t.Errorf("%d runs, %d of %d sends, %v", runs.Load(), log.Ready, sends.Load(), err)
	}

	node.MustKill()
	node.MustStart()
	node.MustWaitReady()
	_, err = api.Send(t.Context(), "log", client.Message{Body: "x"})
	harness.Must(t, err)
	now, err := api.Advance(t.Context(), 24*time.Hour, client.AdvanceOptions{})
	if ahead := time.Until(now).Round(time.Hour); err != nil || ahead != 6*24*time.Hour {
		t.Errorf("the clock is %s ahead, %v", ahead, err)
	}
	if view, err := admin.New(api).Cluster(t.Context()); err != nil || view.TimeAheadMs != 0 {
		t.Errorf("%s, %v", view.Summary, err)
	}
}

func TestSystemAdvanceKeepsLoginsAndSessions(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, "--test-clock")
	c.MustCreateQueue("jobs", time.Minute)
	// send repeats the same write in the same session, as after a broken connection.
	first := time.Now().UnixMilli()
	send := func() string {
		url := "ws://" + c.Members[0].HTTP + "/v1/stream?session=0123456789abcdef"
		ws, _, err := websocket.Dial(t.Context(), url, &websocket.DialOptions{
			Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"Authorization": {"Bearer " + c.Token()}},
		})
		harness.Must(t, err)
		defer ws.CloseNow()
		harness.Must(t, ws.Write(t.Context(), websocket.MessageText, fmt.Appendf(nil, `{"Time":%d,"LowestOpen":1,`+
			`"SendMessage":[{"Number":1,"QueueName":"jobs","MessageBody":"x","Repeat":%[1]d}]}`, first)))
		for {
			_, frame, err := ws.Read(t.Context())
			harness.Must(t, err)
			if _, results, ok := strings.Cut(string(frame), "Results"); ok {
				return results
			}
		}
	}
	before := send()
	c.MustRun("cluster", "advance", "30d")
	if after := send(); after != before || !strings.Contains(after, "MessageId") {
		t.Errorf("the write got %s, and its repeat %s", before, after)
	}
	// A new login deletes the expired ones.
	other := c.MustNewClient(client.Config{URLs: c.URLs(0), Username: "admin", Password: harness.AdminPassword})
	harness.Must(t, other.Login(t.Context()))
	_, err := c.Client(0).Queue(t.Context(), "jobs")
	harness.Must(t, err)
}

func TestSystemAdvanceRejects(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, "--test-clock")
	advanceFails(c, `duration "soon"`, "soon")
	advanceFails(c, "seconds must be a whole number from 0 to 315360000", "4000d")
	advanceFails(c, "timeout_seconds must", "1d", "--advance-timeout", "2h")
	advanceFails(c, "no worker of jobs has connected", "1d", "--await-workers", "jobs", "--advance-timeout", "1s")
	start := func(args ...string) *harness.Process {
		args = append(args, "--data-dir", t.TempDir(),
			"--http-addr", fixture.FreeAddress(t), "--cluster-addr", fixture.FreeAddress(t))
		return harness.StartProcess(t, "new", c.Binary, []string{"FASTQUEUE_JOIN_TOKEN=" + nodes.JoinToken}, args)
	}
	harness.Refusal(t, start("join", c.Members[0].Peer), "takes no members")

	pair := harness.StartCluster(t, 2)
	first, second := pair.Members[0].Peer, pair.Members[1].Peer
	harness.Refusal(t, start("join", first, "--test-clock"), "cannot join")
	harness.Refusal(t, start("serve", "--peers", first+","+second, "--test-clock"), "single node")
	advanceFails(pair, "one node with --test-clock", "1d")
	for _, node := range pair.Members {
		node.MustKill()
		node.Flags = append(node.Flags, "--test-clock")
		node.MustStart()
	}
	pair.MustWaitVoters(2)
	advanceFails(pair, "one node with --test-clock", "1d")
}
