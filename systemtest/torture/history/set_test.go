package history

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestSets(t *testing.T) {
	counts := client.SetCounts{Name: "s", Total: 2, Done: 1, Dead: 1}
	// set is sealed at 10 s. Its members end at 5 s and, with the given outcome, at 20 s.
	set := func(s *story, last Outcome) *Set {
		set := &Set{Counts: counts, Members: []string{"a", "b"}, Sealed: s.span(10, 11)}
		s.h.AddSet(set)
		s.h.AddMemberEnd("a", s.at(5), OK)
		s.h.AddMemberEnd("b", s.at(20), last)
		return set
	}
	message := func(s *story, id string, end float64) *SetEnd {
		e := &SetEnd{Span: s.span(0, end), Name: "s", MessageID: id, Counts: counts, Delivered: true}
		s.h.AddSetEnd(e)
		return e
	}
	testStories(t, []storyTest{
		{"one message", func(s *story) { set(s, OK); message(s, "1", 21) }, ""},
		{"one message that is delivered twice", func(s *story) { set(s, OK); message(s, "1", 21); message(s, "1", 30) }, ""},
		{"two messages", func(s *story) { set(s, OK); message(s, "1", 21); message(s, "2", 30) }, SetTwice},
		{"no message", func(s *story) { set(s, OK) }, SetSilent},
		{"only a wait has seen the end", func(s *story) { set(s, OK); message(s, "1", 21).Delivered = false }, SetSilent},
		{"no message after an unknown seal", func(s *story) { set(s, OK).Sealed = Span{Start: s.at(10)} }, ""},
		{"a message after an unknown seal", func(s *story) { set(s, OK).Sealed = Span{Start: s.at(10)}; message(s, "1", 21) }, ""},
		{"a message without a seal", func(s *story) { message(s, "1", 21) }, SetEarly},
		{"a message before the seal", func(s *story) { set(s, OK).Sealed = s.span(25, 26); message(s, "1", 21) }, SetEarly},
		{"a message before the last member", func(s *story) { set(s, OK); message(s, "1", 19) }, SetEarly},
		{"a message after a rejected end", func(s *story) { set(s, Rejected); message(s, "1", 21) }, SetEarly},
		{"a message after an unknown end", func(s *story) {
			set(s, Unknown)
			s.h.AddMemberEnd("b", s.at(30), OK)
			message(s, "1", 21)
		}, ""},
		{"wrong counts", func(s *story) { set(s, OK); message(s, "1", 21).Counts.Dead++ }, SetCounts},
	})
}
