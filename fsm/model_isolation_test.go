package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// These are rules for leases, schedules, stops and children. Those for keys are in
// model_reservations_test.go.

func (m *model) hasQueueOfJobs(name string) bool {
	return m.queues[name] != nil && !m.queues[name].storesNothing()
}

// giveSafeRules runs after each change of the settings.
func (m *model) giveSafeRules(q *modelQueue) {
	if q.settings.Topic+q.settings.Limiter == 0 {
		q.settings.Edition = 2
	}
}

// isolationEnd returns until when a delivered job runs alone. It returns 0 unless the two attempts
// before this one have lost their leases, or one has and a step has one try left.
func (m *model) isolationEnd(q *modelQueue, x *modelMessage) int64 {
	var inARow []*fsmpb.Failure
	for _, f := range x.failures {
		switch {
		case f.Delivery == x.deliveries:
		case f.Error == "lease_expired":
			inARow = append(inARow, f)
		default:
			inARow = nil
		}
	}
	isLastTry := slices.ContainsFunc(x.tries, func(t *fsmpb.Try) bool { return t.Error == "" && t.Attempts-t.Count == 1 })
	needed := map[bool]int{false: 2, true: 1}[isLastTry]
	if len(inARow) < needed || int(x.attempts) <= needed {
		return 0
	}
	if !x.counted {
		m.note("a plain consumer is not isolated", true)
		return 0
	}
	last := inARow[len(inARow)-1]
	return max(last.FailedMs, last.UntilMs) + 60_000 + int64(jobstate.HashOfAttempt(x.number, last.Delivery)%540_000)
}

func (m *model) isIsolated(q *modelQueue, x *modelMessage) bool {
	end := m.isolationEnd(q, x)
	m.note("a job runs alone after two expired leases", m.now < end)
	m.note("a job runs normally after its isolation", end != 0 && m.now >= end)
	return m.now < end
}

// ownDelay returns the delay of a return in ms. A worker without time for a lone job cannot put it
// off beyond its isolation.
func (m *model) ownDelay(q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) int64 {
	asked, end := int64(r.GetDelayS())*1000, m.isolationEnd(q, x)
	wasAlone := x.receivedMS < end && !q.isLast(x)
	if r.NotBegun && wasAlone && m.now+asked > end {
		m.note("a delay ends with the isolation", asked > 0)
		return max(0, end-m.now)
	}
	return asked
}

// endBackOff lets the run of a schedule retry the job that blocks it.
func (m *model) endBackOff(q *modelQueue, x *modelMessage, isPlanned bool) {
	backsOff := slices.ContainsFunc(x.failures, func(f *fsmpb.Failure) bool {
		return f.Delivery == x.deliveries && f.BacksOff && f.UntilMs == x.atMS
	})
	switch {
	case x.place != "delayed":
	case !backsOff || x.wait != nil:
		m.note("a schedule leaves a worker's own delay", x.deliveries > 0)
	case isPlanned && x.hasSteps():
		m.note("a planned run leaves a job with steps", true)
	case isPlanned && m.now-x.failures[len(x.failures)-1].FailedMs < int64(q.settings.RetryDelayS)*1000:
		m.note("a planned run comes before retry_delay", true)
	default:
		m.note("a planned run ends a back-off", isPlanned)
		m.note("a manual run ends the back-off of a job with steps", x.hasSteps())
		x.readyMS = m.now
		m.put(q, x, "ready", 0)
	}
}

// stopsPromptly reports whether the stop of a job acts on its call like a timeout.
func (m *model) stopsPromptly(q *modelQueue, x *modelMessage) bool {
	isCompensated := x.newest(compensationEntry, x.wait.name) != nil
	return x.wait.stoppable && x.mustStop() && (x.givenUp || isCompensated && x.mustRollBack())
}

// withdrawCommit lets a stop void a commit call that no worker has seen, and cancel its children.
func (m *model) withdrawCommit(q *modelQueue, x *modelMessage) {
	if x.open == 0 || !x.wait.stoppable || !x.commits() || x.commit().Name != x.wait.name {
		return
	}
	call := x.lastNamed(x.wait.name)
	for _, number := range call.Children {
		if _, child := m.locate(number); child == nil || child.deliveries > 0 || !child.isAwaited() {
			m.note("a stop leaves a commit whose child was delivered", child != nil)
			return
		}
	}
	if call.RepeatedAfter != 0 {
		m.note("a stop leaves a repeated commit", true)
		return
	}
	m.note("a stop withdraws a commit", true)
	for _, number := range call.Children {
		in, child := m.locate(number)
		m.moved += m.moveCost(child)
		m.finish(in, child, "cancelled", "")
	}
	m.withdrawn += len(call.Children)
	m.declineCommit(x)
}

// hasFailedCleanUp reports whether a child has died after its stop, and stays for a retry.
func (m *model) hasFailedCleanUp(x *modelMessage) bool {
	cleansUp := x.has(stopEntry) && !x.isSaga() && x.source == ""
	return x.place == "dead" && cleansUp && m.hasQueueOfJobs(x.parent.queue)
}
