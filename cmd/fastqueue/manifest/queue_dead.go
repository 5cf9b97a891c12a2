package manifest

import (
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// deathTarget is the queue that gets the dead letters or the notices of another one. The settings
// dead_letter_queue and on_dead exclude each other, and have the same rules.
type deathTarget struct {
	name    string // empty: there is none
	setting string
	role    string // what errors call the target
}

func afterDeath(q object) deathTarget {
	if name := q.text("on_dead"); name != "" {
		return deathTarget{name, "on_dead", "notice queue"}
	}
	return deathTarget{q.text("dead_letter_queue"), "dead_letter_queue", "dead-letter queue"}
}

// neededBy returns the reason to keep the target of a queue.
func (t deathTarget) neededBy(source string) string { return "it is the " + t.role + " of " + source }

// checkDeathChain checks the queues through which the dead letters or notices of a queue will pass.
func (p *planner) checkDeathChain(e *entry) {
	chain, first := []string{e.name}, afterDeath(e.object)
	at := e.at(first.setting)
	for next := first.name; p.queueAfter(next) != nil; next = afterDeath(p.queueAfter(next)).name {
		switch {
		case next == e.name:
			p.problems.add(at, "the %ss form a circle: %s -> %s", first.role, strings.Join(chain, " -> "), next)
			return
		case slices.Contains(chain, next): // a circle of other queues, which report it
			return
		case len(chain) == fsm.MaxDeadLetterChain:
			p.problems.add(at, "the chain of %ss has more than %d queues", first.role, len(chain))
			return
		}
		chain = append(chain, next)
	}
}

func (p *planner) checkDeathTarget(e *entry, t deathTarget) {
	at := e.at(t.setting)
	if t.name == "" || !p.require(at, fsmpb.Verb_SEND, t.name) {
		return
	}
	switch target := p.queueAfter(t.name); {
	case target == nil:
		p.problems.add(at, "there is no queue %s in the file or in the cluster: correct the name, or add the queue", t.name)
	case target.on("topic"):
		p.problems.add(at, "%s is a topic, so it cannot be a %s: name a queue", t.name, t.role)
	case target.on("limiter"):
		p.problems.add(at, "%s is a limiter, so it cannot be a %s: name a queue", t.name, t.role)
	case target.on("fifo") != e.on("fifo"):
		p.problems.add(at, "the queue %s and its %s %s must have the same value of fifo", e.name, t.role, t.name)
	}
}

// exportDeathTarget leaves out a target that apply would reject.
func exportDeathTarget(x *exporter, q object) {
	t := afterDeath(q)
	switch target := x.find(queues, t.name); {
	case t.name != "" && target == nil && x.may(fsmpb.Verb_LOOK, t.name):
		x.note("The %s of %s is left out, because there is no queue %s.", t.role, q.text("name"), t.name)
		delete(q, t.setting)
	case target.on("topic"): // it was created after the setting
		x.note("The %s of %s is left out, because %s is a topic.", t.role, q.text("name"), t.name)
		delete(q, t.setting)
	case target.on("limiter"):
		x.note("The %s of %s is left out, because %s is a limiter.", t.role, q.text("name"), t.name)
		delete(q, t.setting)
	}
}
