package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// must reports a problem of a message unless ok.
func (v *queueVerifier) must(ok bool, m *message, problem string) {
	if !ok {
		v.report("the message %s in %s %s", MessageID(m.number), v.name, problem)
	}
}

// message follows the content of a message or a finished job to its other records.
func (v *queueVerifier) message(key []byte, content *fsmpb.Message) {
	sent := readySinceSent(store.Number(key), content)
	m := &sent
	v.storedUnder("a message", key, store.MessageKey(v.id, m.number))
	if value, ok := v.Get(store.StateKey(v.id, m.number)); ok {
		v.reached.states++
		stored, ok := decodeMessage(m.number, value)
		if !ok {
			return // notes reports it
		}
		m = &stored
	}
	v.must(m.number < v.s.nextNumber, m, "has an ID that a later message will get")
	v.must(m.stored || !m.needsRecord(), m, "has no state")
	v.must(m.size == sent.size && m.group == sent.group && m.priority == sent.priority, m, "has a state that does not fit its content")
	v.must(m.state != moved, m, "has moved and left its content")
	if isFinished(m.state) {
		v.finished(m)
	} else if m.state != moved {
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
	v.family(m)
}

// notes checks the states that have no content.
func (v *queueVerifier) notes() {
	n := v.each(between(store.States(v.id)), func(key, value []byte) {
		if m, ok := decodeMessage(store.Number(key), value); !ok {
			v.damaged(key)
		} else if m.state == moved {
			v.reached.states++
			v.finished(&m)
			v.indexed(&m)
		}
	})
	if n > v.reached.states {
		v.report("%s has messages without content: %d", v.name, n-v.reached.states)
	}
}

func (v *queueVerifier) unfinished(m *message) {
	v.messages[m.state]++
	v.failures(m)
	group := hashOfGroup(m.group)
	if m.state == ready {
		key := store.ReadyKey(v.id, group, m.rank(), m.ready().number)
		v.must(v.has(&v.reached.ready, key, m.ready().encode(m.number)), m, "is missing or wrong among the ready messages")
	} else {
		v.must(v.has(&v.reached.timeline, store.TimelineKey(v.id, byte(m.state), m.at, m.number), nil), m, "is not in its timeline")
	}
	if m.state == delayed || m.state == leased {
		v.wakesBy(store.DueKind(m.state), m.at)
	}
	if v.q.holds(m) {
		if v.held += weightOfGroup(group); m.state == delayed {
			v.heldDelayed += weightOfGroup(group)
		}
	}
	if m.uniqueKey != "" {
		key := store.KeyKey(v.id, m.uniqueKey)
		v.must(v.has(&v.reached.keys, key, takenKey{number: m.number}.encode()), m, "has lost its deduplication key")
	}
	v.replacement(m)
	for _, set := range v.s.setsOf(m) {
		if m.state != dead {
			v.members++
			v.open[setInQueue{set, v.id}]++
		}
	}
}

// retention checks that messagesExpired will find a message in time.
func (v *queueVerifier) retention(m *message, content *fsmpb.Message) {
	from, isFound := content.SentMs, m.number >= v.q.rec.ExpireLow
	if content.DeadLetterMs != 0 {
		from = content.DeadLetterMs
		isFound = v.has(&v.reached.timeline, store.TimelineKey(v.id, byte(restarted), from, m.number), nil)
	}
	if m.state == dead || m.kept || m.began || m.overdue && m.state == leased {
		return
	}
	v.must(isFound, m, "is hidden from the retention")
	if origin, _ := partsOfID(m.number); origin != 0 { // migrated messages of several queues are not numbered by their age
		from = v.s.now
	}
	if retention := int64(v.q.rec.Settings.GetRetentionS()) * 1000; retention > 0 {
		v.wakesBy(store.DueRetention, from+retention)
	}
}

// finished checks a finished job or a note.
func (v *queueVerifier) finished(m *message) {
	v.messages[m.state]++
	v.failures(m)
	j := m.finishedJob()
	v.must(j.flags.state() == m.state && (j.flags&hasFailures != 0) == m.failed && (j.flags&hasEntries != 0) == m.hasEntriesOrOutput(), m, "has flags that do not fit its state")
	v.must(j.until <= v.q.rec.Finished.GetLastMs(), m, "expires after the last finished job")
	if value, _ := v.Get(j.key(v.id, finishedLine)); len(value) > len(j.value()) {
		j.bytes = uint32(readFinishedBytes(v, v.id, m))
	}
	for _, line := range j.lines() {
		v.must(v.has(&v.reached.timeline, j.key(v.id, line), j.value()), m, "is missing or wrong among the finished jobs")
	}
	if j.flags&isEarly != 0 {
		v.early++
	}
	if j.flags&largeResult != 0 {
		_, ok := v.Get(store.OutputKey(v.id, m.number))
		if v.must(ok, m, "has lost its result"); ok {
			v.reached.outputs++
		}
	}
	v.wakesBy(store.DueFinished, j.until)
}

func (v *queueVerifier) failures(m *message) {
	if !m.failed {
		return
	}
	key := store.FailuresKey(v.id, m.number)
	value, ok := v.Get(key)
	if v.must(ok, m, "has lost its failures"); ok {
		v.reached.failures++
		v.decodes(key, value, &fsmpb.Failures{})
	}
}
