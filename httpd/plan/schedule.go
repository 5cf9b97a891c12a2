package plan

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

func (p *planner) schedules() {
	isDeclared := map[string]bool{}
	for _, s := range p.Schedules {
		isDeclared[s.Name] = true
		if p.Covers(&s) {
			p.schedule(s)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.cluster.Schedules)) {
		s := p.cluster.Schedules[name]
		switch q := p.declared[s.Queue]; {
		case isDeclared[name] || q == nil || s.Paused || !s.IsOf(q.App):
		case p.Mode == Work:
			p.note("The code no longer has the schedule %s. Run sync to pause it.", name)
		default:
			p.pause(s)
		}
	}
}

func (p *planner) schedule(s Schedule) {
	s.Cron, s.TimeZone, _ = cron.Normalize(s.Cron, cmp.Or(s.TimeZone, "UTC")) // the caller has checked them
	have, q := p.cluster.Schedules[s.Name], p.declared[s.Queue]
	if err := cron.CheckNewZone(s.TimeZone); err != nil && (have == nil || have.TimeZone != s.TimeZone && p.Mode != Work) {
		p.Problems = append(p.Problems, Problem{OfSchedule, s.Name, "time_zone", errcode.Invalid, err.Error(), s.Queue, false})
		return
	}
	if err := cron.CheckNewRanges(s.Cron); err != nil && (have == nil || have.Cron != s.Cron && p.Mode != Work) {
		p.Problems = append(p.Problems, Problem{OfSchedule, s.Name, "cron", errcode.Invalid, err.Error(), s.Queue, false})
		return
	}
	step := Step{Kind: OfSchedule, Name: s.Name, Queue: s.Queue, Fields: Fields{}, Wave: scheduleWave}
	switch {
	case have == nil && p.SkipSchedules:
		return
	case have == nil:
		step.IsNew = true
		step.Fields = Fields{"name": s.Name, "queue": s.Queue, "cron": s.Cron, "time_zone": s.TimeZone, "message": s.Message, "paused": s.Paused}
		p.add(step)
		return
	case have.Queue != s.Queue && !p.IsFile && q != nil && q.isWhole():
		text := "the schedule " + s.Name + " belongs to the queue " + have.Queue + ": delete it, or give the job another name"
		p.Problems = append(p.Problems, Problem{OfSchedule, s.Name, "name", errcode.ScheduleExists, text, s.Queue, false})
		return
	case have.Queue != s.Queue && !p.IsFile:
		step.Note = fmt.Sprintf("The schedule %s sent to the queue %s, and now sends to %s. All queues share the names of schedules.", s.Name, have.Queue, s.Queue)
	}
	step.Version = have.Version
	change := func(field string, from, to any) {
		if from != to {
			step.Fields[field], step.Lines = to, append(step.Lines, line(field, from, to))
		}
	}
	change("queue", have.Queue, s.Queue)
	change("cron", have.Cron, s.Cron)
	change("time_zone", have.TimeZone, s.TimeZone)
	if !proto.Equal(have.message(), s.message()) { // a message can be long or private
		step.Fields["message"], step.Lines = s.Message, append(step.Lines, "message changes")
	}
	queue := p.cluster.Queues[have.Queue]
	isPausedBySync := queue != nil && q != nil && q.App != "" && queue.hasTag(have.pausedTag())
	if s.Paused || isPausedBySync {
		change("paused", have.Paused, s.Paused)
	} else if have.Paused {
		p.notePaused(OfSchedule, s.Name)
	}
	switch {
	case p.SkipSchedules:
	case len(step.Lines) > 0 && p.Mode == Work:
		p.note("The schedule %s differs from the code. Run sync to change it: %s.", s.Name, strings.Join(step.Lines, "; "))
	case len(step.Lines) > 0:
		p.add(step)
	}
	if isPausedBySync && p.Mode != Work {
		u := newUpdate(queue)
		u.untag(have.pausedTag())
		p.addUpdate(u, lastWave, false)
	}
}

// pause writes the tag first, or an interrupted sync would look like an operator.
func (p *planner) pause(s *Schedule) {
	if queue := p.cluster.Queues[s.Queue]; queue != nil {
		u := newUpdate(queue)
		u.tag(s.pausedTag(), "sync")
		p.addUpdate(u, afterQueues, false)
		p.add(Step{
			Kind: OfSchedule, Name: s.Name, Queue: s.Queue, Version: s.Version, Wave: scheduleWave,
			Fields: Fields{"paused": true}, Lines: []string{line("paused", false, true)},
		})
	}
}

func (s *Schedule) pausedTag() string {
	if s.Name == s.Queue {
		return pausedTag
	}
	return pausedTag + "." + s.Name
}

// IsOf tells the schedules that an App has declared from others by their messages.
func (s *Schedule) IsOf(app string) bool {
	var message struct{ MessageBody, MessageDeduplicationId string }
	_ = json.Unmarshal(s.Message, &message) // it comes from the cluster
	if isSpring(app) {
		return message.MessageDeduplicationId == "schedule:"+s.Name
	}
	return app != "" && s.Name == s.Queue && message.MessageDeduplicationId == "cron" && message.MessageBody == "null"
}

// message returns the message as the cluster stores it, because its JSON has several spellings.
func (s *Schedule) message() *fsmpb.NewMessage {
	var fields wire.MessageFields
	if json.Unmarshal(s.Message, &fields) != nil {
		return nil
	}
	message, _ := fields.Encode("") // the caller or the cluster has checked it
	return message
}
