package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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
	if s.now <= nowMS {
		return
	}
	r := &rewind{f: f, old: f.store.NewReader(), to: nowMS / 1000 * 1000}
	defer r.old.Close()
	r.by = (s.now - r.to) / 1000 * 1000
	s.batch = f.store.NewBatch()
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
	for _, id := range slices.Sorted(maps.Keys(s.results.scopes)) {
		r.records(&fsmpb.StoredResults{})(store.Results(id))
	}
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		r.messages(s.byID[id])
		r.keys(id)
		r.records(&fsmpb.GroupRate{})(store.GroupRates(id))
		r.timeline(id, rated)
	}
	s.now = r.time(s.now)
	s.due.drop(store.Due{})
	s.flush()
	r.commit()
	f.reload()
	r.limiters()
}

// limiters reviews the lines of all limiters, because their rates now have other room.
func (r *rewind) limiters() {
	s := r.f.state
	for _, id := range sortedIDs(s.byID, (*queue).isLimiter) {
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
		r.f.state.decode(key, value, record)
		edit()
		if changed := r.f.state.encode(record); !bytes.Equal(changed, value) {
			r.set(key, changed)
		}
		return true
	})
}

func (r *rewind) timers() {
	r.old.Scan(store.Due{}.Key(), store.DueEnd(), func(key, _ []byte) bool {
		d := store.ParseDue(key)
		if d.At = r.time(d.At); d.Kind == store.DueClock { // apiKeys sets these again
			r.f.state.batch.Delete(key)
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
			r.set(expiryDue(k).Key(), nil)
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
			r.move(store.PlannedKey(q.Id, before, s.Name), store.PlannedKey(q.Id, s.NextMs, s.Name), plannedValue(s))
			lowerFirst(q.Schedules, s)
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
	id := q.rec.Id
	r.records(&fsmpb.Message{})(store.Messages(id))
	r.records(&fsmpb.Failures{})(store.Failures(id))
	r.steps(id)
	r.timeline(id, restarted)
	lower, upper := store.States(id)
	r.old.Scan(lower, upper, func(key, value []byte) bool {
		m, ok := decodeMessage(store.Number(key), value)
		if !ok {
			r.f.fatal(fmt.Errorf("message state under %q is damaged", key))
		}
		at, before := m.at, m.finishedJob()
		// A deadline from before the jump is right. But in a FIFO queue, later messages must not overtake it.
		if m.since > r.to || q.isFIFO() || m.state > dead {
			m.at, m.dueMS = r.time(at), r.time(m.dueMS)
			m.shiftDeadline(r.time)
		}
		if m.readyMS == at { // an operator has delayed it
			m.readyMS = m.at
		} else {
			m.readyMS = r.time(m.readyMS)
		}
		m.first, m.received, m.since = r.time(m.first), r.time(m.received), r.time(m.since)
		m.shiftWaitStart(r.time)
		r.set(key, m.encode())
		if m.state > dead {
			r.finished(id, before, m.finishedJob())
		} else if m.state != ready {
			r.move(store.TimelineKey(id, byte(m.state), at, m.number), store.TimelineKey(id, byte(m.state), m.at, m.number), nil)
		}
		return true
	})
}

// steps rewinds the entries of the jobs of a queue.
func (r *rewind) steps(queue uint64) {
	lower, upper := store.Steps(queue)
	r.old.Scan(lower, upper, func(key, value []byte) bool {
		if e := (&fsmpb.Step{}); !store.IsNameSlot(key) {
			r.f.state.decode(key, value, e)
			r.fields(e.ProtoReflect())
			r.set(key, r.f.state.encode(e))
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
func (r *rewind) finished(queue uint64, from, to finishedJob) {
	for _, line := range from.lines() {
		r.f.state.batch.Delete(from.key(queue, line))
		r.set(to.key(queue, line), to.value())
	}
}

// keys rewinds the deduplication keys of a queue and their timeline.
func (r *rewind) keys(id uint64) {
	lower, upper := store.Keys(id)
	r.old.Scan(lower, upper, func(key, value []byte) bool {
		k, ok := decodeKey(value)
		if !ok {
			r.f.fatal(fmt.Errorf("the deduplication key under %q is damaged", key))
		}
		if before := k.moment(); k.until > r.to {
			k.until = r.time(k.until)
			r.set(key, k.encode())
			text := bytes.Clone(key[len(lower):])
			r.move(store.TimelineKey(id, byte(taken), before.at, k.number), store.TimelineKey(id, byte(taken), k.moment().at, k.number), text)
		}
		return true
	})
}

func (r *rewind) move(from, to, value []byte) {
	if !bytes.Equal(from, to) {
		r.f.state.batch.Delete(from)
		r.set(to, value)
	}
}

func (r *rewind) set(key, value []byte) {
	r.f.state.batch.Set(key, value)
	if r.written += len(key) + len(value); r.written >= rewindBatchBytes {
		r.commit()
	}
}

// commit ends the batch and begins another one. Each takes an index, which no log has yet.
func (r *rewind) commit() {
	p := r.f.store.Position()
	p.Index++
	r.f.state.batch.Commit(p)
	r.f.state.batch, r.written = r.f.store.NewBatch(), 0
}
