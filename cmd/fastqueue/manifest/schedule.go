package manifest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

func scheduleKind() *kind {
	return &kind{
		section: "schedules", noun: "schedule", parallel: 64,
		fields: []field{
			{name: "name", required: true, help: "The name of the schedule."},
			{name: "queue", required: true, help: "The queue that gets the message."},
			{name: "cron", required: true, help: `Minute, hour, day, month and day of the week, such as "15 2 * * *".`},
			{name: "time_zone", initial: "UTC", help: "A time zone such as Europe/Berlin."},
			{name: "paused", form: toggle, initial: false, help: "true pauses the schedule. Only an operator resumes it."},
			{name: "message", form: nested, required: true, fields: messageFields, help: "The fields of SendMessage."},
		},
		list: func(ctx context.Context, api *client.Client) ([]object, error) {
			return objects(api.Schedules(ctx))
		},
		check: checkSchedule, plan: checkPlannedSchedule, prune: pruneSchedule, export: exportSchedule,
	}
}

var messageFields = []field{
	{name: "MessageBody", required: true, free: true, help: "The text of the message. Put JSON in quotes."},
	{name: "MessageAttributes", form: attributes, initial: object{}, help: "Texts or typed values by name.", fields: []field{
		{name: "DataType", required: true, help: "String, Number or Binary."},
		{name: "StringValue", free: true, help: "The value of a String or a Number."},
		{name: "BinaryValue", free: true, help: "The value of a Binary, in base64."},
	}},
	{name: "DelaySeconds", form: seconds, max: int64(limits.MaxDelay.Seconds()), help: "By default, the delay of the queue."},
	{name: "Priority", form: number, min: -limits.MaxPriority, max: limits.MaxPriority, initial: int64(0), help: "Higher ones are delivered first."},
	{name: "MessageGroupId", help: "The group of the message."},
	{name: "MessageDeduplicationId", help: "The deduplication key of the message."},
	{name: "IfExists", help: "ignore, replace, update, once or signal: what happens if a job with the key has not ended."},
	{name: "KeepSeconds", form: seconds, max: int64(limits.MaxKeep.Seconds()), help: "By default, keep_finished of the queue."},
}

func checkSchedule(e *entry) error { return httpd.CheckSchedule(e.json(), nil) }

// checkPlannedSchedule predicts the errors that the requests for a schedule, or its sends, would get.
func checkPlannedSchedule(p *planner, e *entry) {
	checkZoneBesideUTC(p, e)
	switch have := p.find(schedules, e.name); {
	case p.changes[e] != nil && (have == nil || p.require(e.start, fsmpb.Verb_MANAGE, have.text("queue"))):
		p.checkMessage(e)
	case have != nil && p.byName[queues][e.text("queue")] != nil && !have.on("paused"):
		p.checkMessage(e) // the queue may change
	}
}

// checkZoneBesideUTC reports a contradiction that a node accepts, because libraries send UTC by default.
// So does the export of an App, whose library has made this check.
func checkZoneBesideUTC(p *planner, e *entry) {
	_, isGiven := e.lines["time_zone"]
	if q := p.byName[queues][e.text("queue")]; !isGiven || q != nil && q.text("app") != "" {
		return
	}
	_, named, _ := cron.Normalize(e.text("cron"), "")
	if strings.EqualFold(e.text("time_zone"), "UTC") && !slices.Contains([]string{"", "UTC", "Etc/UTC"}, named) {
		p.problems.add(e.at("time_zone"), "cron names the zone %s, but time_zone is UTC: remove one of them", named)
	}
}

// checkScheduleNames reports new schedules whose names are taken by schedules that the caller cannot see.
func (p *planner) checkScheduleNames(ctx context.Context) error {
	for _, e := range p.sections[schedules] {
		if p.may(fsmpb.Verb_LOOK, rights.AnyQueue) || p.find(schedules, e.name) != nil || !p.may(fsmpb.Verb_MANAGE, e.text("queue")) {
			continue
		}
		switch err := p.api.CheckScheduleName(ctx, e.name); {
		case hasCode(err, client.CodeScheduleExists):
			p.problems.add(e.at("name"), "a queue that the caller cannot see has a schedule %s: choose another name", e.name)
		case err != nil:
			return fmt.Errorf("check the name of the schedule %s: %w", e.name, err)
		}
	}
	return nil
}

// checkMessage reports a schedule whose queue will not exist, or will reject the message.
func (p *planner) checkMessage(e *entry) {
	q := p.queueAfter(e.text("queue"))
	if q == nil {
		p.problems.add(e.at("queue"), "there is no queue %s in the file or in the cluster: correct the name, or add the queue", e.text("queue"))
	} else if q.on("limiter") {
		p.problems.add(e.at("queue"), "%s is a limiter, which takes no messages: name one of its members", e.text("queue"))
	} else if err := httpd.CheckSchedule(e.json(), q.only("name", "topic", "fifo", "retention", "max_message_bytes").json()); err != nil {
		p.problems.add(e.at("message"), "the queue %s rejects this message: %v", e.text("queue"), err)
	}
}

func pruneSchedule(p *planner, s object) {
	if name := s.text("name"); p.isForeign(s.text("queue")) {
		p.foreign = append(p.foreign, name)
	} else if p.isOfApp(s) {
		p.note(name, "is not in the file, but stays, because it belongs to an App")
	} else if p.requireForPrune(name, s.text("queue")) {
		p.remove(name, client.CodeScheduleNotFound, nil, func(ctx context.Context) error { return p.api.DeleteSchedule(ctx, name) })
	}
}

// isOfApp reports whether only the declarations of an App may stop a schedule. A file that lists its queue like any other has taken it over.
func (p *planner) isOfApp(s object) bool {
	e := p.byName[queues][s.text("queue")]
	return as[plan.Schedule](s).IsOf(p.find(queues, s.text("queue")).inner("tags").text(plan.AppTag)) && (e == nil || e.text("app") != "")
}

func exportSchedule(x *exporter, s object) object {
	if x.find(queues, s.text("queue")) == nil {
		x.note("The schedule %s is left out, because there is no queue %s.", s.text("name"), s.text("queue"))
		return nil
	}
	return s
}
