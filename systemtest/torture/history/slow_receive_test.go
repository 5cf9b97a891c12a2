package history

import (
	"testing"
	"time"
)

func TestSlowReceives(t *testing.T) {
	// with adds a receive with a lease of two seconds, which returns the oldest message.
	with := func(tell func(*story), start, end float64) func(*story) {
		return func(s *story) {
			tell(s)
			s.send("oldest", "0", Unknown)
			d := s.counted("oldest", "0", 1, start, end)
			d.Of.Lease = 2 * time.Second
			s.delete(d, end, end+1, OK)
		}
	}
	overtaken := func(s *story) {
		s.send("a", "1", OK)
		s.send("b", "2", OK)
		b := s.counted("b", "2", 1, 5, 7)
		b.Of.Lease = 2 * time.Second
		s.delete(b, 7, 8, OK)
		s.delete(s.counted("a", "1", 1, 10, 11), 11, 12, OK)
	}
	justSent := func(s *story) {
		overtaken(s)
		s.h.sends["a"].Span = s.span(4.8, 4.9)
	}
	gap := func(s *story) {
		s.send("a", "1", OK)
		s.delete(s.counted("a", "1", 2, 5, 6), 6, 7, OK)
	}
	testStories(t, []storyTest{
		{"a slow receive does not explain its own order", overtaken, Order},
		{"overtaken during a slow receive", with(overtaken, 5, 6), ""},
		{"overtaken during a fast receive", with(overtaken, 5, 5.5), Order},
		{"overtaken at the end of a long poll", with(justSent, 1, 5.1), Order},
		{"overtaken after a slow receive", with(overtaken, 1, 4), Order},
		{"overtaken before a slow receive", with(overtaken, 8, 10), Order},
		{"a gap after a receive as long as its lease", with(gap, 1, 3), ""},
		{"a gap after a shorter receive", with(gap, 1, 2), Count},
		{"a gap before that lease can have expired", with(gap, 5, 9), Count},
	})
}

// All attempts of a message can end in responses that no client gets. After a return, its count begins at 1 again.
func TestMessageThatDiedUnseen(t *testing.T) {
	overtaken := func(s *story) {
		s.send("a", "1", OK)
		s.send("b", "2", OK)
		s.h.AddFailure(&Failure{Span: s.span(1, 4), Queue: "q"})
		s.delete(s.counted("b", "2", 1, 100, 101), 101, 102, OK)
		s.delete(s.counted("a", "1", 1, 110, 111), 111, 112, OK)
	}
	testStories(t, []storyTest{
		{"it was ready", overtaken, Order},
		{"it was dead", func(s *story) { overtaken(s); s.restart("1", 2, 105, 106, OK) }, ""},
		{"the response to its return is late", func(s *story) { overtaken(s); s.restart("1", 2, 109, 110.5, OK) }, ""},
	})
}
