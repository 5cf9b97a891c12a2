package fsm

import (
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// finishedCommand runs a command about finished jobs.
func (s *scenario) finishedCommand(verb string, args []string, a arguments) string {
	switch verb {
	case "trim":
		trim := &fsmpb.TrimFinished{Percent: uint32(s.number(a, "percent", 0)), SpareBytes: int64(s.number(a, "spare", 0))}
		return s.outcomeOf(&fsmpb.Command{Op: &fsmpb.Command_TrimFinished{TrimFinished: trim}})
	case "finished":
		q := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: args[0]}}}).GetQueue()
		return fmt.Sprintf("finished=%d trimmed=%d, in all queues %d\n", q.Finished, q.Trimmed, s.fsm.FinishedJobs())
	}
	one := s.named(args[1:])[0]
	c := &fsmpb.PeekMessages{Queue: args[0], Number: one.Number, Key: one.Key, Group: one.Group, ForKey: a.options["for"] == "key"}
	r, isOver := s.fsm.Look(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_PeekMessages{PeekMessages: c}})
	switch {
	case !isOver:
		return "waits\n"
	case r.Error != nil:
		return errorLine(r.Error)
	}
	return s.peeked(r.GetPeek().Messages[0])
}

// results reads result=A,B. With bytes=N, dots fill each result.
func (s *scenario) results(a arguments) (results []string) {
	for _, r := range splitList(a.options["result"]) {
		results = append(results, r+strings.Repeat(".", max(0, int(s.number(a, "bytes", 0))-len(r))))
	}
	return results
}

func keptMarks(d *fsmpb.Delivery) (marks string) {
	if d.KeepS != 0 {
		marks = fmt.Sprintf(" keep=%ds", d.KeepS)
	}
	if d.Member {
		marks += " member"
	}
	return marks
}

// outputs prints what a job has reported, and where it has moved.
func outputs(m *fsmpb.PeekedMessage) (line string) {
	if m.Progress != "" {
		line += " progress=" + m.Progress
	}
	if m.Result != "" {
		line += fmt.Sprintf(" result=%s (%d bytes)", strings.TrimRight(m.Result, "."), len(m.Result))
	}
	if m.Queue != "" {
		line += " in=" + m.Queue
	}
	return line
}

// setCommand runs a command about sets. The third word of create-set is the body of the message.
func (s *scenario) setCommand(verb string, args []string, a arguments) string {
	c := &fsmpb.Command{Principal: s.caller}
	switch verb {
	case "sets":
		return s.listSets(a)
	case "counts":
		return s.counts(args[0])
	case "set":
		r, isOver := s.fsm.Look(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_GetSet{GetSet: &fsmpb.GetSet{Name: args[0]}}})
		if ended := r.Error != nil || r.GetSet().EndedMs != 0; isOver != ended {
			s.t.Errorf("the wait for %v is over: %v", r, isOver)
		}
		return s.setLine(r.GetSet(), r.Error)
	case "create-set":
		create := &fsmpb.CreateSet{Name: args[0], Queue: args[1]}
		if len(args) > 2 {
			create.Message = s.message(args[2], a)
			create.Message.Group = a.options["group"]
		}
		c.Op = &fsmpb.Command_CreateSet{CreateSet: create}
	case "seal-set":
		c.Op = &fsmpb.Command_SealSet{SealSet: &fsmpb.SealSet{Name: args[0]}}
	default:
		c.Op = &fsmpb.Command_DeleteSet{DeleteSet: &fsmpb.DeleteSet{Name: args[0], Cancel: a.options["cancel"] == "true"}}
	}
	r := s.apply(c)
	return s.setLine(r.GetSet(), r.Error)
}

// setLine prints a set without the counts that are 0.
func (s *scenario) setLine(t *fsmpb.Set, err *fsmpb.Error) string {
	if err != nil {
		return errorLine(err)
	}
	state := "takes members"
	switch {
	case hasExpired(t):
		state = "has expired"
	case t.EndedMs != 0:
		state = "has ended"
	case t.SealedMs != 0:
		state = "is sealed"
	}
	line := fmt.Sprintf("%s %s: total=%d", t.Name, state, t.Total)
	for i, n := range []uint64{query.OpenMembers(t), t.Done, t.Dead, t.Cancelled, t.Expired} {
		if n != 0 {
			line += fmt.Sprintf(" %s=%d", []string{"open", "done", "dead", "cancelled", "expired"}[i], n)
		}
	}
	if t.Message != 0 {
		line += ", sent " + s.nameOf(t.Message)
	}
	if t.Error != nil {
		line += fmt.Sprintf(", %s for %s, next try in %s", t.Error.Code+quotaMarks(t.Error), -s.until(t.FailingMs), s.until(t.DueMs))
	}
	for _, id := range t.Tasks {
		s.tasks = append(s.tasks, id)
		line += fmt.Sprintf(", started t%d", len(s.tasks))
	}
	return line + "\n"
}

// listSets prints the sets in pages of max=N, and the counters of all sets.
func (s *scenario) listSets(a arguments) string {
	c := &fsmpb.ListSets{Limit: uint32(s.number(a, "max", 1_000))}
	var out strings.Builder
	for more := true; more; {
		page := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_ListSets{ListSets: c}}).GetSets()
		for _, t := range page.Sets {
			out.WriteString(s.setLine(t, nil))
			c.After = t.Name
		}
		if more = page.More; more {
			out.WriteString("next page\n")
		}
	}
	return fmt.Sprintf("%s%+v\n", out.String(), s.fsm.SetCounters())
}

// counts prints the bodies and the attributes of the messages in a queue.
func (s *scenario) counts(queue string) string {
	peek := &fsmpb.PeekMessages{Queue: queue, Limit: 1_000}
	var out strings.Builder
	for _, m := range s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}).GetPeek().GetMessages() {
		content := &fsmpb.Content{}
		if err := codec.Decode(m.Message.Content, content); err != nil {
			s.t.Fatal(err)
		}
		fmt.Fprintf(&out, "%s %q", s.nameOf(m.Number), content.Body)
		for _, a := range content.Attributes {
			fmt.Fprintf(&out, " %s=%s", a.Name, a.GetStringValue())
		}
		out.WriteString("\n")
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}
