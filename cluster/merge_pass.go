package cluster

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// maxPassing limits the sends that pass lanes, and the operations of a command that they pass. Under more load, merging gains more
// time than passing.
const maxPassing = 4

// laneClient identifies the parts of one client in a lane. They must keep their order.
type laneClient struct {
	lane
	session string
}

// pass gives a single send a command of its own, so that it does not wait for the commit of another client's send. The later parts
// of its client wait for its result, because a retry would change their order. It reports whether it has taken the part. The caller
// holds the mutex of the merger.
func (m *merger) pass(by *fsmpb.Principal, l lane, p part) bool {
	if !l.sends || l.numbered {
		return false
	}
	client := laneClient{l, p.Session}
	if later, ok := m.passing[client]; ok {
		m.passing[client] = append(later, p)
		return true
	}
	if len(p.Operations) > 1 || len(m.passing) == maxPassing || !m.lanes[l].canBePassed(p.Session) {
		return false
	}
	m.passing[client] = nil
	done := p.done
	p.done = func(results []*fsmpb.OperationResult, doubt bool, err *fsm.Error) {
		m.mu.Lock()
		if later := m.passing[client]; len(later) > 0 {
			m.joinLane(by, l, later...)
		}
		delete(m.passing, client)
		m.mu.Unlock()
		done(results, doubt, err)
	}
	go m.proposeParts(by, l, []part{p})
	return true
}

// canBePassed reports whether a lane has only a small command of other clients. own is nil if the lane is free.
func (own *laneParts) canBePassed(session string) bool {
	if own == nil || len(own.waiting) > 0 || len(own.current) > maxPassing {
		return false
	}
	return !slices.ContainsFunc(own.current, func(p part) bool { return p.Session == session || len(p.Operations) > 1 })
}
