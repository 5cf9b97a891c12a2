package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// A worker can claim a key for a job that was sent without one.

// FirstJob returns the job for which a duplicate has waited, or 0.
func (x *modelMessage) firstJob() uint64 { return jobstate.IndexEntry{Text: x.name}.FirstJob() }

// claim returns a job as not begun, and then treats it as a send with the key.
func (m *model) claim(by *modelCaller, q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) (code string) {
	n := &fsmpb.NewMessage{Content: x.content, Group: x.group, Key: r.Claim.Key, IfExists: r.Claim.IfExists}
	hasBegun := x.began || len(x.tries) > 0 || x.isSaga()
	switch {
	case n.IfExists == jobstate.ByWindow || n.IfExists > sendAsSignal:
		return errcode.Invalid
	case x.needsForce:
		return errcode.CompensationsHeld
	}
	if _, code = m.endAttempt(q, x, &fsmpb.MessageReturn{NotBegun: true}, true); code != "" || x.place != "ready" || x.key != "" || x.claimed {
		return code
	}
	switch {
	case hasBegun || n.Key == "" || x.hasOwnPurpose(n) || q.settings.Fifo != 0 && isReplacement(n):
		x.claimed = true
	case x.stop != nil:
		m.endClaim(q, x, "cancelled", "")
	case n.IfExists == sendAsSignal:
		m.claimOrSignal(by, q, x, n)
	case isReplacement(n):
		m.claimAndReplace(q, x, n, int64(r.GetDelayS())*1000)
	default:
		m.claimUnlessDuplicate(q, x, n)
	}
	return ""
}

// hasOwnPurpose reports whether no other job with the same payload can stand for a job.
func (x *modelMessage) hasOwnPurpose(n *fsmpb.NewMessage) bool {
	content := codec.ContentOf(x.content)
	isMark := func(a *fsmpb.Attribute) bool { return a.Name == "fastqueue.set" || a.Name == "fastqueue.copy_of" }
	return x.sender == 0 || x.topic != "" || x.source != "" || content.Compensates != nil ||
		x.parent != nil && n.IfExists != sendOnce || slices.ContainsFunc(content.Attributes, isMark)
}

func (m *model) endClaim(q *modelQueue, x *modelMessage, how, result string) {
	m.moved += len(result)
	x.name = ""
	m.finish(q, x, how, result)
	x.place = how
}

// giveKey is pushWithKey for a job that is ready already. older can be nil.
func (m *model) giveKey(q *modelQueue, x *modelMessage, n *fsmpb.NewMessage, older *modelMessage, wait int64) {
	x.name, x.key, x.claimsKey = "", n.Key, true
	if n.IfExists == fsmpb.IfExists_IGNORE || isReplacement(n) {
		x.ifExists = n.IfExists
	}
	if older != nil && older.place != "dead" {
		m.note("a claim replaces a job", true)
		// Like a send, a job that takes the place of a ready one in another group joins its own group anew.
		joinsAnew := n.IfExists == fsmpb.IfExists_UPDATE && older.place == "ready" && older.group != x.group
		wait = m.replace(q, older, x, n.IfExists, wait)
		x.joined = !joinsAnew
	}
	if m.findsKeyInUse(q, x, n) {
		x.dueMS, x.output, wait = m.now+wait, m.whyKeyIsInUse(q, q.keyOf(n)), 60_000
	}
	m.delay(q, x, wait)
	m.takeKeyOf(q, x, n)
}

func (m *model) claimOrSignal(by *modelCaller, q *modelQueue, x *modelMessage, n *fsmpb.NewMessage) {
	receiver, signal := m.receiver(q, n, nil), sentSignal(by, n)
	switch {
	case receiver == nil:
		m.giveKey(q, x, n, nil, 0)
	case m.lacksSource(by, fsmpb.Verb_SEND, receiver) != nil || m.cannotTake(receiver, signal) != nil:
		x.claimed = true
	default:
		m.note("a claim becomes a signal", true)
		signal.Sender = new(x.sender)
		m.addSignal(q, receiver, signal)
		m.endClaim(q, x, "done", resultOfSignal)
	}
}

// newestWith returns the number of the job that the key of n names, even if it has ended, or 0.
func (m *model) newestWith(q *modelQueue, n *fsmpb.NewMessage) uint64 {
	holder := q.takenBy(m, q.keyOf(n))
	if cmp.Or(q.find(holder), q.findFinished(holder)) != nil {
		return holder
	}
	return cmp.Or(q.newest(true, func(o *modelMessage) bool { return o.name == q.keyOf(n) }), holder)
}

// claimAndReplace lets the newer of two jobs win, whichever has the key.
func (m *model) claimAndReplace(q *modelQueue, x *modelMessage, n *fsmpb.NewMessage, wait int64) {
	if newest := m.newestWith(q, n); newest > x.number {
		m.note("a claim loses to a newer job", true)
		x.replacedBy = newest
		m.passSets(x, q.find(newest))
		m.endClaim(q, x, "cancelled", "")
		return
	}
	_, older := m.existing(q, n, nil)
	m.giveKey(q, x, n, older, wait)
}

// original returns the number of the job of which x is a duplicate, or 0. With ignore, that job was open at some time since x was sent.
func (m *model) original(q *modelQueue, x *modelMessage, n *fsmpb.NewMessage) uint64 {
	if number, _ := m.existing(q, n, nil); number != 0 {
		return number
	}
	last := q.findFinished(cmp.Or(x.firstJob(), m.newestWith(q, n)))
	if last == nil || x.firstJob() == 0 && last.sinceMS <= x.sentMS {
		return 0
	}
	sharesCancel := x.parent == nil && last.parent == nil && (last.stop == nil || x.firstJob() != 0)
	if last.place == "done" || last.place == "cancelled" && sharesCancel {
		return last.number
	}
	return 0
}

// unfinishedFirst returns a job of q that may have become a dead letter, or nil.
func (m *model) unfinishedFirst(q *modelQueue, number uint64) *modelMessage {
	if letters := m.queues[q.settings.DeadLetterQueue]; letters != nil {
		return cmp.Or(q.find(number), letters.find(number))
	}
	return q.find(number)
}

func (m *model) claimUnlessDuplicate(q *modelQueue, x *modelMessage, n *fsmpb.NewMessage) {
	number := m.original(q, x, n)
	first, ended := m.unfinishedFirst(q, number), cmp.Or(q.findFinished(number), &modelMessage{})
	switch {
	case number == 0:
		m.giveKey(q, x, n, nil, 0)
	case first != nil:
		m.awaitFirst(q, x, first, n)
	case ended.place == "cancelled":
		m.endClaim(q, x, "cancelled", "")
	case ended.place == "done":
		m.note("a duplicate gets the result of the first job", true)
		m.endClaim(q, x, "done", ended.output)
	default:
		m.endClaim(q, x, "done", resultNotKept)
	}
}

// awaitFirst lets a duplicate wait, unless it is a child that would wait forever.
func (m *model) awaitFirst(q *modelQueue, x, first *modelMessage, n *fsmpb.NewMessage) {
	fail := func(format string) {
		x.name = ""
		m.kill(q, x, fmt.Sprintf(format, jobid.Format(first.number)))
	}
	isInVain := x.parent != nil && first.hasDied()
	switch {
	case isInVain && !m.hasSeenFailure(x.parent.number, first):
		fail(keyOfDeadJob)
	case isInVain && !slices.ContainsFunc(q.keys, func(k *modelKey) bool { return *k == modelKey{k.text, first.number, 0} }):
		m.giveKey(q, x, n, nil, 0)
	case isInVain:
		x.claimed = true
	case x.isAwaited() && m.waitsForUndo(q, first, m.rootOf(x), n):
		fail(keyOfWaitingJob)
	case first.open > 0 && m.awaitsThroughCalls(first, x):
		x.claimed = true
	default:
		m.note("a duplicate waits for the first job", true)
		x.name, x.dueMS = duplicatesOf(first.number).Text, m.now
		x.output = "waits for the result of job " + jobid.Format(first.number) + ", which has its key"
		m.hold(q, x, "delayed", 60_000)
	}
}

// hasSeenFailure reports whether a parent has run since its child has failed.
func (m *model) hasSeenFailure(number uint64, child *modelMessage) bool {
	_, parent := m.locate(number)
	if parent == nil {
		return false
	}
	tie := parent.ties[child.number]
	return tie != nil && tie.failedIn != "" && tie.deliveries != parent.deliveries
}

// waitsForUndo reports whether a job waits for the key or the group that a compensation keeps.
func (m *model) waitsForUndo(q *modelQueue, x, undo *modelMessage, n *fsmpb.NewMessage) bool {
	return x.awaitsKey() && undo.reserves == modelReservation{q.id, q.keyOf(n)} ||
		x.place != "leased" && x.rank() < 2 && modelGroup{q, x.group}.holders()[undo.number] != nil
}

// awaitsThroughCalls reports whether a job waits for x, through children and duplicates.
func (m *model) awaitsThroughCalls(job, x *modelMessage) bool {
	return job == x || slices.ContainsFunc(m.jobs(), func(o *modelMessage) bool {
		isNext := o.isAwaited() && o.parent.number == job.number || job.isOpen() && job.firstJob() == o.number
		return isNext && m.awaitsThroughCalls(o, x)
	})
}

// wakeDuplicate lets the newest duplicate of first look again that is older than the job before.
func (m *model) wakeDuplicate(q *modelQueue, first, before uint64) {
	x := q.find(q.newest(false, func(o *modelMessage) bool { return o.firstJob() == first && o.number < before }))
	if x != nil && x.awaitsKey() {
		m.hold(q, x, "delayed", 0)
	}
}

// lookAtFirst lets a duplicate claim again, unless the first job is open, or was dead already at the last claim.
func (m *model) lookAtFirst(q *modelQueue, x *modelMessage) {
	if first := m.unfinishedFirst(q, x.firstJob()); first != nil && (!first.hasDied() || first.sinceMS < x.dueMS) {
		m.hold(q, x, "delayed", 60_000)
		return
	}
	x.output = ""
	m.goOn(q, x)
	m.wakeDuplicate(q, x.firstJob(), x.number)
}

// claimKeys lets jobs without keys claim the few that other jobs have, also as children.
func (c *comparison) claimKeys(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	usual := fsmpb.IfExists(draw(t, "if exists", 1, 5))
	for range draw(t, "steps", 10, 30) {
		all := c.model.queues["a"].all()
		step := one(t, "step", []string{"claim", "send", "claim", "end", "claim", "call", "other", "claim"})
		if len(all) == 0 || step == "send" {
			n := s.message(t, "a", fmt.Appendf(nil, "at %d", s.now))
			n.Key, n.IfExists = "", jobstate.ByWindow
			c.say(t, sendAll("a", n))
			continue
		}
		switch x := latest(t, "job", all); step {
		case "claim":
			claim := &fsmpb.Claim{Key: one(t, "key", []string{"j1", "j1", "j1", "j2", ""}), IfExists: usual}
			if rarely(t, "another option", 6) {
				claim.IfExists = s.ifExists(t, "j1")
			}
			c.work(t, x.number, &fsmpb.MessageReturn{Claim: claim, DelayS: new(one(t, "delay", []uint32{0, 0, 2}))})
		case "call":
			c.work(t, x.number, &fsmpb.MessageReturn{Wait: s.call(t, s.stepName(t), "a", 2)})
		case "end":
			if queue, r := c.lease(t, x.number); r != nil {
				c.say(t, commandOf(nil, queue, one(t, "end", []*fsmpb.Operation{
					{Delete: r, Result: s.stepValue(t)}, {Return: &fsmpb.MessageReturn{Receipt: r, Dead: true}},
				})))
			}
		default:
			c.say(t, s.namedJobCommand(t, "a"))
		}
	}
	c.check(t)
}
