package fsm

// These are the rules of interruptible queues.

// interrupts reports whether a stop needs no wait of a job. q is nil after a purge.
func (q *modelQueue) interrupts(x *modelMessage) bool {
	return q != nil && q.settings.Interruptible != 0 && !x.isSaga() && x.source == "" && !x.shielded
}

func (q *modelQueue) hasInterrupted(x *modelMessage) bool { return q.interrupts(x) && x.mustStop() }

// cancelsAtOnce reports whether a job neither runs, waits, cleans up nor is dead, so that a stop ends it.
func (q *modelQueue) cancelsAtOnce(x *modelMessage) bool {
	return q.interrupts(x) && x.isOpen() && x.place != "leased" && x.wait == nil && !x.has(stopEntry)
}

// stopReplaced stops a job for which a replacement waits.
func (m *model) stopReplaced(q *modelQueue, x *modelMessage) {
	if q.interrupts(x) && (x.place == "leased" || x.wait != nil) {
		m.note("a replacement interrupts a running job", x.place == "leased")
		m.note("a replacement stops a waiting job", x.wait != nil)
		m.stop(q, x, "replaced", "")
	}
}
