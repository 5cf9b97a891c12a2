package fsm

import (
	"path"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// modelCaller is a user or an API key.
type modelCaller struct {
	id    uint64
	name  string
	can   []*fsmpb.Right
	isKey bool
	owner string // of the key

	isSubject bool
}

// modelVerbs lists what each right on queues allows.
var modelVerbs = map[fsmpb.Verb][]fsmpb.Verb{
	fsmpb.Verb_LOOK:    {fsmpb.Verb_LOOK},
	fsmpb.Verb_SEND:    {fsmpb.Verb_LOOK, fsmpb.Verb_SEND},
	fsmpb.Verb_RECEIVE: {fsmpb.Verb_LOOK, fsmpb.Verb_RECEIVE},
	fsmpb.Verb_MANAGE:  {fsmpb.Verb_LOOK, fsmpb.Verb_SEND, fsmpb.Verb_RECEIVE, fsmpb.Verb_MANAGE},
}

// lacks returns an error that names the right, or nil if the caller has it.
func (c *modelCaller) lacks(verb fsmpb.Verb, queue string) *fsmpb.Result {
	for _, r := range c.can {
		matches, err := path.Match(r.Pattern, queue)
		if r.Verb == fsmpb.Verb_ADMIN || err == nil && matches && slices.Contains(modelVerbs[r.Verb], verb) {
			return nil
		}
	}
	return &fsmpb.Result{Error: &fsmpb.Error{Code: CodeForbidden, Missing: &fsmpb.Right{Verb: verb, Pattern: queue}}}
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
		text := one(t, "right", []string{"admin", "backup", "manage *", "manage a", "look *", "send a", "send b*", "receive a", "receive *", "send c"})
		r, _ := ParseRight(text)
		can = append(can, r)
	}
	return can
}
