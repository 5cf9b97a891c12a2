package fsm

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func (m *model) receive(by uint64, q *modelQueue, c *fsmpb.ReceiveMessage) *fsmpb.Result {
	if q.storesNothing() {
		return coded(errcode.Invalid)
	}
	if c.Tries || c.Pushed {
		c = proto.CloneOf(c)
		c.History = true
	}
	visibility := q.settings.GetVisibilityTimeoutS()
	if c.VisibilityTimeoutS != nil {
		visibility = *c.VisibilityTimeoutS
	}
	result := &fsmpb.ReceiveResult{Queue: q.id, DeleteErrors: m.deleteAll(q, &fsmpb.DeleteMessage{Receipts: c.Delete}).Errors}
	whole, attempt := &fsmpb.Result{Value: &fsmpb.Result_Receive{Receive: result}}, encodeID(q.id)+"\x00"+c.AttemptId
	result.Repeatable = c.AttemptId != ""
	if !m.paused {
		result.Deliveries = m.receiveAgain(m.list(by), q, attempt, visibility)
	}
	if result.Deliveries != nil {
		m.addSettings(q, c, result)
		return whole
	}
	leases := q.settings.MaxLeased
	result.Limited = c.Pushed && (q.hasRate() || m.limiterOf(q) != nil || q.settings.MaxLeasedPerGroup > 0 || leases != 0 && leases != limits.MaxLeasesPerQueue)
	var received []*modelMessage
	var last *modelMessage
	bytes, room, allowed, shares := 0, min(m.room(q), m.askLimiter(q)), m.allowed(q), map[string]int{}
	if room > 0 && allowed > 0 {
		m.releaseClaim(q)
	}
	for len(received) < min(int(c.Max), room) {
		if allowed == 0 {
			last = nil
		}
		x := q.next(last)
		if x == nil || allowed == 0 && !x.resumes {
			break
		}
		size, failed := x.weight(), c.History && len(x.failures) > 0
		if failed {
			size += jobstate.MaxFailuresBytes
		}
		if bytes > 0 && bytes+size > m.budget.receiveBytes {
			break
		}
		if q.hasInterrupted(x) {
			if visibility == 0 && len(received) > 0 {
				break
			}
			m.endStopped(q, x)
			last = nil
			continue
		}
		isTooNew := x.isSaga() && !c.Rollbacks
		isHeldBack := isTooNew || x.has(stopEntry) && x.source == "" && !c.Tries
		if !isHeldBack && !m.takesShare(q, x, shares) {
			if last = nil; q.waits[x.group] || q.settings.Fifo != 0 {
				continue
			}
			m.note("a receive ends with the share of a group", true)
			break
		}
		if isTooNew {
			x.output = waitsForNewerWorker
		} else if x.output == waitsForNewerWorker {
			x.output = ""
		}
		if isHeldBack {
			m.note("an old worker does not get a stopped job", !isTooNew)
			m.note("an old worker does not get a saga", isTooNew)
			m.hold(q, x, "delayed", 5_000)
			last = nil
			continue
		}
		if !c.Pushed {
			last = x
		}
		q.turn++
		q.served[x.group], x.place = q.turn, "leased"
		bytes += size
		x.borrowed = x.borrowed || q.stalledAbove != 0
		m.note("a stalled queue delivers the job that has grown", q.draining == x)
		x.live.deliver()
		x.deliveries++
		x.cleanedUp, x.counted = x.source != "" && (x.parent != nil || x.began), c.Tries
		x.attempts++
		x.receivedMS, x.worker, x.unconfirmed, x.delivered = m.now, c.Worker, c.Pushed, len(x.entries)
		x.withheld = slices.Clone(x.held)
		if x.firstMS == 0 {
			x.firstMS = m.now
		}
		received = append(received, x)
		m.note("a job resumes while a rate is used up", allowed == 0 || q.isAtRate(x.group))
		if !x.resumes {
			allowed--
			m.countRate(q)
			m.countGroupRate(q, x.group)
		}
		m.countForLimiter(q, x)
		lostLease := slices.ContainsFunc(x.failures, func(f *fsmpb.Failure) bool {
			return f.Error == "lease_expired" && f.Delivery >= x.progress
		})
		isIsolated := c.Pushed && !q.isLast(x) && m.isIsolated(q, x)
		result.Deliveries = append(result.Deliveries, &fsmpb.Delivery{
			Number: x.number, Delivery: x.deliveries, Count: x.attempts, FirstReceiveMs: x.firstMS,
			DeadlineMs: m.now + int64(visibility)*1000, Source: x.source, KeepS: m.keepsOrTells(q, x), Member: x.member != nil && !m.hasLostName(x),
			Confirm: c.Pushed && q.isLast(x), Alone: c.Pushed && q.isLast(x) && lostLease || isIsolated,
			Last: c.History && q.isLast(x), Failed: failed, StepCount: uint32(len(x.entries)),
			HasTries: c.Tries && len(x.tries) > 0, HeldSignals: uint32(len(x.held)),
		})
	}
	for i, x := range received {
		if c.Rollbacks {
			result.Deliveries[i].Restarts = x.restarts
		}
		last := q.isLast(x) && !c.Pushed
		if to := m.queues[q.settings.DeadLetterQueue]; visibility == 0 && last && q.canPassTo(to) && !to.isTemporary() {
			result.Deliveries[i].DeadLetterQueue = to.id
		}
		m.lease(q, x, visibility, false)
	}
	m.allowTurns(q, min(min(int(c.Max), room)-len(received), allowed))
	if len(received) > 0 && len(received) < int(c.Max) {
		m.askLimiter(q)
	}
	if m.addSettings(q, c, result); result.Repeatable && len(received) > 0 {
		m.storeKey(by, modelResult{name: []byte(attempt), bornMS: m.now, result: whole})
	}
	return whole
}

func (m *model) addSettings(q *modelQueue, c *fsmpb.ReceiveMessage, result *fsmpb.ReceiveResult) {
	if c.History && len(result.Deliveries) > 0 {
		result.MaxAttempts, result.Rollbacks = new(q.settings.MaxAttempts), c.Rollbacks
		if c.Rollbacks {
			result.Edition = 2
		}
		result.Level = m.level
		if c.Tries {
			result.Workflow = new(true)
		}
	}
}

// keepsOrTells returns the seconds that tell a worker whether anyone reads the result of a job.
func (m *model) keepsOrTells(q *modelQueue, x *modelMessage) uint32 {
	if x.isAwaited() || x.parent != nil && x.source == "" {
		return max(1, q.keeps(x))
	}
	return q.keeps(x)
}

// receiveAgain repeats the last receive with an attempt ID and renews its leases, unless one of them has ended. l can be nil.
func (m *model) receiveAgain(l *modelList, q *modelQueue, attempt string, visibility uint32) (deliveries []*fsmpb.Delivery) {
	if l == nil {
		return nil
	}
	for _, r := range slices.Concat(l.records...) {
		if string(r.name) == attempt {
			deliveries = proto.CloneOf(r.result).GetReceive().Deliveries
		}
	}
	for _, d := range deliveries {
		if x := q.find(d.Number); x == nil || x.place != "leased" || x.deliveries != d.Delivery {
			return nil
		}
	}
	for _, d := range deliveries {
		x := q.find(d.Number)
		d.DeadlineMs = max(x.atMS, m.now+int64(visibility)*1000)
		m.hold(q, x, "leased", d.DeadlineMs-m.now)
	}
	return deliveries
}

// lease leases a message. Without a time, the lease expires at once, or with the next entry if the message has to move then.
func (m *model) lease(q *modelQueue, x *modelMessage, seconds uint32, returned bool) {
	if seconds == 0 && m.leaseExpires(q, x, returned) == "" {
		return
	}
	m.hold(q, x, "leased", int64(seconds)*1000)
}

// leaseExpires fails an attempt. But the last one of a pushed job that was not confirmed ends like a return without an error.
func (m *model) leaseExpires(q *modelQueue, x *modelMessage, returned bool) (code string) {
	if x.unconfirmed && q.isLast(x) {
		x.live.continues = true
		_, code = m.endAttempt(q, x, &fsmpb.MessageReturn{}, true)
	} else {
		r := &fsmpb.MessageReturn{Error: "lease_expired", DelayS: new(uint32)}
		if m.isolationEnd(q, x) != 0 {
			m.note("a third expired lease backs off", !q.isLast(x) && q.settings.RetryDelayS > 0)
			r.DelayS = nil
		}
		_, code = m.endAttempt(q, x, r, returned)
	}
	return code
}

func (q *modelQueue) isLast(x *modelMessage) bool {
	return q.settings.MaxAttempts > 0 && x.attempts >= q.settings.MaxAttempts
}

func (m *model) changeVisibility(by *modelCaller, q *modelQueue, changes []*fsmpb.VisibilityChange) *fsmpb.DeleteResult {
	all := &fsmpb.DeleteResult{}
	for i, c := range changes {
		m.warnings = nil
		m.writeOutput(q, c.Receipt, c.Output)
		x, code := m.received(q, c.Receipt)
		if x != nil && x.receivedMS == 0 {
			code = errcode.MessageNotLeased
		}
		if code == "" && c.Step != nil {
			if err := m.save(by, q, x, c, all); err != nil {
				all.Errors = append(all.Errors, err)
				continue
			}
		} else if code == "" && c.Try != nil {
			if err := m.beginTry(by, q, x, c); err != nil {
				all.Errors = append(all.Errors, err)
				continue
			}
		}
		if code == "" {
			m.advise(x.mustRollBack(), errcode.WarnJobStopped)
			if c.Progress != nil {
				x.output = *c.Progress
			}
			if x.unconfirmed = false; c.Renewal {
				m.renew(q, x, c.VisibilityTimeoutS)
			} else {
				m.lease(q, x, c.VisibilityTimeoutS, true)
			}
			if x.place == "leased" && q.hasInterrupted(x) {
				all.Interrupt = append(all.Interrupt, uint32(i))
			}
			if c.Step == nil && c.Try == nil {
				m.warnings = nil
			}
			m.pauseBy(q, x, c.Pause)
		} else if _, earlier := m.earlier(q, c.Receipt); x == nil && earlier != nil && c.Step == nil && c.Try == nil {
			code = ""
		}
		all.Errors = append(all.Errors, &fsmpb.Error{Code: code})
		if c.Step != nil || c.Try != nil || c.Pause != nil {
			for _, w := range m.takeWarnings() {
				w.Index, all.Warnings = uint32(i), append(all.Warnings, w)
			}
		}
	}
	return all
}

// renew leases a message until its old or its new deadline, whichever is later.
func (m *model) renew(q *modelQueue, x *modelMessage, seconds uint32) {
	ms := int64(seconds) * 1000
	if x.place == "leased" {
		ms = max(ms, x.atMS-m.now)
	}
	m.hold(q, x, "leased", ms)
}
