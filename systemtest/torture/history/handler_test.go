package history

import "testing"

func TestBegins(t *testing.T) {
	got := func(s *story, id string, count int, at float64) *Handover {
		o := &Handover{At: s.at(at), MessageID: id, Count: count}
		s.h.AddHandover(o)
		return o
	}
	// begin has attempt 2 of the job "a" arrive at 1 s, and begin between 10 s and 20 s.
	begin := func(s *story) { s.h.AddBegin(&Begin{Span: s.span(10, 20), Of: got(s, "a", 2, 1)}) }
	testStories(t, []storyTest{
		{"a late start alone proves nothing", begin, ""},
		{"after the next attempt", func(s *story) { begin(s); got(s, "a", 3, 9) }, BeganExpired},
		{"the next attempt has overtaken it", func(s *story) { got(s, "a", 3, 0); begin(s) }, BeganExpired},
		{"before the next attempt", func(s *story) { begin(s); got(s, "a", 3, 21) }, ""},
		{"the next attempt while the thread waits for a CPU", func(s *story) { begin(s); got(s, "a", 3, 15) }, ""},
		{"an earlier attempt arrives late", func(s *story) { begin(s); got(s, "a", 1, 9) }, ""},
		{"a returned delivery has the same count", func(s *story) { begin(s); got(s, "a", 2, 9) }, ""},
		{"another job", func(s *story) { begin(s); got(s, "b", 3, 9); s.h.AddDone("b", s.at(9)) }, ""},
		{"after the delete", func(s *story) { begin(s); s.h.AddDone("a", s.at(9)) }, BeganDeleted},
		{"before the delete", func(s *story) { begin(s); s.h.AddDone("a", s.at(21)) }, ""},
		{"the delete while the thread waits for a CPU", func(s *story) { begin(s); s.h.AddDone("a", s.at(15)) }, ""},
		{"a deleted job arrives and does not begin", func(s *story) { s.h.AddDone("a", s.at(5)); got(s, "a", 1, 9) }, ""},
	})
}
