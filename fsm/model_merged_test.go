package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// modelClient is the session of a client.
type modelClient struct {
	id, floor      uint64
	untilMS, dueMS int64
	results        map[uint64]*fsmpb.OperationResult // by number
	lines          map[uint64]string                 // number -> queue and group of a successful send to a FIFO queue
}

// modelOperation identifies an operation, also after its session has expired.
type modelOperation struct {
	client clientName
	number uint64
}

func mergedOf(c *fsmpb.Command) *fsmpb.Merged { return cmp.Or(c.GetMerged(), c.GetMergedSends()) }

func (m *model) merged(p *fsmpb.Principal, by *modelCaller, c *fsmpb.Merged) *fsmpb.Result {
	all, early := &fsmpb.MergedResult{}, false
	for _, part := range c.Parts {
		if l := m.clients[clientName{by.id, part.Session}]; l != nil {
			l.floor = max(l.floor, part.LowestOpen)
			maps.DeleteFunc(l.results, func(number uint64, _ *fsmpb.OperationResult) bool { return number < l.floor })
		}
		known := cmp.Or(m.clients[clientName{by.id, part.Session}], &modelClient{})
		for _, number := range part.After {
			early = early || known.results[number] == nil && number >= known.floor
		}
		for _, o := range part.Operations {
			if part.Session == "" {
				all.Results = append(all.Results, m.operation(p, cmp.Or(o.Queue, part.Queue), o))
			} else if early && known.results[o.Number] == nil {
				all.Results = append(all.Results, failedWith("busy"))
			} else {
				all.Results = append(all.Results, m.operationOnce(p, by, cmp.Or(o.Queue, part.Queue), part, o))
			}
		}
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Merged{Merged: all}}
}

// operationOnce has the rules of a session.
func (m *model) operationOnce(p *fsmpb.Principal, by *modelCaller, queue string, part *fsmpb.Part, o *fsmpb.Operation) *fsmpb.OperationResult {
	const life = 600_000
	name := clientName{by.id, part.Session}
	l := cmp.Or(m.clients[name], &modelClient{floor: part.LowestOpen, results: map[uint64]*fsmpb.OperationResult{}, lines: map[uint64]string{}})
	switch {
	case l.results[o.Number] != nil:
		result := proto.CloneOf(l.results[o.Number])
		result.Repeated = true
		return result
	case o.Number < l.floor:
		return failedWith(errcode.Invalid)
	case o.Number >= l.floor+16_384:
		return failedWith(errcode.LimitReached)
	case o.TimeMs+life <= m.now, o.TimeMs-life > m.now:
		return failedWith(errcode.SessionExpired)
	}
	if l.untilMS = max(l.untilMS, o.TimeMs+life); l.id == 0 {
		l.id, m.clients[name] = m.newID(), l
		m.expectClient(l)
	}
	line, late := "", false
	if q := m.queues[queue]; q != nil && q.settings.Fifo != 0 && o.Send.GetGroup() != "" && by.lacks(fsmpb.Verb_SEND, queue) == nil {
		line = queue + " " + o.Send.Group
	}
	for number, other := range l.lines {
		late = late || line != "" && other == line && number > o.Number
	}
	result := failedWith(errcode.OutOfOrder)
	if !late {
		result = m.operation(p, queue, o)
	}
	if result.Error.GetCode() == "busy" {
		return result
	}
	if l.results[o.Number] = result; result.Error == nil {
		l.lines[o.Number] = line
	}
	if m.decided[modelOperation{name, o.Number}] { // even if its session has expired since
		panic(fmt.Sprintf("operation %d of %v is decided twice", o.Number, name))
	}
	m.decided[modelOperation{name, o.Number}] = true
	return result
}

func failedWith(code string) *fsmpb.OperationResult {
	return &fsmpb.OperationResult{Error: &fsmpb.Error{Code: code}}
}

func (m *model) expectClient(l *modelClient) {
	l.dueMS = l.untilMS - l.untilMS%10_000 + 10_000
	m.due[store.Due{At: l.dueMS, Kind: store.DueClient, Owner: l.id}] = true
}

func (m *model) clientDue(id uint64) {
	for name, l := range m.clients {
		if l.id == id && l.untilMS > m.now {
			m.expectClient(l)
		} else if l.id == id {
			delete(m.clients, name)
		}
	}
}

// operation applies an operation as a command of its own.
func (m *model) operation(p *fsmpb.Principal, queue string, o *fsmpb.Operation) *fsmpb.OperationResult {
	c := commandOf(p, queue, o)
	if c == nil {
		return failedWith(errcode.Invalid)
	}
	result := operationResultOf(m.command(c))
	m.unmerged = append(m.unmerged, unmerged{c, result})
	return result
}

// commandOf returns the command that does the same as an operation, or nil if the operation names a message by its ID or key.
func commandOf(p *fsmpb.Principal, queue string, o *fsmpb.Operation) *fsmpb.Command {
	c := &fsmpb.Command{Principal: p}
	switch r := cmp.Or(o.Delete, o.Return.GetReceipt(), o.Change.GetReceipt()); {
	case o.Send != nil:
		c.Op = &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: queue, Messages: []*fsmpb.NewMessage{o.Send}, IdempotencyKey: o.IdempotencyKey}}
	case o.Signal.GetStop() && o.Signal.Job.Key == "", o.Signal.GetForce():
		return nil
	case o.Signal != nil:
		signal := proto.CloneOf(o.Signal)
		signal.Queue, c.Op = queue, &fsmpb.Command_SignalMessage{SignalMessage: signal}
	case r == nil, r.Key != "", r.Queue == 0 && r.Delivery == 0 && r.Number != 0:
		return nil
	case o.Delete != nil:
		c.Op = &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{
			Queue: queue, Receipts: []*fsmpb.Receipt{r}, Results: []string{o.Result}, Send: o.FollowUps, IdempotencyKey: o.IdempotencyKey,
			Overflow: o.Overflow, UnreadSignals: o.UnreadSignals, AllRead: o.AllRead, Output: o.Output,
		}}
	case o.Return != nil:
		c.Op = &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Queue: queue, Returns: []*fsmpb.MessageReturn{o.Return}}}
	default:
		c.Op = &fsmpb.Command_ChangeVisibility{ChangeVisibility: &fsmpb.ChangeVisibility{Queue: queue, Changes: []*fsmpb.VisibilityChange{o.Change}}}
	}
	return c
}

// operationResultOf says the same as the result of a command for one message.
func operationResultOf(r *fsmpb.Result) *fsmpb.OperationResult {
	changed := cmp.Or(r.GetDelete(), r.GetChangeVisibility())
	out := &fsmpb.OperationResult{Error: r.Error, Sent: changed.GetSent(), Replayed: r.Replayed == fsmpb.Replayed_BY_IDEMPOTENCY_KEY}
	out.Message, out.Warnings = r.GetSignalled(), slices.Concat(r.Warnings, changed.GetWarnings())
	if sent := r.GetSend(); sent.GetStored() == 1 {
		out.Message = sent.First
	} else if sent.GetError() != nil {
		out.Error = sent.Error
	}
	for _, e := range r.GetSend().GetExceptions() {
		out.Error, out.Message, out.Duplicate = e.Error, e.Duplicate, e.Duplicate != 0
	}
	for _, e := range slices.Concat(r.GetDelete().GetErrors(), r.GetChangeVisibility().GetErrors()) {
		if e.Code != "" {
			out.Error = e
		}
	}
	for _, x := range r.GetReturn().GetMessages() {
		if out.Error = x.Error; x.Error == nil {
			out.Returned = x
		}
	}
	return out
}

// line formats a session as storedState does.
func (l *modelClient) line(name clientName) string {
	line := fmt.Sprintf("client %d %v: floor %d, until %d, due %d", l.id, name, l.floor, l.untilMS, l.dueMS)
	for _, number := range slices.Sorted(maps.Keys(l.results)) {
		line += fmt.Sprintf(", %d: %x", number, encode(l.results[number]))
	}
	return line
}

func (s *stored) addClient(rec *fsmpb.ClientSession) {
	results, ok := readResults(rec.Results, rec.Floor)
	if !ok {
		s.t.Fatalf("the session %v is damaged", rec)
	}
	all := &fsmpb.MergedResult{}
	for _, r := range results {
		all.Results = append(all.Results, decoded(s.t, r.rare, &fsmpb.OperationResult{}))
		all.Results[len(all.Results)-1].Message = r.message
	}
	l := &modelClient{id: rec.Id, floor: rec.Floor, untilMS: rec.UntilMs, dueMS: rec.DueMs, results: map[uint64]*fsmpb.OperationResult{}}
	for i, r := range withPublicErrors(&fsmpb.Result{Value: &fsmpb.Result_Merged{Merged: all}}).GetMerged().Results {
		l.results[results[i].number] = r
	}
	s.lines = append(s.lines, l.line(clientName{rec.Caller, rec.Name}))
}

// clientUses returns what the limits of sessions count, for all callers under 0 and for each one.
func (m *model) clientUses() map[uint64]clientUse {
	uses := map[uint64]clientUse{0: {}}
	for name, l := range m.clients {
		for _, caller := range []uint64{0, name.caller} {
			use := uses[caller]
			use.sessions++
			for _, r := range l.results {
				if use.results++; !proto.Equal(r, &fsmpb.OperationResult{Message: r.Message}) {
					use.results += 7
				}
			}
			uses[caller] = use
		}
	}
	return uses
}
