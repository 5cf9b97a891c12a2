package history

import "testing"

// posted tells of the message a for the job 1, whose send ends at 2.
func (s *story) posted(outcome Outcome, cancelled bool) {
	s.h.AddInboxSend(InboxSend{Signal{s.span(1, 2), "a", outcome}, "1", cancelled})
	s.h.SetInboxesDrained(s.at(10))
}

func (s *story) readAt(job string, index int, body string) {
	s.h.AddInboxRead(InboxRead{InboxPlace: InboxPlace{job, index}, At: s.at(3), Body: body})
}

func (s *story) heldBy(job string) {
	s.h.AddInboxRead(InboxRead{InboxPlace: InboxPlace{job, 1}, Body: "a", Held: true})
}

func TestInboxes(t *testing.T) {
	read := func(s *story) { s.posted(OK, false); s.readAt("1", 1, "a") }
	testStories(t, []storyTest{
		{"replayed", func(s *story) { read(s); s.readAt("1", 1, "a") }, ""},
		{"lost", func(s *story) { s.posted(OK, false) }, InboxLost},
		{"after the end", func(s *story) { s.posted(OK, false); s.h.SetInboxesDrained(s.at(1)) }, ""},
		{"cancelled", func(s *story) { s.posted(OK, true) }, ""},
		{"unknown outcome", func(s *story) { s.posted(Unknown, false) }, ""},
		{"rejected", func(s *story) { s.posted(Rejected, false); s.readAt("1", 0, "a") }, Unsent},
		{"again after a restart", func(s *story) { read(s); s.readAt("1", 2, "a") }, InboxTwice},
		{"again in a successor", func(s *story) { read(s); s.readAt("2", 0, "a") }, InboxTwice},
		{"read and held", func(s *story) { read(s); s.heldBy("2") }, InboxTwice},
		{"a replay times out", func(s *story) { read(s); s.readAt("1", 1, TimedOut) }, WaitTwice},
	})
}

func TestCasesOfInboxes(t *testing.T) {
	testCases(t, map[Cases]func(*story){
		{}:               func(s *story) { s.posted(OK, false); s.readAt("1", 0, "a") },
		{HeldSends: 1}:   func(s *story) { s.posted(OK, false); s.heldBy("1") },
		{PassedSends: 1}: func(s *story) { s.posted(OK, false); s.readAt("2", 0, "a") },
		{CarriedSends: 1}: func(s *story) {
			s.posted(OK, false)
			s.readAt("1", 1, TimedOut)
			s.readAt("1", 2, "a")
		},
	})
}
