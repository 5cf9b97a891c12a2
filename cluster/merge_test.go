package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// partResult is what Merge reports.
type partResult struct {
	results []*fsmpb.OperationResult
	doubt   bool
	err     *errcode.Error
}

// merge passes one operation on the queue q to node i. An empty session is that of a request.
func (c *testCluster) merge(i int, session string, o *fsmpb.Operation, timeout time.Duration) <-chan partResult {
	done := make(chan partResult, 1)
	o.TimeMs = c.nodes[i].FSM().Now()
	part := &fsmpb.Part{Session: session, Operations: []*fsmpb.Operation{o}}
	part.Queue = "q"
	c.nodes[i].Merge(admin, part, false, time.Now().Add(timeout), func(results []*fsmpb.OperationResult, doubt bool, err *errcode.Error) {
		done <- partResult{results, doubt, err}
	})
	return done
}

func sendOperation(number int) *fsmpb.Operation {
	return &fsmpb.Operation{Number: uint64(number), Send: sendCommand("q", fmt.Sprint(number)).GetSendMessage().Messages[0]}
}

// mergeAllSends makes Propose of node i merge as it does under load.
func (c *testCluster) mergeAllSends(i int) { c.nodes[i].merger.sends.Add(maxUnmergedSends) }

func (c *testCluster) proposeWithin(i int, command *fsmpb.Command, timeout time.Duration) (*fsmpb.Result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return c.nodes[i].Propose(ctx, command)
}

// The leader applies the first command and fails before its response arrives.
func TestMergedSendsKeepTheirOrderWhenTheLeaderFails(t *testing.T) {
	t.Parallel()
	for _, session := range []string{"", "client"} {
		virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
			t := c.t
			c.createQueue(0, "q")
			c.lead(0)
			c.network.hold(address(0), address(1), true)
			var parts []<-chan partResult
			var want []string
			for number := 1; number <= 50; number++ {
				parts, want = append(parts, c.merge(1, session, sendOperation(number), testDeadline)), append(want, fmt.Sprint(number))
			}
			eventually(t, "the first command", func() bool { ready, _ := c.nodes[0].FSM().ReadyMessages("q"); return ready > 0 })
			c.crash(0)
			var first uint64
			for i, part := range parts {
				r := <-part
				if r.err == nil && i == 0 {
					first = r.results[0].Message
				}
				if r.err != nil || r.results[0].Message != first+uint64(i) {
					t.Fatalf("send %d of the session %q has the result %+v", i+1, session, r)
				}
			}
			if got := c.receive(1, "q", 100, 0); !slices.Equal(got, want) {
				t.Errorf("with the session %q the queue has %q", session, got)
			}
		})
	}
}

func TestPartWithANewFieldGetsItsOwnCommand(t *testing.T) {
	newer := sendOperation(3)
	newer.ProtoReflect().SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 999, protowire.VarintType), 1))
	for level, want := range map[uint32][]int{fsm.MinLevel: {2, 1, 1}, fsm.MaxLevel: {4}} {
		m := merger{lanes: map[lane]*laneParts{{}: {}}}
		for _, o := range []*fsmpb.Operation{sendOperation(1), sendOperation(2), newer, sendOperation(4)} {
			m.lanes[lane{}].waiting = append(m.lanes[lane{}].waiting, part{Part: &fsmpb.Part{Operations: []*fsmpb.Operation{o}}, alone: TooNew(level, o)})
		}
		var sizes []int
		for parts := m.take(lane{}); parts != nil; parts = m.take(lane{}) {
			sizes = append(sizes, len(parts))
		}
		if !slices.Equal(sizes, want) {
			t.Errorf("at level %d, the commands have %v parts, want %v", level, sizes, want)
		}
	}
}

func TestLowDisksRejectOnlyMergedSends(t *testing.T) {
	t.Parallel()
	disks := newTestDisks()
	virtual(t, "bolt", 3, disks.use, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.send(0, "q", "job")
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		received, err := c.nodes[0].Receive(ctx, receiveCommand("q", 1), 0)
		if err != nil {
			t.Fatal(err)
		}
		disks.free[1].Store(tight)
		disks.free[2].Store(tight)
		eventually(t, "sends to be rejected", func() bool { return c.nodes[c.leader()].sendsRejected.Load() })
		d := received.GetReceive().Deliveries[0]
		receipt := &fsmpb.Receipt{Queue: received.GetReceive().Queue, Number: d.Number, Delivery: d.Delivery}
		sends := []<-chan partResult{c.merge(1, "client", sendOperation(1), testDeadline), c.merge(1, "", sendOperation(2), testDeadline)}
		if r := <-c.merge(1, "client", &fsmpb.Operation{Number: 3, Delete: receipt}, testDeadline); r.err != nil || r.results[0].Error != nil {
			t.Errorf("the delete has the result %+v", r)
		}
		for _, send := range sends {
			if r := <-send; r.err == nil || r.err.Code != CodeDiskLow || r.err.Unknown || r.doubt || r.err.RetryAfter != diskRetry {
				t.Errorf("a send has the result %+v", r)
			}
		}
	})
}

func TestMergedSendsKeepTheirDeadlines(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.lead(0)
		c.network.isolate(address(1))
		eventually(t, "n1 to lose its leader", func() bool { return c.nodes[1].replica.Load().Leader() == "" })
		c.mergeAllSends(1)
		var all sync.WaitGroup
		for _, timeout := range []time.Duration{time.Second, time.Second, 2 * time.Second} {
			all.Go(func() {
				began := time.Now()
				_, err := c.proposeWithin(1, sendCommand("q", "late"), timeout)
				e, _ := errors.AsType[*errcode.Error](err)
				if took := time.Since(began); e == nil || e.Code != CodeNoLeader || e.Unknown || took != timeout {
					t.Errorf("a send with a timeout of %s ends after %s with %+v", timeout, took, e)
				}
			})
			time.Sleep(200 * time.Millisecond)
		}
		patient := c.merge(1, "", sendOperation(1), testDeadline)
		all.Wait()
		c.network.heal(address(1))
		if r := <-patient; r.err != nil {
			t.Errorf("the send with the latest deadline fails: %v", r.err)
		}
		if r := <-c.merge(1, "client", sendOperation(2), 0); r.err == nil || r.err.Code != CodeExpired || r.doubt {
			t.Errorf("a send after its deadline has the result %+v", r)
		}
		if got := c.receive(0, "q", 10, 0); !slices.Equal(got, []string{"1"}) {
			t.Errorf("the queue has %q", got)
		}
	})
}

func TestMergingChangesNoResultOfASend(t *testing.T) {
	t.Parallel()
	cases := []func(*fsmpb.Command, *fsmpb.SendMessage){
		func(_ *fsmpb.Command, s *fsmpb.SendMessage) { s.IdempotencyKey = &fsmpb.IdempotencyKey{Key: "k"} },
		func(_ *fsmpb.Command, s *fsmpb.SendMessage) { s.IdempotencyKey = &fsmpb.IdempotencyKey{Key: "k"} },
		func(_ *fsmpb.Command, s *fsmpb.SendMessage) {
			s.IdempotencyKey = &fsmpb.IdempotencyKey{Key: "k", RequestHash: []byte("other")}
		},
		func(_ *fsmpb.Command, s *fsmpb.SendMessage) { s.Messages[0].Key = "once" },
		func(_ *fsmpb.Command, s *fsmpb.SendMessage) { s.Messages[0].Key, s.NeedsKeys = "once", true },
		func(_ *fsmpb.Command, s *fsmpb.SendMessage) { s.NeedsKeys = true },
		func(_ *fsmpb.Command, s *fsmpb.SendMessage) { s.Messages[0].Priority = 99 },
		func(_ *fsmpb.Command, s *fsmpb.SendMessage) { s.Queue = "missing" },
		func(*fsmpb.Command, *fsmpb.SendMessage) {}, // the queue is full
		func(c *fsmpb.Command, _ *fsmpb.SendMessage) { c.Principal = &fsmpb.Principal{User: 99} },
		func(c *fsmpb.Command, _ *fsmpb.SendMessage) { c.Principal = &fsmpb.Principal{ApiKey: make([]byte, 32)} },
	}
	var outcomes [2][]string
	for merged := range outcomes {
		virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
			create := createQueueCommand("q")
			create.GetCreateQueue().Settings.MaxLength = 2
			c.propose(0, create)
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{
				Name: "consumer", Hash: make([]byte, 32), Can: []*fsmpb.Right{{Verb: fsmpb.Verb_RECEIVE, Pattern: "*"}},
			}}})
			if merged == 1 {
				c.mergeAllSends(0)
			}
			var first uint64 // each cluster has other numbers
			for _, change := range cases {
				command := sendCommand("q", "job")
				change(command, command.GetSendMessage())
				result, err := c.proposeWithin(0, command, testDeadline)
				outcome := fmt.Sprintf("%#v, %v, %d stored", err, result.GetReplayed(), result.GetSend().GetStored())
				if sent := result.GetSend(); sent != nil {
					if (sent.Queue == 0) != (merged == 1) {
						c.t.Errorf("the send took the other way: %v", result)
					}
					for _, m := range fsm.SentMessages(sent, 1) {
						first = cmp.Or(first, m.Number)
						outcome += fmt.Sprint(", ", m.Number-min(m.Number, first-1), m.Duplicate, m.Error)
					}
				}
				outcomes[merged] = append(outcomes[merged], outcome)
			}
		})
	}
	for i, alone := range outcomes[0] {
		if merged := outcomes[1][i]; merged != alone {
			t.Errorf("send %d has the result\n%s\nif it is merged, and otherwise\n%s", i, merged, alone)
		}
	}
}
