package queuestate

import (
	"crypto/sha256"
	"encoding/hex"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// Queue is the record of a queue with the rules that need nothing else, so that the writer and
// the readers share them.
type Queue struct {
	Rec   *fsmpb.Queue
	Quota *Quota // nil: none, or the reader does not need it
}

// Counter returns the number of messages in a state, or of the items in another timeline.
func (q *Queue) Counter(state fsmpb.MessageState) *uint64 {
	switch state {
	case jobstate.Ready:
		return &q.Rec.Ready
	case jobstate.Delayed:
		return &q.Rec.Delayed
	case jobstate.Leased:
		return &q.Rec.Leased
	case jobstate.Taken:
		return &q.Rec.Keys
	case Rated:
		return &q.Rec.GroupRates.Count
	}
	return &q.Rec.Dead
}

// Length returns the number of messages in all states.
func (q *Queue) Length() uint64 { return q.Rec.Ready + q.Rec.Delayed + q.Rec.Leased + q.Rec.Dead }

// IsFIFO reports whether the messages of each group are delivered in order, one after the other.
func (q *Queue) IsFIFO() bool { return q.Rec.Settings.GetFifo() != 0 }

// Info returns the part of a queue record that the API shows.
func Info(rec *fsmpb.Queue) *fsmpb.QueueInfo {
	return &fsmpb.QueueInfo{
		Name: rec.Name, Settings: rec.Settings,
		Ready: rec.Ready, Leased: rec.Leased, Delayed: rec.Delayed, Dead: rec.Dead,
		CreatedMs: rec.CreatedMs, ModifiedMs: rec.ModifiedMs, Expired: rec.Expired, RolledBack: rec.Steps.GetRolledBack(),
		Finished: rec.Finished.GetCount(), Trimmed: rec.Finished.GetTrimmed(), Waiting: rec.Steps.GetWaiting(),
		PendingNotices: PendingNotices(rec), DroppedNotices: rec.Notices.GetDropped(),
		Schedules: rec.Schedules.GetCount(), FirstScheduleMs: rec.Schedules.GetFirstMs(),
		OpenBytes: rec.OpenBytes + rec.Schedules.GetBytes(), FinishedBytes: rec.FinishedBytes, Stalled: rec.StalledAbove != 0, HeldBack: heldBack(rec),
		Resuming: rec.Steps.GetResuming(), Pause: rec.Pause, PausedGroups: rec.GroupRates.GetPaused() + codec.BitIf(rec.PlainPause != nil, 1),
		PausedReady: rec.PausedReady + rec.Plain.GetReady() - PlainReady(rec),
		Topics:      proto.CloneOf(rec.Topics), // the next send changes it
	}
}

// StoresNothing returns an error for a topic or a limiter.
func StoresNothing(q *fsmpb.Queue) *fsmpb.Error {
	switch {
	case q.Settings.GetTopic() != 0:
		return &fsmpb.Error{Code: errcode.IsTopic, Queue: q.Name}
	case q.Settings.GetLimiter() != 0:
		return &fsmpb.Error{Code: errcode.IsLimiter, Queue: q.Name}
	}
	return nil
}

// IsTopic reports whether the record is that of a topic.
func (q *Queue) IsTopic() bool { return q.Rec.Settings.GetTopic() != 0 }

// IsTemporary reports whether a queue is deleted when it is idle.
func (q *Queue) IsTemporary() bool { return q.Rec.Settings.GetDeleteWhenIdleS() > 0 }

// KeyOf returns the deduplication key of a new message, or an empty text.
func (q *Queue) KeyOf(n *fsmpb.NewMessage) string {
	if n.GetKey() != "" || q.Rec.Settings.GetDeduplicateContent() == 0 {
		return n.GetKey()
	}
	if hash := n.GetOmitted().GetBodyHash(); len(hash) == sha256.Size {
		return hex.EncodeToString(hash)
	}
	sum := jobstate.HashOfBody(n)
	return hex.EncodeToString(sum[:])
}

// IsLastAttempt reports whether a job has reached max_attempts.
func (q *Queue) IsLastAttempt(m *jobstate.Message) bool {
	limit := q.Rec.Settings.GetMaxAttempts()
	return limit > 0 && m.Attempts >= limit
}

// IsInterruptible reports whether a stop or a replacement interrupts a job (see fsm/interruption.go).
// Sagas and dead letters have their own rules for stops.
func (q *Queue) IsInterruptible(m *jobstate.Message) bool {
	return q.Rec.Settings.GetInterruptible() != 0 && !m.IsSaga() && m.Source == "" && !m.Shielded
}

// IsInterrupted reports whether a job should end its run, and must not begin another one.
func (q *Queue) IsInterrupted(m *jobstate.Message) bool {
	return m.HasPendingStop() && q.IsInterruptible(m)
}

// MaxFinished returns how many finished jobs a queue keeps.
func (q *Queue) MaxFinished() uint64 {
	return setting.MaxFinished(q.Rec.Settings)
}

// HasTooManyFinished reports whether a timer must remove finished jobs before their time.
func (q *Queue) HasTooManyFinished() bool {
	return q.Rec.Finished.GetToTrim() > 0 || q.Rec.Finished.GetCount() > q.MaxFinished()
}

// PendingNotices returns the number of notices that wait for the queue on_dead.
func PendingNotices(q *fsmpb.Queue) uint64 { return q.Notices.GetNext() - q.Notices.GetFirst() }

// PlainReady returns how many ready jobs without a group a queue can deliver.
func PlainReady(q *fsmpb.Queue) uint64 {
	if q.PlainPause != nil {
		return 0
	}
	return q.Plain.GetReady()
}

// heldBack returns the number of ready jobs that wait for the end of a hold.
func heldBack(q *fsmpb.Queue) uint64 {
	if q.HoldsFrom == 0 {
		return 0
	}
	return q.Ready - q.Steps.GetResuming()
}

func (t *Quota) isCrowded() bool {
	return t.IsAt(ForSends) && 2*t.Open.Load() >= 3*t.Rec.Load().MaxBytes
}

// MayHold reports whether a hold helps. Children are never held back, because their parents wait.
func (q *Queue) MayHold(from uint64) bool {
	steps := q.Rec.Steps
	hasMany := steps.GetWaiting() > 0 && steps.Waiting+steps.Resuming+q.Rec.Leased >= from
	return q.Quota.isCrowded() && hasMany && steps.GetChildren() == 0
}

// IsStalled reports whether a queue leases at most one job, because it is far beyond its quota.
func (q *Queue) IsStalled() bool { return q.Rec.StalledAbove != 0 }

// IsRestricted reports whether a queue is stalled or holds back new jobs.
func (q *Queue) IsRestricted() bool { return q.IsStalled() || q.Rec.HoldsFrom != 0 }

// IsAtCeiling reports whether a quota, which can be nil, has used up its headroom.
func (t *Quota) IsAtCeiling() bool {
	return t.IsAt(ForSteps) && t.Rec.Load().Ceiling != 0 && t.Open.Load() >= t.Rec.Load().Ceiling
}
