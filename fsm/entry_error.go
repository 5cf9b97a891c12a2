package fsm

import (
	"errors"
	"fmt"
	"runtime/debug"
)

// EntryError means that applying a log entry has panicked, or has met a state that cannot exist. The log and the
// state have checksums, so the cause is a bug and not the disk. Other replicas usually stop at the same entry.
type EntryError struct {
	First, Last uint64 // the entry is one of these. They differ if the work at the end of a batch has failed
	Cause       string
	Stack       string
}

// Error implements error.
func (e *EntryError) Error() string {
	if e.First == e.Last {
		return fmt.Sprintf("log entry %d cannot be applied: %s", e.First, e.Cause)
	}
	return fmt.Sprintf("one of the log entries %d to %d cannot be applied: %s", e.First, e.Last, e.Cause)
}

// NeedsOtherVersion reports whether an error means that this version does not understand the cluster's log or state.
func NeedsOtherVersion(err error) bool {
	_, level := errors.AsType[*LevelError](err)
	_, old := errors.AsType[*OldLevelError](err)
	return level || old || errors.Is(err, errNewer)
}

// entryRange is the entries that TryBatch works on. It is zero between two batches.
type entryRange struct{ first, last uint64 }

// impossible stops the work on a state or an entry that cannot exist.
func (f *FSM) impossible(err error) {
	if f.applying == (entryRange{}) {
		f.fatal(err)
	}
	panic(err) // for recoverEntry
}

// recoverEntry turns a panic of TryBatch into its error. Defer it.
func (f *FSM) recoverEntry(err *error) {
	entries := f.applying
	f.applying = entryRange{}
	if f.failed.Load() { // a panic after Fatal has the cause that Fatal got
		return
	}
	p := recover()
	if cause, ok := p.(error); ok && NeedsOtherVersion(cause) {
		*err = cause
	} else if p != nil {
		*err = &EntryError{First: entries.first, Last: entries.last, Cause: fmt.Sprint(p), Stack: string(debug.Stack())}
	}
}
