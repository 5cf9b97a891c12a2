package fsm

import (
	"fmt"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// deaths lets each leased job with entries die of one.
func (s *speaker) deaths(t *rapid.T, queue string) (all []*fsmpb.MessageReturn) {
	for _, x := range s.model.queues[queue].all() {
		if x.place == "leased" && len(x.entries) > 0 {
			r := &fsmpb.Receipt{Queue: s.model.queues[queue].id, Number: x.number, Delivery: x.deliveries}
			at := draw(t, "entry", 0, len(x.entries)-1)
			signal := one(t, "failed signal", []uint32{0, 0, uint32(at + 1), uint32(at + 2)})
			all = append(all, &fsmpb.MessageReturn{Receipt: r, Dead: true, FailedStep: x.entries[at].Name, FailedSignal: signal})
		}
	}
	return all
}

func mergedAlone(queue string, o *fsmpb.Operation) *fsmpb.Command {
	parts := []*fsmpb.Part{{Queue: queue, Operations: []*fsmpb.Operation{o}}}
	return &fsmpb.Command{Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{Parts: parts}}}
}

func (s *speaker) stepName(t *rapid.T) string {
	return one(t, "name", append(slices.Repeat([]string{"x", "y", "zz"}, 7), ""))
}

func (s *speaker) stepValue(t *rapid.T) string {
	return strings.Repeat("v", one(t, "value", []int{1, 0, 30, 600, 2_000}))
}

func (s *speaker) signal(t *rapid.T, queue string, x *modelMessage) *fsmpb.Command {
	c := signalJob(queue, &fsmpb.Receipt{Number: x.number}, s.stepName(t), s.stepValue(t))
	signal := c.GetSignalMessage()
	if x.wait != nil && draw(t, "other name", 0, 3) < 3 {
		signal.Name = x.wait.name
	}
	if x.key != "" && rapid.Bool().Draw(t, "by key") {
		signal.Job = &fsmpb.Receipt{Key: x.key, Group: x.group}
	}
	if x.source != "" && rapid.Bool().Draw(t, "to its source") {
		signal.Queue = x.source
	}
	if rapid.Bool().Draw(t, "with key") {
		signal.Value = one(t, "value", []string{"v", "v", ""})
		hash := fmt.Appendf(nil, "signal %s %s to %x", signal.Name, signal.Value, encode(signal.Job))
		signal.IdempotencyKey = &fsmpb.IdempotencyKey{Key: one(t, "key", []string{"k6", "k7"}), RequestHash: hash}
	}
	if rapid.Bool().Draw(t, "merged") {
		return mergedAlone(signal.Queue, &fsmpb.Operation{Signal: signal})
	}
	return c
}

// workOn returns what a worker does with a job. One with a failed entry often dies of it, and a child mostly ends.
func (s *speaker) workOn(t *rapid.T, queue string, x *modelMessage, r *fsmpb.Receipt) *fsmpb.Operation {
	for i, e := range slices.Backward(x.entries) {
		if e.Kind == signalEntry && draw(t, "unfit signal", 0, 7) == 7 {
			return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, Dead: true, FailedStep: e.Name, FailedSignal: uint32(i + 1)}}
		}
		if e.Kind == callEntry && e.VoidMs != 0 && e == x.lastNamed(e.Name) && !rarely(t, "other work", 5) {
			return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, Wait: s.repeatCall(t, e)}}
		}
		if e.VoidMs == 0 && (e.Error != "" || e.Kind == timeoutEntry) && !rarely(t, "caught", 4) {
			return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, Error: "uncaught", Dead: true, FailedStep: e.Name}}
		}
	}
	work := []string{"call", "save", "signal", "call", "sleep", "fail", "call", "finish"}
	if x.isAwaited() && !rarely(t, "child that waits", 6) {
		work = []string{"save", "die", "finish", "save", "fail"}
	}
	if x.key != "" && (x.hasSteps() || x.replacedBy != 0) {
		work = append(work, "continue", "continue")
	}
	if x.isAwaited() && !rarely(t, "any work", 2) {
		work = [][]string{{"die", "save"}, {"finish"}}[x.parent.index%2] // so that a call fails in part
	}
	work = append(work, "try", "restart")
	if x.has(stopEntry) {
		work = append(work, "stopped")
	}
	if x.hasSends() {
		work = append(work, "finish", "finish")
	}
	if len(x.tries) > 0 {
		work = append(work, "try", "stop", "stop")
	}
	if x.hasSteps() {
		work = append(work, "die")
	}
	unread := rapid.SliceOfN(rapid.Uint32Range(0, 4), 0, 3).Draw(t, "unread signals")
	wait := &fsmpb.MessageReturn{Receipt: r, Wait: &fsmpb.Wait{Name: s.stepName(t)}}
	allRead := len(unread) == 0 && rarely(t, "all read", 2)
	switch one(t, "work", work) {
	case "stopped":
		return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, Stopped: true}}
	case "restart":
		restart := &fsmpb.Restart{Body: s.stepValue(t), Send: s.sendsOf(t, queue, x, 0), UnreadSignals: unread}
		return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, Restart: restart}}
	case "finish":
		return &fsmpb.Operation{Delete: r, Result: s.stepValue(t), UnreadSignals: unread, AllRead: allRead}
	case "try":
		try := &fsmpb.Try{Name: wait.Wait.Name, Count: one(t, "count", []uint32{1, 2, 0})}
		try.Error = one(t, "error", []string{"", "", "refused"})
		return &fsmpb.Operation{Change: &fsmpb.VisibilityChange{
			Receipt: r, VisibilityTimeoutS: 3, Renewal: true, Try: try, Progress: s.progress(t),
		}}
	case "stop":
		return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, NotBegun: rapid.Bool().Draw(t, "not begun")}}
	case "continue":
		return &fsmpb.Operation{Delete: r, FollowUps: s.sendsOf(t, queue, x, 1), UnreadSignals: unread, AllRead: allRead}
	case "die":
		return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, Dead: true, Error: "gave up"}}
	case "fail":
		c := s.returns(t, "").Returns[0]
		c.Receipt, c.Dead, c.FailedStep = r, rapid.Bool().Draw(t, "dead"), s.stepName(t)
		return &fsmpb.Operation{Return: c}
	case "save":
		step := &fsmpb.Step{Name: wait.Wait.Name, Value: s.stepValue(t), Error: one(t, "error", []string{"", "refused"})}
		change := saveStep("", r, step).GetChangeVisibility().Changes[0]
		if rarely(t, "with sends", 3) {
			change.Send = s.sendsOf(t, queue, x, 1)
		}
		return &fsmpb.Operation{Change: change}
	case "sleep":
		wait.Wait.Kind, wait.DelayS = sleepEntry, one(t, "delay", []*uint32{new(uint32(1)), new(uint32), new(uint32(20)), nil})
	case "signal":
		wait.Wait.Kind, wait.DelayS = signalEntry, one(t, "timeout", []*uint32{new(uint32(20)), new(uint32(1)), nil, new(uint32)})
	default:
		wait.Wait = s.call(t, wait.Wait.Name, s.queue(t), one(t, "children", []int{2, 1, 2, 3, 4}))
	}
	wait.Wait.Progress = s.progress(t)
	s.addWaitOptions(t, x, wait)
	return &fsmpb.Operation{Return: wait}
}

// call returns a call with n items. The fourth has the payload of the first.
func (s *speaker) call(t *rapid.T, name, queue string, n int) *fsmpb.Wait {
	w := &fsmpb.Wait{Kind: callEntry, Name: name, Queue: queue, Postpone: rarely(t, "postpone", 2)}
	for i := range n {
		m := s.message(t, queue, encode(&fsmpb.Content{Body: fmt.Sprint("item ", i%3)}))
		if !rarely(t, "child with any options", 15) {
			m.Key, m.IfExists, m.DelayS = "", jobstate.ByWindow, nil
		}
		w.Children = append(w.Children, m)
	}
	return w
}

// repeatCall repeats a void call. Its items or its queue can have changed.
func (s *speaker) repeatCall(t *rapid.T, void *fsmpb.Step) *fsmpb.Wait {
	w := s.call(t, void.Name, void.Queue, len(void.Children))
	switch one(t, "change", []string{"", "order", "payloads", "", "payload", "count", "queue"}) {
	case "order":
		w.Children = rapid.Permutation(w.Children).Draw(t, "items")
	case "payload":
		w.Children[0].Content = encode(&fsmpb.Content{Body: "item 1"})
	case "payloads":
		for _, item := range w.Children {
			item.Content = encode(&fsmpb.Content{Body: "item 9"})
		}
	case "count":
		w.Children = append(w.Children, w.Children[0])
	case "queue":
		w.Queue = s.queue(t)
	}
	return w
}
