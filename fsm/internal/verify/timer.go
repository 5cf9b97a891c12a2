package verify

import (
	"bytes"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/store"
)

// TimerPurposes completes "the timer for".
var TimerPurposes = map[store.DueKind]string{
	store.DueDelayed: "delays", store.DueLeased: "leases", store.DueRetention: "retention", store.DueKey: "deduplication keys",
	store.DueRate: "the rate", store.DueFinished: "finished jobs", store.DueClock: "the expiry of an API key",
	store.DueResult: "stored results", store.DueTask: "the removal of a task", store.DueAudit: "old audit records",
	store.DueClient: "the end of a session", store.DueSet: "the next step of a set", store.DueGroupRate: "the rates of groups",
	store.DueOrphans: "purged children", store.DueRemains: "the entries of a job that is gone",
	store.DueFamily: "the children of a job that has ended", store.DueNotices: "notices of deaths",
	store.DueCount: "the bytes of older jobs", store.DueQuota: "the finished jobs of a quota",
	store.DueLabels: "the labels of older jobs",
}

// ownersOfTimers reads all timers. One without an owner is harmless, because advance drops it.
func (v *verifier) ownersOfTimers() {
	v.each(tableOf(store.Due{}.Key()), func(key, _ []byte) {
		d := store.ParseDue(key)
		purpose, name := TimerPurposes[d.Kind], store.Due{Kind: d.Kind, Owner: d.Owner}
		switch _, isSecond := v.timers[name]; {
		case purpose == "" || !bytes.Equal(key, d.Key()):
			v.damaged(key)
		case !v.s.HasOwner(d):
			if len(v.harmless) < MaxProblems {
				text := fmt.Sprintf("the timer for %s at %d with the ID %d has no owner", purpose, d.At, d.Owner)
				v.harmless = append(v.harmless, Problem{Text: text, Harmless: true})
			}
		case isSecond:
			v.report("the timer for %s with the ID %d exists twice", purpose, d.Owner)
		case d.Before(v.s.TimersBegin):
			v.report("the timer for %s at %d never expires, because the search for timers begins at %d", purpose, d.At, v.s.TimersBegin.At)
		default:
			v.timers[name] = d.At
		}
	})
}

// recordsTimer checks a timer whose time is in the record of its owner. A time of 0 means none.
func (v *verifier) recordsTimer(owner string, d store.Due) {
	if d.At != 0 && v.timers[store.Due{Kind: d.Kind, Owner: d.Owner}] != d.At {
		v.report("%s relies on a timer for %s at %d, which does not exist", owner, TimerPurposes[d.Kind], d.At)
	}
}

// needsTimer checks that a timer expires no later than d, or else with the next entry.
func (v *verifier) needsTimer(owner string, d store.Due) {
	switch at, ok := v.timers[store.Due{Kind: d.Kind, Owner: d.Owner}]; {
	case !ok:
		v.report("%s has no timer for %s", owner, TimerPurposes[d.Kind])
	case at > max(d.At, v.s.Now):
		v.report("%s has a timer for %s that is %d ms late", owner, TimerPurposes[d.Kind], at-d.At)
	}
}

// wakesBy notes that the queue has something to do at a time.
func (v *queueVerifier) wakesBy(kind store.DueKind, at int64) {
	if first, ok := v.work[kind]; !ok || at < first {
		v.work[kind] = at
	}
}

// timersOfQueue runs after all other calls of wakesBy.
func (v *queueVerifier) timersOfQueue() {
	q := v.q
	if q.HasTooManyFinished() {
		v.wakesBy(store.DueFinished, v.s.Now)
	}
	if deliveries, until := q.Allowed(v.s.Now); deliveries == 0 && len(q.Rec.Recent)+len(q.Rec.InPeriod) > 0 {
		v.wakesBy(store.DueRate, until)
	}
	for _, kind := range [...]store.DueKind{
		store.DueDelayed, store.DueLeased, store.DueRetention, store.DueKey, store.DueRate, store.DueFinished, store.DueGroupRate,
		store.DueNotices, store.DueLabels,
	} {
		if q.HasTimer(kind) {
			v.recordsTimer(v.name, store.Due{At: *q.Due(kind), Kind: kind, Owner: v.id})
		}
		if at, ok := v.work[kind]; ok {
			v.needsTimer(v.name, store.Due{At: at, Kind: kind, Owner: v.id})
		}
	}
}
