package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// saga says whether the steps of a job can still be undone. A compensation is an ordinary job that
// is held back as an entry of its sender, so a rollback needs no worker and replays nothing.
//
//	         hold           beginCommit              commit
//	noSaga --------> held ---------------> committing ------> committed
//	                  |  <---------------
//	         rollBack |     abortCommit
//	                  v
//	              rolledBack
//
// A restart after the commit leads back to noSaga.
type saga struct {
	phase         fsmpb.RollbackState
	compensations uint16
	byFailure     bool   // the job has a stop because of an uncaught failure
	catchesStop   bool   // it holds nothing to undo, so its handler gets a stop
	commitName    string // of the step or call, while it commits and afterwards
}

const (
	noSaga         = fsmpb.RollbackState_NO_SAGA
	sagaHeld       = fsmpb.RollbackState_HELD
	sagaCommitting = fsmpb.RollbackState_COMMITTING
	sagaCommitted  = fsmpb.RollbackState_COMMITTED
	sagaRolledBack = fsmpb.RollbackState_ROLLED_BACK
)

func (g *saga) hold() {
	g.phase, g.compensations, g.catchesStop = sagaHeld, g.compensations+1, false
}

func (g *saga) beginCommit(name string) {
	g.phase, g.commitName, g.catchesStop = sagaCommitting, name, false
}

// abortCommit notes that no try of the commit had an effect.
func (g *saga) abortCommit() { g.phase, g.commitName = sagaHeld, "" }

func (g *saga) commit() { g.phase, g.compensations = sagaCommitted, 0 }

func (g *saga) rollBack() { g.phase = sagaRolledBack }

func (g *saga) isSaga() bool { return g.phase != noSaga }

// isUnsettled reports whether the end of a job would lose a compensation, or hide an open commit.
func (g *saga) isUnsettled() bool {
	return g.phase == sagaCommitting || g.phase == sagaHeld && g.compensations > 0
}

func (g *saga) commitsWith(name string) bool {
	return g.phase == sagaCommitting && g.commitName == name
}

// mustRollBack reports whether a job rolls back as soon as no run or child is under way.
func (w *workflow) mustRollBack() bool {
	return w.phase == sagaHeld && w.stop != noStop && !w.catchesStop
}

// shownRollback returns what a peek shows, or nil.
func (g *saga) shownRollback() *fsmpb.Rollback {
	if !g.isSaga() {
		return nil
	}
	return &fsmpb.Rollback{State: g.phase, Compensations: uint32(g.compensations), Commit: g.commitName}
}
