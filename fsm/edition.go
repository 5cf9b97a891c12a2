package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// From safeRulesLevel, every queue has edition 2 (upgrade.go). Until the level has risen, members of 0.7 apply
// the same log, and for them a queue can have edition 1. So both sets of rules stay until MinLevel is safeRulesLevel.
// This file names each rule of edition 2. A rule is read at each decision, so the raise revisits nothing.

// EditionOf returns the edition of a queue, from 1 on.
func EditionOf(settings *fsmpb.QueueSettings) uint32 { return max(1, settings.GetEdition()) }

// IsWorkflow reports whether a queue follows the rules of workflow.go.
func IsWorkflow(settings *fsmpb.QueueSettings) bool {
	return settings.GetWorkflow() != 0 || EditionOf(settings) >= 2
}

func (q *queue) hasEdition2() bool { return EditionOf(q.rec.Settings) >= 2 }

// holdsTechnicalFailures reports whether only a decision or a deadline rolls a job back. After any
// other failure, the job is dead with its compensations (step_rollback.go).
func (q *queue) holdsTechnicalFailures() bool { return q.hasEdition2() }

// isolatesEarly reports whether a delivered job runs alone after two expired leases (isolation.go). Plain consumers
// cannot run a job alone, and expect it back as soon as its lease expires.
func (s *state) isolatesEarly(q *queue, m *message) bool {
	if s.hasLevel(safeRulesLevel) {
		return m.counted
	}
	return q.hasEdition2()
}

// outlastsRetention reports whether a leased job expires only when its lease ends, because it may still save a step
// (retention.go). Plain consumers expect the message to be gone, so that the next one of its group is delivered.
func (s *state) outlastsRetention(q *queue, m *message) bool {
	if s.hasLevel(safeRulesLevel) {
		return m.counted
	}
	return q.isWorkflow()
}

// letsSchedulesRetry reports whether a schedule ends the back-off of the job that blocks it
// (schedule_retry.go).
func (q *queue) letsSchedulesRetry() bool { return q.hasEdition2() }

// stopsPromptly reports whether a stop ends the children that would only delay the rollback
// (step_stop_prompt.go).
func (q *queue) stopsPromptly() bool { return q.hasEdition2() }

// reservesKeys reports whether the key of a job stays in use until its work is done or undone
// (key_reservation.go).
func (q *queue) reservesKeys() bool { return q.hasEdition2() }

// sparesCompensations reports whether a bulk delete needs force for a compensation that has not
// finished (task.go). A refund has the group of its order, so the same filter finds both.
func (q *queue) sparesCompensations() bool { return q.hasEdition2() }

// informsCompensations reports whether a compensation gets the saved values of its step and the
// reason of the rollback (step_rollback.go). q is the queue of the job that rolls back. The
// compensation can go to another team, which then reads the values and has them in its quota.
func (q *queue) informsCompensations() bool { return q.hasEdition2() }

// keepsFailedCleanUps reports whether the end of a parent leaves a child dead whose own clean-up has
// failed. q is the queue of the parent, and can be nil.
func (q *queue) keepsFailedCleanUps() bool { return q != nil && q.hasEdition2() }

// defersStopsAfterDecline reports whether a job without compensations gets a stop at its current or
// next wait after a declined commit. Otherwise, the stop cancels the job, and no further step runs.
func (q *queue) defersStopsAfterDecline() bool { return q.hasEdition2() }
