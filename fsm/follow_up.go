package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// A worker can delete its message and send follow-up jobs in one step. Either all of it happens, or nothing. A retry with the same
// idempotency key gets the stored result.
func (s *state) deleteAndSend(by *access.Caller, q *queue, c *fsmpb.DeleteMessage) *fsmpb.Result {
	if i, err := by.LacksSends(c.Send); err != nil {
		return followUpRejected(i, err)
	}
	if c.IdempotencyKey == nil {
		return s.replace(by, q, c)
	}
	return s.once(by, q, c.IdempotencyKey, func() (*fsmpb.Result, bool) {
		result := s.replace(by, q, c)
		return result, result.Error == nil
	})
}

// sendDuringRun sends all jobs of a step or a restart, or none. Their sender m keeps its key and its
// room. It is read again, because the jobs can signal it or wait to replace it. kept counts the
// signals that it keeps.
func (s *state) sendDuringRun(by *access.Caller, q *queue, m *jobstate.Message, jobs []*fsmpb.QueuedMessage, kept *jobstate.Workflow) ([]*fsmpb.SendResult, *fsmpb.Error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	room := &followUpRoom{from: q, overflow: true, kept: kept}
	i, err := by.LacksSends(jobs)
	if err == nil {
		i, err = s.checkFollowUps(by, m, jobs, room)
	}
	if err != nil {
		s.noteBlocked(q, m.Number, jobs[i].Queue, err)
		return nil, followUpRejected(i, err).Error
	}
	if m.State != jobstate.Leased { // after an expired lease, a replacement would cancel it
		s.leave(q, m)
		s.enter(q, m, jobstate.Leased, s.Now)
	}
	sent := s.sendChecked(by, room, jobs)
	wasStopped := m.Stop != jobstate.NoStop
	if *m = s.listed(q, m.Number); !wasStopped && q.IsInterrupted(m) { // a job that sends its own successor means to finish
		m.WithdrawStop()
	}
	return sent, nil
}

// sendChecked sends the jobs that checkFollowUps has accepted.
func (s *state) sendChecked(by *access.Caller, room *followUpRoom, jobs []*fsmpb.QueuedMessage) (sent []*fsmpb.SendResult) {
	s.listened, s.borrowers, s.senderLabels = 0, room.borrowers, room.labels
	for _, f := range jobs {
		sent = append(sent, s.send(by, s.queues[f.Queue], []*fsmpb.NewMessage{f.Message}, room.sender).GetSend())
	}
	s.borrowers, s.senderLabels = nil, nil
	for _, to := range room.passed {
		s.awaitRoom(room.from, to)
	}
	return sent
}

// replace deletes the only message of a command and sends its follow-up jobs, after it has checked that nothing can fail.
func (s *state) replace(by *access.Caller, q *queue, c *fsmpb.DeleteMessage) *fsmpb.Result {
	if len(c.Receipts) != 1 {
		return errcode.Rejected(errcode.Invalid)
	}
	receipt, err := s.withoutKey(q, c.Receipts[0])
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	m, err := s.named(q, receipt)
	if err := cmp.Or(err, m.ChangedSince(receipt)); err != nil {
		return &fsmpb.Result{Error: err}
	}
	if outcome := s.deleteUnsettled(q, &m, receipt, c); outcome == noError {
		result := &fsmpb.DeleteResult{Errors: []*fsmpb.Error{noError}, Warnings: s.takeWarnings()}
		return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: result}}
	} else if outcome != nil {
		return &fsmpb.Result{Error: outcome}
	}
	freedKey, err := s.freedWithFollowUps(q, &m, c.Receipts[0])
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	if slices.ContainsFunc(c.Send, func(f *fsmpb.QueuedMessage) bool { return f.Message.GetIfExists() == fsmpb.IfExists_ONCE }) {
		s.ending = s.ownKey(q, &m)
	}
	s.continueSender(q, &m, c.Send, true)
	room := &followUpRoom{from: q, ending: m.Number, freed: q.freedByEnd(&m), freedKey: freedKey, overflow: c.Overflow}
	if i, err := s.checkFollowUps(by, &m, c.Send, room); err != nil {
		if !jobid.IsID(receipt) {
			s.noteBlocked(q, m.Number, c.Send[i].Queue, err)
		}
		return followUpRejected(i, err)
	}
	h, err := s.handOver(q, &m, c)
	if err.GetCode() == errcode.SignalsUnreported {
		return &fsmpb.Result{Error: err}
	} else if err != nil {
		return followUpRejected(0, err)
	}
	unread := s.unreadNames(q, &m, receipt, c.UnreadSignals)
	if jobid.IsID(receipt) {
		s.cancel(q, &m, nil, resultOf(c, 0))
		s.endWindowOf(freedKey)
	} else {
		s.finish(q, &m, jobstate.Done, resultOf(c, 0))
	}
	result := &fsmpb.DeleteResult{Errors: []*fsmpb.Error{{}}, Sent: s.sendChecked(by, room, c.Send)}
	if lost := s.passOn(q, h); m.HasSends {
		s.warnOfUnread(lost)
	} else if len(lost) == len(h.signals) && unread != nil {
		s.warn(errcode.WarnUnreadSignals, unread...)
	}
	result.Warnings = s.takeWarnings()
	s.countEnd(q, &m, &q.activity.Deleted)
	return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: result}}
}

// checkFollowUps completes the jobs that m sends. It returns the first one that cannot be sent, and the reason.
func (s *state) checkFollowUps(by *access.Caller, m *jobstate.Message, jobs []*fsmpb.QueuedMessage, room *followUpRoom) (int, *fsmpb.Error) {
	room.sender, room.added, room.keys = m, map[*queue]uint64{}, map[keyInQueue]bool{}
	s.clearReusedSetName(room.from, m, jobs)
	fullAt, full := 0, (*fsmpb.Error)(nil)
	for i, f := range jobs {
		to := s.queues[f.Queue]
		if to == nil {
			return i, errcode.Reject(errcode.QueueNotFound)
		}
		inheritGroup(m, to, f.Message)
		if err := s.unsendable(to, f.Message); err != nil {
			return i, err
		}
		s.yieldToNewer(to, f.Message, m)
		exists, err := s.followUpExists(by, to, f.Message, m, room)
		if err != nil {
			return i, err
		}
		if !exists || replaces(f.Message) {
			if _, err := s.setToJoin(by, f.Message.Set, m); err != nil {
				return i, err
			}
		}
		switch {
		case exists:
			err = s.grow(room, to, s.growthOfExisting(to, f.Message, room.ending))
		case to.IsTopic():
			err = s.addCopies(room, to, f.Message)
		default:
			err = s.addFollowUp(room, to, f.Message)
		}
		switch {
		case err == nil:
		case !room.overflow, err.Code != errcode.QueueFull && err.Code != errcode.SubscriberFull:
			return i, err
		case full == nil: // go on, or the worker would wait for room, although a later job can never be sent
			fullAt, full = i, err
		}
	}
	if full != nil {
		return fullAt, full
	}
	if room.hasSubscribers && s.hasCopiedEnough() || !s.mayReadLabels(room.from) {
		return 0, errcode.Reject(errcode.TooManyCopies)
	}
	room.labels = s.labelsToPassOn(room.from, m)
	return 0, nil
}

// followUpRoom counts what the follow-up jobs of a job in the queue from will store.
type followUpRoom struct {
	from     *queue
	sender   *jobstate.Message
	ending   uint64             // the number of that job if it ends; 0: it stays
	kept     *jobstate.Workflow // the signals of that job if it stays
	freed    int64              // bytes of that job that no follow-up job has used yet
	freedKey keyInQueue         // its window ends with that job
	overflow bool
	added    map[*queue]uint64
	keys     map[keyInQueue]bool // of the new jobs
	signals  map[keyInQueue][]*fsmpb.Step
	labels   []*fsmpb.Attribute // of the sender

	borrowers map[*queue]bool // their new jobs have borrowed bytes (see quota_share.go)
	passed    []*queue        // they have no room, and get their jobs anyway (see limiter_target.go)

	hasSubscribers   bool
	copied, listened int // bytes: see requiredBytes and whoMisses
}

// growth returns how much a queue grows with the delete, the follow-up jobs so far, and one more.
func (r *followUpRoom) growth(q *queue) uint64 {
	if q == r.from && r.ending != 0 {
		return r.added[q]
	}
	return r.added[q] + 1
}

// pass reports whether a queue without room gets its follow-up jobs anyway, and remembers it if so.
// Without overflow, the worker expects an error and does not wait.
func (r *followUpRoom) pass(to *queue) bool {
	passes := r.overflow && r.from.passesLimitsOf(to)
	if passes && !slices.Contains(r.passed, to) {
		r.passed = append(r.passed, to)
	}
	return passes
}

// addFollowUp counts a message, and returns an error if its queue has no room for it.
func (s *state) addFollowUp(r *followUpRoom, to *queue, n *fsmpb.NewMessage) *fsmpb.Error {
	growth, factor := r.growth(to), queuestate.ForSends
	if r.added[to]++; r.overflow {
		factor = queuestate.ForWorkers
	}
	if to == r.from && r.ending == 0 { // like children, they must not wait for their sender's end
		if factor = queuestate.ForOwnChildren; !to.takes(growth, factor) {
			return to.noRoom(errcode.OwnQueueFull, to.Length()+growth, factor)
		}
	}
	if r.overflow && r.added[to] > to.Capacity(factor) {
		return to.noRoom(errcode.NeverFits, r.added[to], factor)
	}
	takesPlaceOfSender := growth == 0 // or an overfull listener could never drain
	if !takesPlaceOfSender && !to.takes(growth, factor) && !r.pass(to) {
		return &fsmpb.Error{Code: errcode.QueueFull, Count: to.Length() + growth - 1, Limit: to.Capacity(factor)}
	}
	return s.grow(r, to, jobstate.BytesOfNew(n.Content))
}

// addCopies is addFollowUp for a topic. A full subscriber is the reason only if there is no other one.
func (s *state) addCopies(r *followUpRoom, topic *queue, n *fsmpb.NewMessage) (full *fsmpb.Error) {
	all := s.topics.subscribers[topic.Rec.Name]
	if err := s.uncopyable(all, n); err != nil {
		return err
	}
	if r.copied += requiredBytes(all, n); r.copied > s.budget.copiesBytes {
		return copiesTooLarge(r.copied, s.budget.copiesBytes)
	}
	r.hasSubscribers = r.hasSubscribers || len(all) > 0
	misses := s.whoMisses(all, n, r.growth, &r.listened)
	for i, one := range all {
		if misses[i] {
			continue
		}
		var err *fsmpb.Error
		if one.Blocking {
			err = s.addFollowUp(r, one.q, n)
		} else { // whoMisses has checked its length
			r.added[one.q]++
			err = s.grow(r, one.q, jobstate.BytesOfNew(n.Content))
		}
		if err.GetCode() == errcode.NeverFits || err.GetCode() == errcode.OwnQueueFull {
			return err
		} else if err != nil && full == nil {
			full = &fsmpb.Error{Code: errcode.SubscriberFull, Count: err.Count, Limit: err.Limit, Queue: one.Queue, Quota: err.Quota}
		}
	}
	return full
}

type keyInQueue struct {
	queue *queue
	text  string
}

// followUpExists reports whether a follow-up job is a duplicate or replaces a job, so that it needs no room.
func (s *state) followUpExists(by *access.Caller, q *queue, n *fsmpb.NewMessage, parent *jobstate.Message, room *followUpRoom) (exists bool, err *fsmpb.Error) {
	key := q.KeyOf(n)
	if key == "" {
		return false, nil
	}
	one := keyInQueue{q, jobstate.KeyText(q.Rec.Settings, n.Group, key)}
	switch {
	case n.IfExists == fsmpb.IfExists_AS_SIGNAL:
		if receiver := s.receiverOf(q, one.text, room.ending); receiver != nil || room.keys[one] {
			if err := s.lacksSource(by, fsmpb.Verb_SEND, receiver); err != nil {
				return true, err
			}
			if room.signals == nil {
				room.signals = map[keyInQueue][]*fsmpb.Step{}
			}
			room.signals[one] = append(room.signals[one], signalOfSend("", n))
			if receiver != nil && receiver.Number == parent.Number { // it must not wait for itself
				return true, s.noRoomForSignals(room.kept, room.signals[one]...)
			}
			return true, s.noRoomForSends(receiver, room.signals[one]...)
		}
	case room.keys[one]:
		return true, nil
	case n.IfExists == fsmpb.IfExists_ONCE:
		exists = s.earlierRun(q, n, key, room.ending) != 0
	case n.IfExists == jobstate.ByWindow:
		k := s.takenKey(q, one.text)
		exists = k.Number != 0 && one != room.freedKey && (k.Number != room.ending || k.Until != 0 && !parent.HasSteps())
	default:
		exists = s.olderJob(q, n, one.text, room.ending) != nil
	}
	room.keys[one] = !exists || replaces(n)
	return exists, nil
}

// followUpRejected rejects a command because of one of its follow-up jobs.
func followUpRejected(i int, err *fsmpb.Error) *fsmpb.Result {
	err.FollowUp = uint32(i) + 1
	return &fsmpb.Result{Error: err}
}
