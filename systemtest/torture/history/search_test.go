package history

import "testing"

func TestLedgers(t *testing.T) {
	// finds has an order with one job for each outcome. Each of the erasures is confirmed or not.
	finds := func(erasures []bool, count int, found ...string) func(*story) {
		l := NewLedger("1")
		l.Found, l.Count = found, count
		for _, sent := range []Outcome{OK, Rejected, Unknown} {
			l.Add(sent.String(), sent)
		}
		for _, isConfirmed := range erasures {
			l.Erase(isConfirmed)
		}
		return func(s *story) { s.h.AddLedger(l) }
	}
	testStories(t, []storyTest{
		{"the confirmed job", finds(nil, 1, "ok"), ""},
		{"also the uncertain job", finds(nil, 2, "ok", "unknown"), ""},
		{"nothing after a failed erasure", finds([]bool{false}, 0), ""},
		{"everything after a failed erasure", finds([]bool{false}, 2, "ok", "unknown"), ""},
		{"a late send after an erasure", finds([]bool{true}, 1, "unknown"), ""},
		{"nothing", finds(nil, 0), SearchWrong},
		{"a job twice", finds(nil, 2, "ok", "ok"), SearchWrong},
		{"a rejected job", finds(nil, 2, "ok", "rejected"), SearchWrong},
		{"a job of another order", finds(nil, 2, "ok", "other"), SearchWrong},
		{"an erased job", finds([]bool{true, false}, 1, "ok"), SearchWrong},
		{"another count", finds(nil, 2, "ok"), SearchWrong},
	})
}
