package cluster

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// A member that answers a status request cannot always replace another one. It can lack log entries,
// or a link that only an election needs can be broken. So each member reports whom it cannot reach,
// and only voters that all reach each other count as ready.

// pollPadding makes a status request larger than a packet, as a TLS handshake is. A link that
// loses large packets would otherwise look well until the next election.
var pollPadding = make([]byte, 2048)

// brokenAfter is how long polls must fail before a link is broken. That is at least two polls.
const brokenAfter = pollInterval + pollTimeout

// linkHealth records since when the polls of each member have failed. The zero value is ready to use.
type linkHealth struct {
	mu           sync.Mutex
	failingSince map[string]time.Time // the keys are node IDs
}

func (h *linkHealth) record(id string, hasAnswered bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, isFailing := h.failingSince[id]
	switch {
	case hasAnswered:
		delete(h.failingSince, id)
	case h.failingSince == nil:
		h.failingSince = map[string]time.Time{id: time.Now()}
	case !isFailing:
		h.failingSince[id] = time.Now()
	}
}

// broken returns the IDs of the members that this node cannot reach.
func (h *linkHealth) broken() (ids []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, since := range h.failingSince {
		if time.Since(since) >= brokenAfter {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

func (h *linkHealth) forget(left func(id string) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.failingSince, func(id string, _ time.Time) bool { return left(id) })
}

// markBrokenLinks fills in Unreachable from the node IDs that each member has reported. Of two ready
// voters with a broken link, one is then not ready: a follower, and the one with more such links.
func markBrokenLinks(members []MemberView, reported map[string][]string) {
	isBroken := func(a, b *MemberView) bool {
		return slices.Contains(reported[a.ID], b.ID) || slices.Contains(reported[b.ID], a.ID)
	}
	var ready []*MemberView
	brokenLinks := map[string]int{}
	for i := range members {
		m := &members[i]
		for j := range members {
			other := &members[j]
			if !m.Up || !other.Up || !m.Voter || !other.Voter {
				continue
			}
			if slices.Contains(reported[m.ID], other.ID) {
				m.Unreachable = append(m.Unreachable, other.Name)
			}
			if isBroken(m, other) && !m.Leader {
				brokenLinks[m.ID]++
			}
		}
		if m.Ready {
			ready = append(ready, m)
		}
	}
	slices.SortStableFunc(ready, func(a, b *MemberView) int { return cmp.Compare(brokenLinks[a.ID], brokenLinks[b.ID]) })
	for i, m := range ready {
		m.Ready = !slices.ContainsFunc(ready[:i], func(other *MemberView) bool { return other.Ready && isBroken(m, other) })
	}
}

// FailureTolerance returns how many more voters can fail before writes stop.
func (v View) FailureTolerance() int {
	voters, ready := 0, 0
	for _, m := range v.Members {
		if m.Voter {
			voters++
		}
		if m.Ready {
			ready++
		}
	}
	return max(0, ready-(voters/2+1))
}

// ReadinessProblems describes the voters that respond but cannot replace another one, for operators.
func (v View) ReadinessProblems() (sentences []string) {
	isCut := map[string]bool{}
	for _, m := range v.Members {
		for _, name := range m.Unreachable {
			isCut[m.Name], isCut[name] = true, true
		}
		if len(m.Unreachable) > 0 {
			sentences = append(sentences, m.Name+" cannot reach "+enumerate(m.Unreachable)+".")
		}
	}
	for _, m := range v.Members {
		if v.Leader != "" && m.Voter && m.Up && !m.Ready && !m.WritesStalled && !isCut[m.Name] {
			sentences = append(sentences, m.Name+" has not caught up with the leader.")
		}
	}
	return sentences
}
