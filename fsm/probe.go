package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// A probe is a send whose messages lack their contents. A node proposes one if it expects a
// rejection. The probe passes through the same checks as the whole send, and gets the same result
// if that send would store nothing. Otherwise it gets errcode.NeedsContent, which neither an idempotency
// key nor a client's session remembers.

// maxProbeRepeats limits the messages that OmittedContent.repeats adds to one batch.
const maxProbeRepeats = 10_000

// OmitContent returns the probe for a message.
func OmitContent(n *fsmpb.NewMessage) *fsmpb.NewMessage {
	omitted := &fsmpb.OmittedContent{Bytes: uint32(len(n.Content))}
	if n.Group != "" && n.Key == "" { // only FIFO queues deduplicate contents, and they need a group
		hash := jobstate.HashOfBody(n)
		omitted.BodyHash = hash[:]
	}
	return &fsmpb.NewMessage{
		DelayS: n.DelayS, Group: n.Group, Key: n.Key, Priority: n.Priority, KeepS: n.KeepS, Set: n.Set,
		IfExists: n.IfExists, NeedsLevel_4: n.NeedsLevel_4, Continues: n.Continues, Omitted: omitted,
		OverflowOwnQueue: n.OverflowOwnQueue,
	}
}

// OmitContents returns the probe for a batch. Successive messages with the same options and without
// a key or group share one item, so 1,000 small messages need only a few bytes.
func OmitContents(c *fsmpb.SendMessage) *fsmpb.SendMessage {
	probe := &fsmpb.SendMessage{Queue: c.Queue, IdempotencyKey: c.IdempotencyKey, NeedsKeys: c.NeedsKeys}
	for i, n := range c.Messages {
		if i == 0 || i > maxProbeRepeats || !canShareProbe(c.Messages[i-1], n) {
			probe.Messages = append(probe.Messages, OmitContent(n))
			continue
		}
		shared := probe.Messages[len(probe.Messages)-1].Omitted
		shared.Bytes = max(shared.Bytes, uint32(len(n.Content)))
		shared.Repeats++
	}
	return probe
}

func canShareProbe(a, b *fsmpb.NewMessage) bool {
	isPlain := func(n *fsmpb.NewMessage) bool { return n.Key == "" && n.Group == "" && n.IfExists == jobstate.ByWindow }
	sameTimes := a.GetDelayS() == b.GetDelayS() && a.GetKeepS() == b.GetKeepS()
	sameRoom := a.Continues == b.Continues && a.OverflowOwnQueue == b.OverflowOwnQueue
	return isPlain(a) && isPlain(b) && sameTimes && a.Priority == b.Priority && a.Set == b.Set && sameRoom
}

// applySendOrProbe gives each message of a probe its own item again, and applies the send.
func (s *state) applySendOrProbe(by *access.Caller, c *fsmpb.SendMessage) *fsmpb.Result {
	if len(c.Messages) == 0 || c.Messages[0].GetOmitted() == nil {
		return s.applySendMessage(by, c)
	}
	var all []*fsmpb.NewMessage
	var repeats uint64
	for _, n := range c.Messages {
		repeats += uint64(n.GetOmitted().GetRepeats())
		if n.GetOmitted() == nil || repeats > maxProbeRepeats {
			return errcode.Rejected(errcode.Invalid)
		}
		for range 1 + n.Omitted.Repeats {
			all = append(all, n)
		}
	}
	c.Messages = all
	return s.applySendMessage(by, c)
}

// mayBeTooLong reports whether an omitted content could exceed a limit. Only the content can tell,
// because the limits do not count all its bytes.
func (s *state) mayBeTooLong(q *queue, n *fsmpb.NewMessage) bool {
	size := int64(n.Omitted.Bytes)
	exceeds := func(q *queue) bool {
		most := q.Rec.Settings.GetMaxMessageBytes()
		return most > 0 && size > int64(most)
	}
	if !q.IsTopic() {
		return exceeds(q) || n.IfExists == fsmpb.IfExists_AS_SIGNAL && size > limits.MaxStepBytes
	}
	all := s.topics.subscribers[q.Rec.Name]
	return exceeds(q) || int64(countBlocking(all))*size > int64(s.budget.copiesBytes) ||
		slices.ContainsFunc(all, func(one subscriber) bool { return one.Blocking && exceeds(one.q) })
}

func needsContent() *fsmpb.SendResult {
	return &fsmpb.SendResult{Error: errcode.Reject(errcode.NeedsContent)}
}
