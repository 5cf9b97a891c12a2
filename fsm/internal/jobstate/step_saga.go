package jobstate

import (
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Saga says whether the steps of a job can still be undone. A compensation is an ordinary job that
// is held back as an entry of its sender, so a rollback needs no worker and replays nothing.
//
//	         Hold           BeginCommit              Commit
//	noSaga --------> held ---------------> committing ------> committed
//	                  |  <---------------
//	         RollBack |     AbortCommit
//	                  v
//	              rolledBack
//
// A restart after the commit leads back to noSaga.
type Saga struct {
	Phase         fsmpb.RollbackState
	Compensations uint16
	ByFailure     bool   // the job has a stop because of an uncaught failure
	CatchesStop   bool   // it holds nothing to undo, so its handler gets a stop
	CommitName    string // of the step or call, while it commits and afterwards
}

const (
	noSaga         = fsmpb.RollbackState_NO_SAGA
	SagaHeld       = fsmpb.RollbackState_HELD
	SagaCommitting = fsmpb.RollbackState_COMMITTING
	SagaCommitted  = fsmpb.RollbackState_COMMITTED
	SagaRolledBack = fsmpb.RollbackState_ROLLED_BACK
)

// Hold counts another saved compensation.
func (g *Saga) Hold() {
	g.Phase, g.Compensations, g.CatchesStop = SagaHeld, g.Compensations+1, false
}

// BeginCommit notes that a try of the commit step with this name begins.
func (g *Saga) BeginCommit(name string) {
	g.Phase, g.CommitName, g.CatchesStop = SagaCommitting, name, false
}

// AbortCommit notes that no try of the commit had an effect.
func (g *Saga) AbortCommit() { g.Phase, g.CommitName = SagaHeld, "" }

// Commit notes that the commit step has succeeded, so no compensation is needed.
func (g *Saga) Commit() { g.Phase, g.Compensations = SagaCommitted, 0 }

// RollBack notes that the compensations have been sent.
func (g *Saga) RollBack() { g.Phase = SagaRolledBack }

// IsSaga reports whether a job has saved a compensation or begun a commit.
func (g *Saga) IsSaga() bool { return g.Phase != noSaga }

// IsUnsettled reports whether the end of a job would lose a compensation, or hide an open commit.
func (g *Saga) IsUnsettled() bool {
	return g.Phase == SagaCommitting || g.Phase == SagaHeld && g.Compensations > 0
}

// CommitsWith reports whether the commit step with this name is under way.
func (g *Saga) CommitsWith(name string) bool {
	return g.Phase == SagaCommitting && g.CommitName == name
}

// MustRollBack reports whether a job rolls back as soon as no run or child is under way.
func (w *Workflow) MustRollBack() bool {
	return w.Phase == SagaHeld && w.Stop != NoStop && !w.CatchesStop
}

// ShownRollback returns what a peek shows, or nil.
func (g *Saga) ShownRollback() *fsmpb.Rollback {
	if !g.IsSaga() {
		return nil
	}
	return &fsmpb.Rollback{State: g.Phase, Compensations: uint32(g.Compensations), Commit: g.CommitName}
}

// commitUnknown begins the reason of each death during a commit.
const commitUnknown = "commit_unknown: "

// UnknownCommit returns the reason for a death during the commit. It is stored with the job, so it
// must be the same in every version.
func (g *Saga) UnknownCommit(reason string) string {
	advice := `" may have taken effect. Retry the job, or make sure that it has not and stop the job with force. `
	return codec.Shorten(commitUnknown+`"`+g.CommitName+advice+reason, limits.MaxErrorBytes)
}

// StopByFailure turns the uncaught failure of a job with compensations into a stop. After a technical
// failure, the job is dead with its compensations instead.
func (m *Message) StopByFailure(r *fsmpb.MessageReturn) {
	if r.RollBack && !r.Technical && m.Phase == SagaHeld && m.Compensations > 0 && m.Stop == NoStop {
		reason, _, _ := strings.Cut(r.Error, "\n")
		m.RequestStop(StopText(codec.Shorten(reason, limits.MaxStopReasonBytes), m.Worker))
		m.ByFailure = true
	}
}

// CannotFinish reports whether the worker of a job must neither acknowledge nor restart it.
func (w *Workflow) CannotFinish() bool { return w.IsUnsettled() || w.MustRollBack() }

// AwaitsDecision reports whether a job was stored as dead, for an operator to decide. No other one is dead before its first delivery.
func (m *Message) AwaitsDecision() bool { return m.State == Dead && m.Deliveries == 0 }
