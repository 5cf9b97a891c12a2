package manifest

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const nonblockingTopics = "nonblocking_topics"

// checkNonblocking checks the subscriptions that must not block.
func (p *planner) checkNonblocking(e *entry) {
	for _, name := range e.list(nonblockingTopics) {
		if !slices.Contains(e.list("topics"), name) {
			p.problems.add(e.at(nonblockingTopics), "the queue %s does not subscribe to %s: add it to topics, or remove it here", e.name, name)
		}
	}
}

// checkSubscriptions checks the topics to which a queue does not subscribe yet. have is nil for a new queue.
func (p *planner) checkSubscriptions(e *entry, have object) {
	at := e.at("topics")
	for _, name := range slices.Compact(slices.Sorted(slices.Values(e.list("topics")))) {
		if slices.Contains(have.list("topics"), name) || !p.require(at, fsmpb.Verb_RECEIVE, name) {
			continue
		}
		switch topic := p.queueAfter(name); {
		case topic == nil:
			p.problems.add(at, "there is no topic %s in the file or in the cluster: correct the name, or add a queue with topic: true", name)
		case !topic.on("topic"):
			p.problems.add(at, "%s is a queue and not a topic: name a queue with topic: true", name)
		case topic.on("fifo") != e.on("fifo"):
			p.problems.add(at, "the queue %s and its topic %s must have the same value of fifo", e.name, name)
		case !p.may(fsmpb.Verb_MANAGE, name) && !slices.Contains(e.list(nonblockingTopics), name):
			p.note(e.name, "will miss messages of %s beyond ten times its max_length. A blocking subscription needs the right %q", name, "manage "+name)
		}
	}
}

// exportSubscriptions states the kinds, so that they do not depend on who applies the file.
func exportSubscriptions(q object) {
	nonblocking := slices.DeleteFunc(slices.Clone(q.list("topics")), func(name string) bool {
		return slices.Contains(q.list("blocks_topics"), name)
	})
	if len(nonblocking) > 0 {
		q[nonblockingTopics] = nonblocking
	}
}
