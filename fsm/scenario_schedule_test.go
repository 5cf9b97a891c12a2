package fsm

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// scheduleCommand runs a command about schedules. Planned times are given from now on.
func (s *scenario) scheduleCommand(verb string, args []string, a arguments) string {
	switch verb {
	case "schedule":
		r := &fsmpb.Schedule{Name: args[0], Queue: args[1], Message: s.message(args[2], a), Cron: a.options["cron"], NextMs: s.planned(a), Paused: a.options["paused"] == "true"}
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: r}}})
	case "update-schedule":
		r := s.fsm.state.schedules.Stored(args[0])
		if r == nil {
			r = &fsmpb.Schedule{Name: args[0]}
		}
		r.NextMs, r.Version = s.planned(a), s.number(a, "version", r.Version)
		for name, field := range map[string]*string{"cron": &r.Cron, "queue": &r.Queue} {
			if value, ok := a.options[name]; ok {
				*field = value
			}
		}
		if paused, ok := a.options["paused"]; ok {
			r.Paused = paused == "true"
		}
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_UpdateSchedule{UpdateSchedule: &fsmpb.UpdateSchedule{Schedule: r, IfVersion: s.ifVersion(a)}}})
	case "delete-schedule":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_DeleteSchedule{DeleteSchedule: &fsmpb.DeleteSchedule{Name: args[0]}}})
	case "run-schedule":
		return s.fired(s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_FireSchedule{FireSchedule: &fsmpb.FireSchedule{Name: args[0]}}}))
	case "fire-schedules":
		return s.fireSchedules(a)
	}
	return s.listSchedules()
}

func (s *scenario) planned(a arguments) int64 {
	next := s.seconds(a, "next")
	if next == nil {
		return 0
	}
	return s.now + int64(*next)*1000
}

func (s *scenario) message(body string, a arguments) *fsmpb.NewMessage {
	content, err := proto.Marshal(&fsmpb.Content{Body: body, Attributes: attributesOf(a)})
	if err != nil {
		s.t.Fatal(err)
	}
	return &fsmpb.NewMessage{
		Content: content, DelayS: s.seconds(a, "delay"), Key: a.options["name"], KeepS: s.seconds(a, "keep"), Set: a.options["set"],
		IfExists: ifExistsOf(a), NeedsLevel_4: ifExistsOf(a) > fsmpb.IfExists_UPDATE,
	}
}

// fireSchedules proposes the schedules that are due as the leader does, with the next time after every=DURATION. It repeats each
// proposal again=N times, as if several leaders had made it.
func (s *scenario) fireSchedules(a arguments) string {
	var out strings.Builder
	for _, r := range s.fsm.PlannedUntil(s.now) {
		fire := &fsmpb.FireSchedule{Name: r.Name, PlannedMs: r.NextMs}
		if every := s.seconds(a, "every"); every != nil {
			for fire.NextMs = r.NextMs; fire.NextMs <= s.now; {
				fire.NextMs += int64(*every) * 1000
			}
		}
		for range 1 + s.number(a, "again", 0) {
			out.WriteString(r.Name + " " + s.fired(s.apply(&fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: fire}})))
		}
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}

func (s *scenario) fired(r *fsmpb.Result) string {
	switch {
	case r.Error != nil:
		return errorLine(r.Error)
	case r.GetSend() == nil:
		return "no effect\n"
	case r.GetSend().GetStored() == 0 && HasChanged(r.GetSend()):
		return s.exception(r.GetSend().Exceptions[0])
	}
	return "sent " + s.nameOf(r.GetSend().First) + "\n"
}

// nameOf returns the name of a message in the scenario, which may be new.
func (s *scenario) nameOf(number uint64) string {
	if s.messages[number] == "" {
		s.messages[number] = fmt.Sprintf("m%d", len(s.messages)+1)
	}
	return s.messages[number]
}

func (s *scenario) listSchedules() string {
	result := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_ListSchedules{ListSchedules: &fsmpb.ListSchedules{Limit: 100}}})
	if result.Error != nil {
		return errorLine(result.Error)
	}
	var out strings.Builder
	for _, r := range result.GetSchedules().Schedules {
		fmt.Fprintf(&out, "%s by %s for %s%s", r.Name, r.CreatedBy, r.Queue, s.timesOfSchedule(r))
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}

// timesOfSchedule ends the line of a schedule.
func (s *scenario) timesOfSchedule(r *fsmpb.Schedule) string {
	var out strings.Builder
	if r.Paused {
		out.WriteString(", paused")
	} else if r.NextMs != 0 {
		fmt.Fprintf(&out, ", next in %s", s.until(r.NextMs))
	}
	if r.LastMs != 0 {
		fmt.Fprintf(&out, ", last %s ago", -s.until(r.LastMs))
	}
	if r.DuplicateOf != 0 {
		out.WriteString(", duplicate of " + s.nameOf(r.DuplicateOf))
	}
	if r.Error != "" {
		out.WriteString(", error " + r.Error)
	}
	out.WriteString("\n")
	return out.String()
}

// deleteAndSend deletes a message and sends follow-up jobs, which have the form QUEUE:BODY.
func (s *scenario) deleteAndSend(queue, name string, jobs []string, a arguments) string {
	c := &fsmpb.DeleteMessage{Queue: queue, Receipts: s.named([]string{name}), Results: s.results(a)}
	c.Overflow = a.options["overflow"] == "true"
	if position := s.number(a, "unread", 0); position != 0 {
		c.UnreadSignals = []uint32{uint32(position)}
	}
	for _, job := range jobs {
		to, body, _ := strings.Cut(job, ":")
		c.Send = append(c.Send, &fsmpb.QueuedMessage{Queue: to, Message: s.message(body, a)})
	}
	if key, ok := a.options["key"]; ok {
		c.IdempotencyKey = &fsmpb.IdempotencyKey{Key: key, RequestHash: []byte(strings.Join(jobs, " "))}
	}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}})
	if r.Error != nil {
		if r.Error.FollowUp == 0 {
			return errorLine(r.Error)
		}
		return fmt.Sprintf("job %d: %s", r.Error.FollowUp, errorLine(r.Error))
	}
	out := replayed(r) + "deleted, sent"
	for _, sent := range r.GetDelete().Sent {
		if len(sent.Exceptions) > 0 {
			out += " (" + strings.TrimSpace(s.exception(sent.Exceptions[0])) + ")"
		} else {
			out += " " + s.nameOf(sent.First)
		}
	}
	return out + "\n" + warningLines(r.GetDelete().Warnings)
}
