package fsm

import (
	"maps"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// The state machine counts what happens in each queue for the history. These numbers are not stored, and no result depends on them.

// recordBatch moves the activity of the log entries up to an index to the history. After a restart, the
// saved history can be ahead of the state, and then has that activity already.
func (f *FSM) recordBatch(index uint64, touched []*queue) {
	if index < f.firstUnrecorded {
		for _, q := range touched {
			q.activity = history.Activity{}
		}
		return
	}
	f.History().Update(index, func() {
		for _, q := range touched {
			if f.state.byID[q.Rec.Id] == q {
				f.record(q)
			} else {
				f.History().Forget(q.Rec.Name)
			}
		}
	})
}

// needsOwnSample reports whether the history must get the entries so far before the next one: that one
// begins a minute, or is the first that the saved history lacks. A node that catches up gets many
// minutes in one batch.
func (f *FSM) needsOwnSample(next *raft.Log) bool {
	return next.Index == f.firstUnrecorded || next.Type == raft.LogCommand && timeOfEntry(next.Data)/60_000 > f.state.Now/60_000
}

// timeOfEntry returns Entry.now_ms without decoding the commands, or 0.
func timeOfEntry(entry []byte) int64 {
	const nowField = 2
	for len(entry) > 0 {
		field, kind, size := protowire.ConsumeField(entry)
		if size < 0 {
			break
		}
		if field == nowField && kind == protowire.VarintType {
			ms, _ := protowire.ConsumeVarint(entry[protowire.SizeTag(field):])
			return int64(ms)
		}
		entry = entry[size:]
	}
	return 0
}

// recordLoaded lets the history continue with a state that it may not have seen come about, such as a snapshot.
func (f *FSM) recordLoaded(index uint64) {
	if index < f.firstUnrecorded {
		return
	}
	f.History().Update(index, func() {
		for _, name := range f.History().Queues() {
			if f.state.queues[name] == nil {
				f.History().Forget(name)
			}
		}
		for _, q := range f.state.queues { // the order does not change the history
			f.record(q)
		}
	})
}

// record moves the activity of a batch to the history.
func (f *FSM) record(q *queue) {
	if f.onActivity != nil {
		f.onActivity(q)
	}
	states := history.States{Delayed: uint32(q.Rec.Delayed), Ready: uint32(q.Rec.Ready), Leased: uint32(q.Rec.Leased), Dead: uint32(q.Rec.Dead)}
	f.History().Record(q.Rec.Name, f.state.Now, states, &q.activity)
}

// countSend counts a new message.
func (s *state) countSend(q *queue, m *jobstate.Message) {
	q.activity.Sent++
	s.sendTimes.Add(m.Number, s.Now)
}

// countWait records how long a message was ready before a receive.
func (s *state) countWait(q *queue, m *jobstate.Message) {
	since := m.Since
	if since == 0 {
		since = s.sendTimes.Of(m.Number)
	}
	if since != 0 {
		q.activity.Waited = append(q.activity.Waited, history.DurationOf(s.Now-since))
	}
}

// countEnd counts a deleted message or a failed attempt, and records how long the attempt took.
func (s *state) countEnd(q *queue, m *jobstate.Message, counter *uint32) {
	*counter++
	if m.State == jobstate.Leased {
		q.activity.Ran = append(q.activity.Ran, history.DurationOf(s.Now-m.Received))
	}
}

// countDone counts a job that a worker has completed.
func (s *state) countDone(q *queue, m *jobstate.Message) {
	q.activity.Done++
	q.activity.FailedRetries = 0
	if m.Received != 0 {
		q.activity.RunMS += uint64(s.Now - m.Received)
	}
}

// countFailure counts a failed attempt.
func (s *state) countFailure(q *queue, m *jobstate.Message) {
	s.countEnd(q, m, &q.activity.Failed)
	if m.Attempts > 1 {
		q.activity.FailedRetries++
	}
}

// countRelease notes the release of a worker that takes a job.
func (q *queue) countRelease(worker string) {
	if worker == q.lastWorker {
		return
	}
	q.lastWorker = worker
	if _, release := history.SplitWorker(worker); release != "" && release != q.lastRelease {
		q.lastRelease, q.activity.Releases = release, append(q.activity.Releases, release)
	}
}

// countDeath counts a message that has no attempts left, even if it moves to a dead-letter queue.
func (q *queue) countDeath() { q.activity.Died++ }

// noteProgress notes if a renewal reports progress, or begins or saves a step.
func (s *state) noteProgress(q *queue, m *jobstate.Message, c *fsmpb.VisibilityChange) {
	isProgress := c.Progress != nil || c.Step != nil || c.Try != nil
	if !isProgress || s.Now-m.Received < query.EarlyProgressMS {
		return
	}
	p := &q.published.Progress
	p.Mu.Lock()
	defer p.Mu.Unlock()
	if p.ByNumber == nil {
		p.ByNumber = map[uint64]int64{}
	}
	if uint64(len(p.ByNumber)) > 2*q.Rec.Leased {
		for _, number := range slices.Sorted(maps.Keys(p.ByNumber)) {
			if other, ok := s.stored(q, number); !ok || other.State != jobstate.Leased {
				delete(p.ByNumber, number)
			}
		}
	}
	p.ByNumber[m.Number] = s.Now
}
