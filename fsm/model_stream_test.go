package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// speakerClient numbers operations in one session.
type speakerClient struct {
	next uint64
	said map[string][]*fsmpb.Operation // by queue, also those that were lost on their way
}

// merged returns a command whose operations are new or repeated, in any order.
func (s *speaker) merged(t *rapid.T, queue string) *fsmpb.Command {
	c := &fsmpb.Merged{}
	for range draw(t, "parts", 1, 3) {
		part := &fsmpb.Part{Queue: queue, Session: one(t, "client", []string{"s1", "s1", "s2", ""})}
		l := s.clients[part.Session]
		if l == nil {
			l = &speakerClient{next: 1, said: map[string][]*fsmpb.Operation{}}
			s.clients[part.Session] = l
		}
		part.LowestOpen = l.next - min(l.next, one(t, "open before", []uint64{30, 30, 12, 12, 4, 0}))
		if part.Session != "" && l.next > 1 && rarely(t, "follows", 12) {
			part.After = []uint64{l.next - 1}
		}
		for range draw(t, "operations", 1, 4) {
			if len(l.said[queue]) > 0 && draw(t, "repeat", 0, 2) == 0 {
				part.Operations = append(part.Operations, latest(t, "which", l.said[queue]))
				continue
			}
			other := one(t, "other queue", []string{"", "", "", "a", "b"})
			o := s.operation(t, cmp.Or(other, queue))
			o.Queue = other
			o.Number, o.TimeMs = l.next, s.now
			l.next++
			switch draw(t, "odd", 0, 39) {
			case 4, 20:
				o.TimeMs += one(t, "from now", []int64{-600_000, 700_000, -599_000, 600_000})
			case 21: // the next number is near the end of the window
				l.next = max(l.next, part.LowestOpen+limits.MaxOpenNumbers-1)
			}
			if l.said[queue] = append(l.said[queue], o); draw(t, "lost", 0, 3) < 3 {
				part.Operations = append(part.Operations, o)
			}
		}
		c.Parts = append(c.Parts, part)
	}
	if rapid.Bool().Draw(t, "as sends") {
		return &fsmpb.Command{Principal: s.principal(t), Op: &fsmpb.Command_MergedSends{MergedSends: c}}
	}
	return &fsmpb.Command{Principal: s.principal(t), Op: &fsmpb.Command_Merged{Merged: c}}
}

func (s *speaker) operation(t *rapid.T, queue string) *fsmpb.Operation {
	switch n := draw(t, "operation", 0, 9); {
	case n < 4:
		o := &fsmpb.Operation{Send: s.message(t, queue, []byte("merged"))}
		if draw(t, "with key", 0, 3) == 3 {
			o.IdempotencyKey = &fsmpb.IdempotencyKey{Key: one(t, "key", []string{"k4", "k5"}), RequestHash: []byte(one(t, "hash", []string{"h3", "h3", "h4"}))}
		}
		return o
	case n < 5:
		return &fsmpb.Operation{Delete: s.some(t)[0], Result: s.result(t)}
	case n < 6:
		c := s.followUps(t, queue)
		return &fsmpb.Operation{Delete: c.Receipts[0], Result: s.result(t), FollowUps: c.Send, IdempotencyKey: c.IdempotencyKey, Overflow: c.Overflow}
	case n < 8:
		return &fsmpb.Operation{Return: s.returns(t, queue).Returns[0]}
	}
	return &fsmpb.Operation{Change: &fsmpb.VisibilityChange{
		Receipt: s.some(t)[0], VisibilityTimeoutS: uint32(draw(t, "visibility", 0, 3)), Renewal: draw(t, "renewal", 0, 2) > 0, Progress: s.progress(t),
	}}
}

// stream lets clients and workers of one user work with the queue a, so that their sessions and leases last.
func (c *comparison) stream(t *rapid.T) {
	s := c.speaker
	say := func(pauses []int64, command *fsmpb.Command) {
		command.Principal = s.users[0]
		s.now += one(t, "pause", pauses)
		c.add(s.now, []*fsmpb.Command{command})
	}
	short, long := []int64{0, 10, 300, 1_000}, []int64{0, 10, 300, 1_000, 240_000}
	c.prepareQueues(t)
	for range draw(t, "steps", 8, 20) {
		switch n := draw(t, "step", 0, 9); {
		case n%2 == 0:
			say(long, s.merged(t, "a"))
		case n < 9:
			known := len(s.receipts)
			pushed := &fsmpb.ReceiveMessage{Queue: "a", Max: 3, VisibilityTimeoutS: new(uint32(draw(t, "visibility", 1, 3))), Pushed: n != 7}
			say(short, &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: pushed}})
			if len(s.receipts) > known && rapid.Bool().Draw(t, "confirm") {
				renewal := &fsmpb.VisibilityChange{Receipt: s.receipts[known], VisibilityTimeoutS: uint32(draw(t, "visibility", 0, 2)), Renewal: true}
				parts := []*fsmpb.Part{{Queue: "a", Operations: []*fsmpb.Operation{{Change: renewal}}}}
				say(short, &fsmpb.Command{Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{Parts: parts}}})
			}
		default:
			update := &fsmpb.UpdateQueue{Name: "a", MaxAttempts: new(uint32(draw(t, "max_attempts", 0, 3)))}
			say(short, &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: update}})
		}
	}
}

// unmerged is an operation as a command of its own, or another command, with the result that the operation has.
type unmerged struct {
	command *fsmpb.Command
	result  *fsmpb.OperationResult // nil: it was no operation
}

// wantSameUnmerged checks that merging changes no result. Another replica applies each operation that has passed its session as a
// command of its own, and must get the same results, queues and messages.
func (c *comparison) wantSameUnmerged(t *rapid.T) {
	if len(c.speaker.clients) == 0 {
		return
	}
	f := mustOpen(t, drawOptions(t, vfs.NewMem(), c.model.budget))
	defer f.Close()
	for i, e := range c.unmerged {
		entry := &fsmpb.Entry{NowMs: e.now}
		for _, u := range e.commands {
			entry.Commands = append(entry.Commands, encode(withoutEffects(u.command)))
		}
		for j, r := range f.Apply(&raft.Log{Index: uint64(i + 1), Term: 1, Type: raft.LogCommand, Data: encode(entry)}).([]*fsmpb.Result) {
			if u := e.commands[j]; u.result != nil && !proto.Equal(operationResultOf(withPublicErrors(r)), u.result) {
				t.Fatalf("alone, %v has the result\n%v\nand merged\n%v", u.command, r, u.result)
			}
		}
	}
	if got, want := queueContents(f), queueContents(c.replicas[0].FSM); got != want {
		t.Fatalf("without merging, the queues differ: %s", firstDifference(got, want))
	}
}

// withoutEffects empties the operations of a merged command. It still creates the same sessions, which take IDs.
func withoutEffects(c *fsmpb.Command) *fsmpb.Command {
	if mergedOf(c) == nil {
		return c
	}
	c = proto.CloneOf(c)
	for _, part := range mergedOf(c).Parts {
		for i, o := range part.Operations {
			part.Operations[i] = &fsmpb.Operation{Number: o.Number, TimeMs: o.TimeMs}
		}
	}
	return c
}

// queueContents is contents for the tables of queues and messages. It leaves out the IDs of lists of children, because a session
// can take its ID before or after them.
func queueContents(f *FSM) string {
	lines := slices.Collect(strings.Lines(contents(f)))
	lines = slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains("DEFKMNRSegmrstvwx", line[1:2]) })
	lower, upper := store.Queues()
	f.store.Scan(lower, upper, func(key, value []byte) bool {
		q := &fsmpb.Queue{}
		if f.state.Decode(key, value, q); q.Steps != nil {
			q.Steps.ChildList, q.Steps.ParentList = 0, 0
		}
		lines = append(lines, fmt.Sprintf("%q %x\n", key, encode(q)))
		return true
	})
	return strings.Join(lines, "")
}

// wantClientUses compares what the limits of sessions count.
func (m *model) wantClientUses(t *rapid.T, f *FSM) {
	got := map[uint64]clientUse{0: f.state.clients.all}
	for caller, use := range f.state.clients.byCaller {
		got[caller] = *use
	}
	if want := m.clientUses(); !maps.Equal(got, want) {
		t.Fatalf("the sessions of clients count as %v, the model's as %v", got, want)
	}
}

// wantLeases checks that a lease is lost exactly if it cannot be renewed, and which jobs are interrupted.
func (m *model) wantLeases(t *rapid.T, f *FSM, receipts []*fsmpb.Receipt) {
	v := f.View()
	defer v.Close()
	admin := &access.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}}
	receipts = receipts[max(0, len(receipts)-100):]
	for name, q := range m.queues {
		var want, interrupted []uint32
		for i, r := range receipts {
			if x, _ := m.received(q, r); x == nil || x.receivedMS == 0 {
				want = append(want, uint32(i))
			} else if q.hasInterrupted(x) {
				interrupted = append(interrupted, uint32(i))
			}
		}
		got := v.CheckLeases(admin, &fsmpb.CheckLeases{Queue: name, Receipts: receipts})
		if l := got.GetLostLeases(); !slices.Equal(l.GetPositions(), want) || !slices.Equal(l.GetInterrupt(), interrupted) {
			t.Fatalf("%v in queue %s get %v; in the model, %v are lost and %v interrupted", receipts, name, got, want, interrupted)
		}
	}
}
