//go:build system

package compatibility

import (
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var backlogMessages = flag.Int("backlog", 1_000_000, "number of messages that the release stores in TestSystemUpgradeWithBacklog")

const backlogQueue = "backlog"

// Level 1 stores each message in its own records, and later levels pack them into blocks. A queue of level 1 gets both kinds.
func TestSystemUpgradeWithBacklog(t *testing.T) {
	// Runs alone, because one such cluster takes all CPUs, and requests time out beside others.
	commit := fullReleaseFrom(t, release.Level1)
	n, began := *backlogMessages, time.Now()
	step := func(what string) { t.Logf("%s after %s", what, time.Since(began).Round(time.Second)) }
	u := startUpgrade(t, commit, "wal", load.Options{Plain: 8, Interval: 50 * time.Millisecond}, "--log-level=info")
	must(t, u.CreateQueue(t.Context(), backlogQueue, client.QueueSettings{VisibilityTimeout: 3600}))
	b := &backlog{t: t, api: u.admin()}
	for len(b.text) < 1<<16 {
		b.text += rand.Text()
	}
	b.fill(n)
	step("filled")

	u.shortenLevelDelay()
	for _, node := range u.Nodes {
		u.install(u.today, node)
		b.fill(n / 100)
	}
	u.installOnStandby(u.today)
	u.waitLevel(fsm.MaxLevel)
	b.fill(n / 10)
	u.finish()
	step("upgraded")

	file := get(os.Create(filepath.Join(t.TempDir(), "cluster.fqb")))(t)
	must(t, b.api.Backup(t.Context(), file, false))
	must(t, file.Close())
	u.stop(u.Nodes...) // so that the messages come from the disk
	u.start(u.today, u.Nodes...)
	b.drain(u.admin())
	u.waitSameState()
	u.kill(u.All()...)
	step("delivered")

	c := newCluster(t, u.today, 1)
	output(t, "", c.Binary, "restore", file.Name(), "--data-dir", c.Nodes[0].DataDir, "--node-name", c.Nodes[0].Name)
	must(t, c.Open(t.Context()))
	b.drain(c.admin())
	step("delivered from the backup")
}

// backlog is a queue with messages in all states. The body of a message begins with its index.
type backlog struct {
	t        *testing.T
	api      *client.Client
	text     string // source of bodies
	messages []backlogMessage
}

type backlogMessage struct {
	priority int
	group    string
	state    client.State // empty: deleted
}

// body returns the body of a message. A few are too large for a block.
func (b *backlog) body(i int) string {
	start, size := i*7919%(len(b.text)-2000), 50+i%200
	if i%997 == 0 {
		size = 2000
	}
	return strconv.Itoa(i) + " " + b.text[start:start+size]
}

// index returns the index of a delivered message, and checks its body.
func (b *backlog) index(d client.Delivery) int {
	first, _, _ := strings.Cut(d.Body, " ")
	i, err := strconv.Atoi(first)
	if err != nil || i < 0 || i >= len(b.messages) || d.Body != b.body(i) {
		b.t.Fatalf("nobody has sent the body of %s: %q", d.MessageID, d.Body)
	}
	return i
}

// fill sends n messages. Some get the highest priority, so that it can receive them while the others wait.
func (b *backlog) fill(n int) {
	urgent := n / 20
	b.send(urgent, func(int) backlogMessage { return backlogMessage{priority: 9, state: client.Ready} })
	for left := urgent; left > 0; {
		left -= b.handle(min(left, client.MaxBatch))
	}
	b.send(n-urgent, func(i int) backlogMessage {
		m := backlogMessage{state: client.Ready}
		switch i / 300 % 4 { // the other half has neither
		case 0:
			m.priority = i%3 - 1
		case 1:
			m.group, m.priority = fmt.Sprint("group-", i%50), i%7/6
		}
		if i%41 == 0 {
			m.state = client.Delayed
		}
		return m
	})
}

// send sends one batch after the other, so the order of the indexes is that of the queue.
func (b *backlog) send(n int, kind func(i int) backlogMessage) {
	for n > 0 {
		batch := make([]client.Message, min(n, client.MaxBatch))
		for k := range batch {
			i := len(b.messages)
			m := kind(i)
			b.messages = append(b.messages, m)
			batch[k] = client.Message{Body: b.body(i), Priority: m.priority, Group: m.group}
			if m.state == client.Delayed {
				batch[k].Delay = 24 * time.Hour
			}
		}
		b.succeeded(get(b.api.SendBatch(b.t.Context(), backlogQueue, batch))(b.t))
		n -= len(batch)
	}
}

// handle receives up to n messages, and leaves them leased, dead or deleted. It returns their number.
func (b *backlog) handle(n int) int {
	ctx := b.t.Context()
	got := get(b.api.Receive(ctx, backlogQueue, client.ReceiveOptions{Max: n}))(b.t)
	if len(got) == 0 {
		b.t.Fatal("a receive returned none of the ready messages")
	}
	var calls sync.WaitGroup // the client combines them
	for _, d := range got {
		i := b.index(d)
		m := &b.messages[i]
		m.state = []client.State{client.Leased, client.Dead, client.Leased, client.Dead, ""}[i%5]
		calls.Go(func() {
			var err error
			switch m.state {
			case client.Dead:
				_, err = b.api.Return(ctx, backlogQueue, client.ByReceipt(d.ReceiptHandle), client.ReturnOptions{Error: "broken", Dead: true})
			case "":
				err = b.api.Delete(ctx, backlogQueue, d.ReceiptHandle)
			}
			if err != nil {
				b.t.Errorf("message %d: %v", i, err)
			}
		})
	}
	calls.Wait()
	return len(got)
}

func (b *backlog) succeeded(results []client.EntryResult) {
	b.t.Helper()
	for _, r := range results {
		must(b.t, r.Err)
	}
}

// release checks the number of messages in each state, and makes all of them ready. It returns their number.
func (b *backlog) release(api *client.Client) int64 {
	t := b.t
	want := map[client.State]int64{}
	for _, m := range b.messages {
		want[m.state]++
	}
	delete(want, "")
	q := get(api.Queue(t.Context(), backlogQueue))(t)
	equal(t, "messages", map[client.State]int64{client.Ready: q.Ready, client.Leased: q.Leased, client.Delayed: q.Delayed, client.Dead: q.Dead}, want)
	for _, state := range []client.State{client.Leased, client.Delayed, client.Dead} {
		get(api.ReturnAll(t.Context(), backlogQueue, client.Filter{State: state}, client.TaskOptions{}))(t)
		must(t, nodes.Until(t.Context(), 5*time.Minute, "the task has ended", func() error {
			for task, err := range api.Tasks(t.Context(), backlogQueue) {
				if err != nil {
					return err
				}
				if task.Ended == nil {
					return fmt.Errorf("%d of %d messages are done", task.Done, task.Total)
				}
			}
			return nil
		}))
	}
	equal(t, "ready messages", get(api.Queue(t.Context(), backlogQueue))(t).Ready, q.MessageCount)
	return q.MessageCount
}

// drain checks that each message comes once: by priority, and within a priority and a group by age.
func (b *backlog) drain(api *client.Client) {
	t := b.t
	left := b.release(api)
	priority, next := 9, map[string]int{} // next has the lowest possible index of each group
	var handles []string
	for {
		got, results, err := api.DeleteAndReceive(t.Context(), backlogQueue, handles, client.ReceiveOptions{Max: client.MaxBatch})
		must(t, err)
		b.succeeded(results)
		if len(got) == 0 {
			break
		}
		handles = handles[:0]
		for _, d := range got {
			i := b.index(d)
			m := b.messages[i]
			if m.priority < priority {
				priority = m.priority
				clear(next)
			}
			if m.state == "" || m.priority > priority || i < next[m.group] {
				t.Fatalf("message %d %+v came after priority %d and message %d of its group", i, m, priority, next[m.group]-1)
			}
			next[m.group] = i + 1
			handles = append(handles, d.ReceiptHandle)
			left--
		}
	}
	equal(t, "messages that were not delivered", left, 0)
	equal(t, "messages in the queue", get(api.Queue(t.Context(), backlogQueue))(t).MessageCount, 0)
}
