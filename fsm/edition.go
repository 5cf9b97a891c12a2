package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// The edition of a queue selects its rules. Edition 1 has those of version 0.6, on which programs
// rely. This file names each rule of edition 2, and no other code looks at the setting. A rule is
// read at each decision, so a change of the edition revisits nothing.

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

// isolatesEarly reports whether a job runs alone after two expired leases (isolation.go).
func (q *queue) isolatesEarly() bool { return q.hasEdition2() }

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
