package history

import (
	"testing"
	"time"
)

// subscriber adds a queue that subscribes from 10 to 11 s, unsubscribes from 20 to 21 s, and is emptied.
// At 30 s, it gets the message "a" with these IDs.
func (s *story) subscriber(ids ...string) *Subscriber {
	q := &Subscriber{Queue: "listener", Began: s.span(10, 11), Ended: s.span(20, 21), Emptied: true}
	for _, id := range ids {
		q.Copies = append(q.Copies, Copy{s.at(30), "a", id})
	}
	s.h.AddSubscriber(q)
	return q
}

func (s *story) publish(start, end float64, a Outcome) *Publish {
	p := &Publish{Span: s.span(start, end), Body: "a", Outcome: a}
	s.h.AddPublish(p)
	return p
}

func TestTopic(t *testing.T) {
	testStories(t, []storyTest{
		{"a copy in each queue", func(s *story) { s.publish(12, 13, OK); s.subscriber("1"); s.subscriber("2") }, ""},
		{"a copy that is delivered twice", func(s *story) { s.publish(12, 13, OK); s.subscriber("1", "1") }, ""},
		{"two copies", func(s *story) { s.publish(12, 13, OK); s.subscriber("1", "2") }, CopyTwice},
		{"two copies of an unknown send", func(s *story) { s.publish(12, 13, Unknown); s.subscriber("1", "2") }, CopyTwice},
		{"one queue has none", func(s *story) { s.publish(12, 13, OK); s.subscriber("1"); s.subscriber() }, CopyLost},
		{"a queue that was not emptied", func(s *story) { s.publish(12, 13, OK); s.subscriber().Emptied = false }, ""},
		{"a send during the subscribe", func(s *story) { s.publish(10.5, 13, OK); s.subscriber("1"); s.subscriber() }, ""},
		{"a send during the unsubscribe", func(s *story) { s.publish(19, 20.5, OK); s.subscriber("1"); s.subscriber() }, ""},
		{"an unknown send without copies", func(s *story) { s.publish(12, 13, Unknown); s.subscriber() }, ""},
		{"half of an unknown send", func(s *story) {
			s.publish(12, 13, Unknown)
			s.subscriber("1").Copies[0].At = s.at(15)
			s.subscriber()
		}, CopyLost},
		{"an unknown send that may be late", func(s *story) { s.publish(12, 13, Unknown); s.subscriber("1"); s.subscriber() }, ""},
		{"an early unknown send", func(s *story) { s.publish(1, 2, Unknown); s.subscriber("1") }, ""},
		{"a copy of a rejected send", func(s *story) { s.publish(12, 13, Rejected); s.subscriber("1"); s.subscriber() }, StrayCopy},
		{"a copy without a send", func(s *story) { s.subscriber("1") }, StrayCopy},
		{"a copy of an earlier send", func(s *story) { s.publish(1, 2, OK); s.subscriber("1") }, StrayCopy},
		{"a copy of a later send", func(s *story) { s.publish(22, 23, OK); s.subscriber("1") }, StrayCopy},
		{"a copy after an uncertain end", func(s *story) { s.publish(22, 23, OK); s.subscriber("1").Ended.End = time.Time{} }, ""},
	})
}

// temporary adds a queue that is used at these times, and is missing at the time gone unless that is 0.
func (s *story) temporary(gone float64, uses ...float64) *Temporary {
	q := &Temporary{Queue: "temporary", Seen: s.at(uses[len(uses)-1])}
	for _, at := range uses {
		q.Uses = append(q.Uses, Use{Span: s.span(at, at+0.1)})
	}
	if gone > 0 {
		q.Gone = s.at(gone)
	}
	s.h.AddTemporary(q)
	return q
}

func TestTemporaryQueues(t *testing.T) {
	testStories(t, []storyTest{
		{"it stays", func(s *story) { s.temporary(0, 0, 5, 10, 15) }, ""},
		{"deleted after its consumer has left", func(s *story) { s.temporary(16, 0, 5) }, ""},
		{"deleted between two receives", func(s *story) { s.temporary(12, 0, 5, 10) }, DeletedInUse},
		{"deleted soon after its creation", func(s *story) { s.temporary(8, 0) }, DeletedInUse},
		{"a receive overtakes the deletion", func(s *story) { s.temporary(12, 0, 11) }, ""},
		{"deleted long after a gap", func(s *story) { s.temporary(27, 0, 11, 16, 21, 26) }, DeletedInUse},
		{"a slow receive may have come early", func(s *story) { s.temporary(12, 0, 1).Uses[1].End = s.at(8) }, ""},
		{"deleted during a lease", func(s *story) { s.temporary(13, 0, 1).Uses[1].Lease = 15 * time.Second }, DeletedInUse},
		{"deleted after a lease", func(s *story) { s.temporary(27, 0, 1).Uses[1].Lease = 15 * time.Second }, ""},
		{"never deleted", func(s *story) { s.temporary(0, 0).Stuck = true }, NeverDeleted},
	})
}

func TestCasesOfTopics(t *testing.T) {
	s := newStory()
	s.publish(1, 2, OK)
	s.subscriber().Emptied = false
	s.temporary(0, 0, 5, 10, 15, 20)
	if s.h.Findings(); s.h.Cases() != (Cases{}) {
		t.Errorf("nothing was at stake, but the history has %s", s.h.Cases())
	}
	s.publish(12, 13, OK).Repeated = true
	s.subscriber("1")
	s.temporary(13, 0, 2).Left = true
	s.temporary(0, 8, 15) // too young to prove anything
	want := Cases{Subscribers: 1, Copies: 1, RepeatedCopies: 1, Abandoned: 1, Outlived: 1}
	if s.h.Findings(); s.h.Cases() != want {
		t.Errorf("%s, want %s", s.h.Cases(), want)
	}
}
