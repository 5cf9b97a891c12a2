package console

import (
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// forceWord is what the user types before an action that can cost money.
const forceWord = "force"

// IsRolledBack reports whether the job has sent its compensations.
func (m *message) IsRolledBack() bool {
	return m.Rollback.GetState() == fsmpb.RollbackState_ROLLED_BACK
}

func (m *message) isHeld() bool { return m.Rollback.GetState() == fsmpb.RollbackState_HELD }

func (m *message) isCommitting() bool { return m.Rollback.GetState() == fsmpb.RollbackState_COMMITTING }

// IsCommitUnknown reports whether the job has died during its commit.
func (m *message) IsCommitUnknown() bool {
	return m.isCommitting() && m.State == fsmpb.MessageState_DEAD
}

// MustRollBack reports whether the job is stopped before its commit, so that no retry continues it.
func (m *message) MustRollBack() bool { return m.isHeld() && m.Stop != nil && !m.IsFinished() }

func (m *message) commitName() string { return `"` + m.Rollback.GetCommit() + `"` }

// StillUndoes reports whether the job is a compensation that has not finished.
func (m *message) StillUndoes() bool { return m.Content.GetCompensates() != nil && !m.IsFinished() }

// isInDoubt reports whether a commit has stored the job as a dead compensation, so that its retry needs force.
func (m *message) isInDoubt() bool {
	isNewest := len(m.Failures) == 1 && m.Failures[0].Delivery == 0
	return m.StillUndoes() && m.State == fsmpb.MessageState_DEAD && isNewest
}

// needsForce reports whether the cluster refuses a plain cancel.
func (m *message) needsForce() bool {
	return m.isCommitting() || m.isHeld() && m.Rollback.Compensations > 0 || m.MustRollBack()
}

func (m *message) compensations() string { return count(m.Rollback.GetCompensations(), "compensation") }

// AboutRollback says whether the steps of the job can still be undone. It needs a Rollback.
func (m *message) AboutRollback() string {
	holds, commit := "It holds "+m.compensations(), m.commitName()
	switch {
	case m.IsRolledBack():
		return "It has sent " + m.compensations() + "."
	case m.Rollback.State == fsmpb.RollbackState_COMMITTED:
		return "It has committed with " + commit + ", so nothing rolls back."
	case m.IsFinished():
		return "It has ended without a rollback, and has dropped " + m.compensations() + "."
	case m.IsCommitUnknown():
		return holds + ". Retry to run " + commit + " again, or force a rollback if you are sure that it had no effect."
	case m.MustRollBack():
		return holds + "."
	case m.isHeld() && m.State == fsmpb.MessageState_DEAD:
		return holds + ". A retry continues the job, and a stop rolls it back."
	case m.isCommitting():
		return holds + ", but cannot roll back while its commit " + commit + " is under way."
	}
	return holds + " until its commit. A stop rolls it back."
}

// AboutCompensations says what has become of one, in the words before the name of a queue.
func (m *message) AboutCompensations(e *entry) string {
	switch {
	case e.Child != 0, m.IsRolledBack():
		return "sent to"
	case m.IsFinished() || m.Rollback.GetState() == fsmpb.RollbackState_COMMITTED:
		return "dropped and never sent to"
	}
	return "held back for"
}

// UndoneLink returns the address of the job whose step this compensation undoes.
func (m *message) UndoneLink() string {
	undone := m.Content.GetCompensates()
	return link("/queue/message", "name", undone.GetQueue(), "id", shortID(undone.GetJob()))
}

// UndoneValues returns what the job had saved for that step, or for the first children of that call.
func (m *message) UndoneValues() (all []pair) {
	undone := m.Content.GetCompensates()
	for i, saved := range first(maxUnfolded, undone.GetValues()) {
		one := pair{"Saved value", "None, but there may have been an effect"}
		if undone.IsCall {
			one.Name = fmt.Sprint("Saved value ", i+1, " of ", len(undone.Values))
		}
		if saved.Value != nil {
			one.Value = clip(300, *saved.Value)
		}
		all = append(all, one)
	}
	return all
}

// IsCompensation reports whether the entry is a job that a rollback sends.
func (e *entry) IsCompensation() bool { return e.Kind == fsmpb.StepKind_COMPENSATION }

// hasOptions reports whether a step or call has a compensation, or is the commit.
func (m *message) hasOptions(name string) bool {
	compensates := func(e *fsmpb.Step) bool { return e.Kind == fsmpb.StepKind_COMPENSATION && e.Name == name }
	return m.Rollback != nil && (m.Rollback.Commit == name || slices.ContainsFunc(m.Steps, compensates))
}

// isUnsettledDeath reports whether a failure has left its job dead instead of rolled back or done.
func isUnsettledDeath(failure string) bool {
	kind := reasonOf(failure).Kind
	return kind == "commit_unknown" || kind == fsm.NotCommitted || kind == fsm.RollbackBlocked
}

// undoing is what has become of the compensations that a job has sent.
type undoing struct {
	Outcomes   map[uint64]string // by their numbers
	Dead, Open int
}

func (m *message) undoing() undoing {
	p, all := m.Queue.page, undoing{Outcomes: map[uint64]string{}}
	for _, e := range m.Steps {
		if e.Kind != fsmpb.StepKind_COMPENSATION || e.Child == 0 {
			continue
		}
		var sent *message
		q, err := p.queueNamed(e.Queue)
		if err == nil {
			sent, err = q.message(shortID(e.Child))
		}
		if err == nil && sent == nil && q.Settings.GetDeadLetterQueue() != "" {
			sent, err = p.locate(e.Child)
		}
		switch {
		case err != nil || p.Lacks("receive", e.Queue) != "":
			all.Outcomes[e.Child] = "whose outcome you cannot see"
		case sent == nil:
			all.Outcomes[e.Child] = "which has ended and is not kept"
		case sent.State == fsmpb.MessageState_DEAD || sent.Source != "":
			all.Outcomes[e.Child], all.Dead = "which has died: "+clip(200, sent.Failure().Headline), all.Dead+1
		case sent.IsFinished():
			all.Outcomes[e.Child] = "which is " + sent.StateName()
		default:
			all.Outcomes[e.Child], all.Open = "which is still "+sent.StateName(), all.Open+1
		}
	}
	return all
}
