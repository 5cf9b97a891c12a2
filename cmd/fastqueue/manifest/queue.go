package manifest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm"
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
	for _, s := range fsm.QueueSettings {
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
			f.initialIn = func(q object) any { return fsm.DefaultMaxRetryDelay(q.number("retry_delay")) }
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
	return q
}
