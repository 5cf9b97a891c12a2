package client

const (
	// maxStepsBytes limits the names, values and errors of the entries of a job, without its signals.
	maxStepsBytes = 1 << 20

	// A dead letter has more room, so that its handler can clean up after a job that had none left.
	maxDeadLetterSteps      = MaxSteps + 100
	maxDeadLetterStepsBytes = maxStepsBytes + 256<<10
)

// The remedies that errors about the limits name.
const (
	adviceForChildren = "Give each child several items, let children make calls in turn, or use a set"
	adviceForBytes    = "Store large values elsewhere, and save their addresses"
)

// checkRoom ends the run unless the cluster can store more entries. The caller holds the mutex.
func (f *flow) checkRoom(kind StepKind, name string, entries int) error {
	switch {
	case entries == 0: // a former dead letter can be above the limits
	case f.entries+entries > f.maxEntries:
		advice := "Continue a long loop with a restart (Delivery.Restart)"
		if kind == KindCall {
			advice += ". The children of all calls count. " + adviceForChildren
		}
		return f.end(invalidStep("with %s %q, the job would have %d entries, and the limit is %d. %s",
			nounOf(kind), name, f.entries+entries, f.maxEntries, advice))
	case f.bytes+len(name) > f.maxBytes:
		return f.end(invalidStep("%s %q has no room, because the entries of the job have %d of %d bytes. %s",
			nounOf(kind), name, f.bytes, f.maxBytes, adviceForBytes))
	}
	return nil
}

// tooManyChildren returns the error of a call above MaxChildren. The caller holds the mutex.
func (f *flow) tooManyChildren(name string, children int) error {
	const mistake = "call %q has %d children, and the limit is %d. "
	calls := (children + MaxChildren - 1) / MaxChildren
	if sum := f.entries + calls + children; sum > f.maxEntries {
		return invalidStep(mistake+"With several calls, the job would have %d entries, and that limit is %d. %s",
			name, children, MaxChildren, sum, f.maxEntries, adviceForChildren)
	}
	return invalidStep(mistake+"Split it into several calls", name, children, MaxChildren)
}
