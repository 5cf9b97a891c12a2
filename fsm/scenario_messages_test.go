package fsm

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// send sends messages. key=K is an idempotency key, and name=K a deduplication key.
func (s *scenario) send(queue string, bodies []string, a arguments) string {
	c := &fsmpb.SendMessage{Queue: queue}
	for _, body := range bodies {
		body += strings.Repeat(".", max(0, int(s.number(a, "bytes", 0))-len(body)))
		content, err := proto.Marshal(&fsmpb.Content{Body: body, Attributes: attributesOf(a), TraceHeader: a.options["trace"]})
		if err != nil {
			s.t.Fatal(err)
		}
		m := &fsmpb.NewMessage{Content: content, Key: a.options["name"], Group: a.options["group"], Priority: s.priority(a)}
		m.KeepS, m.Set = s.seconds(a, "keep"), a.options["set"]
		m.IfExists, m.Continues = ifExistsOf(a), a.options["continues"]
		m.OverflowOwnQueue = a.options["overflow-own-queue"] == "true"
		m.NeedsLevel_4 = m.IfExists > fsmpb.IfExists_UPDATE
		if d := s.seconds(a, "delay"); d != nil {
			m.DelayS = d
		}
		c.Messages = append(c.Messages, m)
	}
	if key, ok := a.options["key"]; ok {
		hash := sha256.Sum256([]byte(strings.Join(bodies, " ")))
		c.IdempotencyKey = &fsmpb.IdempotencyKey{Key: key, RequestHash: hash[:]}
	}
	if a.options["probe"] == "true" {
		c = OmitContents(c)
	}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_SendMessage{SendMessage: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	var out strings.Builder
	sent := r.GetSend()
	exceptions, number := sent.Exceptions, sent.First
	for i := range bodies {
		if len(exceptions) > 0 && int(exceptions[0].Index) == i {
			out.WriteString(s.exception(exceptions[0]))
			exceptions = exceptions[1:]
			continue
		}
		if number >= sent.First+uint64(sent.Stored) {
			out.WriteString("error " + sent.Error.Code + "\n")
			continue
		}
		if s.messages[number] == "" {
			s.messages[number] = fmt.Sprintf("m%d", len(s.messages)+1)
		}
		out.WriteString(replayed(r) + s.messages[number] + "\n")
		number++
	}
	return out.String()
}

func ifExistsOf(a arguments) fsmpb.IfExists {
	return fsmpb.IfExists(fsmpb.IfExists_value[strings.ToUpper(a.options["if-exists"])])
}

func (s *scenario) exception(e *fsmpb.SendException) string {
	if e.Error != nil {
		return errorLine(e.Error)
	}
	return "duplicate of " + s.messages[e.Duplicate] + "\n"
}

func (s *scenario) priority(a arguments) int32 {
	text, ok := a.options["priority"]
	if !ok {
		return 0
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		s.t.Fatal(err)
	}
	return int32(n)
}

func (s *scenario) receive(queue string, a arguments) string {
	c := &fsmpb.ReceiveMessage{Queue: queue, Delete: s.named(strings.FieldsFunc(a.options["delete"], func(r rune) bool { return r == ',' })), Max: uint32(s.number(a, "max", 1)), VisibilityTimeoutS: s.seconds(a, "visibility"), Worker: a.options["worker"]}
	c.Pushed, c.History = a.options["pushed"] == "true", a.options["history"] == "true"
	c.AttemptId, c.Tries = a.options["attempt-id"], a.options["tries"] == "true"
	if a.options["rollbacks"] == "true" {
		c.Tries, c.Rollbacks = true, true
	}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	s.fsm.FillMessages(r.GetReceive())
	var out strings.Builder
	out.WriteString(codes(r.GetReceive().DeleteErrors))
	if most := r.GetReceive().MaxAttempts; most != nil && c.AttemptId != "" {
		fmt.Fprintf(&out, "max_attempts=%d\n", *most)
	}
	for _, d := range r.GetReceive().Deliveries {
		s.receipts = append(s.receipts, &fsmpb.Receipt{Queue: r.GetReceive().Queue, Number: d.Number, Delivery: d.Delivery})
		content := &fsmpb.Content{}
		if err := proto.Unmarshal(d.Message.Content, content); err != nil {
			s.t.Fatal(err)
		}
		fmt.Fprintf(&out, "%s%s %q receipt=r%d count=%d lease=%s%s\n", replayed(r),
			s.nameOf(d.Number), strings.TrimRight(content.Body, "."), len(s.receipts), d.Count,
			time.Duration(d.DeadlineMs-s.now)*time.Millisecond, source(d.Source)+copyMarks(d.Message)+keptMarks(d)+pushedMarks(r.GetReceive(), d)+historyMarks(d))
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}

func historyMarks(d *fsmpb.Delivery) (marks string) {
	for _, f := range d.Failures {
		marks += " failure=" + f.Error
	}
	for _, t := range d.Tries {
		marks += strings.TrimSuffix(fmt.Sprintf(" try=%s/%d/%s", t.Name, t.Count, t.Error), "/")
	}
	if d.Restarts > 0 {
		marks += fmt.Sprintf(" restarts=%d", d.Restarts)
	}
	for _, a := range codec.ContentOf(d.Message.GetContent()).Attributes {
		if a.Name == metaAttribute {
			marks += " meta=" + a.GetStringValue()
		}
	}
	if d.Last {
		marks += " last"
	}
	return marks + stepMarks(len(d.Steps), nil)
}

func source(queue string) string {
	if queue == "" {
		return ""
	}
	return " from=" + queue
}

// named finds receipts and IDs of messages by their names in the scenario. name:K and name:K/GROUP are deduplication keys,
// ended:name:K also finds ended jobs, sqs:r1 is a lenient receipt, and seen:m1 has the version of the last look.
func (s *scenario) named(names []string) (receipts []*fsmpb.Receipt) {
	for _, name := range names {
		if name, ok := strings.CutPrefix(name, "seen:"); ok {
			r := s.named([]string{name})[0]
			r.Version = s.seen
			receipts = append(receipts, r)
			continue
		}
		if name, ok := strings.CutPrefix(name, "sqs:"); ok {
			r := proto.CloneOf(s.named([]string{name})[0])
			r.Lenient = true
			receipts = append(receipts, r)
			continue
		}
		name, ended := strings.CutPrefix(name, "ended:")
		if key, ok := strings.CutPrefix(name, "name:"); ok {
			key, group, _ := strings.Cut(key, "/")
			receipts = append(receipts, &fsmpb.Receipt{Key: key, Group: group, Ended: ended})
			continue
		}
		if strings.HasPrefix(name, "m") {
			receipts = append(receipts, &fsmpb.Receipt{Number: s.numberOf(name), Ended: ended})
			continue
		}
		n, err := strconv.Atoi(strings.TrimPrefix(name, "r"))
		if err != nil || n > len(s.receipts) {
			s.t.Fatalf("there is no receipt %q", name)
		}
		receipts = append(receipts, s.receipts[n-1])
	}
	return receipts
}

func (s *scenario) deleteMessages(queue string, names []string, a arguments) string {
	c := &fsmpb.DeleteMessage{Queue: queue, Receipts: s.named(names), Results: s.results(a), Cancel: cancelOptions(a)}
	c.Output, c.Erase = s.outputOf(a), a.options["erase"] != ""
	if a.options["erase"] == "note" {
		c.Receipts[0].Ended = true
	}
	c.UnreadSignals, c.AllRead = unreadOf(a), a.options["unread"] == "none"
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	return replayed(r) + codes(r.GetDelete().Errors) + warningLines(r.GetDelete().Warnings)
}

// codes returns the result of each part of a command.
func codes(errors []*fsmpb.Error) string {
	var out strings.Builder
	for _, e := range errors {
		if e.Code == "" {
			out.WriteString("ok\n")
		} else {
			out.WriteString("error " + e.Code + quotaMarks(e) + "\n")
		}
	}
	return out.String()
}

func (s *scenario) changeVisibility(queue string, names []string, a arguments) string {
	c := &fsmpb.ChangeVisibility{Queue: queue}
	for _, r := range s.named(names) {
		c.Changes = append(c.Changes, &fsmpb.VisibilityChange{Receipt: r, VisibilityTimeoutS: *s.seconds(a, "visibility"), Renewal: a.options["renewal"] == "true"})
		c.Changes[len(c.Changes)-1].Output = s.outputOf(a)
		if progress, ok := a.options["progress"]; ok {
			c.Changes[len(c.Changes)-1].Progress = &progress
		}
	}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	return codes(r.GetChangeVisibility().Errors)
}

// returnMessages prints the state that each message has afterwards.
func (s *scenario) returnMessages(queue string, names []string, a arguments) string {
	c := returnOf(s.named(names))
	c.Queue = queue
	for _, r := range c.Returns {
		r.Error, r.DelayS, r.Dead = a.options["error"], s.seconds(a, "delay"), a.options["dead"] != ""
		r.Queue, r.FailedStep = a.options["to"], a.options["failed-step"]
		r.FailedSignal = uint32(s.number(a, "failed-signal", 0))
		r.Redo, r.Stopped = splitList(a.options["redo"]), a.options["stopped"] == "true"
		r.RollBack, r.KeepSignals = a.options["roll-back"] == "true", a.options["keep-signals"] == "true"
		r.Technical, r.Rerun = a.options["technical"] == "true", a.options["rerun"] == "true"
		if body, ok := a.options["body"]; ok {
			r.Body = &body
		}
		if key := a.options["claim"]; key != "" {
			r.Claim = &fsmpb.Claim{Key: key, IfExists: ifExistsOf(a)}
		}
		r.OnlyFailed, r.Force = a.options["only-failed"] == "true", a.options["force"] == "true"
		r.RedoCalls = splitList(a.options["redo-calls"])
		r.Redo = append(r.Redo, r.RedoCalls...)
		if a.options["unread"] != "" {
			r.Unread = &fsmpb.UnreadSignals{Positions: unreadOf(a)}
		}
		r.Output = s.outputOf(a)
		r.NotBegun, r.Pause = a.options["not-begun"] == "true", s.pauseOf(a)
	}
	if key := a.options["once"]; key != "" {
		c.IdempotencyKey = &fsmpb.IdempotencyKey{Key: key, RequestHash: []byte("return")}
	}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	var out strings.Builder
	for _, m := range r.GetReturn().Messages {
		out.WriteString(s.returnedLine(m))
	}
	return out.String()
}

func (s *scenario) returnedLine(m *fsmpb.ReturnedMessage) (line string) {
	if m.Queue != "" {
		line = "in " + m.Queue + ": "
	}
	switch {
	case m.Error.GetHolder() != 0:
		return line + "error " + m.Error.Code + " by " + s.messages[m.Error.Holder] + "\n"
	case m.Error != nil:
		return line + "error " + m.Error.Code + quotaMarks(m.Error) + "\n"
	case m.Rerun != 0:
		return s.nameOf(m.Rerun) + " " + strings.ToLower(m.State.String()) + "\n"
	case m.UntilMs != 0:
		return fmt.Sprintf("%s%s for %s\n", line, strings.ToLower(m.State.String()), s.until(m.UntilMs)) + warningLines(m.Warnings)
	}
	return line + strings.ToLower(m.State.String()) + "\n" + warningLines(m.Warnings)
}

func (s *scenario) until(ms int64) time.Duration { return time.Duration(ms-s.now) * time.Millisecond }

// failures prints the failed attempts that are kept with a message.
func (s *scenario) failures(queue, name string) string {
	v, ok := s.fsm.Store().Get(store.FailuresKey(s.fsm.state.queues[queue].Rec.Id, s.numberOf(name)))
	if !ok {
		return "none\n"
	}
	all := &fsmpb.Failures{}
	if err := proto.Unmarshal(v, all); err != nil {
		s.t.Fatal(err)
	}
	var out strings.Builder
	for _, f := range all.Failures {
		fmt.Fprintf(&out, "%s by %q after %s", f.Error, f.Worker, time.Duration(f.FailedMs-f.ReceivedMs)*time.Millisecond)
		if f.UntilMs != 0 {
			fmt.Fprintf(&out, ", delayed for %s", time.Duration(f.UntilMs-f.FailedMs)*time.Millisecond)
		}
		out.WriteString("\n")
	}
	return out.String()
}

// numberOf returns the number of a message, or one that does not exist.
func (s *scenario) numberOf(name string) uint64 {
	for number, known := range s.messages {
		if known == name {
			return number
		}
	}
	return 1 << 40
}
