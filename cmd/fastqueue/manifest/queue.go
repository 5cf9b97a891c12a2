package manifest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd"
	"github.com/fastqueue/fastqueue/internal/retired"
)

func queueKind() *kind {
	return &kind{
		section: "queues", noun: "queue", fields: queueFields(), parallel: 64,
		list: listQueues, check: checkQueue, plan: planQueue, prune: pruneQueue, export: exportQueue,
	}
}

func queueFields() []field {
	fields := []field{{name: "name", required: true, help: "The name of the queue."}}
	for _, s := range fsm.QueueSettings {
		if s.Name == "delete_when_idle" { // a temporary queue belongs to its consumer
			continue
		}
		f := field{name: s.Name, form: number, min: s.Min, max: s.Max, initial: s.Default, ownRule: s.Fixed || s.Name == "paused"}
		switch {
		case s.Switch:
			f.form, f.initial = toggle, false
		case s.Seconds:
			f.form = seconds
		case strings.HasSuffix(s.Name, "_bytes"):
			f.form = size
		}
		if retired.IsSetting(s.Name) {
			f.hidden, f.ownRule, f.initial = true, true, nil
		}
		if s.Name == "max_retry_delay" {
			f.initialIn = func(q object) any { return fsm.DefaultMaxRetryDelay(q.number("retry_delay")) }
		}
		fields = append(fields, f)
	}
	return append(fields,
		field{name: "dead_letter_queue", initial: "", help: "The queue to which messages move when they die. By default, they stay."},
		field{name: "on_dead", initial: "", help: "The queue that gets a notice of each death. The dead job stays."},
		field{name: "limited_by", initial: "", help: "The limiter whose limits the queue shares with others."},
		field{name: "topics", form: words, initial: []string{}, help: "The topics of whose messages the queue gets copies."},
		field{name: nonblockingTopics, form: words, initial: []string{}, ownRule: true,
			help: "Those of the topics whose messages the queue misses beyond ten times max_length, instead of failing their sends."},
		field{name: "tags", form: labels, initial: object{}, help: "Labels of the queue."},
		field{name: "sqs_attributes", form: labels, initial: object{}, help: "Attributes that have an effect only for Amazon SQS clients."})
}

func listQueues(ctx context.Context, api *client.Client) ([]object, error) {
	return objects(api.EachQueue(ctx, client.QueueFilter{}))
}

func checkQueue(e *entry) error {
	if err := checkRetired(e); err != nil {
		return err
	}
	maps.DeleteFunc(e.inner("sqs_attributes"), func(_ string, v any) bool { return v == "" }) // as the API does
	settings := maps.Clone(e.object)
	delete(settings, nonblockingTopics) // only an update takes it
	return httpd.CheckQueue(settings.json())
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

// queueSetting returns a number of a queue, or its default.
func (e *entry) queueSetting(name string) int64 {
	i := slices.IndexFunc(queues.fields, func(f field) bool { return f.name == name })
	return queues.fields[i].of(e.object).(int64)
}

func planQueue(p *planner, e *entry) {
	have := p.find(queues, e.name)
	if refusal := have.text("refusal"); refusal != "" {
		p.problems.add(e.at("name"), "%s", refusal)
	}
	changes, lines := differences(queues.fields, have, e.object)
	if have != nil {
		lines = p.block(e, have, changes, p.pause(e, have, changes, lines))
		lines = append(lines, raiseRetired(e, have, changes)...)
		for _, fixed := range []string{"fifo", "topic", "limiter"} {
			if have.on(fixed) != e.on(fixed) {
				p.problems.add(e.at(fixed), "the queue %s exists with %s: %t, which cannot change: use another name", e.name, fixed, have.on(fixed))
			}
		}
	}
	p.keepNonblocking(e, changes)
	if changes["retry_delay"] != nil { // the file decides, and not the node
		changes["max_retry_delay"] = e.queueSetting("max_retry_delay")
	}
	if warning := httpd.QueueWarning(e.queueSetting); warning != "" {
		p.note(e.name, "has settings that contradict each other: %s", strings.TrimSuffix(warning, "."))
	}
	wave := p.deathChain(e)
	if have != nil && len(changes) == 0 || !p.require(e.start, fsmpb.Verb_MANAGE, e.name) {
		return
	}
	p.checkDeathTarget(e, afterDeath(changes))
	p.checkSubscriptions(e, have)
	p.checkLimiter(e, changes.text("limited_by"))
	if e.on("limiter") || e.on("topic") {
		wave = -1 // before its members or subscribers
	}
	if have == nil {
		p.add("create", e.name, nil, wave, func(ctx context.Context) error { return createQueue(ctx, p.api, e) })
		return
	}
	p.add("update", e.name, lines, wave, func(ctx context.Context) error { return updateQueue(ctx, p.api, have, changes) })
}

func createQueue(ctx context.Context, api *client.Client, e *entry) error {
	given := maps.Clone(e.object)
	delete(given, nonblockingTopics)
	for name, v := range given {
		if v == int64(0) {
			given[name] = -1 // for the client, 0 means the default
		}
	}
	var settings client.QueueSettings
	if err := given.copyTo(&settings); err != nil {
		return err
	}
	later := client.QueueUpdate{NonblockingTopics: e.list(nonblockingTopics)}
	if len(later.NonblockingTopics) > 0 { // only an update takes it
		later.Topics, settings.Topics = settings.Topics, nil
	}
	_, err := api.CreateQueue(ctx, e.name, settings)
	if err == nil && later.Topics != nil {
		_, err = api.UpdateQueue(ctx, e.name, later)
	}
	return err
}

func updateQueue(ctx context.Context, api *client.Client, have, changes object) error {
	var u client.QueueUpdate
	if err := changes.copyTo(&u); err != nil {
		return err
	}
	for name := range have.inner("tags") {
		if _, stays := u.Tags[name]; u.Tags != nil && !stays {
			u.RemoveTags = append(u.RemoveTags, name)
		}
	}
	for name := range have.inner("sqs_attributes") {
		if _, stays := u.SQSAttributes[name]; u.SQSAttributes != nil && !stays {
			u.SQSAttributes[name] = ""
		}
	}
	_, err := api.UpdateQueue(ctx, have.text("name"), u)
	return err
}

func exportQueue(x *exporter, q object) object {
	exportSubscriptions(q)
	exportDeathTarget(x, q)
	return q
}
