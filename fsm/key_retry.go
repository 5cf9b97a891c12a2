package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// With IGNORE, REPLACE and UPDATE, all sends with one key ask for the same work. A job that dies
// frees its key, so a customer can send the order again. A retry of the dead job would then ship
// twice, or let the old payload win. It needs force if a rival is open or done. With REPLACE and UPDATE,
// it also needs force if a newer job is dead, so that a bulk retry runs only the newest payload.
//
// A dead job outlasts the record of a finished one, so a rival that is done notes that in the dead job.

// rivalry returns the value for Message.if_exists. The runs of a schedule share a key, but not their work.
func (s *state) rivalry(sender uint64, n *fsmpb.NewMessage) fsmpb.IfExists {
	if sender != 0 && n.IfExists <= fsmpb.IfExists_UPDATE {
		return n.IfExists
	}
	return jobstate.ByWindow
}

// isRival reports whether a job that is done has done the work of a dead one with its key.
// With IGNORE, that includes an older job, because both have the same work.
func isRival(how fsmpb.IfExists, job, deadJob uint64) bool {
	return how == fsmpb.IfExists_IGNORE || how != jobstate.ByWindow && job > deadJob
}

// diedIn reports whether a job that is now in the queue in has died in the queue home.
func diedIn(m *jobstate.Message, home, in *queue) bool {
	return in == home && m.State == jobstate.Dead || m.Source == home.Rec.Name
}

// supersede runs when a job is done, before its key is freed. Its search stops at a job that is done
// or superseded, because the older ones were handled then.
func (s *state) supersede(q *queue, m *jobstate.Message) {
	if q.Rec.Dead == 0 && q.Rec.Settings.GetDeadLetterQueue() == "" || s.awaitedKey(q, m) == "" {
		return
	}
	job := s.content(q, m.Number)
	if job.IfExists == jobstate.ByWindow {
		return
	}
	for _, in := range s.placesOf(q) {
		for _, ended := range [...]bool{false, true} {
			for number := range s.jobsWithKey(in, jobstate.IndexEntry{Text: jobstate.KeyText(in.Rec.Settings, m.Group, job.Key), Ended: ended}) {
				other, ok := s.stored(in, number)
				diedHere := ok && number != m.Number && diedIn(&other, q, in)
				if in == q && other.State == jobstate.Done || diedHere && other.RerunAs != 0 {
					break
				}
				if diedHere && isRival(job.IfExists, m.Number, number) {
					other.RerunAs = m.Number
					s.storeState(in, &other)
				}
			}
		}
	}
}

// rejectsRetry returns an error if a return would revive a job beside its rival in the queue to.
func (s *state) rejectsRetry(q, to *queue, m *jobstate.Message, r *fsmpb.MessageReturn) *fsmpb.Error {
	revives := m.HasDied() && m.WaitsOn == jobstate.NoWait && !dies(q, m, r) && to.Rec.Name == cmp.Or(m.Source, q.Rec.Name)
	if !revives || r.Force {
		return nil
	}
	if m.RerunAs != 0 {
		return &fsmpb.Error{Code: errcode.KeyHasRival, Holder: m.RerunAs}
	}
	job := s.content(q, m.Number)
	key := job.Key
	if key == "" || s.keySuccessor(q, m) != 0 { // such a job has not begun
		return nil
	}
	other := s.openJob(to, jobstate.KeyText(to.Rec.Settings, m.Group, key), m.Number)
	if other != nil && s.content(to, other.Number).IfExists != jobstate.ByWindow { // the retry would not wait for an older job either
		return &fsmpb.Error{Code: errcode.KeyHasRival, Holder: other.Number}
	}
	if newer := s.deadReplacement(to, m, job); newer != 0 {
		return &fsmpb.Error{Code: errcode.KeyHasRival, Holder: newer}
	}
	return nil
}

// supplants reports whether a newer job has a payload that must run instead of that of an older one.
func supplants(newer, older fsmpb.IfExists) bool {
	hasOwnPayload := func(how fsmpb.IfExists) bool { return how == fsmpb.IfExists_REPLACE || how == fsmpb.IfExists_UPDATE }
	return hasOwnPayload(newer) || newer == fsmpb.IfExists_IGNORE && hasOwnPayload(older)
}

// deadReplacement returns a job that supplants m and has died in q, or 0. job is the record of m.
// Each search stops at a job that is done. Without IfExists it also stops at a dead one, because a schedule can have many runs with one key.
func (s *state) deadReplacement(q *queue, m *jobstate.Message, job *fsmpb.Message) uint64 {
	for _, in := range s.placesOf(q) {
		for _, ended := range [...]bool{false, true} {
			if in == q && !ended {
				continue
			}
			for number := range s.jobsWithKey(in, jobstate.IndexEntry{Text: jobstate.KeyText(in.Rec.Settings, m.Group, job.Key), Ended: ended}) {
				other, ok := s.stored(in, number)
				if number <= m.Number || in == q && other.State == jobstate.Done {
					break
				}
				if !ok || !diedIn(&other, q, in) {
					continue
				}
				if supplants(s.content(in, number).IfExists, job.IfExists) {
					return number
				}
				if job.IfExists == jobstate.ByWindow {
					break
				}
			}
		}
	}
	return 0
}
