package fsm

import (
	"iter"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Undelivered returns the command for messages whose response did not reach the client. They are ready again, and the receive
// does not count as an attempt. Messages of a receive with an attempt ID stay leased for its retry.
func Undelivered(r *fsmpb.ReceiveResult) *fsmpb.Command {
	c := &fsmpb.ReturnMessage{}
	for _, d := range r.GetDeliveries() {
		if r.Repeatable {
			break
		}
		c.Returns = append(c.Returns, &fsmpb.MessageReturn{
			Receipt: &fsmpb.Receipt{Queue: r.Queue, Number: d.Number, Delivery: d.Delivery},
		})
	}
	return &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}}
}

// SentMessage is the result for one message of a send.
type SentMessage struct {
	Number    uint64 // of the message, or of an earlier one with the same key
	Duplicate bool   // there is an earlier one
	Error     *fsmpb.Error
}

// SentMessages returns the result for each message of a send.
func SentMessages(sent *fsmpb.SendResult, count int) iter.Seq2[int, SentMessage] {
	return func(yield func(int, SentMessage) bool) {
		others, plain := sent.GetExceptions(), 0
		for i := range count {
			one := SentMessage{Number: sent.GetFirst() + uint64(plain)}
			switch {
			case len(others) > 0 && int(others[0].GetIndex()) == i:
				one = SentMessage{Number: others[0].GetDuplicate(), Duplicate: others[0].GetDuplicate() != 0, Error: others[0].GetError()}
				others = others[1:]
			case plain >= int(sent.GetStored()):
				one = SentMessage{Error: sent.GetError()}
			case len(sent.Numbers) > plain:
				one.Number = sent.Numbers[plain]
				plain++
			default:
				plain++
			}
			if !yield(i, one) {
				return
			}
		}
	}
}
