//go:build system

package containers

import (
	"maps"
	"slices"
	"sync"
)

// ledger knows the jobs whose sends were confirmed, and those that have arrived. It is safe for concurrent use.
type ledger struct {
	mu        sync.Mutex
	confirmed int
	arrived   map[string]bool // by label; false: only confirmed
}

func newLedger() *ledger { return &ledger{arrived: map[string]bool{}} }

func (l *ledger) confirm(label string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.confirmed++
	if !l.arrived[label] {
		l.arrived[label] = false
	}
}

func (l *ledger) arrive(label string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.arrived[label] = true
}

func (l *ledger) confirmedJobs() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.confirmed
}

// missing returns the labels of the confirmed jobs that have not arrived.
func (l *ledger) missing() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.arrived)), func(label string) bool { return l.arrived[label] })
}
