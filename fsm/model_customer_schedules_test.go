package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// These are the rules of customer schedules. The model has only a map of them for each queue.

const scheduleOfCustomer = "customer schedule of %d: %x"

func modelScheduleBytes(r *fsmpb.Schedule) int64 {
	if r == nil {
		return 0
	}
	return newBytes(r.Message) + int64(len(r.Name+r.Cron+r.TimeZone+r.Message.Group+r.Message.Key))
}

func (q *modelQueue) scheduleBytes() (sum int64) {
	for _, r := range q.schedules {
		sum += modelScheduleBytes(r)
	}
	return sum
}

// plannedSchedules returns the schedules that have a next time, in the order in which they fire.
func (q *modelQueue) plannedSchedules() []*fsmpb.Schedule {
	all := slices.SortedFunc(maps.Values(q.schedules), func(a, b *fsmpb.Schedule) int {
		return cmp.Or(cmp.Compare(a.NextMs, b.NextMs), cmp.Compare(a.Name, b.Name))
	})
	return slices.DeleteFunc(all, func(r *fsmpb.Schedule) bool { return r.NextMs == 0 })
}

func (q *modelQueue) firstScheduleMS() int64 {
	if all := q.plannedSchedules(); len(all) > 0 {
		return all[0].NextMs
	}
	return 0
}

func (q *modelQueue) scheduleLines() (lines []string) {
	for _, r := range q.schedules {
		lines = append(lines, fmt.Sprintf(scheduleOfCustomer, q.id, encode(r)))
	}
	return lines
}

// customerCommand applies a client's command on customer schedules. It returns nil for other commands.
func (m *model) customerCommand(by *modelCaller, c *fsmpb.Command) *fsmpb.Result {
	put, deletion := c.GetPutCustomerSchedule(), c.GetDeleteCustomerSchedules()
	if put == nil && deletion == nil {
		return nil
	}
	name := put.GetQueue() + deletion.GetQueue()
	if err := by.lacks(fsmpb.Verb_SEND, name); err != nil {
		return err
	}
	q := m.queues[name]
	if q == nil {
		return coded(errcode.QueueNotFound)
	}
	if put != nil {
		return m.putCustomerSchedule(q, proto.CloneOf(put.Schedule))
	}
	before := len(q.schedules)
	maps.DeleteFunc(q.schedules, func(id string, r *fsmpb.Schedule) bool {
		return slices.Contains(deletion.Ids, id) && cmp.Or(deletion.Group, r.Message.Group) == r.Message.Group
	})
	return &fsmpb.Result{Value: &fsmpb.Result_DeletedSchedules{DeletedSchedules: uint64(before - len(q.schedules))}}
}

func (m *model) putCustomerSchedule(q *modelQueue, r *fsmpb.Schedule) *fsmpb.Result {
	if code := q.invalid(r.Message); code != "" {
		return coded(code)
	}
	old, t := q.schedules[r.Name], m.quotaOf(q)
	growth, underQuota := modelScheduleBytes(r)-modelScheduleBytes(old), int64(0)
	for _, other := range m.queues {
		if m.quotaOf(other) == t {
			underQuota += other.scheduleBytes()
		}
	}
	switch {
	case old == nil && len(q.schedules) >= int(q.settings.MaxSchedules):
		return coded(errcode.LimitReached)
	case growth > 0 && t.GetMaxBytes() > 0 && 2*(underQuota+growth) > t.MaxBytes:
		m.note("customer schedules reach half of a quota", true)
		return coded(errcode.LimitReached)
	case growth > 0 && (t.GetFull() || m.isAt(q, 1)):
		return coded(errcode.QueueFull)
	case old != nil && old.NextMs != 0 && (old.NextMs <= m.now || old.Cron == r.Cron && old.TimeZone == r.TimeZone):
		r.NextMs = old.NextMs
	case r.NextMs <= m.now:
		return coded(errcode.ScheduleChanged)
	}
	r.Queue, r.Paused, r.LastMs, r.Error, r.DuplicateOf = "", false, old.GetLastMs(), old.GetError(), old.GetDuplicateOf()
	if q.schedules == nil {
		q.schedules = map[string]*fsmpb.Schedule{}
	}
	q.schedules[r.Name] = r
	return showSchedule(&fsmpb.Schedule{NextMs: r.NextMs, LastMs: r.LastMs, Error: r.Error, DuplicateOf: r.DuplicateOf})
}

// roomForSchedules returns for how many jobs a queue has room, as far as anybody can know before they are sent.
func (m *model) roomForSchedules(q *modelQueue) int {
	if m.paused || m.quotaOf(q).GetFull() || m.isAt(q, 1) {
		return 0
	}
	return max(0, int(min(q.settings.MaxLength, math.MaxInt32))-len(q.messages))
}

func (m *model) fireCustomerSchedules(c *fsmpb.FireCustomerSchedules) *fsmpb.Result {
	for _, f := range c.Firings {
		for _, name := range sortedKeys(m.queues) {
			if q := m.queues[name]; q.id == f.Queue && f.DueMs > 0 && f.PlannedMs <= m.now {
				m.fireInQueue(name, q, f)
			}
		}
	}
	return &fsmpb.Result{}
}

func (m *model) fireInQueue(name string, q *modelQueue, f *fsmpb.Firing) {
	for _, id := range f.Ids {
		r := q.schedules[id]
		if r == nil || r.NextMs != f.DueMs || r.Cron != f.Cron || r.TimeZone != f.TimeZone {
			continue
		}
		if m.roomForSchedules(q) == 0 {
			m.note("a customer schedule stays due", true)
			continue
		}
		m.note("a customer schedule fires", true)
		run := &fsmpb.Schedule{Queue: name, Message: r.Message, SelfRegistered: q.selfRegistered}
		result := m.sendScheduled(&modelCaller{isSchedule: true}, run, f.Planned)
		r.LastMs, r.NextMs, r.Error, r.DuplicateOf = f.PlannedMs, f.NextMs, result.Error.GetCode(), m.duplicateOf(result)
		if r.NextMs == 0 {
			r.Error = errcode.Invalid
		}
	}
}

// wantFirings compares what the leader would propose.
func (m *model) wantFirings(t *rapid.T, f *FSM) {
	var got, want []string
	for _, name := range slices.Sorted(slices.Values(f.DueQueues(m.now))) {
		got = append(got, name)
		for _, firing := range f.Firings(name, m.now, 100) {
			for _, id := range firing.Ids {
				got = append(got, fmt.Sprint(name, id, firing.DueMs, firing.Cron, firing.TimeZone))
			}
		}
	}
	first := int64(math.MaxInt64)
	for name, q := range m.queues {
		for i, r := range q.plannedSchedules() {
			if !m.paused {
				first = min(first, r.NextMs)
			}
			if r.NextMs > m.now || i >= m.roomForSchedules(q) {
				break
			}
			if want = append(want, fmt.Sprint(name, r.Name, r.NextMs, r.Cron, r.TimeZone)); i == 0 {
				want = append(want, name)
			}
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) || f.FirstCustomerSchedule() != first {
		t.Fatalf("the leader fires %q, and the first time is %d; the model has %q and %d", got, f.FirstCustomerSchedule(), want, first)
	}
}

// customerCommand draws a client's command, or what a leader would propose now.
func (s *speaker) customerCommand(t *rapid.T, queue string) (c *fsmpb.Command) {
	id, q := one(t, "customer", []string{"ada", "bob", "ad", "cy"}), s.model.queues[queue]
	switch n := draw(t, "customer command", 0, 9); {
	case n == 9:
		c = deleteCustomerSchedules(queue, one(t, "group", []string{"", "", "g1"}), id, "bob")
	case n%2 == 0 || q == nil || len(q.schedules) == 0:
		r := s.schedule(t, id, queue)
		r.NextMs = s.now/1_000*1_000 + int64(draw(t, "next", 0, 5))*1_000
		c = putCustomerSchedule(queue, r)
	default:
		var firings []*fsmpb.Firing
		for _, r := range q.plannedSchedules() {
			f := &fsmpb.Firing{Queue: q.id, Ids: []string{r.Name, id}, Cron: r.Cron, TimeZone: r.TimeZone, DueMs: r.NextMs}
			f.PlannedMs, f.Planned = r.NextMs+int64(draw(t, "missed", 0, 1))*1_000, "at nine"
			if !rarely(t, "unknown zone", 10) {
				f.NextMs = f.PlannedMs + int64(draw(t, "next", 1, 5))*1_000
			}
			firings = append(firings, f)
		}
		return fireCustomerSchedules(firings...)
	}
	c.Principal = s.principal(t)
	return c
}

// scheduleCustomers runs the schedules of a queue that has little room.
func (c *comparison) scheduleCustomers(t *rapid.T) {
	s, queue := c.speaker, c.emptyQueue(t)
	c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: queue, MaxSchedules: new(uint32(3)), MaxLength: new(one(t, "max_length", []uint64{2, 20}))}))
	if rarely(t, "quota", 3) {
		c.say(t, limitBytes(queue, one(t, "max_bytes", []int64{500, 900})))
	}
	for range draw(t, "commands", 5, 20) {
		s.now += one(t, "pause", []int64{2_000, 0})
		if command := s.customerCommand(t, queue); command.GetFireCustomerSchedules() == nil {
			c.say(t, command)
		} else {
			c.add(s.now, slices.Repeat([]*fsmpb.Command{command}, draw(t, "leaders", 1, 2)))
		}
	}
	c.check(t)
}
