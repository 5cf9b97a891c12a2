package stream

import (
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The delete of a job is patient if its worker has subscribed with Patient, and nobody else waits for the end of the job. It then
// joins the log entry of another command (cluster/patient.go), and its result joins the next frame of the stream.

const (
	// maxUnawaited is how many pushed jobs a stream remembers. The deletes of older ones are urgent.
	maxUnawaited = 128
	// resultPatience is how long the result of a patient delete waits for another frame.
	resultPatience = 25 * time.Millisecond
)

// pushedJob identifies one delivery, because the next one of the same message can be a last attempt.
type pushedJob struct {
	number   uint64
	delivery uint32
}

// isAwaited reports whether a caller, a set, a parent or the worker itself can wait for the end of a job. A job with a key
// makes sends duplicates until it is deleted.
func isAwaited(d *fsmpb.Delivery) bool {
	return d.Confirm || d.Alone || d.KeepS > 0 || d.Member || d.Message.GetParent() != nil || d.Message.GetKey() != ""
}

// noteUnawaited remembers the jobs whose deletes can be patient. The caller holds the mutex.
func (st *stream) noteUnawaited(jobs []*fsmpb.Delivery) {
	for _, d := range jobs[max(0, len(jobs)-maxUnawaited):] {
		if !isAwaited(d) {
			st.unawaited = append(st.unawaited, pushedJob{d.Number, d.Delivery})
		}
	}
	st.unawaited = slices.Delete(st.unawaited, 0, max(0, len(st.unawaited)-maxUnawaited))
}

// arePatient reports whether all operations are deletes of unawaited jobs. It forgets these jobs, so a repeated delete is urgent.
func (st *stream) arePatient(operations []*fsmpb.Operation) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, o := range operations {
		if o.Delete == nil || len(o.FollowUps) > 0 {
			return false
		}
		i := slices.Index(st.unawaited, pushedJob{o.Delete.Number, o.Delete.Delivery})
		if i < 0 {
			return false
		}
		st.unawaited = slices.Delete(st.unawaited, i, i+1)
	}
	return true
}

// holdBack makes the results wait for the next frame with jobs or results, but not for long. The caller holds the mutex.
func (st *stream) holdBack() {
	if st.overdue == nil {
		st.overdue = time.AfterFunc(resultPatience, func() {
			st.mu.Lock()
			defer st.mu.Unlock()
			st.startWriter()
		})
	}
}

// writeWithResults writes a frame with jobs, and with the same system call the results that were held back.
func (st *stream) writeWithResults(jobs []byte) (mayArrive bool) {
	st.mu.Lock()
	if st.overdue == nil || st.writing {
		st.mu.Unlock()
		return st.write(jobs)
	}
	results := st.takeResults()
	st.mu.Unlock()
	defer st.finishResults(results)
	return st.write(jobs, results.frame.Bytes())
}
