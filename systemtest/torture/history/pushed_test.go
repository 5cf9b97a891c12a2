package history

import (
	"testing"
	"time"
)

// push adds a frame with the message "a" from the queue "pushed", which allows two attempts.
func (s *story) push(count int, start float64) *Delivery {
	d := s.receivesFrom("pushed", "a", "1", count, start, start+0.5)
	d.Of.Pushed, d.Confirm = true, count == 2
	return d
}

// lastAttempt adds a message whose first attempt has expired, and returns its second one.
func (s *story) lastAttempt() *Delivery {
	s.h.SetQueue("pushed", Queue{MaxAttempts: 2, OnlyPushed: true})
	s.sendTo("pushed", "a", "1", "", 0)
	s.push(1, 1)
	return s.push(2, 10)
}

// deadAtTheEnd lists the message as dead, and then empties the queue.
func (s *story) deadAtTheEnd() {
	s.h.AddInventory(&Inventory{Span: s.span(50, 51), Messages: map[string][]Listed{"pushed": {{"1", "a", true}}}})
	s.h.AddRestart(&Restart{Span: s.span(52, 53), Queue: "pushed", MessageID: "1", Attempts: 2})
	s.delete(s.receivesFrom("pushed", "a", "1", 1, 54, 55), 55, 56, OK)
}

func TestPushedJobs(t *testing.T) {
	renewal := func(a Outcome, then func(*story)) func(*story) {
		return func(s *story) {
			s.change(s.lastAttempt(), 11, 12, 5*time.Second, a)
			then(s)
		}
	}
	again := func(count int) func(*story) {
		return func(s *story) { s.delete(s.receivesFrom("pushed", "a", "1", count, 20, 21), 21, 22, OK) }
	}
	testStories(t, []storyTest{
		{"a last attempt that never began comes again", func(s *story) { s.lastAttempt(); again(2)(s) }, ""},
		{"a last attempt that never began counts", func(s *story) { s.lastAttempt(); again(3)(s) }, Count},
		{"a confirmed last attempt comes again", renewal(OK, again(2)), Count},
		{"a last attempt that may be confirmed comes again", renewal(Unknown, again(2)), ""},
		{"dead after a confirmed last attempt", renewal(OK, (*story).deadAtTheEnd), ""},
		{"dead after a last attempt that may be confirmed", renewal(Unknown, (*story).deadAtTheEnd), ""},
		{"dead after a rejected confirmation", renewal(Rejected, (*story).deadAtTheEnd), NeverBegan},
		{"dead without a confirmation", func(s *story) { s.lastAttempt(); s.deadAtTheEnd() }, NeverBegan},
		{"a last attempt without Confirm", func(s *story) {
			d := s.lastAttempt()
			d.Confirm = false
			s.delete(d, 11, 12, OK)
		}, NeverBegan},
	})
}
