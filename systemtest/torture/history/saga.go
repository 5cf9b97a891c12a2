package history

import (
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// saga contains all that is known about a job that sends in steps, restarts and can be stopped.
type saga struct {
	id            string
	tries         []StepTry
	saves         []StepSave
	waits         []Wait
	stops         []Signal       // Value is the reason
	deaths        map[int64]bool // by their time on the cluster's clock
	mayEnd, ended bool
}

// Outbox is the last list of the queues that get the sends of steps and the notices of deaths.
type Outbox struct {
	Start   time.Time
	Sends   map[string]int // number of messages by body
	Notices map[string]int // number of notices by the ID of the dead job
}

func (h *History) changeSaga(id string, change func(*saga)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sagas[id] == nil {
		h.sagas[id] = &saga{id: id, deaths: map[int64]bool{}}
	}
	change(h.sagas[id])
}

// AddSagaEnd records that a run of a saga has reached its last line.
func (h *History) AddSagaEnd(id string) {
	h.changeSaga(id, func(s *saga) { s.mayEnd = true })
}

// AddSagaLook records a peek at a saga, which is nil if the job is missing. It reports whether the
// job has ended. Only the caller may retry the job, so that the history has every death.
func (h *History) AddSagaLook(id string, job *client.Peeked) (ended bool) {
	ended = job == nil || job.State == client.Done || job.State == client.Cancelled
	h.changeSaga(id, func(s *saga) {
		s.ended = ended
		if !ended && job.State == client.Dead {
			s.deaths[job.Since.UnixMilli()] = true
		}
	})
	return ended
}

// AddOnce records the ID from a send with IfExistsOnce, for a job that nobody cancels.
func (h *History) AddOnce(key, id string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.onceIDs[key] = append(h.onceIDs[key], id)
}

// SetOutbox records what the sagas have sent.
func (h *History) SetOutbox(o Outbox) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.outbox = o
}

// checkSagas checks sends in steps (I36), stops (I38), notices (I12) and IfExistsOnce (I16).
func (c *check) checkSagas() {
	c.cases.RepeatedSaves = c.h.repeatedSaves
	for _, s := range c.h.sagas {
		c.checkStepSends(s)
		c.checkStops(s)
		if s.ended {
			c.checkSagaEnd(s)
		}
	}
	for key, ids := range c.h.onceIDs {
		for _, id := range ids[1:] {
			if id != ids[0] {
				c.add(Unique, "sends with once and the key %s have started %s and %s", key, ids[0], id)
				break
			}
			c.cases.OnceDuplicates++
		}
	}
}

func (c *check) checkSagaEnd(s *saga) {
	mayBeCancelled := len(s.stops) > 0 && len(s.tries) == 0 // by a stop before its first delivery
	if !s.mayEnd && !mayBeCancelled {
		c.add(Lost, "the saga %s has ended before its last line", s.id)
	}
	notices := c.h.outbox.Notices[s.id]
	if notices != len(s.deaths) && !c.h.outbox.Start.IsZero() {
		c.add(WrongNotices, "%s has died %d times, and has %d notices", s.id, len(s.deaths), notices)
	}
	c.cases.Notices += notices
}
