package cluster

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// logBuffer keeps the log of a node.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

// line returns the first line that contains all words.
func (l *logBuffer) line(words ...string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.b.String()) {
		all := true
		for _, w := range words {
			all = all && strings.Contains(line, w)
		}
		if all {
			return line
		}
	}
	return ""
}

func TestLeaderLogsRequestID(t *testing.T) {
	t.Parallel()
	logs := map[string]*logBuffer{name(0): {}, name(1): {}}
	virtual(t, "bolt", 2, func(c *Config) {
		c.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: logs[c.NodeName]})
	}, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		leader := c.leader()
		via := 1 - leader
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		sender := "sender=" + c.nodes[via].ID()
		log := logs[name(leader)]
		if _, err := c.nodes[via].Propose(WithRequestID(ctx, "id-send"), sendCommand("q", "job")); err != nil {
			t.Fatal(err)
		}
		if _, err := c.nodes[via].Receive(WithRequestID(ctx, "id-receive"), receiveCommand("q", 1), 0); err != nil {
			t.Fatal(err)
		}
		if _, err := c.nodes[via].Read(WithRequestID(ctx, "id-read"), &fsmpb.Query{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: "admin"}}}); err != nil {
			t.Fatal(err)
		}
		for id, kind := range map[string]string{"id-send": "propose", "id-receive": "receive", "id-read": "read"} {
			if log.line("request_id="+id, "request="+kind, sender, "outcome=ok") == "" {
				t.Errorf("the leader's log has no line about %s", id)
			}
			if logs[name(via)].line("request_id="+id) != "" {
				t.Errorf("%s was handled by a node that does not lead", id)
			}
		}

		// An overload error is logged at info level. It is returned as not applied, with a time for
		// the retry.
		l := c.nodes[leader].replica.Load().Leadership()
		release, large := l.HoldWrites(), make([]byte, 1<<20)
		for range 63 { // fill the queue of 64 MiB with commands that expire
			l.Propose(large, time.Now(), func(*fsmpb.Result, *errcode.Error) {})
		}
		l.Propose(large[:len(large)-16<<10], time.Now(), func(*fsmpb.Result, *errcode.Error) {})
		for _, i := range []int{leader, via} {
			_, err := c.nodes[i].Propose(WithRequestID(ctx, "id-overload-"+name(i)), sendCommand("q", "job"))
			failure, ok := err.(*errcode.Error)
			if !ok || failure.Code != CodeOverloaded || failure.Unknown {
				t.Errorf("a send through %s to an overloaded leader: %+v", name(i), err)
			}
			if log.line("[INFO]", "request_id=id-overload-"+name(i), "outcome=overloaded") == "" {
				t.Errorf("the leader's log does not say that it refused a request of %s", name(i))
			}
		}
		release()
	})
}

func TestReadErrorWithoutLeader(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 2, nil, func(c *virtualCluster) {
		t := c.t
		leader := c.leader()
		c.stop(1 - leader)
		eventually(t, "the leader to step down", func() bool { return c.nodes[leader].replica.Load().Leader() == "" })
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		query := &fsmpb.Query{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: "admin"}}}
		_, err := c.nodes[leader].Read(ctx, query)
		if failure, ok := err.(*errcode.Error); !ok || failure.Code != CodeNoLeaderToRead {
			t.Errorf("a read without a leader: %v", err)
		}
		_, err = c.nodes[leader].Propose(ctx, sendCommand("q", "job"))
		if failure, ok := err.(*errcode.Error); !ok || failure.Code != CodeNoLeader {
			t.Errorf("a write without a leader: %v", err)
		}
		if result, err := c.nodes[leader].ReadStale(query); err != nil || result.GetUser().GetName() != "admin" {
			t.Errorf("a stale read without a leader: %v, %v", result, err)
		}
		v := c.nodes[leader].Cluster()
		if !strings.HasPrefix(v.Summary, "No leader. ") {
			t.Errorf("the summary is %q", v.Summary)
		}
	})
}
