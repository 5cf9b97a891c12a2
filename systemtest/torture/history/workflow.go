package history

import (
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Every job with steps has TimedWaits sleeps, and as many waits for a signal with a timeout. They all last WaitTime.
const (
	TimedWaits = 2
	WaitTime   = time.Second
)

// TimedOut is the value of a wait that got no signal.
const TimedOut = "timed out"

// workflow contains all that is known about one job with steps.
type workflow struct {
	id        string
	runs      []*Run
	outcomes  []*StepOutcome
	signals   []*Signal
	looks     []*StepLook
	children  map[string]bool        // IDs of those that a worker has begun
	childEnds map[childEnd]time.Time // the first moment at which a child may have ended in this way
	mayEnd    bool                   // a run has reached its last line, or a client has tried to cancel the job

	rules         Parent
	retries       []Retry
	childSteps    []ChildStep
	lateSuccesses int
}

type childEnd struct {
	index   int
	outcome string
}

// Run is one call of the handler of a job with steps.
type Run struct {
	At      time.Time
	Attempt int
	Entries []client.StepEntry // of its delivery
}

// StepOutcome is what a step or a wait for a signal has returned to a handler. A step returns only after its save.
type StepOutcome struct {
	At    time.Time
	Kind  client.StepKind // KindStep or KindSignal
	Name  string
	Index int    // among the waits with this name
	Value string // as JSON, or TimedOut. No two executions of a step have the same one
}

// Signal is one signal, with all repeats of its request.
type Signal struct {
	Span
	Value   string // as JSON; unique
	Outcome Outcome
}

// StepLook is a peek at a job with steps.
type StepLook struct {
	Span
	Job      *client.Peeked // nil: it is certainly in no queue
	Restored bool           // of a restored backup, whose jobs go their own way. The span begins with the backup
	Stuck    bool           // the cluster was healthy and had workers, but the job has not changed for a long time
}

func (h *History) changeWorkflow(id string, change func(*workflow)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.workflows[id] == nil {
		h.workflows[id] = &workflow{id: id, children: map[string]bool{}, childEnds: map[childEnd]time.Time{}}
	}
	change(h.workflows[id])
}

// AddRun records that a handler has begun the job with this ID.
func (h *History) AddRun(id string, r *Run) {
	h.changeWorkflow(id, func(w *workflow) { w.runs = append(w.runs, r) })
}

// AddStepOutcome records what a step or a wait of a job has returned.
func (h *History) AddStepOutcome(id string, o *StepOutcome) {
	h.changeWorkflow(id, func(w *workflow) { w.outcomes = append(w.outcomes, o) })
}

// AddSignal records a signal for a job.
func (h *History) AddSignal(id string, s *Signal) {
	h.changeWorkflow(id, func(w *workflow) { w.signals = append(w.signals, s) })
}

// AddStepLook records a peek at a job.
func (h *History) AddStepLook(id string, l *StepLook) {
	h.changeWorkflow(id, func(w *workflow) { w.looks = append(w.looks, l) })
}

// AddChild records that a worker has begun a child of a job.
func (h *History) AddChild(parent, child string) {
	h.changeWorkflow(parent, func(w *workflow) { w.children[child] = true })
}

// AddChildEnd records that a child may end from now on with this value or error.
func (h *History) AddChildEnd(parent string, index int, outcome string, at time.Time) {
	h.changeWorkflow(parent, func(w *workflow) {
		if end := (childEnd{index, outcome}); w.childEnds[end].IsZero() {
			w.childEnds[end] = at
		}
	})
}

// AddWorkflowEnd records that a job may be done or cancelled from now on.
func (h *History) AddWorkflowEnd(id string) {
	h.changeWorkflow(id, func(w *workflow) { w.mayEnd = true })
}

// AddKill records that a worker was killed in the middle of a run.
func (h *History) AddKill() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.kills++
}

// AddWorkflowMove records that an operator has moved a job with steps.
func (h *History) AddWorkflowMove() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.workflowMoves++
}

// lists returns the entries of the job as each run and each peek has seen them, except those of restored backups.
func (w *workflow) lists() (all []list) {
	for _, r := range w.runs {
		all = append(all, list{r.Entries, r.At, true})
	}
	for _, l := range w.looks {
		if l.Job != nil && !l.Restored {
			isAwake := l.Job.Waiting == nil && l.Job.State != client.Cancelled
			all = append(all, list{l.Job.Steps, l.End, isAwake})
		}
	}
	return all
}

// list has the entries of a job.
type list struct {
	entries []client.StepEntry
	seen    time.Time
	isAwake bool // the job was not waiting
}

func describeEntries(entries []client.StepEntry) string {
	var text strings.Builder
	for _, e := range entries {
		fmt.Fprintf(&text, "\n    %s %s %s", e.Time.UTC().Format("15:04:05.000"), e.Kind, e.Name)
		if e.Index != nil {
			fmt.Fprintf(&text, " %d %s", *e.Index, e.MessageID)
		}
		fmt.Fprintf(&text, " %s%s%s", e.Value, e.Error, strings.Join(e.Children, " "))
		if e.Voided != nil {
			text.WriteString(" (void)")
		}
	}
	return text.String()
}

// workflowSummary counts what has happened to the jobs with steps, by the longest list of each.
func (h *History) workflowSummary() string {
	var returned, cancelled, expired, restored int
	for _, w := range h.workflows {
		returned += len(w.retries)
		for _, e := range w.longest() {
			switch e.Error {
			case string(client.Cancelled):
				cancelled++
			case string(client.Expired):
				expired++
			}
		}
		for _, l := range w.looks {
			if l.Restored {
				restored++
			}
		}
	}
	return fmt.Sprintf("%d jobs with steps (%d returns by ID with %d moves, %d read from backups; "+
		"%d cancelled or purged and %d expired children)",
		len(h.workflows), returned, h.workflowMoves, restored, cancelled, expired)
}

// longest returns the list with the most entries.
func (w *workflow) longest() (entries []client.StepEntry) {
	for _, l := range w.lists() {
		if len(l.entries) >= len(entries) {
			entries = l.entries
		}
	}
	return entries
}
