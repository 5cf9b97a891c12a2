package fsm

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// askWhy adds a receive for each queue at the time of the entry before it, for wantTrueReasons.
func (c *comparison) askWhy(t *rapid.T) {
	for _, name := range sortedKeys(c.model.queues) {
		if q := c.model.queues[name]; q.count("ready") > 0 {
			receive := &fsmpb.ReceiveMessage{Queue: name, Max: one(t, "max", []uint32{1, 1_000}), Tries: true, Rollbacks: true}
			c.add(c.model.now, []*fsmpb.Command{{Principal: c.speaker.users[0], Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: receive}}})
		}
	}
}

// wantTrueReasons explains all jobs of a queue if the next entry begins with a receive there, and
// nothing happens before that receive. The caller compares the real result with c.want afterwards.
func (c *comparison) wantTrueReasons(t *rapid.T, f *FSM, next int) {
	if len(c.want[next]) == 0 || c.want[next][0].GetReceive() == nil {
		return
	}
	entry := decoded(t, c.logs[next].Data, &fsmpb.Entry{})
	receive := decoded(t, entry.Commands[0], &fsmpb.Command{}).GetReceiveMessage()
	isDue := func(d store.Due) bool { return d.At <= entry.NowMs }
	if receive == nil || entry.NowMs > f.Now() || len(receive.Delete) > 0 || receive.AttemptId != "" || c.want[next][0].Replayed != 0 || c.timers[uint64(next)] == nil || slices.ContainsFunc(c.timers[uint64(next)], isDue) {
		return
	}
	var delivered []uint64
	for _, d := range c.want[next][0].GetReceive().Deliveries {
		delivered = append(delivered, d.Number)
	}
	if published, _ := f.ReadyMessages(receive.Queue); published == 0 && len(delivered) > 0 {
		t.Fatalf("entry %d delivers %v, but no long poll would have asked", next+1, delivered)
	}
	takesAny := receive.Max > 0 && receive.Tries && receive.Rollbacks
	reasons, hasStops := explainAll(f, receive.Queue)
	for number, why := range reasons {
		if hasStops && why.Queue.Settings.Interruptible != 0 { // the receive can cancel the next job
			takesAny = false
		}
		c.model.note("a job waits because of: "+why.Blocker, true)
		isFirst := why.Blocker == "" && why.Ahead+why.Others == 0
		switch {
		case why.Blocker != "" && slices.Contains(delivered, number):
			t.Fatalf("entry %d delivers job %d, which was blocked: %v", next+1, number, why)
		case why.Blocker == "" && takesAny && len(delivered) == 0:
			t.Fatalf("entry %d delivers nothing, but nothing blocked job %d: %v", next+1, number, why)
		case isFirst && takesAny && delivered[0] != number:
			t.Fatalf("entry %d delivers %v, but job %d was next: %v", next+1, delivered, number, why)
		}
	}
}

// explainAll returns the reasons of the first ready and delayed jobs of a queue, and whether a ready one is stopped.
func explainAll(f *FSM, queue string) (_ map[uint64]*fsmpb.WaitReason, hasStops bool) {
	v := f.View()
	defer v.Close()
	by, all := &access.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_RECEIVE, Pattern: queue}}}, map[uint64]*fsmpb.WaitReason{}
	for _, state := range []fsmpb.MessageState{jobstate.Ready, jobstate.Delayed} {
		list := &fsmpb.PeekMessages{Queue: queue, Filter: &fsmpb.MessageFilter{State: &state}, Limit: 50}
		for _, m := range v.Peek(by, list).GetPeek().GetMessages() {
			hasStops = hasStops || state == jobstate.Ready && m.Stop != nil
			all[m.Number] = v.Peek(by, &fsmpb.PeekMessages{Queue: queue, Number: m.Number, Explain: true}).GetPeek().GetWhy()
		}
	}
	return all, hasStops
}
