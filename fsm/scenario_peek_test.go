package fsm

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// peek prints the messages of a queue that match the options, or the one with a given name. It reads
// them in pages of max=N.
func (s *scenario) peek(args []string, a arguments) string {
	c := &fsmpb.PeekMessages{Queue: args[0], Limit: uint32(s.number(a, "max", 1_000)), Filter: s.filter(a)}
	if len(args) > 1 {
		one := s.named(args[1:])[0]
		c.Number, c.Key, c.Group, c.Ended = one.Number, one.Key, one.Group, one.Ended
		c.Explain = a.options["why"] == "true"
	}
	var out strings.Builder
	for {
		r := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_PeekMessages{PeekMessages: c}})
		if r.Error != nil {
			return errorLine(r.Error)
		}
		if why := r.GetPeek().Why; why != nil {
			return s.whyLine(why)
		}
		for _, m := range r.GetPeek().Messages {
			out.WriteString(s.peeked(m))
		}
		if c.After = r.GetPeek().Next; c.After == nil {
			break
		}
		out.WriteString("next page\n")
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}

// look is a peek at one job, whose version later commands can carry.
func (s *scenario) look(queue, name string) string {
	c := &fsmpb.PeekMessages{Queue: queue, Number: s.numberOf(name)}
	m := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_PeekMessages{PeekMessages: c}}).GetPeek().Messages[0]
	s.seen = m.Version
	return fmt.Sprintf("%s failed=%t\n", strings.ToLower(m.State.String()), m.Failed)
}

// find prints the jobs with an ID or a key in all queues.
func (s *scenario) find(name string) string {
	one := s.named([]string{name})[0]
	c := &fsmpb.FindJobs{Number: one.Number, Key: one.Key, Group: one.Group}
	var out strings.Builder
	for _, m := range s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_FindJobs{FindJobs: c}}).GetFound().Jobs {
		out.WriteString(s.peeked(m))
	}
	return cmp.Or(out.String(), "nothing\n")
}

// search prints the jobs of all queues that match the options, in pages of max=N. With
// erasure=true, it also prints notes and remnants.
func (s *scenario) search(a arguments) string {
	c := &fsmpb.SearchJobs{
		Filter: s.filter(a), WithFinished: true, Prefix: a.options["prefix"], Limit: uint32(s.number(a, "max", 1_000)),
		Erasure: a.options["erasure"] == "true",
	}
	var out strings.Builder
	for {
		r := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_SearchJobs{SearchJobs: c}})
		if r.Error != nil {
			return errorLine(r.Error)
		}
		for _, m := range r.GetSearch().Jobs {
			fmt.Fprintln(&out, s.nameOf(m.Number), strings.ToLower(m.State.String()), "in", m.Queue)
		}
		for _, left := range r.GetSearch().Remnants {
			fmt.Fprintf(&out, "remnant in %s: %s\n", left.Queue, strings.TrimSpace(left.Kind+" "+left.Name))
		}
		if c.After = r.GetSearch().Next; c.After == 0 {
			return cmp.Or(out.String(), "nothing\n")
		}
		out.WriteString("next page\n")
	}
}

// groups prints the groups of a queue in pages of max=N.
func (s *scenario) groups(queue string, a arguments) string {
	c := &fsmpb.ListGroups{Queue: queue, Limit: uint32(s.number(a, "max", 1_000))}
	var out strings.Builder
	for more := true; more; {
		result := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_ListGroups{ListGroups: c}})
		if result.Error != nil {
			return errorLine(result.Error)
		}
		for _, g := range result.GetGroups().Groups {
			fmt.Fprintf(&out, "%q ready=%d leased=%d", g.Name, g.Ready, g.Leased)
			if g.OldestMs != 0 {
				fmt.Fprintf(&out, " oldest ready %s ago", -s.until(g.OldestMs))
			}
			if g.LimitedUntilMs != 0 {
				fmt.Fprintf(&out, " limited for %s", s.until(g.LimitedUntilMs))
			}
			out.WriteString(s.pauseMark(g.Pause) + "\n")
			c.After = g.Name
		}
		if more = result.GetGroups().More; more {
			out.WriteString("next page\n")
		}
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}

func (s *scenario) filter(a arguments) *fsmpb.MessageFilter {
	f := &fsmpb.MessageFilter{
		Worker: a.options["worker"], Error: a.options["error"], Text: a.options["text"], Group: a.options["group"], MinAttempts: uint32(s.number(a, "attempts", 0)),
		Set: a.options["set"], WaitName: a.options["waits"], ErrorPattern: a.options["pattern"],
	}
	if text, ok := a.options["and"]; ok {
		f.MoreTexts = []string{text}
	}
	if state, ok := a.options["state"]; ok {
		f.State = fsmpb.MessageState(fsmpb.MessageState_value[strings.ToUpper(state)]).Enum()
	}
	if age := s.seconds(a, "older"); age != nil {
		f.SentBeforeMs = s.now - int64(*age)*1000
	}
	if age := s.seconds(a, "newer"); age != nil {
		f.SentAfterMs = s.now - int64(*age)*1000
	}
	if age := s.seconds(a, "since-before"); age != nil {
		f.SinceBeforeMs = s.now - int64(*age)*1000
	}
	if age := s.seconds(a, "since-after"); age != nil {
		f.SinceAfterMs = s.now - int64(*age)*1000
	}
	return f
}

func (s *scenario) peeked(m *fsmpb.PeekedMessage) string {
	ago := func(ms int64) time.Duration { return -s.until(ms) }
	sent := "no content"
	if m.Message.SentMs != 0 {
		sent = fmt.Sprintf("sent %s ago", ago(m.Message.SentMs))
	}
	line := fmt.Sprintf("%s %s for %s, %s, attempts=%d", s.nameOf(m.Number), strings.ToLower(m.State.String()), ago(m.SinceMs), sent, m.Attempts)
	if m.Message.Group != "" {
		line += " group=" + m.Message.Group
	}
	if m.Message.Priority != 0 {
		line += fmt.Sprintf(" priority=%d", m.Message.Priority)
	}
	if m.Worker != "" {
		line += " worker=" + m.Worker
	}
	if m.UntilMs != 0 {
		line += " until=" + s.until(m.UntilMs).String()
	}
	if m.RenewedMs != 0 {
		line += fmt.Sprintf(" renewed %s ago", ago(m.RenewedMs))
	}
	if m.WaitsFor != 0 {
		line += " waits-for=" + s.nameOf(m.WaitsFor)
	}
	if m.ReplacedBy != 0 {
		line += " replaced-by=" + s.nameOf(m.ReplacedBy)
	}
	for _, f := range m.Failures {
		line += " failure=" + f.Error
	}
	return line + source(m.Source) + outputs(m) + stepMarks(int(m.StepCount), m.Waiting) + rollbackMarks(m) + "\n"
}

func (s *scenario) whyLine(why *fsmpb.WaitReason) string {
	if why.Blocker == "" {
		return fmt.Sprintf("ahead=%d others=%d\n", why.Ahead, why.Others)
	}
	line := "blocked by " + why.Blocker + markIf(why.Limit != "", ", "+why.Limit)
	if why.UntilMs != 0 {
		line += " for " + s.until(why.UntilMs).String()
	}
	if why.Job != 0 {
		line += fmt.Sprintf(": %s %s %s", s.nameOf(why.Job), strings.ToLower(why.JobState.String()), why.JobError)
		line = strings.TrimSpace(line) + markIf(why.JobQueue != "", " in "+why.JobQueue)
	}
	return strings.TrimSpace(line) + "\n"
}
