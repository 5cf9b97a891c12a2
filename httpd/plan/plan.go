package plan

import (
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// Cluster is what the caller can see of the queues and schedules that matter to some declarations.
type Cluster struct {
	Queues    map[string]*LiveQueue // the declared ones, the remote ones, and all of the declaring Apps
	Hidden    map[string]bool       // the caller may not see whether these queues exist
	Schedules map[string]*Schedule  // the declared ones, and those that send to Queues
	Can       []*fsmpb.Right

	HasRecordField bool // otherwise the record of a queue counts towards the limits of its tags
}

// Kind is the kind of an object.
type Kind string

// The kinds of objects.
const (
	OfQueue    Kind = "queue"
	OfSchedule Kind = "schedule"
)

// Step is a request that creates or updates an object. The steps of a wave can run at the same time.
type Step struct {
	Kind   Kind
	Name   string
	IsNew  bool
	Fields Fields
	Lines  []string // of an update
	Note   string   // a sentence for the caller after the step
	Wave   int

	Version string // of the object that an update was planned for; empty: the update has no condition

	Queue      string // that the object is or sends to
	IsOptional bool   // the caller can do its work after a rejection
}

// IsQuiet reports whether a step changes nothing that users have declared.
func (s *Step) IsQuiet() bool { return !s.IsNew && len(s.Lines) == 0 }

// The waves from 0 have the queues, by the length of their chain of dead letters or notices. So no step closes a circle, even if
// two queues swap their roles.
const (
	firstWave    = -1 // topics and limiters
	afterQueues  = limits.MaxDeadLetterChain + 1
	scheduleWave = afterQueues + 1
	lastWave     = scheduleWave + 1
)

// Problem is the reason why an object cannot get its declaration.
type Problem struct {
	Kind       Kind
	Name       string
	Field      string // empty: the whole object
	Code       string // of the API
	Text       string // the rest of a sentence, or for a missing right that right
	Queue      string // that the object is or sends to
	IsOptional bool   // the caller can do its work all the same
}

// Plan has the steps that make a cluster match some declarations.
type Plan struct {
	Steps      []Step // by wave
	Problems   []Problem
	Notes      []string // sentences about differences that stay
	Undeclared []Undeclared
	Unready    []string // queues that need another plan before a send, although this one has no step for them
}

type planner struct {
	*Declarations
	Plan
	cluster  *Cluster
	declared map[string]*Queue
	needs    map[string]bool // Needs
	needed   map[string]bool // see findNeeded
}

// Make compares checked declarations with a cluster.
func Make(d *Declarations, c *Cluster) *Plan {
	p := &planner{Declarations: d, cluster: withRecordsAsTags(c), declared: map[string]*Queue{}, needs: setOf(d.Needs)}
	for i := range d.Queues {
		p.declared[d.Queues[i].Name] = &d.Queues[i]
	}
	p.findNeeded()
	plan := p.queue
	if p.canSend() {
		plan = p.inspect
	}
	for i := range d.Queues {
		plan(&d.Queues[i])
	}
	if d.Mode != Create && d.Mode != Send {
		p.schedules()
		p.undeclared()
	}
	slices.SortStableFunc(p.Steps, func(a, b Step) int { return a.Wave - b.Wave })
	return &p.Plan
}

// canSend reports whether a sender needs no change. It then makes none, so that its start restores nothing that an operator has removed.
func (p *planner) canSend() bool {
	return p.Mode == Send && !slices.ContainsFunc(p.Needs, func(name string) bool {
		q := p.declared[name]
		return q == nil || q.on("topic") || p.cluster.Queues[name] == nil && !p.cluster.Hidden[name]
	})
}

// findNeeded finds the queues without which a sender or a worker must not go on.
func (p *planner) findNeeded() {
	p.needed = map[string]bool{}
	var need func(name string)
	need = func(name string) {
		q := p.declared[name]
		if q == nil || p.needed[name] {
			return
		}
		p.needed[name] = true
		if p.Mode == Work {
			need(q.text("limited_by"))
		}
		if p.cluster.Queues[name] == nil {
			for _, other := range append([]string{q.text("limited_by"), q.text("on_dead")}, q.Topics...) {
				need(other)
			}
		}
	}
	for _, q := range p.Queues {
		if p.needs[q.Name] || p.wouldMiss(&q) {
			need(q.Name)
		}
	}
}

// wouldMiss reports whether the caller can publish to a topic of the queue. A worker's jobs can publish to any that it knows.
func (p *planner) wouldMiss(q *Queue) bool {
	return slices.ContainsFunc(q.Topics, func(topic string) bool {
		return p.needs[topic] || p.Mode == Work && (p.declared[topic] != nil || slices.Contains(p.Remote, topic))
	})
}

func (p *planner) isOptional(queue string) bool { return p.onlyAdds() && !p.needed[queue] }

func (p *planner) mayManage(queue string) bool {
	return rights.MayAllow(p.cluster.Can, fsmpb.Verb_MANAGE, queue)
}

// add adds a step, or reports that the caller has no right to it.
func (p *planner) add(s Step) {
	s.IsOptional = s.IsOptional || p.isOptional(s.Queue)
	switch {
	case p.mayManage(s.Queue):
		p.Steps = append(p.Steps, s)
	case !s.IsQuiet():
		p.Problems = append(p.Problems, Problem{s.Kind, s.Name, "", errcode.Forbidden, "manage " + s.Queue, s.Queue, s.IsOptional})
	}
}

func (p *planner) addUpdate(u *update, wave int, isOptional bool) {
	if !p.cluster.HasRecordField {
		u.dropRecordWithoutRoom()
	}
	if fields := u.request(); fields != nil {
		name := u.have.Name
		p.add(Step{Kind: OfQueue, Name: name, Queue: name, Version: u.have.Version, Fields: fields, Lines: u.lines, Wave: wave, IsOptional: isOptional})
	}
}

func (p *planner) refuse(queue, field, code, format string, args ...any) {
	p.Problems = append(p.Problems, Problem{OfQueue, queue, field, code, fmt.Sprintf(format, args...), queue, p.isOptional(queue)})
}

func (p *planner) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func setOf(names []string) map[string]bool {
	set := map[string]bool{}
	for _, name := range names {
		set[name] = true
	}
	return set
}
