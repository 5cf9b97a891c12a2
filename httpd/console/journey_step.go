package console

import (
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// keptFailures is the number of failures that the cluster keeps of a job.
const keptFailures = 10

// step is a moment in the life of a message.
type step struct {
	Ms                 int64
	Class, Icon, Title string // without a title, only the lanes show the step
	Error, Text, Who   string
	Where              string // the step or call of the Error
	IsUntimed          bool   // the cluster does not record when it happened

	Entry    *entry   // of a job with durable steps; nil: another step
	Children children // of a call

	state, attempt string // from this step on
	isWithoutWait  bool   // a signal or a stop that is known to have ended no period of waiting
}

// death says how a job in a dead-letter queue has died in its Source.
type death struct {
	failure  int // index in Failures; -1: it is not known
	Attempts int // in the Source; 0: not known
	Reason   reason
}

// openAttempt returns when the attempt began that has no failure: the running one, or the one that has finished the job.
// It is 0 if there is none. A worker can go on after its lease has expired, and that attempt is among the failures.
// So is an attempt whose failure has rolled the job back.
func (m *message) openAttempt() (ms int64, isLate bool) {
	if ms = m.ReceivedMs; m.State == fsmpb.MessageState_LEASED {
		ms = m.SinceMs
	}
	n := len(m.Failures)
	return ms, ms != 0 && n > 0 && m.Failures[n-1].ReceivedMs == ms && (m.Failures[n-1].Error == errcode.FailureLeaseExpired || m.IsRolledBack())
}

// earlier returns how many failures are older than the job's count of attempts, which a retry, a move or fresh_attempts has
// set to 0. It is negative if the oldest failures are no longer kept.
func (m *message) earlier() int {
	known := len(m.Failures)
	if ms, isLate := m.openAttempt(); ms != 0 && !isLate {
		known++
	}
	return known - int(m.Attempts)
}

// CountsAnew reports whether a retry or a move has set the job's attempts to 0.
func (m *message) CountsAnew() bool { return m.earlier() > 0 && !m.HasSteps() }

// deathOf finds the failure after which a job has moved to its dead-letter queue. It returns nil for other jobs.
func (p *page) deathOf(m *message) *death {
	if m.Source == "" {
		return nil
	}
	source := p.Find(m.Source)
	if source == nil {
		return m.death(nil, 0)
	}
	note, _ := source.message(m.ID()) // only a kept job has one, and the user may lack the right
	return m.death(note, int(source.Settings.GetMaxAttempts()))
}

// death uses the note that a kept job has left in its Source. Without one, it relies on the fact that no retry delay follows a
// death, and on the attempts that the Source allows.
func (m *message) death(note *message, maxAttempts int) *death {
	earlier := m.earlier()
	at := func(i, attempts int) *death { return &death{i, attempts, reasonOf(m.Failures[i].Error)} }
	if note != nil && note.MovedTo() != "" {
		for i := len(m.Failures) - 1; i >= 0; i-- {
			if m.Failures[i].FailedMs == note.SinceMs {
				return at(i, int(note.Attempts))
			}
		}
		return &death{failure: -1, Attempts: int(note.Attempts), Reason: note.Reason()}
	}
	if setting.GivesFreshAttempts(m.Queue.Settings, m.Queue.level) && earlier > 0 {
		if len(m.Failures) == keptFailures {
			return at(earlier-1, 0)
		}
		return at(earlier-1, earlier)
	}
	found := &death{failure: -1}
	for i, possible := max(0, earlier), 0; i < len(m.Failures); i++ {
		f, attempt := m.Failures[i], i+1-earlier
		switch {
		case f.UntilMs != 0, m.State == fsmpb.MessageState_DEAD && f.FailedMs == m.SinceMs:
		case attempt == maxAttempts:
			return at(i, attempt)
		case attempt < maxAttempts && f.Error == errcode.FailureLeaseExpired:
		case possible == 0:
			found, possible = at(i, attempt), 1
		default:
			found = &death{failure: -1}
		}
	}
	return found
}

// steps returns what is known about the past of a message: its last failures, its entries and its current state. d can be nil.
func (m *message) steps(sender string, d *death) []step {
	steps := []step{{Ms: m.Message.SentMs, Class: "sent", Icon: "sent", Title: "Sent", Text: "by", Who: sender, state: "ready"}}
	untimed := func(class, icon, title, text string) {
		last := steps[len(steps)-1]
		steps = append(steps, step{Ms: last.Ms, Class: class, Icon: icon, Title: title, Text: text, IsUntimed: true, state: last.state})
	}
	if m.Restarts > 0 {
		untimed("sent", "retry", "Restarted", count(m.Restarts, "time")+" by its handler. Earlier steps and bodies are gone")
	}
	earlier := m.earlier()
	for i, f := range m.Failures {
		if m.Rollback == nil || f.ReceivedMs != f.FailedMs { // the cluster can kill such a job between runs
			steps = append(steps, m.attemptStep(i, f.ReceivedMs, f.Worker))
		}
		diesHere := d != nil && d.failure == i
		steps = append(steps, m.failureSteps(i, diesHere, i+1 == earlier)...)
		if i+1 == earlier && !diesHere && !m.HasSteps() {
			untimed("sent", "retry", "Restarted", "a retry or a move has set its attempts to 0")
		}
	}
	if d != nil && d.failure < 0 {
		untimed("dead", "dead", "Died", "in "+m.Source+", and moved to "+m.Queue.Name+". It is not known after which attempt")
	}
	ms, isLate := m.openAttempt()
	if ms != 0 && !isLate {
		steps = append(steps, m.attemptStep(len(m.Failures), ms, m.Worker))
	}
	switch last, state := steps[len(steps)-1], m.StateName(); {
	case m.State == fsmpb.MessageState_LEASED && isLate:
		steps = append(steps, step{Ms: max(last.Ms, m.RenewedMs), Class: state, Icon: "renew", Title: "Renewed", Text: "by", Who: splitWorker(m.Worker).Process, state: state})
	case m.State == fsmpb.MessageState_LEASED:
	case last.state != state || last.Ms != m.SinceMs:
		steps = append(steps, m.lastStep())
	}
	return m.withEntries(steps)
}

// attemptStep is the start of the attempt with the failure i, or of the one after the last failure.
func (m *message) attemptStep(i int, ms int64, worker string) step {
	s := step{Ms: ms, Class: "leased", Icon: "leased", Title: "Attempt", Text: "received by", Who: splitWorker(worker).String(), state: "leased"}
	switch earlier := m.earlier(); {
	case m.HasSteps(): // each step and wait restarts the count, and an attempt that ends with a wait leaves no record
	case i >= earlier:
		s.attempt = fmt.Sprint(i + 1 - earlier)
	case len(m.Failures) < keptFailures:
		s.attempt = fmt.Sprint(i + 1)
	}
	if s.attempt != "" {
		s.Title += " " + s.attempt
	}
	if worker == "" {
		s.Who = "a worker without a name"
	}
	return s
}

// failureSteps returns the failure i with what has followed it at once.
func (m *message) failureSteps(i int, diesHere, restarts bool) []step {
	f, next := m.Failures[i], m.SinceMs
	if i+1 < len(m.Failures) {
		next = m.Failures[i+1].ReceivedMs
	}
	cause := reasonOf(f.Error).Failure()
	s := step{Ms: f.FailedMs, Class: "failed", Icon: "failed", Title: "Failed", Error: cause.Short().Kind, state: "ready"}
	s.Where = cause.Where()
	switch {
	case diesHere:
		s.Class, s.Icon, s.Title, s.Text, s.Who, s.state = "dead", "dead", "Died", "in", m.Source, "dead"
		moved := step{Ms: f.FailedMs, Class: "sent", Icon: "move", Title: "Moved", Text: "to", Who: m.Queue.Name, state: "ready"}
		if restarts {
			moved.Text = "with fresh attempts to"
		}
		return []step{s, moved}
	case m.isVoidedAfter(i), m.Rollback != nil && isUnsettledDeath(f.Error):
		s.Class, s.Icon, s.Title, s.state = "dead", "dead", "Died", "dead"
	case m.State == fsmpb.MessageState_DEAD && f.FailedMs == m.SinceMs:
		s.Class, s.Icon, s.Title, s.Text, s.state = "dead", "dead", "Dead", "no attempts are left", "dead"
		if limit := m.Queue.Settings.GetMaxAttempts(); limit == 0 || m.Attempts < limit {
			// A step has attempts of its own, and the limit may have been lower at that time.
			if len(cause.Places) == 0 && f.Error != errcode.FailureLeaseExpired && m.Queue.ModifiedMs <= f.FailedMs {
				s.Text = "the worker gave up"
			}
			if m.isHeld() && m.Rollback.Compensations > 0 { // a decision would have rolled it back
				s.Text = "without a rollback"
			}
		}
	case f.Error == errcode.FailureLeaseExpired:
		s.Class, s.Icon, s.Error, s.Text = "warn", "silent", "", "the lease expired"
	case f.UntilMs != 0:
		s.Text, s.state = "ready again after "+span(time.Duration(f.UntilMs-f.FailedMs)*time.Millisecond), "delayed"
	}
	if f.UntilMs != 0 && f.UntilMs < next {
		return []step{s, {Ms: f.UntilMs, state: "ready"}}
	}
	return []step{s}
}

// lastStep is the current state.
func (m *message) lastStep() step {
	state := m.StateName()
	s := step{Ms: m.SinceMs, Class: state, Icon: state, Title: capital(state), state: state}
	switch {
	case m.IsRolledBack():
		s.Title, s.Text = "Rolled back", "and sent "+m.compensations()
	case m.IsReplaced():
		s.Title, s.Text, s.Who = "Replaced", "by the newer job", shortID(m.ReplacedBy)
	case m.WaitsFor != 0:
		s.Title, s.Text, s.Who = "Waits", "for the older job", shortID(m.WaitsFor)
	case m.Waiting != nil:
		s.Title, s.Text, s.Who = "Waits", "for", m.Awaited()
	case m.Source != "":
		s.Text, s.Who = "as a dead letter in", m.Queue.Name
	}
	return s
}
