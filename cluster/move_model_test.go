package cluster

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

// The model has two members that stay where they are, and a third node whose directory is copied between machines.
// Every step is optional, so a process that is down, frozen or cut off is one that takes no step.
const (
	modelMembers  = 2
	modelMachines = 3
)

// modelLog has the term of each log entry as a digit.
type modelLog string

func (l modelLog) position() transport.Standing {
	if l == "" {
		return transport.Standing{}
	}
	return transport.Standing{Term: uint64(l[len(l)-1] - '0'), Index: uint64(len(l))}
}

type modelDirectory struct {
	exists     bool
	from       uint8 // the machines in move.json, as bits
	isAccepted bool
	hasWritten bool  // it has taken log entries since it was copied
	moves      uint8 // only for the rule that counts them
}

// modelWorld numbers the members first, and then the machines.
type modelWorld struct {
	logs        [modelMembers + modelMachines]modelLog
	directories [modelMachines]modelDirectory
	knownAt     [modelMembers]int8 // the machine on which each member expects the node
	leader      int8               // -1: none
	term        byte
	copies      int8
	confirmed   modelLog
}

// moveRule reports whether the process on a machine exits when it learns of the other one.
type moveRule func(w *modelWorld, own, other int, isCalled bool) bool

func (w *modelWorld) standing(machine int) transport.Standing {
	d := w.directories[machine]
	return standingOf(w.logs[modelMembers+machine].position(), d.from != 0 && !d.isAccepted)
}

func (w *modelWorld) confirmedOn(machine int) (entries int) {
	for log := w.logs[modelMembers+machine]; entries < min(len(log), len(w.confirmed)) && log[entries] == w.confirmed[entries]; {
		entries++
	}
	return entries
}

// talks reports whether two participants can exchange Raft messages.
func (w *modelWorld) talks(a, b int) bool {
	a, b = min(a, b), max(a, b)
	if a == b || a >= modelMembers {
		return false
	}
	return b < modelMembers || int(w.knownAt[a]) == b-modelMembers && w.directories[b-modelMembers].exists
}

type moveModel struct {
	rule                   moveRule
	machines               int
	entries, terms, copies int
	parents                map[modelWorld]modelStep
	queue                  []modelWorld
	current                modelWorld
	violation              string
	exits                  int
}

type modelStep struct {
	parent modelWorld
	action string
	a, b   int
}

func (m *moveModel) add(w modelWorld, action string, a, b int) {
	if _, isKnown := m.parents[w]; !isKnown {
		m.parents[w] = modelStep{m.current, action, a, b}
		m.queue = append(m.queue, w)
	}
}

func (m *moveModel) report(problem string) {
	steps := []string{problem}
	for s := m.parents[m.current]; s.action != ""; s = m.parents[s.parent] {
		steps = append(steps, fmt.Sprintf(s.action, s.a, s.b))
	}
	slices.Reverse(steps)
	m.violation = strings.Join(steps, "\n")
}

// run visits every state, and returns the shortest way to a violation.
func (m *moveModel) run() string {
	first := modelWorld{term: '1', confirmed: "1", logs: [...]modelLog{"1", "1", "1", "", ""}}
	first.directories[0].exists = true
	second := first
	second.leader = modelMembers
	m.parents, m.queue = map[modelWorld]modelStep{first: {}, second: {}}, []modelWorld{first, second}
	for ; len(m.queue) > 0 && m.violation == ""; m.queue = m.queue[1:] {
		m.current = m.queue[0]
		m.raftSteps()
		for machine := range m.machines {
			if m.current.directories[machine].exists {
				m.machineSteps(machine)
			}
		}
	}
	return m.violation
}

func (m *moveModel) raftSteps() {
	w := m.current
	if w.leader >= 0 && len(w.logs[w.leader]) < m.entries {
		next := w
		next.logs[w.leader] += modelLog(w.term)
		m.add(next, "participant %d appends entry %d", int(w.leader), len(next.logs[w.leader]))
	}
	for a, log := range w.logs {
		for b := range w.logs {
			if !w.talks(a, b) {
				continue
			}
			if next := w; a == int(w.leader) && strings.HasSuffix(string(log), string(w.term)) {
				next.logs[b], next.confirmed = log, log
				if machine := max(a, b) - modelMembers; machine >= 0 {
					next.directories[machine].hasWritten = true
					next.accept(machine)
				}
				m.add(next, "participant %d replicates to participant %d", a, b)
			}
			// A stale directory and a stale member can elect each other while all others are down. No rule for meetings prevents that.
			hasVote := w.logs[b].position().Compare(log.position()) <= 0
			if next := w; int(w.term-'0') < m.terms && hasVote && strings.HasPrefix(string(log), string(w.confirmed)) {
				next.leader, next.term = int8(a), w.term+1
				if machine := max(a, b) - modelMembers; machine >= 0 {
					next.accept(machine)
				}
				m.add(next, "participant %d is elected by participant %d", a, b)
			}
		}
	}
}

func (m *moveModel) machineSteps(machine int) {
	w := m.current
	d := w.directories[machine]
	for other := range m.machines {
		if other == machine {
			continue
		}
		if next := w; int(w.copies) < m.copies {
			next.clear(other)
			next.copies++
			next.logs[modelMembers+other] = w.logs[modelMembers+machine]
			next.directories[other] = modelDirectory{exists: true, from: d.from | 1<<machine, moves: d.moves + 1}
			m.add(next, "the directory is copied from machine %d to machine %d", machine, other)
		}
		if w.directories[other].exists && d.isAccepted && d.from&(1<<other) != 0 {
			m.dismiss(machine, other)
		}
	}
	for member, known := range w.knownAt {
		next := w // the member finds no other process
		next.knownAt[member] = int8(machine)
		next.accept(machine)
		m.add(next, "member %d accepts machine %d", member, machine)
		switch {
		case int(known) == machine || !w.directories[known].exists:
		case m.rule(&w, machine, int(known), false):
			m.exit(machine, int(known), "a member ends machine %d for machine %d")
		case m.rule(&w, int(known), machine, false):
			m.dismiss(machine, int(known))
		}
	}
	if next := w; int(w.knownAt[0]) == machine && int(w.knownAt[1]) == machine && d.isAccepted {
		next.directories[machine].from, next.directories[machine].isAccepted = 0, false
		m.add(next, "machine %d forgets the move, which %d members know", machine, modelMembers)
	}
}

func (m *moveModel) dismiss(caller, called int) {
	switch w := m.current; {
	case m.rule(&w, called, caller, true):
		m.exit(called, caller, "a call from machine %[2]d ends machine %[1]d")
	case m.rule(&w, caller, called, false):
		m.exit(caller, called, "machine %d exits after its call to machine %d")
	default:
		m.report(fmt.Sprintf("machine %d calls machine %d, and both continue", caller, called))
	}
}

// accept follows each connection with a member, also one that the member has opened.
func (w *modelWorld) accept(machine int) {
	w.directories[machine].isAccepted = w.directories[machine].from != 0
}

func (w *modelWorld) clear(machine int) {
	w.directories[machine], w.logs[modelMembers+machine] = modelDirectory{}, ""
	if int(w.leader) == modelMembers+machine {
		w.leader = -1
	}
}

// exit ends a process. A copy that no member has accepted can go in any case, because its source has the same log.
func (m *moveModel) exit(loser, winner int, action string) {
	w := m.current
	isUntried := func(d modelDirectory) bool { return d.from != 0 && !d.isAccepted && !d.hasWritten }
	switch {
	case isUntried(w.directories[loser]):
	case isUntried(w.directories[winner]):
		m.report(fmt.Sprintf("machine %d exits for the copy on machine %d, which nobody has accepted", loser, winner))
	case w.confirmedOn(loser) > w.confirmedOn(winner):
		m.report(fmt.Sprintf("machine %d exits for machine %d, which lacks confirmed entries", loser, winner))
	}
	m.exits++
	w.clear(loser)
	m.add(w, action, loser, winner)
}

func (w *modelWorld) isRejectedCopy(machine int, isCalled bool) bool {
	return !isCalled && w.directories[machine].from != 0 && !w.directories[machine].isAccepted
}

func TestMoveModelRejectsOtherRules(t *testing.T) {
	t.Parallel()
	by := func(rank func(w *modelWorld, machine int) uint64) moveRule {
		return func(w *modelWorld, own, other int, isCalled bool) bool {
			standing := func(machine int) transport.Standing {
				if w.standing(machine) == (transport.Standing{}) {
					return transport.Standing{}
				}
				return transport.Standing{Term: 1, Index: rank(w, machine)}
			}
			return w.isRejectedCopy(own, isCalled) || yields(standing(own), standing(other), isCalled)
		}
	}
	for name, rule := range map[string]moveRule{
		"more unknown moves": by(func(w *modelWorld, i int) uint64 { return uint64(bits.OnesCount8(w.directories[i].from)) }),
		"more moves":         by(func(w *modelWorld, i int) uint64 { return uint64(w.directories[i].moves) }),
		"the longer log":     by(func(w *modelWorld, i int) uint64 { return w.standing(i).Index }),
		"the better log, accepted or not": func(w *modelWorld, own, other int, isCalled bool) bool {
			return yields(w.logs[modelMembers+own].position(), w.logs[modelMembers+other].position(), isCalled)
		},
	} {
		m := moveModel{rule: rule, machines: 3, entries: 3, terms: 2, copies: 2}
		if violation := m.run(); violation == "" {
			t.Errorf("the model accepts the rule %q", name)
		} else {
			t.Logf("%s:\n%s", name, violation)
		}
	}
}
