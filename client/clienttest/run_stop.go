package clienttest

import (
	"errors"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

// WithStop stops the job when it begins the wait or call with a name, or with "restart" its first
// restart. Such a call sends no children. After client.WithoutStop, the stop ends the next one.
// A job that holds compensations rolls back.
func WithStop(name, reason string) RunOption {
	return func(w *world) {
		w.stop = &stop{at: name, endsRestart: name == restartName}
		w.stopError = client.StoppedError{Name: name, Reason: reason}
	}
}

// WithStopBefore stops the job just before the step with a name. The step still runs, unless it has
// OnRollback or Commit, or the job rolls back.
func WithStopBefore(step, reason string) RunOption {
	return func(w *world) {
		w.stop = &stop{before: step}
		w.stopError = client.StoppedError{Name: step, Reason: reason}
	}
}

// BeginStep implements dryrun.Cluster.
func (w *world) BeginStep(name string) error {
	if w.stop != nil && w.stop.before == name {
		w.stop.isPending = true
	}
	if w.stop.reach() && w.rollbackState().canRollBack() {
		return dryrun.ErrStopped
	}
	return nil
}

// hasStop reports whether a stop is pending, or has ended a wait.
func (w *world) hasStop() bool {
	isStop := func(e client.StepEntry) bool { return e.Kind == client.KindStop }
	return w.stop.reach() || slices.ContainsFunc(w.job.Steps, isStop)
}

type stop struct {
	at, before  string // the name of a wait, or of a step
	isPending   bool   // the job has reached the place of the stop
	endsRestart bool   // a cluster lets a job with a pending stop restart once
}

// reach notes that the job begins a wait, and reports whether the stop is pending. s can be nil.
func (s *stop) reach(names ...string) bool {
	if s == nil {
		return false
	}
	s.isPending = s.isPending || slices.Contains(names, s.at)
	return s.isPending
}

// recordStop uses up the stop, and returns its entry.
func (w *world) recordStop(ends client.StepKind, name string) client.StepEntry {
	reason := w.stopError.Reason
	w.stop = nil
	return client.StepEntry{Kind: client.KindStop, Name: name, Ends: ends, Value: reason, Time: time.Now()}
}

var errStopSwallowed = errors.New("stop_swallowed")

// swallowsStop reports whether the wait that the stop has ended has timed out since.
func (w *world) swallowsStop(name string) (hasLooped bool) {
	isStopped := false
	for _, e := range w.job.Steps {
		if e.Name == name {
			hasLooped = hasLooped || isStopped && (e.Kind == client.KindSleep || e.Kind == client.KindTimeout)
			isStopped = isStopped || e.Kind == client.KindStop
		}
	}
	return hasLooped
}

// cleansUp reports whether no stop ends a call. That holds for the first call after a failure, and for
// further calls before the next wait to queues that were new then.
func cleansUp(entries []client.StepEntry, wait *client.JobWait) bool {
	var isHandling, isKnown, wasKnown bool
	for _, e := range entries {
		switch {
		case e.Error != "", e.Kind == client.KindTimeout:
			isHandling, wasKnown = true, isKnown
		case e.Kind == client.KindSleep, e.Kind == client.KindSignal:
			isHandling = false
		case e.Kind == client.KindCall:
			isHandling, isKnown = isHandling && !wasKnown, isKnown || e.Queue == wait.Queue
		}
	}
	return isHandling && wait.Kind == client.KindCall
}
