package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func putCustomerSchedule(queue string, r *fsmpb.Schedule) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_PutCustomerSchedule{PutCustomerSchedule: &fsmpb.PutCustomerSchedule{Queue: queue, Schedule: r}}}
}

func deleteCustomerSchedules(queue, group string, ids ...string) *fsmpb.Command {
	c := &fsmpb.DeleteCustomerSchedules{Queue: queue, Group: group, Ids: ids}
	return &fsmpb.Command{Op: &fsmpb.Command_DeleteCustomerSchedules{DeleteCustomerSchedules: c}}
}

func fireCustomerSchedules(firings ...*fsmpb.Firing) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_FireCustomerSchedules{FireCustomerSchedules: &fsmpb.FireCustomerSchedules{Firings: firings}}}
}

// customerCommand runs a command about customer schedules. Planned times are given from now on.
func (s *scenario) customerCommand(verb string, args []string, a arguments) string {
	switch verb {
	case "schedule-for":
		r := &fsmpb.Schedule{Name: args[1], Message: s.message(args[2], a), Cron: a.options["cron"], NextMs: s.planned(a)}
		r.Message.Group = a.options["group"]
		c := putCustomerSchedule(args[0], r)
		c.Principal = s.caller
		if err := s.apply(c).Error; err.GetCode() == errcode.ScheduleChanged && int64(err.Count) == s.now {
			return "plan again from now\n"
		} else if err != nil {
			return errorLine(err)
		}
		return "ok\n"
	case "unschedule-for":
		c := deleteCustomerSchedules(args[0], a.options["group"], args[1:]...)
		c.Principal = s.caller
		r := s.apply(c)
		if r.Error != nil {
			return errorLine(r.Error)
		}
		return fmt.Sprintf("deleted %d\n", r.GetDeletedSchedules())
	case "fire-customers":
		return s.fireCustomers(a)
	case "planned":
		return s.plannedJobs(args[0])
	}
	return s.listCustomerSchedules(args[0], a)
}

// fireCustomers proposes what the leader would, with the next time after every=DURATION, and shows the IDs in that command. With
// hold=true, it only prepares the command, and with held=true, it applies the one that it has prepared last.
func (s *scenario) fireCustomers(a arguments) string {
	if a.options["held"] == "" {
		s.firings = nil
		for _, queue := range slices.Sorted(slices.Values(s.fsm.DueQueues(s.now))) {
			s.firings = append(s.firings, s.fsm.Firings(queue, s.now, int(s.number(a, "limit", 1_000)))...)
		}
		for _, f := range s.firings {
			f.PlannedMs = f.DueMs
			if every := s.seconds(a, "every"); every != nil {
				step := int64(*every) * 1000
				f.PlannedMs += (s.now - f.DueMs) / step * step
				f.NextMs = f.PlannedMs + step
			}
			f.Planned = fmt.Sprint(f.PlannedMs)
		}
	}
	var ids []string
	for _, f := range s.firings {
		ids = append(ids, f.Ids...)
	}
	if len(ids) == 0 {
		return "nothing\n"
	}
	if a.options["hold"] == "" {
		s.apply(fireCustomerSchedules(s.firings...))
	}
	return "proposed " + strings.Join(ids, " ") + "\n"
}

// plannedJobs shows the bodies and the planned times of all jobs of a queue.
func (s *scenario) plannedJobs(queue string) string {
	v := s.fsm.View()
	defer v.Close()
	var jobs []string
	lower, upper := store.Messages(s.fsm.state.queues[queue].Rec.Id)
	for _, m := range query.Records(v, lower, upper, func() *fsmpb.Message { return &fsmpb.Message{} }, -1) {
		content, ms := codec.ContentOf(m.Content), int64(0)
		if _, err := fmt.Sscan(content.Planned, &ms); err == nil {
			content.Body += fmt.Sprintf(" for %s ago", -s.until(ms))
		}
		jobs = append(jobs, content.Body)
	}
	return cmp.Or(strings.Join(jobs, ", "), "nothing") + "\n"
}

func (s *scenario) listCustomerSchedules(queue string, a arguments) string {
	c := &fsmpb.ListCustomerSchedules{
		Queue: queue, Id: a.options["id"], Group: a.options["group"], After: a.options["after"], Limit: uint32(s.number(a, "limit", 100)),
	}
	result := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_ListCustomerSchedules{ListCustomerSchedules: c}})
	if result.Error != nil {
		return errorLine(result.Error)
	}
	var out strings.Builder
	for _, r := range result.GetSchedules().Schedules {
		out.WriteString(r.Name + s.timesOfSchedule(r))
	}
	if next := result.GetSchedules().Next; next != "" {
		out.WriteString("more after " + next + "\n")
	}
	return cmp.Or(out.String(), "nothing\n")
}

func TestListOfAGroupContinuesAfterAnEmptyPage(t *testing.T) {
	s := newScenario(t)
	s.command("create-queue q max_schedules=20000")
	var puts []*fsmpb.Command
	for i := range limits.MaxPeekExamined {
		put := putCustomerSchedule("q", &fsmpb.Schedule{Name: fmt.Sprintf("a%05d", i), Message: &fsmpb.NewMessage{}, NextMs: s.now + 1_000})
		put.Principal = s.admin
		puts = append(puts, put)
	}
	for _, put := range puts {
		s.apply(put)
	}
	s.command("schedule-for q last x group=g next=1h")
	got := s.command("customer-schedules q group=g") + s.command("customer-schedules q group=g after=a09999")
	if want := "more after a09999\nlast, next in 1h0m0s\n"; got != want {
		t.Errorf("the pages are\n%swant\n%s", got, want)
	}
}

// The clock has jumped a year ahead. One schedule has run at that time, and one was due before the jump and has had no room.
func TestRewindOfCustomerSchedules(t *testing.T) {
	s := newScenario(t)
	s.command("create-queue q max_schedules=9")
	s.command("update-queue q max_length=1")
	s.command("schedule-for q ran x next=1s")
	s.command("schedule-for q waits x next=2s")
	right := s.now + 10_000
	s.command("tick 8760h")
	s.command("fire-customers every=24h")
	s.fsm.Rewind(right, func(*fsmpb.Schedule) int64 { return right + 60_000 })
	s.now = right
	if got, want := s.command("customer-schedules q"), "ran, next in 1m0s, last 0s ago\nwaits, next in -8s\n"; got != want {
		t.Errorf("the schedules are\n%swant\n%s", got, want)
	}
	if problems := s.fsm.Verify(); len(problems) > 0 || s.fsm.FirstCustomerSchedule() != right-8_000 {
		t.Errorf("the first schedule is due at %d, want %d, and the problems are %v", s.fsm.FirstCustomerSchedule(), right-8_000, problems)
	}
}

func TestVerifyFindsWrongCustomerSchedules(t *testing.T) {
	s := newFullState(t)
	findsEdits(s, store.QueueKey("digests"), map[string]func(*fsmpb.Queue){
		"3 schedules":        func(q *fsmpb.Queue) { q.Schedules.Count++ },
		"bytes of schedules": func(q *fsmpb.Queue) { q.Schedules.Bytes++ },
		"the wrong schedule": func(q *fsmpb.Queue) { q.Schedules.FirstId = "bob" },
	})
	id := s.fsm.state.queues["digests"].Rec.Id
	findsEdits(s, store.CustomerScheduleKey(id, "bob"), map[string]func(*fsmpb.Schedule){
		"not listed under its next time": func(r *fsmpb.Schedule) { r.NextMs++ },
		"under the wrong key":            func(r *fsmpb.Schedule) { r.Name = "eve" },
	})
	s.finds("leftover times of schedules", records{string(store.PlannedKey(id, s.now+rewindYear, "eve")): {}})
}
