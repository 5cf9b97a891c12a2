package verify

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// addBytes sums up what a job must count.
func (v *queueVerifier) addBytes(m *jobstate.Message) {
	switch {
	case !v.s.HasPassed(v.id, m.Number):
	case m.State > jobstate.Dead:
		v.finishedBytes += jobstate.ReadFinishedBytes(v, v.id, m)
	default:
		v.openBytes += limits.JobOverhead + int64(m.Weight()) + int64(m.Live.Bytes)
	}
}

// byteCounters runs after all calls of addBytes.
func (v *queueVerifier) byteCounters() {
	rec := v.q.Rec
	v.counts(v.name, "bytes of open jobs", uint64(rec.OpenBytes), uint64(v.openBytes+rec.Notices.GetBytes()))
	v.counts(v.name, "bytes of finished jobs", uint64(rec.FinishedBytes), uint64(v.finishedBytes))
	if rec.HoldsFrom != 0 && !v.q.MayHold(rec.HoldsFrom) {
		v.report("%s holds back new jobs without a reason", v.name)
	}
	if v.q.IsStalled() && (rec.OpenBytes <= rec.StalledAbove || !v.q.Quota.IsAtCeiling()) {
		v.report("%s delivers nothing, although its quota allows it", v.name)
	}
	if rec.Draining != 0 {
		value, _ := v.Get(store.StateKey(v.id, rec.Draining))
		if m, ok := jobstate.Decode(rec.Draining, value); !ok || m.State > jobstate.Dead || !v.q.IsStalled() {
			v.report("%s waits for the end of job %d without a reason", v.name, rec.Draining)
		}
	}
}

func (v *verifier) quotas() {
	if v.s.IsCounting {
		v.needsTimer("the count of bytes", store.Due{At: v.s.Now + queuestate.CountPauseMS, Kind: store.DueCount})
	}
	eachRecord(v, between(store.Quotas()), func(key []byte, rec *fsmpb.Quota) {
		name := "the quota " + rec.Prefix
		v.storedUnder(name, key, store.QuotaKey(rec.Prefix))
		v.hasID(name, rec.Id)
		v.recordsTimer(name, store.Due{At: rec.DueMs, Kind: store.DueQuota, Owner: rec.Id})
		if rec.Ceiling != 0 && !v.s.Quotas.ByPrefix[rec.Prefix].IsAt(queuestate.ForSteps) {
			v.report("%s has a ceiling without a reason", name)
		}
		if v.s.Quotas.ByPrefix[rec.Prefix].MustTrim() {
			v.needsTimer(name, store.Due{At: v.s.Now + queuestate.TrimDelayMS, Kind: store.DueQuota, Owner: rec.Id})
		}
	})
}
