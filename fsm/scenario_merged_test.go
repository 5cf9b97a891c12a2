package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func (s *scenario) streamCommand(verb string, args []string, a arguments) string {
	switch verb {
	case "merged":
		return s.merged(args[0], args[1:], a)
	case "check-leases":
		return s.checkLeases(args[0], args[1:])
	}
	return s.clientSessions()
}

// merged applies one merged command and prints a line for each operation. A word like s/3 begins a part of the session s with the
// lowest open number 3, and / one without a session. The other words are operations like 4:send:body, 5:delete:r1, 6:return:r1,
// 7:change:r1, 8:renew:r1 and 9:signal:m1. The options count for all of them. 4:send:body@QUEUE is an operation on another queue.
// after:3 lets the part follow operation 3.
//
// An operation keeps the time at which the scenario first named its session and number. age=DURATION makes that time earlier.
func (s *scenario) merged(queue string, words []string, a arguments) string {
	c := &fsmpb.Merged{}
	for _, word := range words {
		if session, open, ok := strings.Cut(word, "/"); ok {
			lowest, _ := strconv.ParseUint(open, 10, 64)
			c.Parts = append(c.Parts, &fsmpb.Part{Session: session, LowestOpen: lowest, Queue: queue})
			continue
		}
		part := c.Parts[len(c.Parts)-1]
		if number, err := strconv.ParseUint(strings.TrimPrefix(word, "after:"), 10, 64); err == nil {
			part.After = append(part.After, number)
			continue
		}
		word, other, _ := strings.Cut(word, "@")
		o := s.operation(word, a)
		o.Queue = other
		name := fmt.Sprint(part.Session, "/", o.Number)
		if _, known := s.times[name]; !known {
			age, _ := time.ParseDuration(a.options["age"])
			s.times[name] = s.now - age.Milliseconds()
		}
		o.TimeMs = s.times[name]
		part.Operations = append(part.Operations, o)
	}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_Merged{Merged: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	var out strings.Builder
	for _, result := range r.GetMerged().Results {
		out.WriteString(s.operationLine(result))
	}
	return out.String()
}

// operation reads one operation. then=QUEUE:BODY is a follow-up job of a delete.
func (s *scenario) operation(word string, a arguments) *fsmpb.Operation {
	fields := strings.SplitN(word, ":", 3)
	number, err := strconv.ParseUint(fields[0], 10, 64)
	if err != nil || len(fields) != 3 {
		s.t.Fatalf("%q is no operation", word)
	}
	o, kind, what := &fsmpb.Operation{Number: number}, fields[1], fields[2:]
	if key, ok := a.options["key"]; ok {
		o.IdempotencyKey = &fsmpb.IdempotencyKey{Key: key, RequestHash: []byte(what[0])}
	}
	switch kind {
	case "send":
		o.Send = s.message(what[0]+strings.Repeat(".", int(s.number(a, "bytes", 0))), a)
		o.Send.Group = a.options["group"]
	case "probe":
		o.Send = OmitContent(s.message(what[0], a))
	case "delete":
		o.Delete = s.named(what)[0]
		if to, body, ok := strings.Cut(a.options["then"], ":"); ok {
			o.FollowUps = []*fsmpb.QueuedMessage{{Queue: to, Message: s.message(body, a)}}
		}
	case "return":
		o.Return = &fsmpb.MessageReturn{Receipt: s.named(what)[0], Error: a.options["error"], DelayS: s.seconds(a, "delay"), Queue: a.options["to"]}
	case "signal":
		o.Signal = &fsmpb.SignalMessage{Job: s.named(what)[0], Name: a.options["signal"]}
	case "change", "renew":
		o.Change = &fsmpb.VisibilityChange{Receipt: s.named(what)[0], VisibilityTimeoutS: *s.visibility(a), Renewal: kind == "renew"}
	default:
		s.t.Fatalf("%q is no operation", word)
	}
	return o
}

func (s *scenario) operationLine(r *fsmpb.OperationResult) (line string) {
	if r.Repeated {
		line = "repeated "
	}
	if r.Replayed {
		line += "replayed "
	}
	switch {
	case r.Error != nil:
		return line + errorLine(r.Error)
	case r.Duplicate:
		return line + "duplicate of " + s.nameOf(r.Message) + "\n"
	case r.Message != 0:
		return line + s.nameOf(r.Message) + "\n"
	case r.Returned != nil:
		return line + s.returnedLine(r.Returned)
	case r.Sent != nil:
		return line + "deleted, sent " + s.nameOf(r.Sent[0].First) + "\n"
	}
	return line + "ok\n"
}

// clientSessions prints the sessions of all clients with the numbers whose results they have.
func (s *scenario) clientSessions() string {
	var out strings.Builder
	all := s.fsm.state.clients.byID
	for _, id := range slices.Sorted(maps.Keys(all)) {
		var numbers []uint64
		for _, r := range all[id].results {
			numbers = append(numbers, r.number)
		}
		fmt.Fprintf(&out, "%s from %d has %v\n", all[id].rec.Name, all[id].rec.Floor, numbers)
	}
	if out.Len() == 0 {
		return "no sessions\n"
	}
	return out.String()
}

// CheckLeases prints the receipts whose leases are lost, and those of interrupted jobs.
func (s *scenario) checkLeases(queue string, names []string) string {
	r := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_CheckLeases{CheckLeases: &fsmpb.CheckLeases{Queue: queue, Receipts: s.named(names)}}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	var lost []string
	for _, i := range r.GetLostLeases().Positions {
		lost = append(lost, names[i])
	}
	out := fmt.Sprintf("lost %v", lost)
	for _, i := range r.GetLostLeases().Interrupt {
		out += " interrupt " + names[i]
	}
	return out + "\n"
}

// pushedMarks shows what a pushed receive adds to a delivery.
func pushedMarks(r *fsmpb.ReceiveResult, d *fsmpb.Delivery) (marks string) {
	if d.Confirm {
		marks += " confirm"
	}
	if d.Alone {
		marks += " alone"
	}
	if r.Limited {
		marks += " limited"
	}
	return marks
}
