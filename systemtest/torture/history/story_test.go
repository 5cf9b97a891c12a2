package history

import (
	"testing"
	"time"
)

// story builds a history for a test. Times are seconds since its start.
type story struct {
	h     *History
	begin time.Time
}

func newStory() *story {
	s := &story{h: New(), begin: time.Now()}
	s.h.SetQueue("q", Queue{MaxAttempts: 2})
	s.h.SetQueue("mortal", Queue{MaxAttempts: 2, DeadLetters: "letters"})
	s.h.SetQueue("fair", Queue{Groups: true, KeyWindow: 10 * time.Second})
	s.h.SetQueue("fifo", Queue{Groups: true, FIFO: true})
	s.h.SetQueue("unique", Queue{Unique: true})
	s.h.SetQueue("short-lived", Queue{Retention: time.Minute})
	return s
}

func (s *story) at(seconds float64) time.Time {
	return s.begin.Add(time.Duration(seconds * float64(time.Second)))
}

func (s *story) span(start, end float64) Span { return Span{s.at(start), s.at(end)} }

func (s *story) send(body, id string, a Outcome) *Send {
	send := &Send{Span: s.span(0, 0.5), Queue: "q", Body: body, MessageID: id, Outcome: a}
	s.h.AddSend(send)
	return send
}

// sendTo adds a confirmed send to another queue.
func (s *story) sendTo(queue, body, id, group string, priority int) *Send {
	send := s.send(body, id, OK)
	send.Queue, send.Group, send.Priority = queue, group, priority
	return send
}

// job adds a send with the deduplication key "k". If it is a duplicate, id names the first message.
func (s *story) job(queue, body, id string, start, end float64, duplicate bool) *Send {
	send := &Send{Span: s.span(start, end), Queue: queue, Body: body, MessageID: id, Job: "k", Duplicate: duplicate}
	s.h.AddSend(send)
	return send
}

// cancel adds a delete by the deduplication key "k".
func (s *story) cancel(start, end float64, a Outcome) *Cancel {
	x := &Cancel{Span: s.span(start, end), Queue: "unique", Job: "k", Outcome: a}
	s.h.AddCancel(x)
	return x
}

// work adds receives and deletes of messages that one response returned.
func (s *story) work(queue string, start float64, got ...*Delivery) {
	s.receives(start, start+0.1, got...)
	s.h.receives[len(s.h.receives)-1].Queue = queue
	for _, d := range got {
		s.delete(d, start+0.2, start+0.3, OK)
	}
}

// limited adds limits of the queue q from 1 s to 20 s.
func (s *story) limited(l Limits) {
	l.Span, l.Queue = s.span(1, 20), "q"
	s.h.AddLimits(&l)
}

// schedule adds a schedule for each minute, which was created 30 s after a full one.
func (s *story) schedule(next float64, sent ...float64) {
	begin := s.begin.Truncate(time.Minute)
	at := func(minutes float64) time.Time { return begin.Add(time.Duration(minutes * float64(time.Minute))) }
	schedule := &Schedule{Name: "s", Every: time.Minute, Created: Span{at(0.5), at(0.51)}, Next: at(next), Listed: at(5.5)}
	for _, minutes := range sent {
		schedule.Sent = append(schedule.Sent, at(minutes))
	}
	s.h.AddSchedule(schedule)
}

// followUp adds a delete of unknown outcome for the message "a", with the follow-up jobs "b" and "c".
func (s *story) followUp() {
	s.send("a", "1", OK)
	s.delete(s.receive("a", "1", 1, 2), 2, 3, Unknown).Jobs = []*Send{s.send("b", "", Unknown), s.send("c", "", Unknown)}
}

// receive adds a receive that returns one message.
func (s *story) receive(body, id string, start, end float64) *Delivery {
	return s.receives(start, end, &Delivery{Body: body, MessageID: id})[0]
}

func (s *story) counted(body, id string, count int, start, end float64) *Delivery {
	return s.receives(start, end, &Delivery{Body: body, MessageID: id, Count: count})[0]
}

func (s *story) receives(start, end float64, got ...*Delivery) []*Delivery {
	r := &Receive{Span: s.span(start, end), Queue: "q", Deliveries: got}
	for _, d := range got {
		d.Of, d.Handle, d.Lease = r, "h", 5*time.Second
	}
	s.h.AddReceive(r)
	return got
}

// receivesFrom adds a receive from another queue.
func (s *story) receivesFrom(queue, body, id string, count int, start, end float64) *Delivery {
	d := s.counted(body, id, count, start, end)
	d.Of.Queue = queue
	return d
}

// task adds a task for the messages of the queue q with the label "l".
func (s *story) task(t Task, start, end float64) {
	t.Span, t.Queue, t.Label = s.span(start, end), "q", "l"
	s.h.AddTask(&t)
}

func (s *story) labelled(body, id string) { s.send(body, id, OK).Label = "l" }

func (s *story) delete(d *Delivery, start, end float64, a Outcome) *Delete {
	del := &Delete{Span: s.span(start, end), Of: d, Outcome: a}
	s.h.AddDelete(del)
	return del
}

// revoked returns an API key that was revoked between two times.
func (s *story) revoked(start, end float64) *Key { return &Key{s.span(start, end)} }

func (s *story) change(d *Delivery, start, end float64, lease time.Duration, a Outcome) {
	s.h.AddChange(&Change{Span: s.span(start, end), Of: d, Lease: lease, Outcome: a})
}

// returned adds a return of a delivery, which may make the message dead.
func (s *story) returned(d *Delivery, start, end float64, r Return) {
	s.h.AddChange(&Change{Span: s.span(start, end), Of: d, Return: &r})
}

func (s *story) restart(id string, attempts int, start, end float64, a Outcome) {
	s.h.AddRestart(&Restart{Span: s.span(start, end), Queue: "q", MessageID: id, Attempts: attempts, Outcome: a})
}

func (s *story) inventory(ids ...string) *Inventory { return s.backup(50, 51, ids...) }

// backup adds an inventory that was taken between two times.
func (s *story) backup(start, end float64, ids ...string) *Inventory {
	i := &Inventory{Span: s.span(start, end), Messages: map[string][]Listed{"q": nil}}
	for _, id := range ids {
		i.Messages["q"] = append(i.Messages["q"], Listed{MessageID: id, Body: "a"})
	}
	s.h.AddInventory(i)
	return i
}

func (s *story) operation(v Action, value string, start, end float64, found bool, a Outcome) {
	s.h.AddOperation(&Operation{Span: s.span(start, end), Name: "queue a", Action: v, Value: value, Found: found, Outcome: a})
}

// storyTest is a history and its only finding.
type storyTest struct {
	name string
	tell func(*story)
	want Kind // empty: no finding
}

func testStories(t *testing.T, tests []storyTest) {
	t.Helper()
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newStory()
			test.tell(s)
			all, _ := s.h.Findings()
			switch {
			case test.want == "" && len(all) > 0:
				t.Errorf("%d findings, want none: %q", len(all), all)
			case test.want != "" && (len(all) != 1 || all[0].Kind != test.want):
				t.Errorf("findings %q, want one of kind %s", all, test.want)
			}
		})
	}
}
