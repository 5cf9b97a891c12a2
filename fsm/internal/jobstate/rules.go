package jobstate

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// An operator looks at a job, decides, and acts some time later. The action can carry the version
// that the peek has shown, and has no effect if the job has moved on. The version is computed from
// the state of the job, so workers pay nothing for it.

// Version returns the stage of a job, and the number of its entries. A renewed lease changes
// neither, nor does a child that reports to a parent which still waits.
func (m *Message) Version() string {
	entries := m.Entries
	if m.WaitsOn == OnChildren {
		entries = 0
	}
	return fmt.Sprintf("%s-%d", m.stage(), entries)
}

// stage changes with the state of a job, its stop and its commit. Each receive, and each return by
// an operator, counts as a delivery. So a job that is edited, or waits again, has another stage.
func (m *Message) stage() string {
	h := fnv.New64a()
	fmt.Fprintln(h, m.Number, int32(m.State), m.Deliveries, m.ReplacedBy, m.Stop != NoStop, m.CommitName, m.Phase == SagaCommitted)
	if m.State == Delayed && m.WaitsOn == NoWait { // an edit that keeps the job's time is no delivery
		fmt.Fprintln(h, m.Since)
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

// ChangedSince returns an error if a receipt has a version that the job has left.
func (m *Message) ChangedSince(r *fsmpb.Receipt) *fsmpb.Error {
	if seen := r.GetVersion(); seen != "" && seen != m.Version() {
		return m.RejectIn(errcode.JobChanged)
	}
	return nil
}

// MovedOnSince is ChangedSince for a stop or a signal. They interrupt no step, so new entries do
// not matter to them. Otherwise nobody could stop a job that saves many steps.
func (m *Message) MovedOnSince(r *fsmpb.Receipt) *fsmpb.Error {
	if seen := r.GetVersion(); seen != "" && !strings.HasPrefix(seen, m.stage()+"-") {
		return m.RejectIn(errcode.JobChanged)
	}
	return nil
}

// RejectIn returns an error that names the state of the job.
func (m *Message) RejectIn(code string) *fsmpb.Error {
	return &fsmpb.Error{Code: code, Queue: strings.ToLower(m.State.String())}
}

// AwaitsRetry reports whether a job is a failure: dead, an idle dead letter, or in its back-off.
// A retry of any other job would start it early, end its wait, or run it twice at once.
func (m *Message) AwaitsRetry(failures []*fsmpb.Failure) bool {
	backsOff := m.State == Delayed && len(failures) > 0 && failures[len(failures)-1].Delivery == m.Deliveries
	return m.State <= Dead && m.State != Leased && m.WaitsOn == NoWait && (m.HasDied() || backsOff)
}

// HashOfAttempt replaces a random number, which would differ between replicas.
func HashOfAttempt(number uint64, attempt uint32) uint64 {
	h := fnv.New64a()
	h.Write(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, number), attempt))
	return h.Sum64()
}

// MaxFailuresBytes is what the failures of a delivery count for limits.MaxReceiveBytes.
const MaxFailuresBytes = limits.MaxErrorBytes + limits.MaxFailures*(limits.MaxOlderErrorBytes+limits.MaxWorkerBytes)

// HasLostLease reports whether a lease has expired since the job last got on. The job may have crashed its worker.
func (m *Message) HasLostLease(failures []*fsmpb.Failure) bool {
	return slices.ContainsFunc(failures, func(f *fsmpb.Failure) bool {
		return f.Error == errcode.FailureLeaseExpired && f.Delivery >= m.ProgressIn
	})
}

// EndOfIsolation returns until when a job with these earlier failures and tries runs alone, or 0.
func (m *Message) EndOfIsolation(failures []*fsmpb.Failure, tries func() []*fsmpb.Try) int64 {
	n := len(failures)
	if m.Attempts <= 1 || n == 0 || failures[n-1].Error != errcode.FailureLeaseExpired {
		return 0
	}
	last, isSecond := failures[n-1], m.Attempts > 2 && n > 1 && failures[n-2].Error == errcode.FailureLeaseExpired
	hasOneTryLeft := func(t *fsmpb.Try) bool { return t.Count+1 == t.Attempts && t.Error == "" }
	if !isSecond && !slices.ContainsFunc(tries(), hasOneTryLeft) {
		return 0
	}
	spread := uint64((longestIsolation - shortestIsolation).Milliseconds())
	length := shortestIsolation.Milliseconds() + int64(HashOfAttempt(m.Number, last.Delivery)%spread)
	return max(last.FailedMs, last.UntilMs) + length
}

// The isolation of a job lasts for a time in this range. The hash spreads jobs that expired together.
const (
	shortestIsolation = time.Minute
	longestIsolation  = 10 * time.Minute
)

// Voided returns the last delivery whose receipt a return by ID has made invalid. The attempts count from that return, so each
// later delivery that was no attempt voids the oldest receipt that is left.
func (m *Message) Voided() uint32 {
	if !m.Kept {
		return 0
	}
	return m.Deliveries - m.Attempts
}

// HasAttempt reports whether a message has the attempts, the worker and the wait that a filter asks for.
func (m *Message) HasAttempt(f *fsmpb.MessageFilter) bool {
	return m.Attempts >= f.GetMinAttempts() && (f.GetWorker() == "" || f.GetWorker() == m.Worker) &&
		(f.GetWaitName() == "" || m.waitsForName(f.GetWaitName()))
}

// EnteredMS returns when a message has entered its state, or 0 if it is ready since its send. Renewing
// a lease does not count.
func (m *Message) EnteredMS() int64 {
	if m.State == Leased {
		return m.Received
	}
	return m.Since
}

// WithEditAsCause returns the reason of a failed attempt. Workers do not know of an edit, so they blame the code.
func (m *Message) WithEditAsCause(reason string) string {
	code, detail, _ := strings.Cut(reason, ":")
	isMismatch := code == "code_changed" || code == "invalid_step" && strings.Contains(detail, "item")
	if !m.Edited || !isMismatch {
		return reason
	}
	return codec.Shorten(code+": "+EditAsCause+detail, limits.MaxErrorBytes)
}

// HasWholeInput reports whether the body of a job is all that its sender and later sends have given it.
func (m *Message) HasWholeInput() bool { return !m.HasSends && (m.Restarts == 0 || m.KeepsInput) }

// EditAsCause continues the error of a replay that no longer matches its entries after an edit.
const EditAsCause = "the payload was edited after this job had saved steps or calls, which can change the path of a replay. " +
	"If the code is unchanged, edit the payload again, so that it leads to the saved steps and each call keeps the number " +
	"and order of its items. Or retry with --redo for a saved step that no longer applies, or cancel the job and send a new one. " +
	"The worker reports:"
