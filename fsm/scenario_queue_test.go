package fsm

import (
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// tagsOf parses tags such as team:payments,region:eu.
func tagsOf(list string) (tags []*fsmpb.Tag) {
	for _, tag := range splitList(list) {
		name, value, _ := strings.Cut(tag, ":")
		tags = append(tags, &fsmpb.Tag{Name: name, Value: value})
	}
	return tags
}

func tagLine(tags []*fsmpb.Tag) string {
	var all []string
	for _, t := range tags {
		all = append(all, t.Name+":"+t.Value)
	}
	return strings.Join(all, ",")
}

func (s *scenario) queueQuery(verb string, args []string, a arguments) string {
	if verb == "deliverable" { // what long polls wait for
		n, _ := s.fsm.ReadyMessages(args[0])
		return fmt.Sprintln(n)
	}
	v := s.fsm.View()
	defer v.Close()
	if verb == "settings" {
		q := v.Queue(args[0])
		var out strings.Builder
		for _, option := range setting.All {
			if value := option.Of(q.Settings); value != option.Default && value != 0 {
				fmt.Fprintf(&out, "%s=%d ", option.Name, value)
			}
		}
		if record := q.Settings.DeployRecord; len(record) > 0 {
			fmt.Fprintf(&out, "record=%s ", tagLine(record))
		}
		return fmt.Sprintf("%stags=%s sqs=%s expired=%d\n", out.String(), tagLine(q.Settings.Tags), tagLine(q.Settings.SqsAttributes), q.Expired)
	}
	list := &fsmpb.ListQueues{Limit: uint32(s.number(a, "limit", 10)), Prefix: a.options["prefix"], After: a.options["after"]}
	list.WithTemporary = a.options["temporary"] == "true"
	if tags := tagsOf(a.options["tag"]); len(tags) > 0 {
		list.Tag = tags[0]
	}
	queues, more := v.Queues(list)
	var out strings.Builder
	for _, q := range queues {
		fmt.Fprintln(&out, q.Name)
	}
	if more {
		out.WriteString("more\n")
	}
	return out.String()
}

// lossCommand counts what a change would delete, or purges a queue after the last count.
func (s *scenario) lossCommand(verb, name string, a arguments) string {
	if verb == "purge-checked" {
		purge := &fsmpb.PurgeQueue{Name: name, CheckedMs: s.checkedMS}
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: purge}})
	}
	count := &fsmpb.CountLosses{Queue: name, RetentionS: uint32(s.number(a, "retention", 0))}
	r := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_CountLosses{CountLosses: count}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	s.checkedMS = r.GetLosses().CheckedMs
	return fmt.Sprintln(r.GetLosses().Count)
}
