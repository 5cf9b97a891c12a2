package client

import (
	"context"
	"errors"
	"slices"
)

// OnRollback gives a step or call a compensation: a job that the cluster saves before the first
// try, and holds back. If the job is stopped before its Commit, or returns GiveUp or an error of
// IsFailure, the cluster sends all compensations and cancels the job in one write. Any other end
// before the commit leaves the job dead, with its compensations held. So does the
// error of a step or child that has only used up its attempts.
//
// The message can have MaxStepBytes, and no Key, IfExists, Set or ReadyAt.
func OnRollback(queue string, m Message) StepOption {
	return func(o *stepOptions) {
		switch err := checkText("body", m.Body, MaxStepBytes); {
		case err != nil:
			o.mistake = err
		case m.Body == "" || m.Key != "" || m.IfExists != "" || m.Set != "" || !m.ReadyAt.IsZero():
			o.mistake = errors.New("its message needs a Body, and cannot have a Key, IfExists, Set or ReadyAt")
		case o.onRollback != nil:
			o.mistake = errors.New("it is given twice, so write one job that undoes both")
		}
		o.onRollback = &FollowUp{queue, m}
	}
}

// Commit marks the first step or call that cannot be undone, or else the last one. From its first
// try, nothing rolls back, and its success drops the compensations. It first waits for the running
// steps with OnRollback. If one of them fails, the commit returns that error, and does not begin.
//
// GiveUp from the step's function says that no try has had an effect, so the job can roll back
// again. Any other last failure, also of a child, makes the job dead with "commit_unknown".
func Commit() StepOption { return func(o *stepOptions) { o.commit = true } }

// A commit must not begin beside a charge that may still be declined. So it waits for the steps
// with a compensation for which the handler has asked, and fails with the first of them that fails.

// beginUndoable notes a new step or call, and returns how many steps with a compensation have failed
// so far. The handler knows those. The caller holds the mutex.
func (f *flow) beginUndoable(name string, o rollbackOptions) (failures int) {
	if o.onRollback != nil && !o.commit {
		f.undoable = append(f.undoable, name)
	}
	return len(f.undoableErrors)
}

// leaveUndoable notes that a step with a compensation returns err to the handler.
func (f *flow) leaveUndoable(name string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.undoable = slices.DeleteFunc(f.undoable, func(other string) bool { return other == name })
	if _, hasFailed := failedEntry(err); hasFailed {
		f.undoableErrors = append(f.undoableErrors, err)
	}
	f.left.Broadcast()
}

// awaitUndoable returns why a commit must not begin, or nil. failures comes from beginUndoable. The
// caller holds the mutex, which awaitUndoable unlocks while it waits.
func (f *flow) awaitUndoable(ctx context.Context, name string, o rollbackOptions, failures int) error {
	if !o.commit || f.committing == name {
		return nil
	}
	for len(f.undoable) > 0 && f.ended == nil {
		f.left.Wait()
	}
	switch {
	case f.ended != nil:
		return f.ended
	case len(f.undoableErrors) > failures:
		return f.undoableErrors[failures]
	}
	return context.Cause(ctx)
}

// rollbackOptions are the options that the cluster must store before a step or call has an effect.
type rollbackOptions struct {
	onRollback *FollowUp
	commit     bool
	mistake    error // why the compensation cannot be sent
}

func (o rollbackOptions) isSet() bool { return o != rollbackOptions{} }

// withRollback adds the options of a try or call.
func (e entry) withRollback(o rollbackOptions) (entry, error) {
	e = e.withFlag("Commit", o.commit)
	if o.onRollback == nil {
		return e, nil
	}
	return append(e, `,"OnRollback":`...).appendFollowUp(*o.onRollback)
}

// checkRollback ends the run unless a new step or call can have its options. It returns how many
// entries they add. The caller holds the mutex.
func (f *flow) checkRollback(kind StepKind, name string, o rollbackOptions) (entries int, err error) {
	if o.mistake != nil {
		return 0, f.end(invalidStep("OnRollback of %s: %w", describe(kind, name), o.mistake))
	}
	if o.onRollback != nil && !slices.Contains(f.compensated, name) {
		entries++
		f.bytes += len(name) + len(o.onRollback.Message.Body)
	}
	if o.commit && f.committing != name {
		entries++
		f.bytes += len(name)
	}
	return entries, nil
}

// noteTry records the options of a try that the cluster has stored. It returns the end of the run
// if a rollback waits for it.
func (f *flow) noteTry(s *stepRun) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.onRollback != nil {
		f.compensated = append(f.compensated, s.Name)
	}
	if s.commit {
		f.committing = s.Name
	}
	if f.isRollbackDue {
		return f.ended
	}
	return nil
}

// isCommit asks the entries, because a commit that has begun outlasts the removal of its option.
func (f *flow) isCommit(step string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.committing == step
}

// commitUnknown makes the job dead, because a try of its commit may have had an effect. The cluster
// puts "commit_unknown" before the reason.
func (f *flow) commitUnknown(step, reason string) error {
	return f.endLocking(fatal(errors.New(describe(KindStep, step) + ": " + reason)))
}

// hasCompensation reports whether the job has ever saved one since its last restart. f can be nil.
func (f *flow) hasCompensation() bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.compensated) > 0
}

// rollsBack reports whether the handler, and not the library, has made err the end of its job.
func rollsBack(err error) (yes bool) {
	for _, part := range joined(err) {
		if decided, ok := errors.AsType[*jobError](part); ok && decided.dead {
			if !decided.rollsBack {
				return false
			}
			yes = true
		}
	}
	return yes
}
