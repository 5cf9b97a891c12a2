package manifest

import (
	"context"
	"fmt"
	"regexp"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// celeryName matches the queues and topics that the library creates itself. A global_keyprefix need not end with a dot.
var celeryName = regexp.MustCompile(`(^|\.)celery(\.|$)|celery\.(results$|chords$|bus\.)`)

// loadNeeds completes what the list of queues says about their needs.
func (p *planner) loadNeeds() {
	p.sources, p.subscribers, p.members = map[string]int64{}, map[string]int64{}, map[string]int64{}
	for _, q := range p.lists[queues] {
		p.sources[afterDeath(q).name]++
		p.members[q.text("limited_by")]++
		for _, topic := range q.list("topics") {
			p.subscribers[topic]++
		}
	}
}

// reasonToKeep returns why a queue that is not in the file stays for its own sake, or nothing.
func (p *planner) reasonToKeep(q object) string {
	switch name, needs := q.text("name"), q.inner("needed_by"); {
	case p.isForeign(name):
		return "the caller cannot manage it"
	case q.number("message_count") > 0:
		return fmt.Sprintf("it has messages (%d)", q.number("message_count"))
	case q.number("schedules") > 0:
		return fmt.Sprintf("it has customer schedules (%d)", q.number("schedules"))
	case q.number("pending_notices") > 0:
		return fmt.Sprintf("it has notices to send (%d)", q.number("pending_notices"))
	case q.inner("tags").text(plan.AppTag) != "":
		return "it belongs to an App"
	case celeryName.MatchString(name):
		return "it belongs to Celery"
	case needs.number("queues") > p.sources[name]:
		return "it is the dead-letter queue of a queue that the caller cannot see, or gets its notices"
	case needs.number("subscribers") > p.subscribers[name]:
		return "a queue that the caller cannot see subscribes to it"
	case needs.number("members") > p.members[name]:
		return usedBy("a queue that the caller cannot see")
	case needs.number("sets") > 0:
		return "it has a set that has not ended"
	case needs.number("tasks") > 0:
		return "a task moves messages to it"
	}
	return ""
}

// neededQueues returns the queues that something sends to, subscribes to or is limited by after the run, with the reason.
func (p *planner) neededQueues() map[string]string {
	needed := map[string]string{}
	keepChain := func(name string) {
		for {
			for _, topic := range p.queueAfter(name).list("topics") {
				needed[topic] = "the queue " + name + " subscribes to it"
			}
			if limiter := p.queueAfter(name).text("limited_by"); limiter != "" {
				needed[limiter] = usedBy(name)
			}
			next := afterDeath(p.queueAfter(name))
			if next.name == "" || needed[next.name] != "" {
				return
			}
			needed[next.name], name = next.neededBy(name), next.name
		}
	}
	remaining := p.lists[schedules]
	if p.byName[schedules] != nil {
		remaining = nil
		for _, e := range p.sections[schedules] {
			remaining = append(remaining, e.object)
		}
	}
	for _, s := range remaining {
		needed[s.text("queue")] = "the schedule " + s.text("name") + " sends to it"
		keepChain(s.text("queue"))
	}
	for _, e := range p.sections[queues] {
		keepChain(e.name)
	}
	for _, q := range p.lists[queues] {
		if p.reasonToKeep(q) != "" {
			keepChain(q.text("name"))
		}
	}
	return needed
}

func pruneQueue(p *planner, q object) {
	if p.needed == nil {
		p.needed = p.neededQueues()
	}
	name, reason := q.text("name"), p.reasonToKeep(q)
	if reason == "" {
		reason = p.needed[name]
	}
	switch {
	case p.isForeign(name):
		p.foreign = append(p.foreign, name)
	case reason != "":
		p.note(name, "is not in the file, but stays, because %s", reason)
	case p.requireForPrune(name, name):
		var details []string
		if n := q.number("finished"); n > 0 {
			details = []string{fmt.Sprintf("with its finished jobs (%d)", n)}
		}
		wave := 0 // before its deathTarget, which must stay if a message arrives
		for next := q; next != nil && wave >= -limits.MaxDeadLetterChain; next = p.queueAfter(afterDeath(next).name) {
			wave--
		}
		if q.on("topic") || q.on("limiter") {
			wave = 0 // after its subscribers or members
		}
		p.add("delete", name, details, wave, func(ctx context.Context) error { return p.deleteQueue(ctx, q) })
	}
}

// deleteQueue deletes a queue, unless it or one whose dead messages it takes has come into use since the plan.
func (p *planner) deleteQueue(ctx context.Context, q object) error {
	name := q.text("name")
	reason, stays := p.spared.Load(name)
	if !stays {
		switch err := p.api.DeleteQueueIfUnused(ctx, name); {
		case hasCode(err, client.CodeQueueNotEmpty):
			reason = staysError("a message has arrived")
		case hasCode(err, client.CodeQueueInUse):
			reason = staysError("another queue, a schedule, a set or a task needs it now")
		case hasCode(err, client.CodeConfirmationNeeded):
			reason = staysError("it holds once keys")
		default:
			return unless(err, client.CodeQueueNotFound)
		}
	}
	target := afterDeath(q)
	p.spared.Store(target.name, staysError(target.neededBy(name)))
	return reason.(staysError)
}
