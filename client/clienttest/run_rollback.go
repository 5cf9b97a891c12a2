package clienttest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

var errNotCommitted = errors.New("not_committed: the job has returned or restarted before its commit. " +
	"Give client.Commit to the first step or call that cannot be undone, or else to the last one")

// rollbackState is what the entries of a job say about its OnRollback and Commit.
type rollbackState struct {
	held        []client.FollowUp
	heldFor     []string // the step or call of each one
	commit      string   // empty: none has begun, or it has given up
	isCommitted bool
	childError  string // of a commit call
}

func (s rollbackState) canRollBack() bool  { return len(s.held) > 0 && s.commit == "" }
func (s rollbackState) isCommitting() bool { return s.commit != "" && !s.isCommitted }

func (w *world) rollbackState() (s rollbackState) {
	for _, e := range w.job.Steps {
		switch {
		case e.Voided != nil:
		case e.Kind == client.KindCompensation:
			m := w.compensations[e.Name] // empty if the test has supplied the entry
			m.Body = e.Value
			s.held = append(s.held, client.FollowUp{Queue: e.Queue, Message: m})
			s.heldFor = append(s.heldFor, e.Name)
		case e.Kind == client.KindCommit:
			s.commit = e.Name
		case e.Name != s.commit:
		case e.Kind == client.KindStep && e.Error != "":
			s.commit = ""
		case e.Kind == client.KindStep, e.Kind == client.KindCall:
			s.isCommitted = s.commit != ""
		case e.Kind == client.KindChild && e.Error != "":
			s.isCommitted, s.childError = false, e.Error
		}
	}
	if s.isCommitted {
		s.held = nil
	}
	return s
}

// SaveOptions implements dryrun.Cluster.
func (w *world) SaveOptions(name string, isCall bool, onRollback any, commit bool, replayMs int64) error {
	s := w.rollbackState()
	isSaved := s.commit == name || slices.ContainsFunc(w.job.Steps, func(e client.StepEntry) bool {
		return e.Kind == client.KindCompensation && e.Name == name
	})
	switch {
	case s.commit != "" && !isSaved:
		return apphook.Fatal(fmt.Errorf("%s: %q has OnRollback or Commit, but the commit %q has begun. "+
			"A job commits once between restarts", client.CodeInvalidStep, name, s.commit))
	case s.commit == "" && (w.hasStop() || isCall && w.stop.reach(name)):
		return dryrun.ErrStopped
	}
	if c := onRollback.(*client.FollowUp); c != nil && !isSaved {
		w.compensations[name] = c.Message
		w.job.Steps = append(w.job.Steps, client.StepEntry{
			Kind: client.KindCompensation, Name: name, Time: time.Now(), Queue: c.Queue, Value: c.Message.Body,
			ReplayMs: replayMs,
		})
	}
	if commit && s.commit == "" {
		w.job.Steps = append(w.job.Steps, client.StepEntry{
			Kind: client.KindCommit, Name: name, Time: time.Now(), ReplayMs: replayMs,
		})
	}
	return nil
}

// overrule returns the error with which a cluster ends a job after a run without one, or nil.
func (w *world) overrule(o dryrun.Outcome) error {
	switch s := w.rollbackState(); {
	case s.childError != "":
		return fmt.Errorf("a child of call %q has failed: %s", s.commit, s.childError)
	case s.canRollBack() && o.Restart != "" && w.stop.reach(restartName):
		return dryrun.ErrStopped
	case (s.canRollBack() || s.isCommitting()) && (!o.Again || o.Restart != ""):
		return errNotCommitted
	}
	return nil
}

// settle adds what becomes of the compensations at the end of an attempt.
func (w *world) settle(a *Attempt, rollsBack bool) {
	if a.Err == dryrun.ErrStopped {
		a.Err, a.Stopped, a.Dead = &w.stopError, true, false
	}
	s := w.rollbackState()
	if s.canRollBack() && (a.Stopped || rollsBack) {
		a.RolledBack, a.Dead, a.Compensations = true, false, s.held
		reason, _, _ := strings.Cut(a.Err.Error(), "\n")
		if a.Stopped {
			reason = w.stopError.Reason
		}
		for _, name := range s.heldFor {
			a.Compensates = append(a.Compensates, w.compensated(name, reason))
		}
		return
	}
	a.Held = s.held
	if a.Dead && s.isCommitting() {
		a.Err = fmt.Errorf("commit_unknown: %w", a.Err)
	}
}

// compensated returns what a cluster tells the compensation of a step or call.
func (w *world) compensated(name, reason string) client.Compensated {
	c := client.Compensated{JobID: w.job.MessageID, Step: name, Reason: reason}
	for _, e := range w.job.Steps {
		if e.Name != name || e.Voided != nil {
			continue
		}
		var value *string
		if e.Error == "" {
			value = &e.Value
		}
		switch e.Kind {
		case client.KindStep:
			c.Value = value
		case client.KindChild:
			c.Values = append(c.Values, value)
		}
	}
	if len(c.Values) == 1 {
		c.Value = c.Values[0]
	}
	return c
}
