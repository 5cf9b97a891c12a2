package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/query"
)

func (x *modelMessage) isOpen() bool {
	return x.place == "ready" || x.place == "delayed" || x.place == "leased"
}

// inLine returns the position of a message among the ready ones.
func (x *modelMessage) inLine() uint64 { return cmp.Or(x.position, x.number) }

// job returns a message or a finished job, or nil. A note is neither.
func (q *modelQueue) job(number uint64) *modelMessage {
	if x := cmp.Or(q.find(number), q.findFinished(number)); x != nil && x.place != "moved" {
		return x
	}
	return nil
}

// newest returns the number of the newest open job among some. If there is none, it returns the newest ended one on request, or 0.
func (q *modelQueue) newest(orEnded bool, among func(*modelMessage) bool) uint64 {
	var open, ended uint64
	for _, x := range slices.Concat(q.messages, q.finished) {
		if among(x) && x.countsAsOpen() {
			open = max(open, x.number)
		} else if among(x) && orEnded {
			ended = max(ended, x.number)
		}
	}
	return cmp.Or(open, ended)
}

// nameIn returns the key that finds a job that has moved, or its note, in a queue.
func (m *model) nameIn(q *modelQueue, x *modelMessage) string {
	return q.inGroup(x.group, x.key)
}

// keptJob returns the finished job that a delete by key or ID removes, or nil.
func (m *model) keptJob(q *modelQueue, r *fsmpb.Receipt) *modelMessage {
	isID := r.Number != 0 && r.Delivery == 0 && m.level >= EndedIDLevel
	if !r.Ended || r.Key == "" && !isID {
		return nil
	}
	id := r
	if r.Key != "" {
		id, _ = m.withoutKey(q, r)
	}
	if x := q.job(id.GetNumber()); x != nil && x.isFinished() {
		return x
	}
	return nil
}

func isReplacement(n *fsmpb.NewMessage) bool {
	return n.IfExists == fsmpb.IfExists_REPLACE || n.IfExists == fsmpb.IfExists_UPDATE
}

// existing looks up a new message's key. It returns the original's number for a duplicate, or the job to replace. The job
// parent is about to end, and can be nil.
func (m *model) existing(q *modelQueue, n *fsmpb.NewMessage, parent *modelMessage) (duplicateOf uint64, older *modelMessage) {
	text := q.keyOf(n)
	if text == "" {
		return 0, nil
	}
	holder := q.takenBy(m, text)
	if n.IfExists == fsmpb.IfExists_BY_WINDOW {
		if parent != nil && slices.ContainsFunc(q.keys, func(k *modelKey) bool { return *k == modelKey{text, parent.number, 0} }) {
			return 0, nil // its key ends with it
		}
		return holder, nil
	}
	switch open := m.openWith(q, text, parent); {
	case n.IfExists != sendOnce && n.IfExists != sendAsSignal && q.isWithdrawn(open, n):
	case isReplacement(n):
		return 0, open
	case open != nil:
		m.note("a resend is a duplicate of a dead job with compensations", open.place == "dead")
		return open.number, nil
	case n.IfExists == sendOnce:
		return m.endedRun(q, n, parent), nil
	}
	return 0, nil
}

// replace lets the new job x replace an older one. It returns for how long x is delayed. wait is its own delay.
func (m *model) replace(q *modelQueue, older, x *modelMessage, how fsmpb.IfExists, wait int64) int64 {
	older.replacedBy, x.waitsFor = x.number, older.waitsFor
	if older.place == "leased" || older.hasSteps() && older.waitsFor == 0 && !q.cancelsAtOnce(older) {
		x.waitsFor = older.number
	} else {
		if how == fsmpb.IfExists_UPDATE {
			own := wait
			wait, x.position = max(0, cmp.Or(older.dueMS, older.atMS)-m.now), older.inLine()
			if older.deliveries > 0 { // its delay is not that of a send
				wait = min(wait, own)
			}
		}
		if how == fsmpb.IfExists_UPDATE && older.place == "ready" { // it also keeps the age, and the turn of its group
			x.readyMS, x.joined = older.firstReadyMS(), x.group == older.group
		}
		m.passSets(older, x)
		m.finish(q, older, "cancelled", "")
	}
	if x.waitsFor == 0 {
		return wait
	}
	q.find(x.waitsFor).replacedBy, x.dueMS = x.number, m.now+wait
	m.stopReplaced(q, q.find(x.waitsFor))
	return jobstate.UntilLeaseEnds
}

// cancelReplaced ends a leased job that was replaced and then not deleted. It returns q.
func (m *model) cancelReplaced(q *modelQueue, x *modelMessage) *modelQueue {
	m.finish(q, x, "cancelled", "")
	x.place = "cancelled"
	return q
}

// endWait lets the job go on that waits for one that has ended.
func (m *model) endWait(q *modelQueue, ended *modelMessage, isCancelled bool) {
	if ended.hasSteps() && !(isCancelled && q.interrupts(ended)) {
		ended.replacedBy = 0
	}
	for _, x := range q.messages {
		if x.waitsFor == ended.number {
			x.waitsFor = 0
			m.hold(q, x, "delayed", 0) // something else can be in its way
		}
	}
}

// goOn ends the wait for another job. Only the job's own delay remains.
func (m *model) goOn(q *modelQueue, x *modelMessage) {
	x.atMS, x.waitsFor, x.dueMS = max(x.dueMS, m.now), 0, 0
	m.delay(q, x, x.atMS-m.now)
}

const (
	nameOfJob        = "name of %d/%d: %q, ended %v"
	replacementOfJob = "replacement of %d/%d: position %d, replaced by %d, waits for %d, due %d"
)

// jobLines formats names and replacements as storedState does.
func (q *modelQueue) jobLines() (lines []string) {
	for _, x := range slices.Concat(q.messages, q.finished) {
		if x.name != "" {
			lines = append(lines, fmt.Sprintf(nameOfJob, q.id, x.number, x.name, !x.countsAsOpen()))
		}
		if x.reserves.queue != 0 {
			lines = append(lines, fmt.Sprintf(nameOfJob, q.id, x.number, x.reserves.stored(), !x.countsAsOpen()))
		}
		if x.position+x.replacedBy+x.waitsFor != 0 || x.awaitsKey() {
			lines = append(lines, fmt.Sprintf(replacementOfJob, q.id, x.number, x.position, x.replacedBy, x.waitsFor, x.dueMS))
		}
	}
	return lines
}

// peekByKey returns the number of the job that a peek finds by its key, or 0. Unlike a command, it changes nothing.
func (m *model) peekByKey(q *modelQueue, group, key string, ended bool) uint64 {
	if q.settings.DeduplicatePerGroup != 0 && group == "" {
		return 0
	}
	text, late := q.inGroup(group, key), (*modelMessage)(nil)
	for _, k := range q.keys {
		switch isOver := k.untilMS != 0 && k.untilMS <= m.now; {
		case k.text != text:
		case !isOver && m.follow(q, k.number) != "nothing":
			return k.number
		case isOver:
			late = q.job(k.number)
		}
	}
	if number := q.newest(ended, func(x *modelMessage) bool { return x.name == text || x == late }); m.follow(q, number) != "nothing" {
		return number
	}
	return 0
}

// wantKeys compares what peeks and searches find by keys, and searches by the IDs of these jobs.
func (m *model) wantKeys(t *rapid.T, v *query.View) {
	admin, names := &access.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}}, slices.Sorted(maps.Keys(m.queues))
	wantFound := func(c *fsmpb.FindJobs, numberIn func(*modelQueue) uint64) {
		var got, want []string
		for _, name := range names {
			if x := m.queues[name].job(numberIn(m.queues[name])); x != nil {
				want = append(want, fmt.Sprint(name, "/", x.number, " ", x.place))
			}
		}
		for _, p := range v.FindJobs(admin, c).GetFound().Jobs {
			got = append(got, fmt.Sprint(p.Queue, "/", p.Number, " ", placeOf(p.State)))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("a search for %v finds %q, in the model %q", c, got, want)
		}
	}
	for _, k := range [][2]string{{"", "j1"}, {"g1", "j1"}, {"g1", "j2"}, {"g2", "j3"}} {
		for _, name := range names {
			for _, ended := range []bool{false, true} {
				c := &fsmpb.PeekMessages{Queue: name, Group: k[0], Key: k[1], Ended: ended}
				got, want := only(v.Peek(admin, c).GetPeek().GetMessages()).GetNumber(), m.peekByKey(m.queues[name], k[0], k[1], ended)
				if got != want {
					t.Fatalf("a peek with %v finds job %d, in the model %d", c, got, want)
				}
				if ended && want != 0 {
					wantFound(&fsmpb.FindJobs{Number: want}, func(*modelQueue) uint64 { return want })
				}
			}
		}
		wantFound(&fsmpb.FindJobs{Group: k[0], Key: k[1]}, func(q *modelQueue) uint64 { return m.peekByKey(q, k[0], k[1], true) })
	}
}
