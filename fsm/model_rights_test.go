package fsm

import (
	"path"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// modelCaller is a user or an API key.
type modelCaller struct {
	id    uint64
	name  string
	can   []*fsmpb.Right
	isKey bool
	owner string // of the key

	isSubject, isSchedule bool

	queues map[string]*modelQueue // of the model
}

// modelVerbs lists what each right on queues allows.
var modelVerbs = map[fsmpb.Verb][]fsmpb.Verb{
	fsmpb.Verb_LOOK:    {fsmpb.Verb_LOOK},
	fsmpb.Verb_SEND:    {fsmpb.Verb_LOOK, fsmpb.Verb_SEND},
	fsmpb.Verb_RECEIVE: {fsmpb.Verb_LOOK, fsmpb.Verb_RECEIVE},
	fsmpb.Verb_MANAGE:  {fsmpb.Verb_LOOK, fsmpb.Verb_SEND, fsmpb.Verb_RECEIVE, fsmpb.Verb_MANAGE},
}

// lacksByName is lacks with only the patterns that match names.
func (c *modelCaller) lacksByName(verb fsmpb.Verb, queue string) *fsmpb.Result {
	for _, r := range c.can {
		matches, err := path.Match(r.Pattern, queue)
		if r.Verb == fsmpb.Verb_ADMIN || err == nil && matches && slices.Contains(modelVerbs[r.Verb], verb) {
			return nil
		}
	}
	return &fsmpb.Result{Error: &fsmpb.Error{Code: errcode.Forbidden, Missing: &fsmpb.Right{Verb: verb, Pattern: queue}}}
}

// needs returns the right on its queue that a command needs, and the queues that it puts messages into.
func needs(c *fsmpb.Command) (verb fsmpb.Verb, queue string, targets []string) {
	var named []*fsmpb.Receipt // messages to finish
	verb = fsmpb.Verb_RECEIVE
	switch op := c.Op.(type) {
	case *fsmpb.Command_CreateQueue:
		return fsmpb.Verb_MANAGE, op.CreateQueue.Name, []string{op.CreateQueue.Settings.DeadLetterQueue}
	case *fsmpb.Command_UpdateQueue:
		return fsmpb.Verb_MANAGE, op.UpdateQueue.Name, []string{op.UpdateQueue.GetDeadLetterQueue()}
	case *fsmpb.Command_DeleteQueue:
		return fsmpb.Verb_MANAGE, op.DeleteQueue.Name, nil
	case *fsmpb.Command_PurgeQueue:
		return fsmpb.Verb_MANAGE, op.PurgeQueue.Name, nil
	case *fsmpb.Command_CreateTask:
		return fsmpb.Verb_MANAGE, op.CreateTask.Queue, []string{op.CreateTask.Return.GetQueue()}
	case *fsmpb.Command_SendMessage:
		return fsmpb.Verb_SEND, op.SendMessage.Queue, nil
	case *fsmpb.Command_SignalMessage:
		return fsmpb.Verb_SEND, op.SignalMessage.Queue, nil
	case *fsmpb.Command_ReceiveMessage:
		queue, named = op.ReceiveMessage.Queue, op.ReceiveMessage.Delete
	case *fsmpb.Command_DeleteMessage:
		verb, queue, named = fsmpb.Verb_SEND, op.DeleteMessage.Queue, op.DeleteMessage.Receipts
	case *fsmpb.Command_ChangeVisibility:
		queue = op.ChangeVisibility.Queue
	case *fsmpb.Command_ReturnMessage:
		queue = op.ReturnMessage.Queue
		for _, r := range op.ReturnMessage.Returns {
			named, targets = append(named, r.Receipt), append(targets, r.Queue)
		}
	}
	for _, r := range named {
		switch {
		case r.Key != "" && !r.Ended && c.GetReturnMessage() == nil: // who may send a message may also cancel it by its key
			targets = append(targets, queue)
		case r.Key != "" || r.Queue == 0 && r.Delivery == 0 && r.Number != 0: // by its ID
			verb = fsmpb.Verb_MANAGE
		default:
			verb = max(verb, fsmpb.Verb_RECEIVE)
		}
	}
	return verb, queue, targets
}

// rights returns a random list.
func (s *speaker) rights(t *rapid.T) (can []*fsmpb.Right) {
	for range draw(t, "rights", 0, 3) {
		text := one(t, "right", []string{"admin", "backup", "manage *", "manage a", "look *", "send a", "send b*", "receive a", "receive *", "send c", "manage @registered"})
		r, _ := rights.Parse(text)
		can = append(can, r)
	}
	return can
}

// teammate is an API key with permissions for only some queues.
var teammate = &fsmpb.Principal{ApiKey: hashOf("teammate")}

func parseRights(texts ...string) (can []*fsmpb.Right) {
	for _, text := range texts {
		right, _ := rights.Parse(text)
		can = append(can, right)
	}
	return can
}

func createKey(p *fsmpb.Principal, rights ...string) *fsmpb.Command {
	key := &fsmpb.CreateAPIKey{Name: "team", Hash: p.ApiKey, Can: parseRights(rights...)}
	return &fsmpb.Command{Op: &fsmpb.Command_CreateApiKey{CreateApiKey: key}}
}

// wantPrivacy checks what callers with few permissions see of the first jobs. The permission send
// shows a caller's own jobs, without the values of their steps.
func (m *model) wantPrivacy(t *rapid.T, v *query.View) {
	verb, sender := one(t, "permission", []string{"send", "look", "receive"}), uint64(draw(t, "caller", 1, 2))
	for name, q := range m.queues {
		by := &access.Caller{ID: sender, Can: parseRights(verb + " " + name)}
		for _, x := range q.messages[:min(len(q.messages), 5)] {
			found := only(v.FindJobs(by, &fsmpb.FindJobs{Number: x.number}).GetFound().Jobs)
			peeked := only(v.Peek(by, &fsmpb.PeekMessages{Queue: name, Number: x.number}).GetPeek().GetMessages())
			maySee := verb == "receive" || verb == "send" && x.sender == sender
			if (found != nil) != maySee || (peeked != nil) != maySee {
				t.Fatalf("with %s, caller %d finds {%v} and peeks {%v} for %+v", verb, sender, found, peeked, x)
			}
			for i, e := range peeked.GetSteps() {
				if verb == "send" && e.Value != "" || verb == "receive" && e.Value != x.entries[i].Value {
					t.Fatalf("with %s, a peek shows {%v} for {%v}", verb, e, x.entries[i])
				}
			}
		}
	}
}
