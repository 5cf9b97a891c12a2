package logstore

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Applied is the last durable entry of the state, and the last entry of the last installed
// snapshot, or zero.
type Applied struct {
	Index, Term                   uint64
	InstalledIndex, InstalledTerm uint64
}

// Reconcile checks at start that the log matches the state. The log must contain the last applied
// entry or begin after it. If a crash interrupted the installation of a snapshot, the log is older
// than the state, and Reconcile empties it. All other differences mean lost data or mixed-up
// directories, and are errors.
func Reconcile(log Store, a Applied) error {
	first, last, err := bounds(log)
	if err != nil {
		return err
	}
	reason, err := mismatch(log, first, last, a)
	if err != nil {
		return err
	}
	if reason == "" {
		return checkTerm(log, last, a)
	}
	if a.Index != a.InstalledIndex || a.Term != a.InstalledTerm || a.Index == 0 || first > a.Index {
		return fmt.Errorf("the log and the state do not match: %s. One of the two directories has lost data or comes from "+
			"elsewhere: restore both together", reason)
	}
	if err := checkTerm(log, last, a); err != nil {
		return err
	}
	if last == 0 {
		return nil
	}
	if err := log.DeleteRange(first, last); err != nil {
		return fmt.Errorf("empty a log older than the installed state: %w", err)
	}
	return nil
}

// checkTerm rejects a log that has lost the term and the vote. The node could otherwise vote twice
// in a term.
func checkTerm(log Store, last uint64, a Applied) error {
	least := a.Term
	if last > 0 {
		var entry raft.Log
		if err := log.GetLog(last, &entry); err != nil {
			return fmt.Errorf("read the last entry %d of the log: %w", last, err)
		}
		least = max(least, entry.Term)
	}
	term, err := log.GetUint64([]byte("CurrentTerm"))
	if err != nil && err.Error() != errNotFound.Error() { // a missing term is 0
		return fmt.Errorf("read raft's term: %w", err)
	}
	if term < least {
		return fmt.Errorf("%w: raft's term is recorded as %d, and there are entries of term %d", ErrDamaged, term, least)
	}
	return nil
}

// mismatch returns the difference between the log and the state, or "".
func mismatch(log Store, first, last uint64, a Applied) (string, error) {
	switch {
	case last == 0 && a.Index == 0:
		return "", nil
	case last < a.Index:
		return fmt.Sprintf("the log ends at entry %d and the state is at %d", last, a.Index), nil
	case first > a.Index+1:
		return fmt.Sprintf("the log begins at entry %d and the state is at %d", first, a.Index), nil
	case first == a.Index+1:
		return "", nil // the log begins where the state ends
	}
	var entry raft.Log
	if err := log.GetLog(a.Index, &entry); err != nil {
		return "", fmt.Errorf("read the applied entry %d of the log: %w", a.Index, err)
	}
	if entry.Term != a.Term {
		return fmt.Sprintf("entry %d of the log has term %d and that of the state %d", a.Index, entry.Term, a.Term), nil
	}
	return "", nil
}

func bounds(log raft.LogStore) (first, last uint64, err error) {
	if first, err = log.FirstIndex(); err != nil {
		return 0, 0, fmt.Errorf("read first index of the log: %w", err)
	}
	if last, err = log.LastIndex(); err != nil {
		return 0, 0, fmt.Errorf("read last index of the log: %w", err)
	}
	return first, last, nil
}

// Installed implements Store. If the log continues after the snapshot but has another entry at its
// last index, Raft rejects every append and requests the snapshot again forever. A restart with
// [Reconcile] fixes that.
func (g *guard) Installed(index, term uint64) (string, error) {
	first, last, err := bounds(g)
	if err != nil {
		return "", err
	}
	in := &install{index: index}
	defer g.installed.Store(in)
	if last < index {
		return "", nil // Raft deletes the whole log
	}
	if index < first {
		in.agrees = true // the entries are newer than the snapshot and must stay
		return fmt.Sprintf("the log begins at entry %d, behind the installed state at %d", first, index), nil
	}
	var entry raft.Log
	if err := g.GetLog(index, &entry); err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return "", err
	}
	in.agrees = entry.Index == index && entry.Term == term
	if !in.agrees {
		return fmt.Sprintf("the log holds another entry %d than the installed state, of term %d instead of %d", index, entry.Term, term), nil
	}
	return "", nil
}
