package verify

import (
	"bytes"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// queueVerifier checks the records of one queue.
type queueVerifier struct {
	*verifier
	q    *queuestate.Queue
	id   uint64
	name string // for problems

	messages          [jobstate.Moved + 1]uint64 // by state
	early, members    uint64
	waiting, children uint64
	resuming, linked  uint64
	index             struct{ open, ended uint64 }
	work              map[store.DueKind]int64 // when each timer must expire

	openBytes, finishedBytes int64

	// Sums of the weights of the groups of held messages. They take the place of a counter for each group.
	held, heldDelayed uint64

	// Records that belong to something.
	reached struct{ states, ready, timeline, failures, outputs, keys, turns, index, steps, pages, labels, hashes, guests uint64 }
}

// weightOfGroup is odd, so that any wrong count of one group changes a sum.
func weightOfGroup(hash uint64) uint64 { return hash | 1 }

func (v *verifier) queues() {
	eachRecord(v, between(store.Queues()), func(key []byte, rec *fsmpb.Queue) {
		q := &queuestate.Queue{Rec: rec, Quota: v.s.Quotas.Of(rec.Name)}
		one := &queueVerifier{verifier: v, q: q, id: rec.Id, name: "the queue " + rec.Name, work: map[store.DueKind]int64{}}
		v.storedUnder(one.name, key, store.QueueKey(rec.Name))
		v.hasID(one.name, rec.Id)
		eachRecord(v, between(store.Messages(rec.Id)), one.message)
		one.notes()
		one.keys()
		one.keyIndex()
		one.labelIndex()
		one.groups()
		one.groupRates()
		one.counters()
		one.byteCounters()
		one.stepCounters()
		one.topics()
		one.limiter()
		one.notices()
		one.customerSchedules()
		one.leftovers()
		one.timersOfQueue()
	})
}

// has reports whether a record has this value. If it exists, it counts as reached.
func (v *queueVerifier) has(reached *uint64, key, want []byte) bool {
	value, ok := v.Get(key)
	if ok {
		*reached++
	}
	return ok && bytes.Equal(value, want)
}

func (v *queueVerifier) counters() {
	rec, n := v.q.Rec, &v.messages
	v.counts(v.name, "ready messages", rec.Ready, n[jobstate.Ready])
	v.counts(v.name, "delayed messages", rec.Delayed, n[jobstate.Delayed])
	v.counts(v.name, "leased messages", rec.Leased, n[jobstate.Leased])
	v.counts(v.name, "dead messages", rec.Dead, n[jobstate.Dead])
	v.counts(v.name, "finished jobs", rec.Finished.GetCount(), n[jobstate.Done]+n[jobstate.Cancelled]+n[jobstate.Expired]+n[jobstate.Moved])
	v.counts(v.name, "notes of moved jobs", rec.Finished.GetNotes(), n[jobstate.Moved])
	v.counts(v.name, "jobs that expire early", rec.Finished.GetEarly(), v.early)
	v.counts(v.name, "jobs to trim", rec.Finished.GetToTrim(), min(rec.Finished.GetToTrim(), rec.Finished.GetCount()))
	v.counts(v.name, "open members of sets", rec.Members, v.members)
}

// topics checks a topic, or the subscriptions of another queue.
func (v *queueVerifier) topics() {
	settings := v.q.Rec.Settings
	if setting.UnfitForTopic(settings) != nil {
		v.report("%s has settings that a topic cannot have", v.name)
	}
	if v.q.IsTopic() && v.messages != [jobstate.Moved + 1]uint64{} {
		v.report("%s is a topic, but stores messages", v.name)
	}
	for i, name := range settings.GetTopics() {
		switch topic := v.s.Queues[name]; {
		case i > 0 && settings.Topics[i-1] >= name:
			v.report("the topics of %s are not sorted, or not unique", v.name)
		case topic == nil || !topic.IsTopic():
			v.report("%s subscribes to %s, which is no topic", v.name, name)
		case topic.IsFIFO() != v.q.IsFIFO():
			v.report("%s subscribes to %s, but only one of them is a FIFO queue", v.name, name)
		}
	}
	for _, name := range v.q.Rec.Topics.GetBlocking() {
		if v.q.IsTemporary() || !slices.Contains(settings.GetTopics(), name) {
			v.report("%s blocks %s, although it is no permanent subscriber", v.name, name)
		}
	}
}

// notices checks the notices of deaths that wait.
func (v *queueVerifier) notices() {
	position, size := v.q.Rec.Notices.GetFirst(), int64(0)
	n := eachRecord(v.verifier, between(store.Notices(v.id)), func(key []byte, notice *fsmpb.NewMessage) {
		size += jobstate.BytesOfNew(notice.Content)
		v.storedUnder("a notice of "+v.name, key, store.NoticeKey(v.id, position))
		v.wakesBy(store.DueNotices, v.s.Now+queuestate.NoticeRetryMS)
		position++
	})
	v.counts(v.name, "notices", queuestate.PendingNotices(v.q.Rec), n)
	v.counts(v.name, "bytes of notices", uint64(v.q.Rec.Notices.GetBytes()), uint64(size))
}

func (v *queueVerifier) leftovers() {
	v.nothingElse(v.name, "items among its ready messages", between(store.Ready(v.id)), v.reached.ready)
	v.nothingElse(v.name, "items in its timelines", between(store.Timelines(v.id)), v.reached.timeline)
	v.nothingElse(v.name, "failures", between(store.Failures(v.id)), v.reached.failures)
	v.nothingElse(v.name, "results", between(store.Outputs(v.id)), v.reached.outputs)
	v.nothingElse(v.name, "pages of output", between(store.LiveOutputs(v.id)), v.reached.pages)
	v.nothingElse(v.name, "sets of guests", between(store.Guests(v.id)), v.reached.guests)
	v.nothingElse(v.name, "turns of groups", between(store.Turns(v.id)), v.reached.turns)
}

// keys checks the deduplication keys that are taken for a time. The others were reached from their messages.
func (v *queueVerifier) keys() {
	all := between(store.Keys(v.id))
	n := v.each(all, func(key, value []byte) {
		k, ok := jobstate.DecodeTakenKey(value)
		if !ok {
			v.damaged(key)
		}
		if !ok || k.Until == 0 {
			return
		}
		v.reached.keys++
		at, text := k.Moment().At, key[len(all.lower):]
		if !v.has(&v.reached.timeline, store.TimelineKey(v.id, byte(jobstate.Taken), at, k.Number), text) {
			v.report("%s never deletes the deduplication key %q", v.name, text)
		}
		v.wakesBy(store.DueKey, at)
	})
	v.counts(v.name, "deduplication keys", v.q.Rec.Keys, n)
	if n > v.reached.keys {
		v.report("%s has leftover deduplication keys: %d", v.name, n-v.reached.keys)
	}
}

func (v *queueVerifier) groups() {
	rec, paused, waiting, waitingReady := v.q.Rec, uint64(0), uint64(0), uint64(0)
	inGroups, grouped, turns := uint64(0), uint64(0), make([]uint32, max(2*limits.MaxPriority+1, len(rec.Turns)))
	held, heldDelayed := rec.Plain.GetHeld()*weightOfGroup(0), rec.Plain.GetDelayed()*weightOfGroup(0)
	n := eachRecord(v.verifier, between(store.Groups(v.id)), func(key []byte, record *fsmpb.Group) {
		g, name := &jobstate.Group{Rec: record, Hash: jobstate.HashOfGroup(record.Name)}, "the group "+record.Name+" of "+v.name
		v.storedUnder(name, key, store.GroupKey(v.id, g.Hash))
		v.group(name, g)
		inGroups += record.Ready
		if record.Paused {
			paused += record.Ready
		}
		if record.Waits {
			waiting, waitingReady = waiting+1, waitingReady+record.Ready
			v.waitingGroup(name, g)
		}
		held += record.Held * weightOfGroup(g.Hash)
		heldDelayed += record.Delayed * weightOfGroup(g.Hash)
		if turn, can := v.q.TurnOf(g); can {
			grouped += record.Ready
			turns[turn.Priority+limits.MaxPriority]++
			if !v.has(&v.reached.turns, store.TurnKey(v.id, turn), nil) {
				v.report("%s has no turn", name)
			}
		}
	})
	plain := v.view.Count(store.ReadyAfter(v.id, 0, int8(rec.Plain.GetPriority()), rec.Plain.GetLow()))
	v.counts(v.name, "ready messages without a group", rec.Plain.GetReady(), plain)
	v.counts(v.name, "ready messages in its groups", plain+inGroups, v.messages[jobstate.Ready])
	v.counts(v.name, "messages of groups that can deliver", rec.Grouped, grouped)
	v.counts(v.name, "ready messages of paused groups", rec.PausedReady, paused)
	v.counts(v.name, "groups that wait for a limiter", rec.WaitingGroups, waiting)
	v.counts(v.name, "ready messages of these groups", rec.WaitingReady, waitingReady)
	if held != v.held || heldDelayed != v.heldDelayed {
		v.report("%s has a group with a wrong count of held messages", v.name)
	}
	if (n > 0 || len(rec.Turns) > 0) && !slices.Equal(rec.Turns, turns) {
		v.report("%s counts the turns %d for its priorities, but has %d", v.name, rec.Turns, turns)
	}
}

// group compares the record of a group with its ready messages.
func (v *queueVerifier) group(name string, g *jobstate.Group) {
	if g.Rec.Ready == 0 && g.Rec.Held == 0 {
		v.report("%s is empty", name)
	}
	if g.Rec.Turn > v.q.Rec.Turn {
		v.report("%s was served in a turn that has not come yet", name)
	}
	v.limitOfGroup(name, g)
	same := 0
	n := v.each(between(store.ReadyAfter(v.id, g.Hash, jobstate.MaxRank, 0)), func(key, value []byte) {
		if same < 0 || same == len(g.Rec.First) {
			return
		}
		r := g.At(same)
		if same++; !bytes.Equal(key, store.ReadyKey(v.id, g.Hash, r.Priority, r.Number)) || !bytes.Equal(value, r.Encode(jobstate.NumberIn(jobstate.Ready, key, value))) {
			same = -1
		}
	})
	v.counts(name, "ready messages", g.Rec.Ready, n)
	if same != len(g.Rec.First) || same != len(g.Rec.Details) || same == 0 && n > 0 {
		v.report("%s names the wrong messages as its first ones", name)
	}
}

// groupRates checks that a timer will look at the recent deliveries of each group, and end each pause.
func (v *queueVerifier) groupRates() {
	all, paused, lines := v.q.Rec.GroupRates, uint64(0), uint64(0)
	n := eachRecord(v.verifier, between(store.GroupRates(v.id)), func(key []byte, r *fsmpb.GroupRate) {
		if len(r.Line) > 0 {
			lines++
			v.lineOfGroup(store.Number(key), r)
		}
		if r.Pause != nil {
			paused++
		} else if len(r.Recent)+len(r.Line)+len(r.Holders) == 0 && r.ErasureMs == 0 {
			v.damaged(key)
		}
		if !v.has(&v.reached.timeline, store.TimelineKey(v.id, byte(queuestate.Rated), r.DueMs, store.Number(key)), nil) {
			v.report("%s never looks at the rate under %q again", v.name, key)
		}
		v.wakesBy(store.DueGroupRate, r.DueMs)
	})
	v.counts(v.name, "groups with a rate", all.GetCount(), n)
	v.counts(v.name, "paused groups", all.GetPaused(), paused)
	v.counts(v.name, "lines of groups", all.GetLines(), lines)
	if until := queuestate.Earliest(v.q.Rec.Pause.GetUntilMs(), v.q.Rec.PlainPause.GetUntilMs()); until != 0 {
		v.wakesBy(store.DueRate, until)
	}
	if all.GetReviewFrom() != 0 {
		v.wakesBy(store.DueGroupRate, v.s.Now)
	}
}

// limitOfGroup compares the record of a group with that of its rate.
func (v *queueVerifier) limitOfGroup(name string, g *jobstate.Group) {
	r := &fsmpb.GroupRate{}
	if v.q.Rec.GroupRates.GetCount() > 0 {
		value, _ := v.Get(store.GroupRateKey(v.id, g.Hash))
		if codec.Decode(value, r) != nil {
			return // groupRates reports it
		}
	}
	if g.Rec.Paused != g.IsBlocked(r) {
		v.report("%s has two records that disagree about its pause", name)
	}
	if g.Rec.Limited && !r.Limited {
		v.report("%s is limited, although its rate allows deliveries", name)
	}
	if !g.Rec.Limited && r.Limited {
		v.report("%s can deliver, although it has reached its rate", name)
	}
}

// customerSchedules compares the schedules of a queue with their list by time, and with the counters.
func (v *queueVerifier) customerSchedules() {
	var listed, size uint64
	var first []byte
	count := eachRecord(v.verifier, between(store.CustomerSchedules(v.id)), func(key []byte, r *fsmpb.Schedule) {
		v.storedUnder("a schedule of "+v.name, key, store.CustomerScheduleKey(v.id, r.Name))
		size += uint64(queuestate.BytesOfSchedule(r))
		if r.NextMs == 0 {
			return
		}
		planned := store.PlannedKey(v.id, r.NextMs, r.Name)
		if !v.has(&listed, planned, queuestate.PlannedValue(r)) {
			v.report("the schedule %q of %s is not listed under its next time", r.Name, v.name)
		}
		if first == nil || bytes.Compare(planned, first) < 0 {
			first = planned
		}
	})
	all := v.q.Rec.Schedules
	v.counts(v.name, "schedules", all.GetCount(), count)
	v.counts(v.name, "bytes of schedules", uint64(all.GetBytes()), size)
	v.nothingElse(v.name, "times of schedules", between(store.Planned(v.id)), listed)
	isAnyPlanned := first != nil || all.GetFirstMs() != 0
	if isAnyPlanned && !bytes.Equal(first, store.PlannedKey(v.id, all.GetFirstMs(), all.GetFirstId())) {
		v.report("%s names the wrong schedule as its first one", v.name)
	}
}
