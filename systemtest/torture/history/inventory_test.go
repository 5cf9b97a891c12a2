package history

import "testing"

func TestRestoredStandby(t *testing.T) {
	// lose adds the message "a", which is sent before 0.6 s and deleted at 60 s, and a standby that has reported a time.
	lose := func(s *story, reported float64, listed ...Listed) {
		s.send("a", "1", OK)
		s.delete(s.receive("a", "1", 1, 2), 60, 61, OK)
		s.h.AddInventory(&Inventory{Span: s.span(reported, 10), Messages: map[string][]Listed{"q": listed}, OfStandby: true})
	}
	a := Listed{MessageID: "1", Body: "a"}
	testStories(t, []storyTest{
		{"a send before the reported time is there", func(s *story) { lose(s, 5, a) }, ""},
		{"a send after the reported time is missing", func(s *story) { lose(s, 0.1) }, ""},
		{"a send before the reported time is missing", func(s *story) { lose(s, 5) }, SiteLost},
		{"a send is missing, but a later one is there", func(s *story) {
			lose(s, 0.1, Listed{MessageID: "2", Body: "b"})
			s.send("b", "2", OK).Span = s.span(3, 4)
			s.delete(s.receive("b", "2", 20, 21), 22, 23, OK)
		}, SiteLost},
		{"another leader has given the ID to another message", func(s *story) { lose(s, 0.1, Listed{MessageID: "1", Body: "b"}) }, NeverExisted},
	})
}
