package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// applyPlain applies the usual send or acknowledgement, and saves the allocations for the result
// that it would have as a command. For other operations, it changes nothing and returns false.
func (s *state) applyPlain(by *access.Caller, queue string, o *fsmpb.Operation, out *fsmpb.OperationResult) bool {
	switch {
	case o.Send != nil && o.IdempotencyKey == nil:
		q, err := s.queueFor(by, fsmpb.Verb_SEND, queue)
		if err != nil {
			return false
		}
		sent := s.sendInto(&fsmpb.SendResult{}, by, q, []*fsmpb.NewMessage{o.Send}, nil)
		for _, m := range SentMessages(sent, 1) {
			if out.Error = m.Error; m.Error == nil {
				out.Message, out.Duplicate = m.Number, m.Duplicate
			}
		}
	case o.Send == nil && o.Signal == nil && isDelivery(o.Delete) && len(o.FollowUps) == 0:
		q, err := s.queueFor(by, fsmpb.Verb_RECEIVE, queue)
		if err != nil {
			return false
		}
		s.appendOutput(q, o.Delete, o.Output)
		options := &fsmpb.DeleteMessage{Overflow: o.Overflow, UnreadSignals: o.UnreadSignals, AllRead: o.AllRead}
		if err := s.deleteMessage(q, o.Delete, o.Result, options); err.GetCode() == errcode.TooManyCopies {
			out.Error = errcode.Reject(errcode.TooManyCopies) // see isPutOff
		} else {
			out.Error, out.Warnings = err, s.takeWarnings()
		}
	default:
		return false
	}
	if out.Error.GetCode() == "" {
		out.Error = nil
	}
	return true
}
