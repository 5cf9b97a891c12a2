package fsm

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func isShared(e *fsmpb.Step) bool { return e.Shared }

// shares reports whether a signal by key is stored at the replacement of a job.
func (m *model) shares(running, next *modelMessage, c *fsmpb.SignalMessage) bool {
	isUndecided := !running.hasSteps() || slices.ContainsFunc(next.entries, isShared)
	isAwaited := running.wait.endsWith(&fsmpb.Step{Kind: signalEntry, Name: c.Name})
	return !c.Stop && running.source == "" && isUndecided && !isAwaited &&
		running.signalWith(c.IdempotencyKey) == nil
}

// blocksReplacement reports whether a job, which can be nil, has entries that only it can use.
func (x *modelMessage) blocksReplacement() bool {
	if x == nil || !x.hasSteps() {
		return false
	}
	return x.waitsFor == 0 || slices.ContainsFunc(x.entries, func(e *fsmpb.Step) bool { return !e.Shared })
}

// sharingWith returns the replacement with shared signals that waits for a job, or nil.
func (q *modelQueue) sharingWith(running *modelMessage) *modelMessage {
	for _, x := range q.messages {
		if x.waitsFor == running.number && slices.ContainsFunc(x.entries, isShared) {
			return x
		}
	}
	return nil
}

// unshared returns a copy of a shared signal for a job, or nil if the job has no room for it.
func (m *model) unshared(running *modelMessage, e *fsmpb.Step) *fsmpb.Step {
	if n, size := running.used(true); n >= m.budget.steps || size+len(e.Name+e.Value) > m.budget.signalsBytes {
		return nil
	}
	e = proto.CloneOf(e)
	e.Shared = false
	return e
}

// takeShared moves the first shared signal for a wait to its job. It reports whether it has.
func (m *model) takeShared(q *modelQueue, running *modelMessage, w *modelWait) bool {
	next := q.sharingWith(running)
	if next == nil {
		return false
	}
	i := slices.IndexFunc(next.entries, func(e *fsmpb.Step) bool { return e.Shared && w.endsWith(e) })
	if i < 0 || m.unshared(running, next.entries[i]) == nil {
		return false
	}
	m.note("a wait takes a signal from the replacement", true)
	m.addEntry(running, m.unshared(running, next.entries[i]))
	next.entries = slices.Delete(slices.Clone(next.entries), i, i+1)
	for _, e := range next.entries {
		e.AtMs = m.now
	}
	return true
}

// leaveShared gives the shared signals of a replacement that ends to the job for which it waits.
func (m *model) leaveShared(q *modelQueue, ended *modelMessage) {
	running := q.find(ended.waitsFor)
	if running == nil || !slices.ContainsFunc(ended.entries, isShared) {
		return
	}
	m.note("a replacement leaves its signals to the older job", true)
	m.moved += ended.weight() - len(ended.content)
	for _, e := range ended.entries {
		if own := m.unshared(running, e); e.Shared && own != nil {
			m.addSignal(q, running, own)
		}
	}
}
