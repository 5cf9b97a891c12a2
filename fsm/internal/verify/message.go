package verify

import (
	"slices"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// must reports a problem of a message unless ok.
func (v *queueVerifier) must(ok bool, m *jobstate.Message, problem string) {
	if !ok {
		v.report("the message %s in %s %s", jobid.Format(m.Number), v.name, problem)
	}
}

// message follows the content of a message or a finished job to its other records.
func (v *queueVerifier) message(key []byte, content *fsmpb.Message) {
	sent := jobstate.ReadySinceSent(store.Number(key), content)
	m := &sent
	v.storedUnder("a message", key, store.MessageKey(v.id, m.Number))
	if value, ok := v.Get(store.StateKey(v.id, m.Number)); ok {
		v.reached.states++
		stored, ok := jobstate.Decode(m.Number, value)
		if !ok {
			return // notes reports it
		}
		m = &stored
	}
	v.must(m.Number < v.s.NextNumber, m, "has an ID that a later message will get")
	v.must(m.Stored || !m.NeedsRecord(), m, "has no state")
	v.must(m.Size == sent.Size && m.Group == sent.Group && m.Priority == sent.Priority, m, "has a state that does not fit its content")
	v.must(m.State != jobstate.Moved, m, "has moved and left its content")
	if jobstate.IsFinished(m.State) {
		v.finished(m)
	} else if m.State != jobstate.Moved {
		v.unfinished(m)
		v.retention(m, content)
	}
	v.indexed(m)
	v.labelled(m, content)
	v.addBytes(m)
	v.steps(m)
	v.wait(m, content)
	v.tries(m)
	v.output(m)
	v.guestList(m)
	v.family(m)
}

// notes checks the states that have no content.
func (v *queueVerifier) notes() {
	n := v.each(between(store.States(v.id)), func(key, value []byte) {
		if m, ok := jobstate.Decode(store.Number(key), value); !ok {
			v.damaged(key)
		} else if m.State == jobstate.Moved {
			v.reached.states++
			v.finished(&m)
			v.indexed(&m)
		}
	})
	if n > v.reached.states {
		v.report("%s has messages without content: %d", v.name, n-v.reached.states)
	}
}

func (v *queueVerifier) unfinished(m *jobstate.Message) {
	v.messages[m.State]++
	v.failures(m)
	group := jobstate.HashOfGroup(m.Group)
	if m.State == jobstate.Ready {
		key := store.ReadyKey(v.id, group, m.Rank(), m.Ready().Number)
		v.must(v.has(&v.reached.ready, key, m.Ready().Encode(m.Number)), m, "is missing or wrong among the ready messages")
	} else {
		v.must(v.has(&v.reached.timeline, store.TimelineKey(v.id, byte(m.State), m.At, m.Number), nil), m, "is not in its timeline")
	}
	if m.State == jobstate.Delayed || m.State == jobstate.Leased {
		v.wakesBy(store.DueKind(m.State), m.At)
	}
	if v.q.Holds(m) {
		if v.held += weightOfGroup(group); m.State == jobstate.Delayed {
			v.heldDelayed += weightOfGroup(group)
		}
	}
	if m.UniqueKey != "" {
		key := store.KeyKey(v.id, m.UniqueKey)
		v.must(v.has(&v.reached.keys, key, jobstate.TakenKey{Number: m.Number}.Encode()), m, "has lost its deduplication key")
	}
	v.replacement(m)
	for _, set := range v.s.SetsOf(v.id, m) {
		if m.State != jobstate.Dead {
			v.members++
			v.open[setInQueue{set, v.id}]++
		}
	}
}

// retention checks that messagesExpired will find a message in time.
func (v *queueVerifier) retention(m *jobstate.Message, content *fsmpb.Message) {
	from, isFound := content.SentMs, m.Number >= v.q.Rec.ExpireLow
	if content.DeadLetterMs != 0 {
		from = content.DeadLetterMs
		isFound = v.has(&v.reached.timeline, store.TimelineKey(v.id, byte(jobstate.Restarted), from, m.Number), nil)
	}
	if m.State == jobstate.Dead || m.Kept || m.Began || m.Overdue && m.State == jobstate.Leased {
		return
	}
	v.must(isFound, m, "is hidden from the retention")
	if origin, _ := jobid.PartsOfID(m.Number); origin != 0 { // migrated messages of several queues are not numbered by their age
		from = v.s.Now
	}
	if retention := int64(v.q.Rec.Settings.GetRetentionS()) * 1000; retention > 0 {
		v.wakesBy(store.DueRetention, from+retention)
	}
}

// finished checks a finished job or a note.
func (v *queueVerifier) finished(m *jobstate.Message) {
	v.messages[m.State]++
	v.failures(m)
	j := m.FinishedJob()
	v.must(j.Flags.State() == m.State && (j.Flags&jobstate.HasFailures != 0) == m.Failed && (j.Flags&jobstate.HasEntries != 0) == m.HasEntriesOrOutput(), m, "has flags that do not fit its state")
	v.must(j.Until <= v.q.Rec.Finished.GetLastMs(), m, "expires after the last finished job")
	if value, _ := v.Get(j.Key(v.id, jobstate.FinishedLine)); len(value) > len(j.Value()) {
		j.Bytes = uint32(jobstate.ReadFinishedBytes(v, v.id, m))
	}
	for _, line := range j.Lines() {
		v.must(v.has(&v.reached.timeline, j.Key(v.id, line), j.Value()), m, "is missing or wrong among the finished jobs")
	}
	if j.Flags&jobstate.IsEarly != 0 {
		v.early++
	}
	if j.Flags&jobstate.LargeResult != 0 {
		_, ok := v.Get(store.OutputKey(v.id, m.Number))
		if v.must(ok, m, "has lost its result"); ok {
			v.reached.outputs++
		}
	}
	v.wakesBy(store.DueFinished, j.Until)
}

func (v *queueVerifier) failures(m *jobstate.Message) {
	if !m.Failed {
		return
	}
	key := store.FailuresKey(v.id, m.Number)
	value, ok := v.Get(key)
	if v.must(ok, m, "has lost its failures"); ok {
		v.reached.failures++
		v.decodes(key, value, &fsmpb.Failures{})
	}
}

// indexed checks the entry of a job in the index of keys, if it has one.
func (v *queueVerifier) indexed(m *jobstate.Message) {
	if v.q.Rec.KeyIndex == nil {
		return
	}
	key := store.IndexOfKey(v.id, m.Number)
	value, ok := v.Get(key)
	if !ok {
		return
	}
	e, ok := jobstate.DecodeIndexEntry(value)
	if !ok {
		v.damaged(key)
		return
	}
	if e.Ended {
		v.index.ended++
	} else {
		v.index.open++
	}
	isListed := v.has(&v.reached.index, store.IndexKey(v.id, e.Text, e.Ended, m.Number), nil)
	_, _, isReservation := e.Reservation()
	mayKeepKey := m.State == jobstate.Dead && (m.IsSaga() || isReservation)
	v.must(isListed && (e.Ended == (m.State >= jobstate.Dead) || mayKeepKey) && m.Number <= v.q.Rec.KeyIndex.Highest, m, "is missing or wrong in the index of keys")
}

// keyIndex runs after all calls of indexed.
func (v *queueVerifier) keyIndex() {
	v.counts(v.name, "open jobs in its index of keys", v.q.Rec.KeyIndex.GetOpen(), v.index.open)
	v.counts(v.name, "ended jobs in its index of keys", v.q.Rec.KeyIndex.GetEnded(), v.index.ended)
	v.nothingElse(v.name, "keys in its index", between(store.Index(v.id)), v.reached.index)
	v.nothingElse(v.name, "jobs in its index", between(store.IndexOf(v.id)), v.index.open+v.index.ended)
}

// replacement checks that a job which waits for a lease will go on.
func (v *queueVerifier) replacement(m *jobstate.Message) {
	v.must(m.ReplacedBy == 0 || m.State == jobstate.Leased || m.HasSteps() && m.State != jobstate.Dead, m, "is replaced, but neither leased nor cancelled")
	v.must(!m.AwaitsKey() || m.State == jobstate.Delayed, m, "awaits its key, but is not delayed")
	if m.WaitsFor == 0 {
		return
	}
	value, _ := v.Get(store.StateKey(v.id, m.WaitsFor))
	older, ok := jobstate.Decode(m.WaitsFor, value)
	v.must(ok && m.State == jobstate.Delayed && older.State < jobstate.Dead && older.ReplacedBy == m.Number, m, "waits for a lease that will not end its wait")
}

// labelled checks that the index has a job under each of its labels.
func (v *queueVerifier) labelled(m *jobstate.Message, job *fsmpb.Message) {
	if !v.q.IndexesLabelsOf(m.Number) {
		return
	}
	hashes := v.q.HashesOf(job)
	isFound := len(hashes) == 0 || v.has(&v.reached.hashes, store.HashesKey(v.id, m.Number), hashes)
	for hash := range slices.Chunk(hashes, queuestate.LabelHashBytes) {
		isFound = v.has(&v.reached.labels, queuestate.LabelKey(v.id, hash, m.Number), nil) && isFound
	}
	v.must(isFound, m, "is not in the index under its labels")
}

// labelIndex runs after labelled has seen all jobs.
func (v *queueVerifier) labelIndex() {
	v.nothingElse(v.name, "items in the index of its labels", between(store.Labels(v.id)), v.reached.labels)
	v.nothingElse(v.name, "hashes of labels", between(store.Hashes(v.id)), v.reached.hashes)
	if v.q.Rec.Unindexed != nil {
		v.wakesBy(store.DueLabels, v.s.Now)
	}
}

// guestList compares the list of a job's further sets with its state.
func (v *queueVerifier) guestList(m *jobstate.Message) {
	if m.Guests.Length == 0 {
		return
	}
	n := v.each(between(store.GuestList(v.id, m.Guests.Number)), func(key, value []byte) {
		if len(key) != len(store.GuestKey(0, 0, 0)) || len(value) > 0 {
			v.damaged(key)
		}
	})
	v.reached.guests += n
	v.must(n == m.Guests.Length && m.State <= jobstate.Dead, m, "has a state that does not fit the list of its sets")
}

// output compares the pages of a job's output with its state.
func (v *queueVerifier) output(m *jobstate.Message) {
	if m.Live.Bytes == 0 {
		return
	}
	head := v.outputPage(m, jobstate.OutputHead)
	if head == nil {
		return
	}
	fits, weight, end := v.q.Rec.HadOutput && len(head.Ends) == len(head.Weights), head.Weight, uint64(0)
	for i, number := range jobstate.OutputPages(head) {
		page := head
		if number != jobstate.OutputHead {
			page = v.outputPage(m, number)
		}
		for _, c := range page.GetChunks() {
			fits = fits && c.End >= end+uint64(len(c.Text)) && c.Attempt <= m.Live.Attempt && utf8.Valid(c.Text)
			end = c.End
		}
		if fits && number != jobstate.OutputHead {
			fits, weight = end == head.Ends[i], weight+head.Weights[i]
		}
	}
	v.must(fits && weight == m.Live.Bytes && end <= m.Live.End, m, "has a state that does not fit its output")
}

// outputPage reads a page that must exist, or returns nil.
func (v *queueVerifier) outputPage(m *jobstate.Message, number uint64) *fsmpb.OutputPage {
	key, page := store.LiveOutputKey(v.id, m.Number, number), &fsmpb.OutputPage{}
	value, ok := v.Get(key)
	if v.must(ok, m, "has lost a part of its output"); !ok {
		return nil
	}
	if v.reached.pages++; !v.decodes(key, value, page) {
		return nil
	}
	return page
}
