package manifest

import (
	"context"
	"encoding/json/v2"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

var remoteField = field{name: "remote", form: words, help: "In the export of an App, the queues that it uses and that other programs declare."}

// as converts an object whose fields have been checked to a type of package plan.
func as[T any](o object) *T {
	converted := new(T)
	_ = json.Unmarshal(o.json(), converted)
	return converted
}

// planDeclared gives the queues and schedules to the planner that nodes run for the libraries, and adds its steps.
// Their kinds only check what it has planned, so that a file fails before its first change.
func (p *planner) planDeclared() {
	d := &plan.Declarations{Mode: plan.Sync, IsFile: true, Remote: p.remote}
	if p.Prune {
		d.Mode = plan.Prune
	}
	c := &plan.Cluster{Queues: map[string]*plan.LiveQueue{}, Schedules: map[string]*plan.Schedule{}, Can: p.can}
	c.HasRecordField = p.level >= setting.RecordLevel
	for _, e := range p.sections[queues] {
		d.Queues = append(d.Queues, *as[plan.Queue](e.object))
	}
	for _, e := range p.sections[schedules] {
		d.Schedules = append(d.Schedules, *as[plan.Schedule](e.object))
	}
	for _, q := range p.lists[queues] {
		c.Queues[q.text("name")] = as[plan.LiveQueue](q)
	}
	for _, s := range p.lists[schedules] {
		if name := s.text("name"); !p.Prune || p.byName[schedules] == nil || p.byName[schedules][name] != nil || p.isOfApp(s) { // or it is deleted
			c.Schedules[name] = as[plan.Schedule](s)
			c.Schedules[name].Version = s.text("version")
		}
	}
	planned := plan.Make(d, c)
	p.plan.Notes, p.changes = append(p.plan.Notes, planned.Notes...), map[*entry]object{}
	for _, problem := range planned.Problems {
		at := p.starts[queues]
		if e := p.byName[kindOf(problem.Kind)][problem.Name]; e != nil && problem.Kind == plan.OfSchedule && problem.Code == errcode.Forbidden {
			at = e.at("queue")
		} else if e != nil {
			at = e.at(problem.Field)
		}
		if problem.Code != errcode.Forbidden || p.require(at, fsmpb.Verb_MANAGE, problem.Queue) {
			p.problems.add(at, "%s", problem.Text)
		}
	}
	var chain plan.VersionChain
	for _, s := range planned.Steps {
		change := Change{Action: "update", Kind: string(s.Kind), Name: s.Name, Details: s.Lines}
		if s.IsNew {
			change.Action = "create"
		}
		if e := p.byName[kindOf(s.Kind)][s.Name]; e != nil && !s.IsQuiet() {
			p.changes[e] = s.Fields
		}
		p.plan.steps = append(p.plan.steps, step{
			Change: change, isQuiet: s.IsQuiet(), phase: slices.Index(kinds, queues), wave: s.Wave, parallel: queues.parallel,
			do: func(ctx context.Context) error {
				return chain.Do(s, func(fields plan.Fields) (string, error) { return carryOut(ctx, p.api, s, maps.Clone(fields)) })
			},
		})
	}
}

func kindOf(k plan.Kind) *kind {
	return map[plan.Kind]*kind{plan.OfQueue: queues, plan.OfSchedule: schedules}[k]
}

// carryOut sends the request of a step, and returns the new version of a queue. It changes fields.
func carryOut(ctx context.Context, api *client.Client, s plan.Step, fields object) (version string, err error) {
	var updated client.Queue
	switch {
	case s.Kind == plan.OfQueue && s.IsNew:
		for name, value := range fields {
			if value == 0.0 {
				fields[name] = -1 // for the client, 0 means the default
			}
		}
		_, err = request(ctx, api.CreateQueue, s.Name, fields)
	case s.Kind == plan.OfQueue:
		updated, err = request(ctx, api.UpdateQueue, s.Name, fields)
	case s.IsNew:
		_, err = request(ctx, api.CreateSchedule, s.Name, fields)
	default:
		_, err = request(ctx, api.UpdateSchedule, s.Name, fields)
	}
	return updated.Version, err
}

func request[In, Out any](ctx context.Context, method func(context.Context, string, In) (Out, error), name string, fields object) (out Out, _ error) {
	var in In
	if err := fields.copyTo(&in); err != nil {
		return out, err
	}
	return method(ctx, name, in)
}
