package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// modelFlow is what a job has for durable steps. It looks at its entries each time.
type modelFlow struct {
	entries   []*fsmpb.Step
	delivered int           // entries that its latest delivery had
	held      []*fsmpb.Step // signals that wait behind its stop
	late      int           // the last of them, which came after the stop
	withheld  []*fsmpb.Step // held at its latest delivery
	progress  uint32        // the delivery in which it last saved a step or began a wait; 0: it never has
	cause     *fsmpb.Step   // of its death, if a retry can void it
	wait      *modelWait    // nil: it does not wait
	parent    *modelParent
	cleanedUp bool // its latest delivery was that of a dead letter
	began     bool // it has saved a step, has waited, or was postponed as a workflow
	open      int  // children that have not reported

	ties      map[uint64]*modelTie // by the number of the child
	tries     []*fsmpb.Try
	counted   bool // its latest worker counts tries
	resumes   bool // no rate applies to it
	overdue   bool // its retention has ended during its lease
	handled   bool // it has saved a step or has waited in this dead-letter queue
	postponed int  // calls in a row that had no room

	stop     *modelStop // nil: none
	givenUp  bool       // by its parent, so it gets no retry
	shielded bool       // it works for a saga, and nobody has stopped it directly
	restarts uint32

	committed, rolledBack bool
	isUndone              bool          // it has rolled back at a level at which its children learn that
	needsForce            bool          // it is a compensation that a commit has kept, and nobody has returned it
	catchesStop           bool          // its commit was declined, and it has nothing to undo
	hasFailed             bool          // an uncaught failure has stopped it
	read                  []*fsmpb.Step // some run has read the sends among these records

	firstSource string   // in a chain of dead-letter queues
	voidIn      []string // the sources that are closed to its latest worker
}

type modelWait struct {
	kind     fsmpb.StepKind // SLEEP, SIGNAL or CALL
	name     string
	endless  bool
	beganMS  int64
	replayMS uint32

	others              []string // more names of signals
	deadlineMS          int64    // of a call; 0: none, or it has passed
	stoppable, timedOut bool
}

const dayMS = 86_400_000

const (
	stepEntry, sleepEntry     = fsmpb.StepKind_STEP, fsmpb.StepKind_SLEEP
	signalEntry, timeoutEntry = fsmpb.StepKind_SIGNAL, fsmpb.StepKind_TIMEOUT
	callEntry, childEntry     = fsmpb.StepKind_CALL, fsmpb.StepKind_CHILD
	stopEntry                 = fsmpb.StepKind_STOP
)

// The codes of several errors, as clients see them.
const invalidStep, jobWaits = "invalid_step", "job_waits"

func (x *modelMessage) hasSteps() bool { return x.began || len(x.entries) > 0 }

func (x *modelMessage) isReplaced() bool { return x.replacedBy != 0 && !x.hasSteps() }

func (x *modelMessage) isEndless() bool { return x.wait != nil && x.wait.endless }

func recordBytes(e *fsmpb.Step) int {
	return len(e.Name+e.Value+e.Error+e.Meta+e.GetLateValue()+strings.Join(e.OtherNames, "")) + len(e.Job)
}

// used returns the number and the size of a job's signals, or of its other entries.
func (x *modelMessage) used(signals bool) (entries, bytes int) {
	for _, e := range x.entries {
		if (e.Kind == signalEntry) == signals {
			entries, bytes = entries+1, bytes+recordBytes(e)
		}
	}
	return entries, bytes
}

// weight returns what a job counts for the limits of receives, moves and tasks.
func (x *modelMessage) weight() int {
	n := len(x.content)
	for _, e := range x.entries {
		n += recordBytes(e) + 256
	}
	for _, t := range x.tries {
		n += len(t.Name+t.Error) + 48
	}
	return n
}

func (m *model) hasRoom(x *modelMessage, entries, bytes int) bool {
	n, size := x.used(false)
	most, mostBytes := m.limitsOf(x)
	return n+entries <= most && size+bytes <= mostBytes
}

func (m *model) limitsOf(x *modelMessage) (entries, bytes int) {
	if x.source != "" {
		return m.budget.steps * 11 / 10, m.budget.stepsBytes * 5 / 4
	}
	return m.budget.steps, m.budget.stepsBytes
}

// stamped gives a new record its time, and that of a dead letter also its queue.
func (m *model) stamped(x *modelMessage, e *fsmpb.Step) *fsmpb.Step {
	if q, _ := m.locate(x.number); x.source != "" {
		e.SavedIn = cmp.Or(e.SavedIn, m.nameOf(q))
	}
	if q, _ := m.locate(x.number); e.Kind != signalEntry && e.Kind != stopEntry {
		e.VoidIn = x.voidIn
		m.hideInSource(e, m.nameOf(q))
	}
	e.AtMs = m.now
	return e
}

func (m *model) addEntry(x *modelMessage, e *fsmpb.Step) {
	if e.Kind == stepEntry || e.Kind == callEntry {
		x.cause = nil
	}
	x.kept = x.kept || wasSent(e)
	e = m.stamped(x, e)
	e.ReadAfter = 0
	x.entries = append(x.entries, e)
	if e.Kind == signalEntry && x.stop != nil && (x.wait == nil || x.wait.kind != signalEntry) {
		x.held = append(x.held, e)
		x.late++
	}
}

// dropEntries leaves the entries of a job that is gone to the next full second, if they are many.
func (m *model) dropEntries(q *modelQueue, x *modelMessage) {
	if len(x.entries) > m.budget.stepsAtOnce {
		q.remains, m.remains[x.number] = append(q.remains, x), len(x.entries)
		m.due[store.Due{At: m.now - m.now%1000 + 1000, Kind: store.DueRemains, Owner: x.number}] = true
	}
}

// remainsDue deletes the entries that a job has left. Ten of them count as a timer, also after a purge.
func (m *model) remainsDue(number uint64) int {
	for _, q := range m.queues {
		q.remains = slices.DeleteFunc(q.remains, func(x *modelMessage) bool { return x.number == number })
	}
	return m.remains[number] / 10
}

// mustRead reports whether the state machine has to search the entries of a job for a return.
func (m *model) mustRead(x *modelMessage, r *fsmpb.MessageReturn, byID bool) bool {
	switch {
	case byID:
		return x.cause != nil || x.began && x.hasDied()
	case x.receivedMS == 0:
		return false
	case r.Restart != nil:
		return true
	case r.Wait.GetKind() == callEntry:
		return r.Wait.Stoppable || x.lastNamed(r.Wait.Name) != nil
	case r.Wait.GetKind() == signalEntry:
		return len(x.unseen()) > 0
	case r.Stopped:
		return x.late > 0
	}
	return r.FailedStep != "" || r.Unread != nil && x.hasSends()
}

// lastNamed returns the newest step or call with a name, or nil.
func (x *modelMessage) lastNamed(name string) (last *fsmpb.Step) {
	for _, e := range x.entries {
		if e.Name == name && (e.Kind == stepEntry || e.Kind == callEntry) {
			last = e
		}
	}
	return last
}

// save appends a step and sends its jobs, once.
func (m *model) save(by *modelCaller, q *modelQueue, x *modelMessage, c *fsmpb.VisibilityChange, result *fsmpb.DeleteResult) *fsmpb.Error {
	step := c.Step
	switch known := x.lastNamed(step.Name); {
	case step.Name == "", step.Error != "" && len(c.Send) > 0:
		return &fsmpb.Error{Code: errcode.Invalid}
	case known.GetKind() == callEntry:
		return &fsmpb.Error{Code: invalidStep}
	case known != nil && counts(known):
		m.note("a repeated save sends nothing", len(c.Send) > 0)
		return nil
	case x.commits() && x.commit().Name == step.Name && step.Error != "" && !step.NoEffect:
		m.note("the failure of a commit cannot be saved", true)
		return &fsmpb.Error{Code: invalidStep}
	case !m.hasRoom(x, 1, len(step.Name+step.Value+step.Error+step.Meta)):
		return &fsmpb.Error{Code: invalidStep}
	}
	jobs := proto.CloneOf(c).Send
	m.continueSender(q, x, jobs, false)
	sent, err := m.sendInRun(by, q, x, jobs, x.entries)
	if err != nil {
		return err
	}
	result.Sent = sent
	x.voidIn = m.closedSources(by, fsmpb.Verb_RECEIVE, x)
	m.mayStall(q)
	m.addEntry(x, &fsmpb.Step{
		Name: step.Name, Value: step.Value, Error: step.Error, By: x.worker, Sent: uint32(len(sent)),
		Technical: step.Technical && step.Error != "", ReplayMs: min(step.ReplayMs, dayMS), Parallel: step.Parallel, Meta: step.Meta,
	})
	x.dropTries(step.Name)
	m.stepEnds(x, step)
	m.advances(q, x)
	x.attempts = 1
	return nil
}

// beginWait ends a run with a wait, or changes nothing.
func (m *model) beginWait(by *modelCaller, q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) *fsmpb.Error {
	w, hasDelay := &modelWait{kind: r.Wait.Kind, name: r.Wait.Name, endless: r.DelayS == nil, beganMS: m.now}, r.DelayS != nil
	w.others, w.stoppable, w.replayMS = r.Wait.OtherNames, r.Wait.Stoppable, min(r.Wait.ReplayMs, dayMS)
	if w.kind == callEntry && r.Wait.HasTimeout && r.GetDelayS() > 0 {
		w.endless, w.deadlineMS, hasDelay = true, m.now+int64(*r.DelayS)*1000, false
	}
	isValid := map[fsmpb.StepKind]bool{sleepEntry: hasDelay, signalEntry: true, callEntry: !hasDelay}[w.kind]
	if !isValid || (w.kind == callEntry) != (len(r.Wait.Children) > 0) || w.isFor("") ||
		len(w.others) > 0 && w.kind != signalEntry || w.stoppable && !x.counted ||
		by == nil || r.Error != "" || r.Dead || r.Queue != "" {
		return &fsmpb.Error{Code: errcode.Invalid}
	}
	x.voidIn = m.closedSources(by, fsmpb.Verb_RECEIVE, x)
	options, err := m.optionRecords(by, q, x, r.Wait)
	switch {
	case x.mustRollBack():
		m.rollBack(q, x)
		return nil
	case err.GetCode() == errcode.JobStopped:
		m.endStopped(q, x)
		return nil
	case err.GetCode() == errcode.QueueFull && r.Wait.Postpone:
		m.postpone(q, x, r.Wait.Rollback.OnRollback.Queue)
		return nil
	case err != nil:
		return err
	case x.swallowsStop(r.Wait):
		m.kill(q, x, fmt.Sprintf(stopSwallowedError, w.name))
		return nil
	}
	w.stoppable = w.stoppable && !m.cleansUpWith(x, r.Wait)
	before := slices.Clone(x.entries)
	stops := w.stoppable && x.mustStop()
	hasCome := slices.ContainsFunc(x.unseen(), func(e *fsmpb.Step) bool {
		return w.endsWith(e) && !(stops && slices.Contains(x.held, e))
	})
	m.note("a stop wins against a later signal", stops && !hasCome && slices.ContainsFunc(x.held, w.endsWith))
	m.note("a new signal wins against a stop", hasCome && stops)
	if w.kind == callEntry && !stops {
		err := m.call(by, q, x, r.Wait)
		if err.GetCode() == errcode.QueueFull && r.Wait.Postpone {
			m.postpone(q, x, r.Wait.Queue)
			return nil
		}
		if err != nil {
			return err
		}
		hasCome = x.open == 0
	} else if hasDelay && !hasCome && !stops && !m.hasRoom(x, 1, len(w.name)) {
		return &fsmpb.Error{Code: invalidStep}
	}
	if r.Wait.Progress != nil || x.postponed > 0 {
		x.output = r.Wait.GetProgress()
	}
	if at := int(r.Wait.Read); at > 0 && at <= len(before) && before[at-1].Kind == signalEntry && before[at-1].ReadAfter == 0 {
		before[at-1].ReadAfter = uint32(len(before))
	}
	m.saveOptions(q, x, options, before, x.tries)
	m.reviewCommit(x)
	if w.kind == signalEntry && w.isFor(SentSignal) {
		x.readsUpTo(nil)
	}
	m.endRun(q, x)
	if w.kind == signalEntry && !stops {
		x.held, x.late = nil, 0
	}
	switch x.wait = w; {
	case hasCome:
		m.wakeJob(q, x, m.now)
	case stops:
		m.wakeStopped(q, x, w.kind, w.name)
	case w.deadlineMS != 0:
		m.hold(q, x, "delayed", w.deadlineMS-m.now)
	case w.endless:
		m.hold(q, x, "delayed", jobstate.UntilLeaseEnds)
	case *r.DelayS == 0:
		m.timeOut(x)
		m.wakeJob(q, x, m.now)
	default:
		m.hold(q, x, "delayed", int64(*r.DelayS)*1000)
	}
	steps := int64(x.weight() - len(x.content))
	if from := uint64(max(2, m.openBytes(q)/(5*(steps+256)))); q.waiting() >= from && m.mayHold(q, from) {
		q.holdsFrom = from
	}
	return nil
}

// endRun ends a delivery with a wait or a restart.
func (m *model) endRun(q *modelQueue, x *modelMessage) {
	x.live.continues = true
	x.recordFailure(m.now, "")
	m.advances(q, x)
	x.attempts, x.firstMS, x.receivedMS, x.postponed, x.unconfirmed = 0, 0, 0, 0, false
}

// wakeJob makes a job ready whose wait has ended at some time.
func (m *model) wakeJob(q *modelQueue, x *modelMessage, at int64) {
	x.wait, x.readyMS, x.resumes = nil, at, m.resumesFirst(q)
	m.put(q, x, "ready", 0)
}

func (m *model) timeOut(x *modelMessage) {
	kind := map[fsmpb.StepKind]fsmpb.StepKind{sleepEntry: sleepEntry, signalEntry: timeoutEntry}[x.wait.kind]
	m.addEndOfWait(x, &fsmpb.Step{Kind: kind, Name: x.wait.name, BeganMs: x.wait.beganMS})
	x.wait = nil
}

// waitDue returns how many children count for the budget of timers.
func (m *model) waitDue(q *modelQueue, x *modelMessage) (children int) {
	switch {
	case x.wait.deadlineMS != 0, x.wait.kind == callEntry && x.wait.stoppable && x.mustStop():
		m.interruptCall(q, x)
		return len(x.ties) + m.withdrawn
	case x.wait.endless:
		m.hold(q, x, "delayed", jobstate.UntilLeaseEnds)
	default:
		m.timeOut(x)
		m.wakeJob(q, x, x.atMS)
	}
	return 0
}

// mayReturn returns an error code if steps keep an operator from returning a job.
func (m *model) mayReturn(x *modelMessage, r *fsmpb.MessageReturn, died, moves bool) string {
	switch {
	case x.wait != nil && x.wait.kind == callEntry:
		return jobWaits
	case x.isEndless() && !died && r.Queue == "" && !m.hasRoom(x, 1, len(x.wait.name)):
		return invalidStep
	case !died:
		return m.cannotRetryChild(x, r, moves)
	}
	return ""
}

// returnFlow is the part of a return by ID for steps. It returns the delay of the job in ms.
func (m *model) returnFlow(q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn, died bool) int64 {
	switch {
	case died:
		x.wait = nil
	case x.wait == nil:
		m.voidCause(x)
	case r.Queue != "":
		return max(1, x.atMS-m.now)
	case r.GetDelayS() == 0:
		m.timeOut(x)
		x.resumes = m.resumesFirst(q)
	default:
		x.wait.endless = false
	}
	return int64(r.GetDelayS()) * 1000
}

// blame finds the newest failure with a name, unless a step or a call has come after it. Failed steps may follow a
// failed step. A signal is found by its position, counted from 1.
func (x *modelMessage) blame(name string, signal uint32) {
	var cause *fsmpb.Step
	for i, e := range x.entries {
		switch {
		case !counts(e):
		case signal != 0:
			if uint32(i+1) == signal && e.Kind == signalEntry && e.Name == name {
				cause = e
			}
		case e.Name != name && i < int(x.lastNamed(name).GetRepeatedAfter()): // the call came later
		case e.Name == name && (e.Kind == timeoutEntry || e.Kind == stepEntry && e.Error != ""):
			cause = e
		case e.Name == name && e.Kind == childEntry && e.Error != "" && counts(x.lastNamed(name)):
			cause = x.lastNamed(name)
		case e.Kind == stepEntry && e.Error != "" && cause.GetKind() == stepEntry:
		case e.Kind == stepEntry || e.Kind == callEntry:
			cause = nil
		}
	}
	if cause != nil {
		x.cause = cause
	}
}

func (m *model) voidCause(x *modelMessage) {
	if m.keepsSignal(x) {
		x.cause = nil
	}
	if x.cause.GetKind() == callEntry {
		m.voidCall(x, x.cause)
		x.cause = nil
	}
	at := slices.Index(x.entries, x.cause)
	for i, e := range x.entries {
		isLaterStep := x.cause != nil && x.cause.Kind == stepEntry && e.Kind == stepEntry && i > at
		if e == x.cause || isLaterStep && e.Error != "" && e.VoidMs == 0 {
			e.VoidMs = m.now
		}
	}
	x.cause = nil
}

// waiting returns what a peek shows of a job's wait.
func (x *modelMessage) waiting() *fsmpb.Waiting {
	if x.wait == nil {
		return nil
	}
	w := &fsmpb.Waiting{Kind: x.wait.kind, Name: x.wait.name, OtherNames: x.wait.others}
	if w.Kind == callEntry {
		w.Children = uint32(len(x.lastNamed(w.Name).Children))
		w.Open = uint32(x.open)
	}
	return w
}

const (
	entryOfJob = "entry of %d/%d at %d: %x"
	triesOfJob = "tries of %d/%d: %x"
	waitOfJob  = "wait of %d/%d: %x, endless %v"
)

// flowLines formats entries and waits as storedState does.
func (q *modelQueue) flowLines() (lines []string) {
	for _, x := range slices.Concat(q.messages, q.finished, q.remains) {
		for i, e := range x.entries {
			lines = append(lines, fmt.Sprintf(entryOfJob, q.id, x.number, i, encode(e)))
		}
		if len(x.tries) > 0 {
			lines = append(lines, fmt.Sprintf(triesOfJob, q.id, x.number, encode(&fsmpb.Tries{Tries: x.tries})))
		}
		if x.wait != nil {
			lines = append(lines, fmt.Sprintf(waitOfJob, q.id, x.number, encode(x.waiting()), x.wait.endless))
		}
	}
	return lines
}

func (q *modelQueue) waiting() (n uint64) {
	for _, x := range q.messages {
		if x.wait != nil {
			n++
		}
	}
	return n
}
