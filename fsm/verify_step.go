package fsm

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// steps compares the entries of a job with its state.
func (v *queueVerifier) steps(m *message) {
	var found workflow
	var names [nameBuckets][]byte
	for position := range m.entries {
		key, e := store.StepKey(v.id, m.number, position), &fsmpb.Step{}
		value, ok := v.Get(key)
		if v.must(ok, m, "has lost a step"); !ok || !v.decodes(key, value, e) {
			return
		}
		v.reached.steps++
		if name := indexName(e); name != "" {
			hash, bucket := hashOfStep(name)
			found.buckets |= 1 << bucket
			names[bucket] = slices.Concat(binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, hash), position), names[bucket])
		}
		if e.Kind == fsmpb.StepKind_COMPENSATION && m.phase != sagaCommitted && v.decodes(key, e.Job, &fsmpb.NewMessage{}) {
			found.compensations++
		} else if e.Kind == fsmpb.StepKind_COMMIT && e.VoidMs == 0 {
			found.commitName = e.Name
		}
		if e.Kind == fsmpb.StepKind_SIGNAL {
			found.signals++
			found.shared += uint16(bitIf(e.Shared, 1))
			found.signalBytes += uint32(sizeOfStep(e))
		} else {
			found.stepBytes += uint32(sizeOfStep(e))
		}
	}
	fits := found.signals == m.signals && found.signalBytes == m.signalBytes && found.stepBytes == m.stepBytes && found.buckets == m.buckets
	v.must(fits && found.shared == m.shared && int(m.seen)+int(m.held) <= int(m.signals) && m.late <= m.held && m.cause <= m.entries, m, "has a state that does not fit its steps")
	fitsSaga := found.compensations == m.compensations && found.commitName == m.commitName
	v.must(fitsSaga && m.readSignals <= m.signals, m, "has a state that does not fit its compensations")
	v.must(!m.mustRollBack() || m.state != ready, m, "has missed its rollback")
	for bucket, want := range names {
		if want != nil {
			v.must(v.has(&v.reached.steps, store.StepKey(v.id, m.number, store.NameSlot(bucket)), want), m, "has lost the names of its steps")
		}
	}
}

// tries compares the record of a job's tries with its state.
func (v *queueVerifier) tries(m *message) {
	if m.triesBytes == 0 {
		return
	}
	key, all := store.StepKey(v.id, m.number, store.TriesSlot), &fsmpb.Tries{}
	if value, ok := v.Get(key); ok && v.decodes(key, value, all) {
		v.reached.steps++
	}
	v.must(weightOfTries(all.Tries) == m.triesBytes && m.state < dead, m, "has a state that does not fit its tries")
}

// wait checks the wait of a job, and its place among the children.
func (v *queueVerifier) wait(m *message, content *fsmpb.Message) {
	if m.waitsOn != noWait {
		v.waiting++
	} else if m.resumes && m.state == ready {
		v.resuming++
		v.keepsOrder(m)
	}
	v.must(m.waitsOn == noWait || m.state == delayed, m, "waits, but is not delayed")
	v.must((m.waitsOn == onChildren) == (m.open > 0), m, "has a wrong count of children")
	v.awaited += uint64(m.open) * weightOfGroup(m.number<<1)
	if m.child == openChild {
		want, _ := content.Parent.MarshalVT()
		isListed := v.has(&v.children, store.ChildKey(v.q.rec.Steps.GetChildList(), m.number), want)
		v.must(isListed && m.state < dead, m, "is missing or wrong among the children")
	}
}

// remains counts the records that jobs have left to timers. It runs before queues.
func (v *verifier) remains() {
	v.each(tableOf(store.RemainsKey(0)), func(key, value []byte) {
		number := store.Number(key)
		r, ok := decodeRemains(value)
		if !ok || !bytes.Equal(key, store.RemainsKey(number)) {
			v.damaged(key)
			return
		}
		v.needsTimer("the job "+MessageID(number), store.Due{At: math.MaxInt64, Kind: store.DueRemains, Owner: number})
		for slot := range r.slots {
			if _, ok := v.Get(store.StepKey(r.queue, number, slot)); ok {
				v.remaining[r.queue]++
			}
		}
	})
}

// stepCounters runs after all calls of steps and wait.
func (v *queueVerifier) stepCounters() {
	all := v.q.rec.Steps
	v.reached.steps += v.remaining[v.id]
	v.counts(v.name, "records of steps", all.GetRecords(), v.reached.steps)
	v.counts(v.name, "jobs that wait", all.GetWaiting(), v.waiting)
	v.counts(v.name, "children", all.GetChildren(), v.children)
	v.nothingElse(v.name, "steps", between(store.Steps(v.id)), v.reached.steps)
	v.counts(v.name, "jobs that resume", all.GetResuming(), v.resuming)
	v.counts(v.name, "parents", all.GetParents(), v.linked)
	v.jobList("children", all.GetChildList(), v.children)
	v.jobList("parents", all.GetParentList(), v.linked)
}

func (v *queueVerifier) jobList(what string, list, reached uint64) {
	if list != 0 {
		v.hasID("the list of "+what+" of "+v.name, list)
		v.childLists[list] = true
		v.nothingElse(v.name, what, between(store.Children(list, 0)), reached)
	}
}

// parents checks that each job which waits for children will get as many reports as it needs. It runs after queues.
func (v *verifier) parents() {
	var expected uint64 // a sum of weights, like queueVerifier.held
	v.each(tableOf(store.OrphansKey(0)), func(key, value []byte) {
		list, parent := store.ChildList(key), &fsmpb.Parent{}
		switch {
		case bytes.Equal(key, store.OrphansKey(list)):
			v.childLists[list] = true
			v.needsTimer("a list of purged children", store.Due{At: v.s.now, Kind: store.DueOrphans, Owner: list})
			if len(value) != 8 {
				v.damaged(key)
			}
		case !v.childLists[list]:
			v.report("the child %s is in a list that belongs to nothing", MessageID(store.Number(key)))
		case len(value) == 0:
			v.listedParents++
		case v.decodes(key, value, parent) && v.s.queues[parent.Queue] != nil:
			state, _ := v.Get(store.StateKey(v.s.queues[parent.Queue].rec.Id, parent.Number))
			if m, ok := decodeMessage(parent.Number, state); ok && m.state <= dead {
				expected += weightOfGroup(m.number << 1)
			}
		}
	})
	if expected != v.awaited {
		v.report("a job has a wrong count of the children for which it waits")
	}
}

// keepsOrder checks that a ready job that resumes passes no older one of its FIFO group.
func (v *queueVerifier) keepsOrder(m *message) {
	if !v.q.isFIFO() {
		return
	}
	lower, upper := store.ReadyAfter(v.id, hashOfGroup(m.group), m.priority, 0)
	v.Scan(lower, upper, func(key, _ []byte) bool {
		v.must(store.Number(key) > m.ready().number, m, "overtakes an older job of its group")
		return false
	})
}
