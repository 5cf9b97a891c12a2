package manifest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

func queueKind() *kind {
	return &kind{
		section: "queues", noun: "queue", fields: queueFields(), parallel: 64,
		list: listQueues, check: checkQueue, plan: checkPlannedQueue, prune: pruneQueue, export: exportQueue,
	}
}

func queueFields() []field {
	fields := []field{{name: "name", required: true, help: "The name of the queue."}}
	for _, s := range setting.All {
		if s.Retired || s.Name == "delete_when_idle" { // a temporary queue belongs to its consumer
			continue
		}
		f := field{name: s.Name, form: number, min: s.Min, max: s.Max, initial: s.Default}
		switch {
		case s.Switch:
			f.form, f.initial = toggle, false
		case s.Seconds:
			f.form = seconds
		case strings.HasSuffix(s.Name, "_bytes"):
			f.form = size
		}
		if s.Name == "max_retry_delay" {
			f.initialIn = func(q object) any { return setting.DefaultMaxRetryDelay(q.number("retry_delay")) }
		}
		fields = append(fields, f)
	}
	return append(fields,
		field{name: "app", initial: "", help: "In the export of an App, its name and language. The queue then has the defaults of App."},
		field{name: "if_exists", initial: "", help: "In the export of an App, the option of the job type. With once, keys last for a day by default."},
		field{name: "defaults", initial: "", help: "client or job: missing settings have the defaults of the libraries, and with job results are kept."},
		field{name: "dead_letter_queue", initial: "", help: "The queue to which messages move when they die. By default, they stay."},
		field{name: "on_dead", initial: "", help: "The queue that gets a notice of each death. The dead job stays."},
		field{name: "limited_by", initial: "", help: "The limiter whose limits the queue shares with others."},
		field{name: "topics", form: words, initial: []string{}, help: "The topics of whose messages the queue gets copies."},
		field{name: nonblockingTopics, form: words, initial: []string{},
			help: "Those of the topics whose messages the queue misses beyond ten times max_length, instead of failing their sends."},
		field{name: "labels", form: words, initial: []string{}, help: "Up to four attributes to index for searches. group means the group."},
		field{name: "tags", form: labels, initial: object{}, help: "Names and values by which operators find the queue."},
		field{name: "sqs_attributes", form: labels, initial: object{}, help: "Attributes that have an effect only for Amazon SQS clients."})
}

func listQueues(ctx context.Context, api *client.Client) ([]object, error) {
	return objects(api.EachQueue(ctx, client.QueueFilter{}))
}

func checkQueue(e *entry) error {
	maps.DeleteFunc(e.inner("sqs_attributes"), func(_ string, v any) bool { return v == "" }) // as the API does
	return httpd.CheckQueue(as[plan.Queue](e.object))
}

// checkTemporaryNames reports new queues whose names temporary queues have. The usual list leaves those out.
func (p *planner) checkTemporaryNames(ctx context.Context) error {
	isNew := func(e *entry) bool { return p.find(queues, e.name) == nil }
	if !slices.ContainsFunc(p.sections[queues], isNew) {
		return nil
	}
	for q, err := range p.api.EachQueue(ctx, client.QueueFilter{Temporary: true}) {
		if err != nil {
			return fmt.Errorf("list temporary queues: %w", err)
		}
		if e := p.byName[queues][q.Name]; e != nil && q.DeleteWhenIdle > 0 {
			p.problems.add(e.at("name"), "the queue %s is temporary, so it cannot be in a file: use another name, or delete that queue", e.name)
		}
	}
	return nil
}

// queueAfter returns the settings that a queue will have, or nil if there is no such queue.
func (p *planner) queueAfter(name string) object {
	if e := p.byName[queues][name]; e != nil {
		return e.object
	}
	return p.find(queues, name)
}

// checkPlannedQueue predicts the errors that the requests for a queue would get.
func checkPlannedQueue(p *planner, e *entry) {
	p.checkNonblocking(e)
	if warning := httpd.QueueWarning(as[plan.Queue](e.object).Numbers()); warning != "" {
		p.note(e.name, "has settings that contradict each other: %s", strings.TrimSuffix(warning, "."))
	}
	p.checkDeathChain(e)
	if changes := p.changes[e]; changes != nil {
		p.checkDeathTarget(e, afterDeath(changes))
		p.checkSubscriptions(e, p.find(queues, e.name))
		p.checkLimiter(e, changes.text("limited_by"))
	}
}

func exportQueue(x *exporter, q object) object {
	exportSubscriptions(q)
	exportDeathTarget(x, q)
	if record := q.inner("deploy_record"); len(record) > 0 { // a request writes its entries as tags
		maps.Copy(record, q.inner("tags"))
		q["tags"] = record
	}
	return q
}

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
		case len(chain) == limits.MaxDeadLetterChain:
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
