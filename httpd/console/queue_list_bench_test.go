//go:build unix

package console

import (
	"bytes"
	"context"
	"fmt"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// localLeader answers the queries of the console from a real state machine.
type localLeader struct {
	crowdedCluster
	tb  testing.TB
	fsm *fsm.FSM
	now time.Time
}

var firstAdmin = &fsmpb.Principal{User: 1, Version: 1, Name: "admin"}

func (l *localLeader) Now() time.Time            { return l.now }
func (l *localLeader) History() *history.History { return l.fsm.History() }

func (l *localLeader) Read(_ context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	q.Principal = firstAdmin
	result := l.fsm.Query(q)
	l.fsm.AddTrouble(result.GetQueues().GetQueues(), l.now)
	return result, nil
}

func (l *localLeader) apply(c *fsmpb.Command) *fsmpb.Result {
	encode := func(m proto.Message) []byte {
		b, err := proto.Marshal(m)
		if err != nil {
			l.tb.Fatal(err)
		}
		return b
	}
	c.Principal = firstAdmin
	entry := encode(&fsmpb.Entry{NowMs: l.now.UnixMilli(), Commands: [][]byte{encode(c)}})
	result := l.fsm.Apply(&raft.Log{Index: l.fsm.Applied() + 1, Term: 1, Data: entry}).([]*fsmpb.Result)[0]
	if result.Error != nil {
		l.tb.Fatal(result.Error)
	}
	return result
}

// start sends a job and receives it.
func (l *localLeader) start(queue string) []*fsmpb.Receipt {
	l.apply(&fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: queue, Messages: []*fsmpb.NewMessage{{}}}}})
	r := l.apply(&fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: &fsmpb.ReceiveMessage{Queue: queue, Max: 1}}}).GetReceive()
	return []*fsmpb.Receipt{{Queue: r.Queue, Number: r.Deliveries[0].Number, Delivery: 1}}
}

// cpuTime returns what the process has used, including the garbage collector.
func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkQueueList renders the list of 10,000 queues. Each has ten minutes of history and a running
// job. In one of 100 queues, another job hangs.
func BenchmarkQueueList(b *testing.B) {
	const queues = 10_000
	state, err := fsm.Open(b.TempDir(), fsm.Options{Fatal: func(err error) { b.Fatal(err) }})
	if err != nil {
		b.Fatal(err)
	}
	defer state.Close()
	l := &localLeader{crowdedCluster{}, b, state, time.Unix(1_800_000_000, 0)}
	l.apply(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: fsm.MaxLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}},
		AdminName: "admin", Member: &fsmpb.Member{Id: "n"},
	}}})
	running := make([][]*fsmpb.Receipt, queues)
	for minute := range 10 {
		l.now = l.now.Add(time.Minute)
		for i := range queues {
			name := fmt.Sprint("queue-", i)
			if minute == 0 {
				settings := &fsmpb.QueueSettings{MaxLength: 100, VisibilityTimeoutS: 3_600}
				l.apply(&fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: name, Settings: settings}}})
			} else if hangs := minute == 1 && i%100 == 0; !hangs {
				l.apply(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: name, Receipts: running[i]}}})
			}
			running[i] = l.start(name)
		}
	}
	for _, order := range []string{"", "ready", "run"} {
		b.Run("sort="+order, func(b *testing.B) {
			before := cpuTime(b)
			for b.Loop() {
				r := httptest.NewRequest("GET", Path+"/queues?sort="+order, nil)
				out, err := Serve(b.Context(), &Request{HTTP: r, Node: l, Caller: l})
				if err != nil || !bytes.Contains(out.Body, []byte("10,000 queues")) {
					b.Fatalf("%v: %s", err, out.Body)
				}
			}
			b.ReportMetric((cpuTime(b)-before).Seconds()*1000/float64(b.N), "cpu-ms/op")
		})
	}
}
