package verify

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// steps compares the entries of a job with its state.
func (v *queueVerifier) steps(m *jobstate.Message) {
	var found jobstate.Workflow
	var names [jobstate.NameBuckets][]byte
	for position := range m.Entries {
		key, e := store.StepKey(v.id, m.Number, position), &fsmpb.Step{}
		value, ok := v.Get(key)
		if v.must(ok, m, "has lost a step"); !ok || !v.decodes(key, value, e) {
			return
		}
		v.reached.steps++
		if name := jobstate.IndexName(e); name != "" {
			hash, bucket := jobstate.HashOfStep(name)
			found.Buckets |= 1 << bucket
			names[bucket] = slices.Concat(binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, hash), position), names[bucket])
		}
		if e.Kind == fsmpb.StepKind_COMPENSATION && m.Phase != jobstate.SagaCommitted && v.decodes(key, e.Job, &fsmpb.NewMessage{}) {
			found.Compensations++
		} else if e.Kind == fsmpb.StepKind_COMMIT && e.VoidMs == 0 {
			found.CommitName = e.Name
		}
		if e.Kind == fsmpb.StepKind_SIGNAL {
			found.Signals++
			found.Shared += uint16(codec.BitIf(e.Shared, 1))
			found.SignalBytes += uint32(jobstate.SizeOfStep(e))
		} else {
			found.StepBytes += uint32(jobstate.SizeOfStep(e))
		}
	}
	fits := found.Signals == m.Signals && found.SignalBytes == m.SignalBytes && found.StepBytes == m.StepBytes && found.Buckets == m.Buckets
	v.must(fits && found.Shared == m.Shared && int(m.Seen)+int(m.Held) <= int(m.Signals) && m.Late <= m.Held && m.Cause <= m.Entries, m, "has a state that does not fit its steps")
	fitsSaga := found.Compensations == m.Compensations && found.CommitName == m.CommitName
	v.must(fitsSaga && m.ReadSignals <= m.Signals, m, "has a state that does not fit its compensations")
	v.must(!m.MustRollBack() || m.State != jobstate.Ready, m, "has missed its rollback")
	for bucket, want := range names {
		if want != nil {
			v.must(v.has(&v.reached.steps, store.StepKey(v.id, m.Number, store.NameSlot(bucket)), want), m, "has lost the names of its steps")
		}
	}
}

// tries compares the record of a job's tries with its state.
func (v *queueVerifier) tries(m *jobstate.Message) {
	if m.TriesBytes == 0 {
		return
	}
	key, all := store.StepKey(v.id, m.Number, store.TriesSlot), &fsmpb.Tries{}
	if value, ok := v.Get(key); ok && v.decodes(key, value, all) {
		v.reached.steps++
	}
	v.must(jobstate.WeightOfTries(all.Tries) == m.TriesBytes && m.State < jobstate.Dead, m, "has a state that does not fit its tries")
}

// wait checks the wait of a job, and its place among the children.
func (v *queueVerifier) wait(m *jobstate.Message, content *fsmpb.Message) {
	if m.WaitsOn != jobstate.NoWait {
		v.waiting++
	} else if m.Resumes && m.State == jobstate.Ready {
		v.resuming++
		v.keepsOrder(m)
	}
	v.must(m.WaitsOn == jobstate.NoWait || m.State == jobstate.Delayed, m, "waits, but is not delayed")
	v.must((m.WaitsOn == jobstate.OnChildren) == (m.Open > 0), m, "has a wrong count of children")
	v.awaited += uint64(m.Open) * weightOfGroup(m.Number<<1)
	if m.Child == jobstate.OpenChild {
		want, _ := content.Parent.MarshalVT()
		isListed := v.has(&v.children, store.ChildKey(v.q.Rec.Steps.GetChildList(), m.Number), want)
		v.must(isListed && m.State < jobstate.Dead, m, "is missing or wrong among the children")
	}
}

// remains counts the records that jobs have left to timers. It runs before queues.
func (v *verifier) remains() {
	v.each(tableOf(store.RemainsKey(0)), func(key, value []byte) {
		number := store.Number(key)
		r, ok := jobstate.DecodeRemains(value)
		if !ok || !bytes.Equal(key, store.RemainsKey(number)) {
			v.damaged(key)
			return
		}
		v.needsTimer("the job "+jobid.Format(number), store.Due{At: math.MaxInt64, Kind: store.DueRemains, Owner: number})
		for slot := range r.Slots {
			if _, ok := v.Get(store.StepKey(r.Queue, number, slot)); ok {
				v.remaining[r.Queue]++
			}
		}
	})
}

// stepCounters runs after all calls of steps and wait.
func (v *queueVerifier) stepCounters() {
	all := v.q.Rec.Steps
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
			v.needsTimer("a list of purged children", store.Due{At: v.s.Now, Kind: store.DueOrphans, Owner: list})
			if len(value) != 8 {
				v.damaged(key)
			}
		case !v.childLists[list]:
			v.report("the child %s is in a list that belongs to nothing", jobid.Format(store.Number(key)))
		case len(value) == 0:
			v.listedParents++
		case v.decodes(key, value, parent) && v.s.Queues[parent.Queue] != nil:
			state, _ := v.Get(store.StateKey(v.s.Queues[parent.Queue].Rec.Id, parent.Number))
			if m, ok := jobstate.Decode(parent.Number, state); ok && m.State <= jobstate.Dead {
				expected += weightOfGroup(m.Number << 1)
			}
		}
	})
	if expected != v.awaited {
		v.report("a job has a wrong count of the children for which it waits")
	}
}

// keepsOrder checks that a ready job that resumes passes no older one of its FIFO group.
func (v *queueVerifier) keepsOrder(m *jobstate.Message) {
	if !v.q.IsFIFO() {
		return
	}
	lower, upper := store.ReadyAfter(v.id, jobstate.HashOfGroup(m.Group), m.Priority, 0)
	v.Scan(lower, upper, func(key, _ []byte) bool {
		v.must(store.Number(key) > m.Ready().Number, m, "overtakes an older job of its group")
		return false
	})
}

// family compares the links of a job with its state.
func (v *queueVerifier) family(m *jobstate.Message) {
	if m.Links == 0 {
		return
	}
	want, _ := (&fsmpb.Family{Queue: v.id}).MarshalVT()
	isListed := v.has(&v.linked, store.ChildKey(v.q.Rec.Steps.GetParentList(), m.Number), nil)
	isFound := v.has(new(uint64), store.FamilyKey(m.Number), want)
	v.must(isListed && isFound && m.State <= jobstate.Dead, m, "is missing or wrong among the parents")
	n := eachRecord(v.verifier, between(store.Links(m.Number, 0)), func(_ []byte, link *fsmpb.Link) {
		v.must(link.Position <= uint32(m.Entries), m, "has a link to an entry that does not exist")
	})
	v.must(n == uint64(m.Links), m, "has a wrong count of links to children")
}

// families checks that a list or a timer leads to each link. It runs after parents.
func (v *verifier) families() {
	var current, open uint64
	v.each(tableOf(store.FamilyKey(0)), func(key, value []byte) {
		parent, family := store.LinkParent(key), &fsmpb.Family{}
		if !bytes.Equal(key, store.LinkKey(parent, store.Number(key))) {
			v.damaged(key)
			return
		}
		if store.Number(key) != 0 {
			if v.decodes(key, value, &fsmpb.Link{}) && parent != current {
				v.report("the link to the child %s has no parent", jobid.Format(store.Number(key)))
			}
			return
		}
		current = parent
		if v.decodes(key, value, family) && family.Queue == 0 {
			v.needsTimer("the job "+jobid.Format(parent), store.Due{At: v.s.Now, Kind: store.DueFamily, Owner: parent})
		} else {
			open++
		}
	})
	if open != v.listedParents {
		v.report("%d jobs have links to children, but %d are listed as parents", open, v.listedParents)
	}
}
