package fsm

import (
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

func showSchedule(r *fsmpb.Schedule) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_Schedule{Schedule: proto.CloneOf(r)}}
}

// scheduleCommand applies a command on a schedule. It returns nil for other commands.
func (m *model) scheduleCommand(by *modelCaller, c *fsmpb.Command) *fsmpb.Result {
	switch op := c.Op.(type) {
	case *fsmpb.Command_CreateSchedule:
		r := proto.CloneOf(op.CreateSchedule.Schedule)
		if err := m.maySchedule(by, r.Queue); err != nil {
			return err
		}
		if m.schedules[r.Name] != nil {
			return coded(errcode.ScheduleExists)
		}
		if m.hasAllObjects(r.Queue, false) {
			return coded(errcode.LimitReached)
		}
		if code := m.queues[r.Queue].invalid(r.Message); code != "" && !r.Paused {
			return coded(code)
		}
		r.CreatedMs, r.CreatedBy, r.SelfRegistered = m.now, by.name, m.queues[r.Queue].selfRegistered
		m.schedules[r.Name] = r
		return showSchedule(r)
	case *fsmpb.Command_UpdateSchedule:
		return m.updateSchedule(by, op.UpdateSchedule.Schedule, op.UpdateSchedule.IfVersion)
	case *fsmpb.Command_DeleteSchedule:
		if _, err := m.scheduleOf(by, op.DeleteSchedule.Name); err != nil {
			return err
		}
		delete(m.schedules, op.DeleteSchedule.Name)
		return &fsmpb.Result{}
	case *fsmpb.Command_FireSchedule:
		r, err := m.scheduleOf(by, op.FireSchedule.Name)
		if err != nil {
			return err
		}
		result := m.sendScheduled(by, r, op.FireSchedule.Planned)
		if result.Error == nil && r.NextMs != 0 && r.Error != "" {
			r.Error, r.DuplicateOf = "", m.duplicateOf(result)
		}
		if result.GetSend().GetStored() == 1 {
			r.DuplicateOf = 0
		}
		return result
	}
	return nil
}

func (m *model) maySchedule(by *modelCaller, queue string) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_MANAGE, queue); err != nil {
		return err
	}
	if m.queues[queue] == nil {
		return coded(errcode.QueueNotFound)
	}
	return nil
}

// scheduleOf returns a schedule that the caller may change. Who may not look at its queue does not learn that it exists.
func (m *model) scheduleOf(by *modelCaller, name string) (*fsmpb.Schedule, *fsmpb.Result) {
	r := m.schedules[name]
	if r == nil || by.lacksOn(fsmpb.Verb_LOOK, r.Queue, r.SelfRegistered) != nil {
		return nil, coded(errcode.ScheduleNotFound)
	}
	return r, by.lacks(fsmpb.Verb_MANAGE, r.Queue)
}

func (m *model) updateSchedule(by *modelCaller, to *fsmpb.Schedule, ifVersion string) *fsmpb.Result {
	r, err := m.scheduleOf(by, to.Name)
	if err == nil {
		err = m.maySchedule(by, to.Queue)
	}
	switch {
	case err != nil:
		return err
	case r.Version != to.Version:
		return coded(errcode.ScheduleChanged)
	case isOutdated(ifVersion, versions.OfSchedule(r)):
		return coded(errcode.SettingsChanged)
	}
	if code := m.queues[to.Queue].invalid(to.Message); code != "" && !to.Paused {
		return coded(code)
	}
	if m.quotaFor(to.Queue) != m.quotaFor(r.Queue) && m.hasAllObjects(to.Queue, false) {
		return coded(errcode.LimitReached)
	}
	next := proto.CloneOf(to)
	next.Version++
	next.LastMs, next.Error, next.CreatedMs, next.CreatedBy = r.LastMs, r.Error, r.CreatedMs, r.CreatedBy
	next.DuplicateOf, next.SelfRegistered = r.DuplicateOf, m.queues[to.Queue].selfRegistered
	if to.Cron == r.Cron && to.TimeZone == r.TimeZone && !r.Paused {
		next.NextMs = r.NextMs
	}
	m.schedules[to.Name] = next
	return showSchedule(next)
}

// fireSchedule sends a message once for each planned time.
func (m *model) fireSchedule(c *fsmpb.FireSchedule) *fsmpb.Result {
	r := m.schedules[c.Name]
	if r == nil || r.Paused || m.paused || r.NextMs != c.PlannedMs {
		return &fsmpb.Result{}
	}
	result := m.sendScheduled(&modelCaller{isSchedule: true}, r, c.Planned)
	if result.Error.GetCode() == "busy" {
		return &fsmpb.Result{}
	}
	r.LastMs, r.NextMs = c.PlannedMs, c.NextMs
	r.DuplicateOf = m.duplicateOf(result)
	if r.Error = result.Error.GetCode(); r.NextMs == 0 {
		r.Error = errcode.Invalid
	}
	return result
}

// duplicateOf returns the message that kept a schedule from sending its own.
func (m *model) duplicateOf(r *fsmpb.Result) (number uint64) {
	for _, e := range r.GetSend().GetExceptions() {
		number = e.Duplicate
	}
	return number
}

func (m *model) sendScheduled(by *modelCaller, r *fsmpb.Schedule, planned string) *fsmpb.Result {
	if m.queues[r.Queue] == nil || m.hasOtherOrigin(r.SelfRegistered, r.Queue) {
		return coded(errcode.QueueNotFound)
	}
	n := proto.CloneOf(r.Message)
	n.Content = append(n.Content, encode(&fsmpb.Content{Planned: planned})...)
	result := m.send(by, m.queues[r.Queue], []*fsmpb.NewMessage{n}, nil)
	err := result.GetSend().Error
	for _, e := range result.GetSend().Exceptions {
		err = e.Error
	}
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	q := m.queues[r.Queue]
	if blocker := q.find(only(result.GetSend().Exceptions).GetDuplicate()); blocker != nil {
		m.endBackOff(q, blocker, by.isSchedule)
	}
	return result
}

// wantPlan compares what the leader knows about the schedules.
func (m *model) wantPlan(t *rapid.T, f *FSM) {
	next, failing, due := int64(math.MaxInt64), map[string]int{}, 0
	for _, r := range m.schedules {
		if r.Error != "" {
			failing[r.Queue]++
		}
		if r.Paused || m.paused || r.NextMs == 0 {
			continue
		}
		next = min(next, r.NextMs)
		if r.NextMs <= m.now {
			due++
		}
	}
	if f.NextPlanned() != next || len(f.PlannedUntil(m.now)) != due || fmt.Sprint(f.FailingSchedules()) != fmt.Sprint(failing) {
		t.Fatalf("the next schedule is due at %d, %d are due now and %v fail; the model has %d, %d and %v",
			f.NextPlanned(), len(f.PlannedUntil(m.now)), f.FailingSchedules(), next, due, failing)
	}
}

// scheduleCommand is mostly what a leader would propose now.
func (s *speaker) scheduleCommand(t *rapid.T, queue string) *fsmpb.Command {
	name := one(t, "schedule", []string{"s", "t"})
	c := &fsmpb.Command{Principal: s.principal(t)}
	known := s.model.schedules[name]
	n := draw(t, "schedule command", 0, 19)
	if known == nil && n > 0 {
		n = 1
	}
	switch {
	case n == 0:
		c.Op = &fsmpb.Command_DeleteSchedule{DeleteSchedule: &fsmpb.DeleteSchedule{Name: name}}
	case n == 1:
		c.Op = &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: s.schedule(t, name, queue)}}
	case n < 6:
		to := s.schedule(t, name, queue)
		if to.Version = known.Version; draw(t, "stale", 0, 4) == 0 {
			to.Version++
		}
		c.Op = &fsmpb.Command_UpdateSchedule{UpdateSchedule: &fsmpb.UpdateSchedule{Schedule: to, IfVersion: s.ifVersion(t, versions.OfSchedule(known))}}
	case n < 9:
		c.Op = &fsmpb.Command_FireSchedule{FireSchedule: &fsmpb.FireSchedule{Name: name}}
	default:
		fire := &fsmpb.FireSchedule{Name: name, PlannedMs: known.NextMs, NextMs: s.now + int64(draw(t, "next", 1, 100))*1_000}
		fire.Planned = "at nine"
		if draw(t, "unknown zone", 0, 9) == 0 {
			fire.NextMs = 0
		}
		if fire.PlannedMs == 0 || draw(t, "another time", 0, 9) == 0 {
			fire.PlannedMs = s.now
		}
		return &fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: fire}}
	}
	return c
}

func (s *speaker) schedule(t *rapid.T, name, queue string) *fsmpb.Schedule {
	return &fsmpb.Schedule{
		Name: name, Queue: queue, Cron: one(t, "cron", []string{"* * * * *", "0 * * * *"}), TimeZone: "UTC", Paused: draw(t, "paused", 0, 5) == 0,
		NextMs: s.now + int64(draw(t, "next", 1, 100))*1_000, Message: s.send(t, queue).Messages[0],
	}
}
