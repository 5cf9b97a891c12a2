package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// modelPromise is the end of a kept job. Until its time ends, a peek must show it.
type modelPromise struct {
	queue   *modelQueue
	how     string
	result  string
	untilMS int64
}

func (x *modelMessage) isFinished() bool {
	return slices.Contains([]string{"done", "cancelled", "expired"}, x.place)
}

// keeps returns for how many seconds a message stays when it is finished.
func (q *modelQueue) keeps(x *modelMessage) uint32 {
	if x.keepS != nil {
		return *x.keepS
	}
	return q.settings.KeepFinishedS
}

// findFinished returns a finished job or a note, or nil.
func (q *modelQueue) findFinished(number uint64) *modelMessage {
	for _, x := range q.finished {
		if x.number == number {
			return x
		}
	}
	return nil
}

// finish ends a message, which can be nil, as done, cancelled or expired.
func (m *model) finish(q *modelQueue, x *modelMessage, how, result string) {
	if x == nil {
		return
	}
	m.adviseMissingGroup(q, x, how)
	m.note("a cancel of a job that sleeps", how == "cancelled" && x.waiting().GetKind() == sleepEntry)
	m.note("a cancel of a job that waits for a signal", how == "cancelled" && x.waiting().GetKind() == signalEntry)
	if x.once && how != "done" && x.stop == nil {
		m.forgetRun(q, x)
	}
	if how == "done" {
		m.supersede(q, x)
	}
	m.reviewHolder(q, nil, x, false)
	m.freeUnique(q, x.number)
	q.messages = slices.DeleteFunc(q.messages, func(o *modelMessage) bool { return o == x })
	if next := q.find(x.replacedBy); how == "cancelled" && next != nil && next.waitsFor == x.number {
		m.passSets(x, next)
	}
	m.endWait(q, x, how == "cancelled")
	m.makeWay(q, x)
	m.parentEnds(x)
	x.stopsRunning()
	q.jobLeaves(x)
	if x.wait = nil; how == "done" {
		m.adviseIgnoredStop(q, x)
		m.childEnds(q, x, result, "")
	} else {
		m.childEnds(q, x, "", how)
	}
	m.changeMemberships(x, func() {
		for _, member := range x.memberships() {
			if member.end == "" && x.place == "dead" && how != "done" {
				member.end = "dead"
			}
			member.end = cmp.Or(member.end, how)
		}
	})
	if seconds := q.keeps(x); seconds > 0 {
		m.keep(q, *x, how, result)
		m.promises[x.number] = modelPromise{q, how, result, m.now + int64(seconds)*1000}
	} else {
		m.dropEntries(q, x)
	}
}

// keep stores a finished job or a note until the next full second after its time.
func (m *model) keep(q *modelQueue, x modelMessage, how, output string) {
	x.rival = 0
	x.keepS, x.position, x.waitsFor, x.dueMS = new(q.keeps(&x)), 0, 0, 0
	x.place, x.output, x.sinceMS, x.atMS = how, output, m.now, m.now+int64(*x.keepS)*1000
	for x.atMS%1000 != 0 {
		x.atMS++
	}
	if len(q.finished) >= q.maxFinished() {
		m.trim(q)
	}
	q.finished = append(q.finished, &x)
	m.wakeBy(q, "finished", x.atMS)
}

// leaveNote tells the old queue of a kept job where it is now.
func (m *model) leaveNote(from, to *modelQueue, x *modelMessage, died bool) {
	if from == to || from.keeps(x) == 0 {
		return
	}
	x.keepS = new(from.keeps(x))
	note := modelMessage{number: x.number, content: x.content, sender: x.sender, keepS: x.keepS, diedHere: died}
	note.name = m.nameIn(from, x)
	note.live.end = x.live.end
	if died {
		for _, f := range x.failures {
			note.failures = append(note.failures, proto.CloneOf(f))
		}
	}
	m.keep(from, note, "moved", m.nameOf(to))
}

func (m *model) nameOf(q *modelQueue) string {
	for name, o := range m.queues {
		if o == q {
			return name
		}
	}
	return ""
}

func (q *modelQueue) maxFinished() int { return int(cmp.Or(q.settings.MaxFinished, 1_000_000)) }

func (q *modelQueue) mustTrim() bool { return q.toTrim > 0 || len(q.finished) > q.maxFinished() }

// remove deletes a finished job or a note, which can be nil.
func (q *modelQueue) remove(x *modelMessage) {
	q.finished = slices.DeleteFunc(q.finished, func(o *modelMessage) bool { return o == x })
	q.toTrim = min(q.toTrim, len(q.finished))
}

// removeEarly deletes a finished job before its time. Only this and a purge withdraw a promise.
func (m *model) removeEarly(q *modelQueue, x *modelMessage) {
	m.dropEntries(q, x)
	if q.remove(x); x.isFinished() {
		delete(m.promises, x.number)
	}
}

func olderFinished(a, b *modelMessage) int {
	return cmp.Or(cmp.Compare(a.sinceMS, b.sinceMS), cmp.Compare(a.atMS, b.atMS), cmp.Compare(a.number, b.number))
}

func (m *model) trim(q *modelQueue) {
	q.toTrim = max(0, q.toTrim-1)
	q.trimmed++
	x := slices.MinFunc(q.finished, olderFinished)
	m.removeEarly(q, x)
	if x.once && (x.place == "done" || x.stop != nil) && x.atMS > m.now {
		m.protect(q, x.atMS)
		m.rememberRun(q, x)
	}
}

func (m *model) trimFinished(percent int, spare int64) *fsmpb.Result {
	var sum int64
	for _, q := range m.smallestFirst() {
		sum += m.finishedBytes(q)
		if spare > 0 && sum <= spare {
			m.note("a trim spares a queue", len(q.finished) > 0)
			continue
		}
		for q.toTrim < len(q.finished) && q.toTrim*100 < len(q.finished)*percent {
			q.toTrim++
		}
		if len(q.finished) > 0 {
			m.wakeBy(q, "finished", m.now)
		}
	}
	return &fsmpb.Result{}
}

// finishedDue removes the jobs that have expired, and then those that are too many, at most 100 in a turn.
func (m *model) finishedDue(q *modelQueue) (removed int, more bool) {
	m.unplan(q, "finished")
	for ; len(q.finished) > 0; removed++ {
		first := slices.MinFunc(q.finished, func(a, b *modelMessage) int { return cmp.Or(cmp.Compare(a.atMS, b.atMS), olderFinished(a, b)) })
		switch {
		case first.atMS > m.now && !q.mustTrim():
			m.wakeBy(q, "finished", first.atMS)
			return removed, false
		case removed == m.budget.duePerTurn:
			return removed, true
		case first.atMS > m.now:
			m.trim(q)
		default:
			q.remove(first)
			m.dropEntries(q, first)
		}
	}
	return removed, false
}

// jobstate.FinishedLine formats a finished job or a note as storedState does.
func (x *modelMessage) finishedLine(queue uint64) string {
	return fmt.Sprintf("finished %d/%d of %d: %s at %d until %d, died here %v, output %q, failed %x",
		queue, x.number, x.sender, x.place, x.sinceMS, x.atMS, x.diedHere, x.output, encode(&fsmpb.Failures{Failures: x.failures}))
}

// follow describes what a peek by ID finds, also through notes.
func (m *model) follow(first *modelQueue, number uint64) string {
	for q := first; q != nil; {
		x := cmp.Or(q.find(number), q.findFinished(number))
		switch {
		case x == nil:
			return "nothing"
		case x.diedHere:
			return jobLine("dead", x.output, "", q.keeps(x))
		case x.place == "moved":
			q = m.queues[x.output]
		case q == first:
			return jobLine(x.place, "", x.output, q.keeps(x))
		default:
			return jobLine(x.place, m.nameOf(q), x.output, q.keeps(x))
		}
	}
	return "nothing"
}

func jobLine(place, queue, output string, keepS uint32) string {
	return fmt.Sprintf("%s in %q with %q, kept for %d s", place, queue, output, keepS)
}

// wantJobs checks that every confirmed result can be read until its time ends, and what a peek by ID finds in each queue.
func (m *model) wantJobs(t *rapid.T, f *FSM) {
	v := f.View()
	defer v.Close()
	peek := func(queue string, number uint64) *fsmpb.PeekedMessage {
		admin := &access.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}}
		return only(v.Peek(admin, &fsmpb.PeekMessages{Queue: queue, Number: number}).GetPeek().GetMessages())
	}
	maps.DeleteFunc(m.promises, func(_ uint64, p modelPromise) bool { return p.untilMS <= m.now })
	for number, p := range m.promises {
		if got := peek(m.nameOf(p.queue), number); placeOf(got.GetState()) != p.how || got.Result != p.result {
			t.Fatalf("job %d is %s with %q until %d, but at %d a peek finds %v", number, p.how, p.result, p.untilMS, m.now, got)
		}
	}
	kept := 0
	for name, q := range m.queues {
		kept += len(q.finished)
		for _, x := range slices.Concat(q.finished[:min(len(q.finished), 20)], q.messages[:min(len(q.messages), 20)]) {
			got := "nothing"
			if p := peek(name, x.number); p != nil {
				got = jobLine(placeOf(p.State), p.Queue, p.Progress+p.Result, p.KeepS)
			}
			if want := m.follow(q, x.number); got != want {
				t.Fatalf("job %d of queue %s is %s, in the model %s", x.number, name, got, want)
			}
		}
	}
	m.wantKeys(t, v)
	m.wantPrivacy(t, v)
	if f.FinishedJobs() != uint64(kept) {
		t.Fatalf("%d finished jobs are published, the model has %d", f.FinishedJobs(), kept)
	}
}
