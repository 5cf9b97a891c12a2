// Package probe keeps the contents of rejected sends out of the Raft log. After a rejection that
// tends to repeat, the caller's next sends to that queue go to the leader without their contents
// first (see fsm/probe.go). The state machine still decides, so a wrong guess only costs a commit.
package probe

import (
	"cmp"
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// minSavedBytes is how much shorter a command must become to be worth the risk of a second commit.
const minSavedBytes = 1 << 10

// Prober decides which sends of a node begin as probes. It is safe for concurrent use.
type Prober struct{ recent rejections }

// New returns a Prober.
func New() *Prober {
	return &Prober{recent: rejections{left: map[uint64]int{}}}
}

// ProposeFunc applies a command. It also returns the result if the state machine rejects it.
type ProposeFunc func(context.Context, *fsmpb.Command) (*fsmpb.Result, error)

// Propose applies any command. If it is a send that will probably be rejected, a probe goes first.
func (p *Prober) Propose(ctx context.Context, c *fsmpb.Command, propose ProposeFunc) (*fsmpb.Result, error) {
	send := c.GetSendMessage()
	if send == nil {
		return propose(ctx, c)
	}
	first := c
	if p.recent.has(c.Principal, send.Queue) {
		if probe := fsm.OmitContents(send); send.SizeVT()-probe.SizeVT() >= minSavedBytes {
			first = &fsmpb.Command{Principal: c.Principal, Op: &fsmpb.Command_SendMessage{SendMessage: probe}}
		}
	}
	result, err := propose(ctx, first)
	if result.GetSend().GetError().GetCode() == errcode.NeedsContent {
		result, err = propose(ctx, c)
	}
	if hasLastingError(result) {
		p.recent.rejected(c.Principal, send.Queue)
	} else if err == nil {
		p.recent.accepted(c.Principal, send.Queue)
	}
	return result, err
}

func hasLastingError(r *fsmpb.Result) bool {
	lasts := func(e *fsmpb.SendException) bool { return isLasting(e.Error.GetCode()) }
	sent := r.GetSend()
	return isLasting(cmp.Or(r.GetError(), sent.GetError()).GetCode()) || slices.ContainsFunc(sent.GetExceptions(), lasts)
}

// Shorten returns the parts of a merged command with probes for the sends that will probably be
// rejected. It leaves its arguments unchanged.
func (p *Prober) Shorten(by *fsmpb.Principal, parts []*fsmpb.Part) []*fsmpb.Part {
	if p.recent.isEmpty() {
		return parts
	}
	short, saved := slices.Clone(parts), 0
	queue, isRejected := "", false
	for i, part := range parts {
		for j, o := range part.Operations {
			if next := cmp.Or(o.Queue, part.Queue); next != queue {
				queue, isRejected = next, p.recent.has(by, next)
			}
			if !isRejected || o.Send == nil {
				continue
			}
			if short[i] == part {
				short[i] = &fsmpb.Part{
					Session: part.Session, LowestOpen: part.LowestOpen, Queue: part.Queue,
					Operations: slices.Clone(part.Operations),
				}
			}
			probe := fsm.OmitContent(o.Send)
			saved += o.Send.SizeVT() - probe.SizeVT()
			short[i].Operations[j] = &fsmpb.Operation{
				Number: o.Number, TimeMs: o.TimeMs, Queue: o.Queue, IdempotencyKey: o.IdempotencyKey, Send: probe,
			}
		}
	}
	if saved < minSavedBytes {
		return parts
	}
	return short
}

// ObservePart learns from the results of a part, or from the error of its whole command.
func (p *Prober) ObservePart(by *fsmpb.Principal, part *fsmpb.Part, results []*fsmpb.OperationResult, err *errcode.Error) {
	type outcome struct{ queue, code string }
	var last outcome
	for i, o := range part.Operations {
		this := outcome{queue: cmp.Or(o.Queue, part.Queue)}
		if err != nil {
			this.code = err.Code
		} else {
			this.code = results[i].Error.GetCode()
		}
		if o.Send == nil || this == last {
			continue
		}
		last = this
		if this.code == "" {
			p.recent.accepted(by, this.queue)
		} else if isLasting(this.code) {
			p.recent.rejected(by, this.queue)
		}
	}
}
