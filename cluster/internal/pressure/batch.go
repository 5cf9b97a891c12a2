package pressure

import (
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The writes of a batch can come from different jobs. A rejected step must not take the lease
// renewal or the delete of another job with it, so the node proposes the rest of the batch.

func diskLow() *fsmpb.Error { return &fsmpb.Error{Code: errcode.DiskLow} }

// Command returns a batch without its rejected items.
func (r Rejections) Command(batch *fsmpb.Command) *fsmpb.Command {
	rest := proto.CloneOf(batch)
	if d := rest.GetDeleteMessage(); d != nil {
		d.Receipts, d.Results = accepted(r, d.Receipts), accepted(r, d.Results)
	}
	if c := rest.GetChangeVisibility(); c != nil {
		c.Changes = accepted(r, c.Changes)
	}
	if m := rest.GetReturnMessage(); m != nil {
		m.Returns = accepted(r, m.Returns)
		if key := m.IdempotencyKey; key != nil { // the stored result fits only the same part of the batch
			key.Key += "/" + strconv.Itoa(len(m.Returns))
		}
	}
	return rest
}

// Result turns the result for Command into that of the whole batch.
func (r Rejections) Result(rest *fsmpb.Result) *fsmpb.Result {
	whole := proto.CloneOf(rest)
	if d := whole.GetDelete(); d != nil {
		d.Errors = completed(r, d.Errors, diskLow())
	}
	if c := whole.GetChangeVisibility(); c != nil {
		c.Errors = completed(r, c.Errors, diskLow())
		for i, position := range c.Interrupt {
			c.Interrupt[i] = r.inBatch(position)
		}
	}
	if m := whole.GetReturn(); m != nil {
		m.Messages = completed(r, m.Messages, &fsmpb.ReturnedMessage{Error: diskLow()})
	}
	return whole
}

// Part returns a part without its rejected operations.
func (r Rejections) Part(p *fsmpb.Part) *fsmpb.Part {
	operations := accepted(r, p.Operations)
	return &fsmpb.Part{Session: p.Session, LowestOpen: p.LowestOpen, Queue: p.Queue, Operations: operations}
}

// PartResults turns the results for Part into those of all operations.
func (r Rejections) PartResults(rest []*fsmpb.OperationResult) []*fsmpb.OperationResult {
	return completed(r, rest, &fsmpb.OperationResult{Error: diskLow()})
}

// inBatch turns a position among the accepted writes into one among all.
func (r Rejections) inBatch(position uint32) uint32 {
	for i := uint32(0); i <= position; i++ {
		if r[i] {
			position++
		}
	}
	return position
}

func accepted[T any](rejected Rejections, items []T) (rest []T) {
	for i, item := range items {
		if !rejected[i] {
			rest = append(rest, item)
		}
	}
	return rest
}

func completed[T any](rejected Rejections, results []T, rejection T) (all []T) {
	for _, isRejected := range rejected {
		if isRejected {
			all = append(all, rejection)
		} else if len(results) > 0 { // callers check the number of results
			all, results = append(all, results[0]), results[1:]
		}
	}
	return all
}
