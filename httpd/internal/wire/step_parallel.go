package wire

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// parallelEntries says for each entry of a job whether a replay must reach it besides the newest one.
// A replay that reaches the newest entry has passed the earlier steps of that branch, but not those
// of other branches. So it must also ask for each step or call that ran beside another one.
//
// Unchanged code can skip such an entry in two ways, and the entry then does not count. A later
// failure, timeout or stop can cancel the other branches, sooner in a replay than at first. And
// after the retry of an earlier entry, the handler can take another path.
func parallelEntries(all []*fsmpb.Step) []bool {
	isParallel, overtaken := make([]bool, len(all)), overtakenSteps(all)
	var voidedMs int64
	var repeatedAfter int
	for i, e := range all {
		isOnPath := e.VoidMs == 0 && e.AtMs > voidedMs && i >= repeatedAfter
		isParallel[i] = isOnPath && (e.Parallel || isOption(e) && overtaken[e.Name])
		voidedMs, repeatedAfter = max(voidedMs, e.VoidMs), max(repeatedAfter, int(e.RepeatedAfter))
		if e.VoidMs == 0 && (e.Error != "" || e.Kind == fsmpb.StepKind_TIMEOUT || e.Kind == fsmpb.StepKind_STOP) {
			clear(isParallel[:i+1])
		}
	}
	return isParallel
}

// overtakenSteps returns the steps that have stored their options and have no outcome, although a
// later step or call has an entry.
func overtakenSteps(all []*fsmpb.Step) map[string]bool {
	unfinished, newest := map[string]bool{}, ""
	for _, e := range all {
		if isOption(e) {
			unfinished[e.Name], newest = true, e.Name
		} else if e.Kind == fsmpb.StepKind_STEP || e.Kind == fsmpb.StepKind_CALL {
			delete(unfinished, e.Name)
			newest = e.Name
		}
	}
	delete(unfinished, newest)
	return unfinished
}

func isOption(e *fsmpb.Step) bool {
	return e.Kind == fsmpb.StepKind_COMPENSATION || e.Kind == fsmpb.StepKind_COMMIT
}

// awaitedSignal returns the signal that a wait has got last, or nil. Until a replay has got this
// signal, too, it must not wait for another one. A newer record ends that unless a rollback is at
// stake, because a skipped wait and a later one look the same as a new step and a renamed wait.
func awaitedSignal(all []*fsmpb.Step) (awaited *fsmpb.Step) {
	var newest uint32 // the entries that the job had with its newest other record
	for i, e := range all {
		switch {
		case e.VoidMs != 0 || e.Kind == fsmpb.StepKind_SLEEP || e.Kind == fsmpb.StepKind_CHILD:
		case e.Kind != fsmpb.StepKind_SIGNAL:
			newest = max(newest, uint32(i+1), e.RepeatedAfter+1)
		case e.ReadAfter > awaited.GetReadAfter():
			awaited = e
		}
	}
	if awaited == nil || awaited.ReadAfter < newest && !preventsRollback(all, awaited) {
		return nil
	}
	return awaited
}

// preventsRollback reports whether a job would undo the steps before a signal if it waited for that signal again, in vain.
// That ends with a commit, and with a retry, timeout or stop, after which the handler can take another path.
func preventsRollback(all []*fsmpb.Step, signal *fsmpb.Step) (canUndo bool) {
	for i, e := range all {
		isOlder, hasTurned := i < int(signal.ReadAfter), e.Kind == fsmpb.StepKind_TIMEOUT || e.Kind == fsmpb.StepKind_STOP
		if e.VoidMs > signal.AtMs || e.VoidMs == 0 && (e.Kind == fsmpb.StepKind_COMMIT || hasTurned && !isOlder) {
			return false
		}
		canUndo = canUndo || isOlder && e.Kind == fsmpb.StepKind_COMPENSATION
	}
	return canUndo
}
