package manifest

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// checkLimiter checks the limiter that a queue joins. name is empty if the queue joins none.
func (p *planner) checkLimiter(e *entry, name string) {
	at := e.at("limited_by")
	if name == "" || !p.require(at, fsmpb.Verb_SEND, name) {
		return
	}
	switch limiter := p.queueAfter(name); {
	case limiter == nil:
		p.problems.add(at, "there is no limiter %s in the file or in the cluster: correct the name, or add a queue with limiter: true", name)
	case !limiter.on("limiter"):
		p.problems.add(at, "%s is not a limiter: name a queue with limiter: true", name)
	}
}

// usedBy returns the reason to keep the limiter of a queue.
func usedBy(member string) string { return "it is the limiter of " + member }
