// Package pressure decides which writes a node rejects when the disks of the cluster are nearly
// full. A node asks before it forwards a write, because even a write that the state machine rejects
// takes space in the Raft log. docs/decisions/disk-space.md has the reasons for the stages.
package pressure

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Stage says how little of the disk reserve is left.
type Stage int

// The stages, from the most free space to the least.
const (
	Normal    Stage = iota
	NoSends         // less than the reserve, and trimming does not help
	NoNewJobs       // less than a quarter of the last reserve
	NoOutput        // less than an eighth: workers cannot store steps and results either
	never           // for writes that free space or need almost none
)

// LastReserve returns the part of a reserve from which the two lowest stages are computed. They stop
// the workers that would empty the disk, so they do not grow with the disk.
func LastReserve(reserveBytes uint64) uint64 { return min(reserveBytes, 1<<30) }

// StageOf returns one of the two lowest stages, or Normal, for the free share of the last reserve.
func StageOf(freeShare float64) Stage {
	switch {
	case freeShare < 1.0/8:
		return NoOutput
	case freeShare < 1.0/4:
		return NoNewJobs
	}
	return Normal
}

// smallBytes is the size up to which results and tags always pass. A job with a small result frees
// more than it keeps, and workers create their queues when they start. Both help to empty the disk.
const smallBytes = 256

// smallJobBytes is the average size up to which the new jobs of a worker count as small.
const smallJobBytes = 4 << 10

// Write is a command, an item of a batch or an operation, as far as the disk is concerned.
type Write struct {
	Queue        string
	RejectedFrom Stage
	OutputBytes  int // the size of the step, result or error that a worker stores
	JobBytes     int // the size of a write with small new jobs, which Growth must admit
}

// ofNewJobs describes a write with which a worker of a queue adds follow-up jobs or child jobs. Small
// ones pass for longer, because the job that sends them cannot free its space otherwise.
func ofNewJobs(queue string, jobs, bytes int) Write {
	if bytes > jobs*smallJobBytes {
		return Write{Queue: queue, RejectedFrom: NoNewJobs}
	}
	return Write{Queue: queue, RejectedFrom: NoOutput, JobBytes: bytes + jobs*limits.JobOverhead}
}

// ofSend treats messages like follow-up jobs if all of them continue jobs of the same queue.
func ofSend(messages ...*fsmpb.NewMessage) Write {
	isOther := func(n *fsmpb.NewMessage) bool { return n.GetContinues() != messages[0].Continues }
	if len(messages) == 0 || messages[0].GetContinues() == "" || slices.ContainsFunc(messages, isOther) {
		return Write{RejectedFrom: NoSends}
	}
	return ofNewJobs(messages[0].Continues, len(messages), (&fsmpb.SendMessage{Messages: messages}).SizeVT())
}

func ofOutput(queue string, bytes int) Write {
	return Write{Queue: queue, RejectedFrom: NoOutput, OutputBytes: bytes}
}

func ofSignal(s *fsmpb.SignalMessage) Write {
	if s.Stop {
		return Write{RejectedFrom: never}
	}
	return Write{RejectedFrom: NoSends}
}

func ofDelete(queue, result string, followUps []*fsmpb.QueuedMessage) Write {
	switch {
	case len(followUps) > 0:
		return ofNewJobs(queue, len(followUps), len(result)+(&fsmpb.DeleteMessage{Send: followUps}).SizeVT())
	case len(result) > smallBytes:
		return ofOutput(queue, len(result))
	}
	return Write{Queue: queue, RejectedFrom: never}
}

func ofChange(queue string, c *fsmpb.VisibilityChange) Write {
	if len(c.GetSend()) > 0 {
		return ofNewJobs(queue, len(c.Send), c.SizeVT())
	}
	if step := c.GetStep(); step != nil {
		return ofOutput(queue, step.SizeVT())
	}
	if try := c.GetTry(); try != nil {
		return ofOutput(queue, try.SizeVT()+c.Rollback.SizeVT())
	}
	return Write{Queue: queue, RejectedFrom: never}
}

// ofReturn lets failures and waits pass, because a worker has no other way to give up a job. The
// move of an operator stores a copy before the original is freed.
func ofReturn(queue string, r *fsmpb.MessageReturn) Write {
	if r.GetRerun() || r.GetBody() != "" {
		return Write{RejectedFrom: NoSends}
	}
	movedByOperator := r.GetQueue() != "" && r.GetReceipt().GetDelivery() == 0
	if movedByOperator {
		return Write{Queue: queue, RejectedFrom: NoNewJobs}
	}
	if jobs := len(r.GetWait().GetChildren()) + len(r.GetRestart().GetSend()); jobs > 0 {
		return ofNewJobs(queue, jobs, r.SizeVT())
	}
	if size := len(r.GetRestart().GetBody()); size > smallBytes {
		return ofOutput(queue, size)
	}
	return Write{Queue: queue, RejectedFrom: never, OutputBytes: len(r.GetError()) + r.GetWait().SizeVT()}
}

func ofOperation(queue string, o *fsmpb.Operation) Write {
	switch {
	case o.Send != nil:
		return ofSend(o.Send)
	case o.Signal != nil:
		return ofSignal(o.Signal)
	case o.Change != nil:
		return ofChange(queue, o.Change)
	case o.Return != nil:
		return ofReturn(queue, o.Return)
	}
	return ofDelete(queue, o.Result, o.FollowUps)
}

// OfPart returns a write for each operation.
func OfPart(p *fsmpb.Part) (writes []Write) {
	for _, o := range p.Operations {
		writes = append(writes, ofOperation(cmp.Or(o.Queue, p.Queue), o))
	}
	return writes
}

// OfCommand returns a write for each item of a batch of deletes, changes, returns or merged sends,
// and at most one write for another command.
func OfCommand(c *fsmpb.Command) (writes []Write) {
	newJobs := []Write{{RejectedFrom: NoNewJobs}}
	switch op := c.Op.(type) {
	case *fsmpb.Command_DeleteMessage:
		d := op.DeleteMessage
		results := make([]string, len(d.Receipts))
		copy(results, d.Results)
		for _, result := range results {
			writes = append(writes, ofDelete(d.Queue, result, d.Send))
		}
	case *fsmpb.Command_ChangeVisibility:
		for _, change := range op.ChangeVisibility.Changes {
			writes = append(writes, ofChange(op.ChangeVisibility.Queue, change))
		}
	case *fsmpb.Command_ReturnMessage:
		for _, r := range op.ReturnMessage.Returns {
			writes = append(writes, ofReturn(op.ReturnMessage.Queue, r))
		}
	case *fsmpb.Command_SignalMessage:
		return []Write{ofSignal(op.SignalMessage)}
	case *fsmpb.Command_SendMessage:
		return []Write{ofSend(op.SendMessage.GetMessages()...)}
	case *fsmpb.Command_MergedSends:
		for _, p := range op.MergedSends.Parts {
			writes = append(writes, OfPart(p)...)
		}
	case *fsmpb.Command_CreateSet, *fsmpb.Command_CreateSchedule, *fsmpb.Command_FireSchedule:
		return newJobs
	case *fsmpb.Command_PutCustomerSchedule:
		return []Write{{RejectedFrom: NoSends}}
	case *fsmpb.Command_UpdateSchedule:
		if !op.UpdateSchedule.GetSchedule().GetPaused() {
			return newJobs
		}
	case *fsmpb.Command_CreateQueue:
		if s := op.CreateQueue.GetSettings(); areLarge(s.GetTags(), s.GetSqsAttributes()) {
			return newJobs
		}
	case *fsmpb.Command_UpdateQueue:
		if u := op.UpdateQueue; u.GetPaused() == 0 && areLarge(u.Tags, u.SqsAttributes) {
			return newJobs
		}
	}
	return writes
}

func areLarge(tags, attributes []*fsmpb.Tag) bool {
	return (&fsmpb.QueueSettings{Tags: tags, SqsAttributes: attributes}).SizeVT() > smallBytes
}

// Rejections says for each write of a batch whether it is rejected.
type Rejections []bool

// Reject returns the rejections of this stage.
func (s Stage) Reject(writes []Write) Rejections {
	rejected := make(Rejections, len(writes))
	for i, w := range writes {
		rejected[i] = s >= w.RejectedFrom
	}
	return rejected
}

// IsSend reports whether an encoded command has a write that the stage NoSends rejects. The leader
// asks, too, because another node can learn of the low disks later.
func IsSend(command []byte) bool {
	c := &fsmpb.Command{}
	return c.UnmarshalVT(command) == nil && NoSends.Reject(OfCommand(c)).Any()
}

// Any reports whether a write is rejected.
func (r Rejections) Any() bool { return slices.Contains(r, true) }

// All reports whether there are writes, and none of them is accepted.
func (r Rejections) All() bool { return len(r) > 0 && !slices.Contains(r, false) }
