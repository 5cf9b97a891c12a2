package history

import "time"

// Handover is the moment at which a delivery passed from its connection to a worker of the Go client.
type Handover struct {
	At        time.Time
	MessageID string
	Count     int // receive count, which never falls from one delivery to the next
	Worker    string
}

// Begin is the start of a handler. The worker has decided on it within the span: Start is a time at which it cannot have done so yet,
// and End is the first step of the handler. A busy machine can stretch the span, so only Start counts against the worker.
type Begin struct {
	Span
	Of *Handover
}

// handled is what is known about a job of such workers.
type handled struct {
	handovers []*Handover
	begins    []*Begin
	done      time.Time // when a client had learned of its delete; zero: never
}

// handledJob returns the record of a job. The caller holds the mutex.
func (h *History) handledJob(id string) *handled {
	if h.handled[id] == nil {
		h.handled[id] = &handled{}
	}
	return h.handled[id]
}

// AddHandover records that a worker has got a job, whether or not it begins it.
func (h *History) AddHandover(o *Handover) {
	h.mu.Lock()
	defer h.mu.Unlock()
	j := h.handledJob(o.MessageID)
	j.handovers = append(j.handovers, o)
}

// AddBegin records the start of a handler.
func (h *History) AddBegin(b *Begin) {
	h.mu.Lock()
	defer h.mu.Unlock()
	j := h.handledJob(b.Of.MessageID)
	j.begins = append(j.begins, b)
	h.begins++
}

// AddDone records when the cluster confirmed to a producer that its job is deleted.
func (h *History) AddDone(id string, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.handledJob(id).done = at
}

// Begins returns how many handlers have begun.
func (h *History) Begins() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.begins
}

// checkBegins finds handlers that began too late (I24). A later attempt proves that a lease is over, so the check needs only the order
// of events in this process, and no deadline or duration.
func (c *check) checkBegins() {
	for id, j := range c.h.handled {
		for _, b := range j.begins {
			if !j.done.IsZero() && j.done.Before(b.Start) {
				c.add(BeganDeleted, "%s began attempt %d of %s %s, %s after its delete was confirmed",
					b.Of.Worker, b.Of.Count, id, b.Span, b.Start.Sub(j.done))
			} else if next := j.successor(b); next != nil {
				c.add(BeganExpired, "%s began attempt %d of %s %s, %s after %s had got attempt %d",
					b.Of.Worker, b.Of.Count, id, b.Span, b.Start.Sub(next.At), next.Worker, next.Count)
			}
		}
	}
}

// successor returns a later attempt that a worker had got before b, or nil. Deliveries with the same count have no known order.
func (j *handled) successor(b *Begin) *Handover {
	for _, o := range j.handovers {
		if o.Count > b.Of.Count && o.At.Before(b.Start) {
			return o
		}
	}
	return nil
}
