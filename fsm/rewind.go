package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/internal/schedule"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// rewindBatchBytes limits the memory of a rewind.
const rewindBatchBytes = 1 << 20

// rewind moves the times of a state whose clock has jumped ahead.
type rewind struct {
	f       *FSM
	old     *store.Reader
	to, by  int64 // the new time, and its distance from the old one. Whole seconds, as in the timeline of keys
	written int   // bytes in the batch
}

// Rewind sets the clock of a backup's state back to nowMS, if it is later. Leases, delays and keys keep the time that they had
// left, and what happened after nowMS has happened at nowMS. next returns the next planned time of a schedule. Call it before
// Found. Nothing else may use the state machine at the same time.
func (f *FSM) Rewind(nowMS int64, next func(*fsmpb.Schedule) int64) {
	s := f.state
	if s.Now <= nowMS {
		return
	}
	r := &rewind{f: f, old: f.store.NewReader(), to: nowMS / 1000 * 1000}
	defer r.old.Close()
	r.by = (s.Now - r.to) / 1000 * 1000
	s.Batch = f.store.NewBatch()
	r.timers()
	r.apiKeys()
	r.schedules(next)
	r.records(&fsmpb.User{})(store.Users())
	r.records(&fsmpb.Task{})(store.TasksAfter(0))
	r.records(&fsmpb.AuditRecord{})(store.AuditAfter(0))
	r.records(&fsmpb.Scope{})(store.Scopes())
	r.records(&fsmpb.ClientSession{})(store.Clients())
	r.records(&fsmpb.Set{})(store.SetsAfter(""))
	r.records(&fsmpb.Quota{})(store.Quotas())
	r.queues(next)
	for _, id := range slices.Sorted(maps.Keys(s.results.Scopes)) {
		r.records(&fsmpb.StoredResults{})(store.Results(id))
	}
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		r.messages(s.byID[id])
		r.keys(id)
		r.records(&fsmpb.GroupRate{})(store.GroupRates(id))
		r.timeline(id, queuestate.Rated)
	}
	s.Now = r.time(s.Now)
	s.due.drop(store.Due{})
	s.flush()
	r.commit()
	f.reload()
	r.limiters()
}

// limiters reviews the lines of all limiters, because their rates now have other room.
func (r *rewind) limiters() {
	s := r.f.state
	for _, id := range sortedIDs(s.byID, (*queue).IsLimiter) {
		s.touch(s.byID[id])
		s.byID[id].limiter.recheckGroups()
	}
	if len(s.changedLimiters) == 0 {
		return
	}
	s.reviewLimiters()
	s.flush()
	r.commit()
	r.f.reload()
}

// time returns what a time becomes. It keeps the order of times, on which timers, retention and FIFO queues rely.
func (r *rewind) time(ms int64) int64 {
	if ms <= r.to {
		return ms
	}
	return max(r.to, ms-r.by)
}

// fields rewinds all times in a record. Their names end with _ms.
func (r *rewind) fields(m protoreflect.Message) {
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.Message() != nil && field.IsList():
			for i := range v.List().Len() {
				r.fields(v.List().Get(i).Message())
			}
		case field.Message() != nil:
			r.fields(v.Message())
		case field.Kind() == protoreflect.Int64Kind && strings.HasSuffix(string(field.Name()), "_ms"):
			m.Set(field, protoreflect.ValueOfInt64(r.time(v.Int())))
		}
		return true
	})
}

// records returns a function that rewinds the records of one type between two keys.
func (r *rewind) records(record proto.Message) func(lower, upper []byte) {
	return func(lower, upper []byte) { r.change(lower, upper, record, func() { r.fields(record.ProtoReflect()) }) }
}

// change reads each record between two keys into record, calls edit and stores the result.
func (r *rewind) change(lower, upper []byte, record proto.Message, edit func()) {
	r.old.Scan(lower, upper, func(key, value []byte) bool {
		proto.Reset(record)
		r.f.state.Decode(key, value, record)
		edit()
		if changed := r.f.state.Encode(record); !bytes.Equal(changed, value) {
			r.set(key, changed)
		}
		return true
	})
}

func (r *rewind) timers() {
	r.old.Scan(store.Due{}.Key(), store.DueEnd(), func(key, _ []byte) bool {
		d := store.ParseDue(key)
		if d.At = r.time(d.At); d.Kind == store.DueClock { // apiKeys sets these again
			r.f.state.Batch.Delete(key)
		} else {
			r.move(key, d.Key(), nil)
		}
		return true
	})
}

// apiKeys leaves the expiry of keys from before the jump, so those that only the wrong time has ended work again.
func (r *rewind) apiKeys() {
	k := &fsmpb.APIKey{}
	lower, upper := store.APIKeys()
	r.change(lower, upper, k, func() {
		created, expires := k.CreatedMs, k.ExpiresMs
		if r.fields(k.ProtoReflect()); created <= r.to {
			k.ExpiresMs = expires
		}
		if k.ExpiresMs > r.to {
			r.set(access.ExpiryDue(k).Key(), nil)
		}
	})
}

func (r *rewind) schedules(next func(*fsmpb.Schedule) int64) {
	s := &fsmpb.Schedule{}
	lower, upper := store.SchedulesAfter("")
	r.change(lower, upper, s, func() { r.schedule(s, next) })
}

func (r *rewind) schedule(s *fsmpb.Schedule, next func(*fsmpb.Schedule) int64) {
	planned := s.NextMs > r.to
	if r.fields(s.ProtoReflect()); planned {
		s.NextMs = next(s)
	}
}

// customerSchedules rewinds the schedules of a queue and their list by time, and notes the first one in q.
func (r *rewind) customerSchedules(q *fsmpb.Queue, next func(*fsmpb.Schedule) int64) {
	s := &fsmpb.Schedule{}
	q.Schedules.FirstMs = 0
	lower, upper := store.CustomerSchedules(q.Id)
	r.change(lower, upper, s, func() {
		if before := s.NextMs; before != 0 {
			r.schedule(s, next)
			r.move(store.PlannedKey(q.Id, before, s.Name), store.PlannedKey(q.Id, s.NextMs, s.Name), queuestate.PlannedValue(s))
			schedule.LowerFirst(q.Schedules, s)
		}
	})
}

// queues forgets the deliveries that count for the rates of a queue. Those of long ago would count again, without a timer for their end.
func (r *rewind) queues(next func(*fsmpb.Schedule) int64) {
	q := &fsmpb.Queue{}
	lower, upper := store.Queues()
	r.change(lower, upper, q, func() {
		q.Recent, q.InPeriod, q.Second, q.InSecond = nil, nil, 0, 0
		r.fields(q.ProtoReflect())
		if q.Schedules != nil {
			r.customerSchedules(q, next)
		}
	})
}

// messages rewinds the messages of a queue and their timelines.
func (r *rewind) messages(q *queue) {
	id := q.Rec.Id
	r.records(&fsmpb.Message{})(store.Messages(id))
	r.records(&fsmpb.Failures{})(store.Failures(id))
	r.steps(id)
	r.timeline(id, jobstate.Restarted)
	lower, upper := store.States(id)
	r.old.Scan(lower, upper, func(key, value []byte) bool {
		m, ok := jobstate.Decode(store.Number(key), value)
		if !ok {
			r.f.fatal(fmt.Errorf("message state under %q is damaged", key))
		}
		at, before := m.At, m.FinishedJob()
		// A deadline from before the jump is right. But in a FIFO queue, later messages must not overtake it.
		if m.Since > r.to || q.IsFIFO() || m.State > jobstate.Dead {
			m.At, m.DueMS = r.time(at), r.time(m.DueMS)
			m.ShiftDeadline(r.time)
		}
		if m.ReadyMS == at { // an operator has delayed it
			m.ReadyMS = m.At
		} else {
			m.ReadyMS = r.time(m.ReadyMS)
		}
		m.First, m.Received, m.Since = r.time(m.First), r.time(m.Received), r.time(m.Since)
		m.ShiftWaitStart(r.time)
		r.set(key, m.Encode())
		if m.State > jobstate.Dead {
			r.finished(id, before, m.FinishedJob())
		} else if m.State != jobstate.Ready {
			r.move(store.TimelineKey(id, byte(m.State), at, m.Number), store.TimelineKey(id, byte(m.State), m.At, m.Number), nil)
		}
		return true
	})
}

// steps rewinds the entries of the jobs of a queue.
func (r *rewind) steps(queue uint64) {
	lower, upper := store.Steps(queue)
	r.old.Scan(lower, upper, func(key, value []byte) bool {
		if e := (&fsmpb.Step{}); !store.IsNameSlot(key) {
			r.f.state.Decode(key, value, e)
			r.fields(e.ProtoReflect())
			r.set(key, r.f.state.Encode(e))
		}
		return true
	})
}

// timeline rewinds a timeline whose times are those of records.
func (r *rewind) timeline(queue uint64, line fsmpb.MessageState) {
	lower, upper := store.Timeline(queue, byte(line))
	r.old.Scan(lower, upper, func(key, _ []byte) bool {
		r.move(key, store.TimelineKey(queue, byte(line), r.time(store.TimelineTime(key)), store.Number(key)), nil)
		return true
	})
}

// finished rewrites the items of a finished job in its timelines.
func (r *rewind) finished(queue uint64, from, to jobstate.FinishedJob) {
	for _, line := range from.Lines() {
		r.f.state.Batch.Delete(from.Key(queue, line))
		r.set(to.Key(queue, line), to.Value())
	}
}

// keys rewinds the deduplication keys of a queue and their timeline.
func (r *rewind) keys(id uint64) {
	lower, upper := store.Keys(id)
	r.old.Scan(lower, upper, func(key, value []byte) bool {
		k, ok := jobstate.DecodeTakenKey(value)
		if !ok {
			r.f.fatal(fmt.Errorf("the deduplication key under %q is damaged", key))
		}
		if before := k.Moment(); k.Until > r.to {
			k.Until = r.time(k.Until)
			r.set(key, k.Encode())
			text := bytes.Clone(key[len(lower):])
			r.move(store.TimelineKey(id, byte(jobstate.Taken), before.At, k.Number), store.TimelineKey(id, byte(jobstate.Taken), k.Moment().At, k.Number), text)
		}
		return true
	})
}

func (r *rewind) move(from, to, value []byte) {
	if !bytes.Equal(from, to) {
		r.f.state.Batch.Delete(from)
		r.set(to, value)
	}
}

func (r *rewind) set(key, value []byte) {
	r.f.state.Batch.Set(key, value)
	if r.written += len(key) + len(value); r.written >= rewindBatchBytes {
		r.commit()
	}
}

// commit ends the batch and begins another one. Each takes an index, which no log has yet.
func (r *rewind) commit() {
	p := r.f.store.Position()
	p.Index++
	r.f.state.Batch.Commit(p)
	r.f.state.Batch, r.written = r.f.store.NewBatch(), 0
}
