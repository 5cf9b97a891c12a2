package history

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// charged records the saved step of the first item of the job "1".
func (s *story) charged(at float64, child, value string) {
	s.h.AddChildStep("1", ChildStep{At: s.at(at), ID: child, Value: value})
}

func (s *story) retried(at float64) { s.h.AddRetry("1", Retry{Start: s.at(at)}) }
func (s *story) redone(at float64)  { s.h.AddRetry("1", Retry{Start: s.at(at), Redo: true}) }

func TestStepsOfChildren(t *testing.T) {
	// The child "2" saves "a". After a retry, a child has a value.
	after := func(p Parent, retry func(*story, float64), child, value string) func(*story) {
		return func(s *story) {
			s.h.AddParent("1", p)
			s.charged(1, "2", "a")
			retry(s, 2)
			s.charged(3, child, value)
		}
	}
	retry, redo := (*story).retried, (*story).redone
	laterRedo := func(s *story, _ float64) { s.redone(4) }
	handled := Parent{Handled: true}
	testStories(t, []storyTest{
		{"revived", after(Parent{}, retry, "2", "a"), ""},
		{"copied", after(Parent{}, retry, "3", "a"), WrongRevival},
		{"revived without its step", after(Parent{}, retry, "2", "b"), ChildRanAgain},
		{"replaced", after(Parent{}, retry, "3", "b"), ChildRanAgain},
		{"replaced by Redo", after(Parent{}, redo, "3", "b"), ChildRanAgain},
		{"handled, and the same child", after(handled, redo, "2", "b"), ChildRanAgain},
		{"handled and replaced without Redo", after(handled, retry, "3", "b"), ChildRanAgain},
		{"handled and replaced with Redo", after(handled, redo, "3", "b"), ""},
		{"handled and replaced before Redo", after(handled, laterRedo, "3", "b"), ChildRanAgain},
		{"twice with one Redo", func(s *story) {
			after(handled, redo, "3", "b")(s)
			s.retried(4)
			s.charged(5, "4", "c")
		}, ChildRanAgain},
		{"two items", func(s *story) {
			s.charged(1, "2", "a")
			s.h.AddChildStep("1", ChildStep{Index: 1, ID: "3", Value: "b"})
		}, ""},
		{"undone", func(s *story) { s.h.AddChildStep("1", ChildStep{Undone: true}) }, WrongRevival},
	})
}

func TestOverwrittenRecords(t *testing.T) {
	// ended returns the records of a call with one child.
	ended := func(s *story, child, value, failure string) []client.StepEntry {
		s.h.AddChild("1", child)
		s.h.AddChildEnd("1", 0, value+failure, s.at(1))
		return []client.StepEntry{
			{Kind: client.KindCall, Children: []string{child}},
			{Kind: client.KindChild, Index: new(0), MessageID: child, Value: value, Error: failure},
		}
	}
	dead := func(s *story) []client.StepEntry { return ended(s, "2", "", "dead") }
	done := func(s *story) []client.StepEntry { return ended(s, "2", "a", "") }
	void := func(s *story) []client.StepEntry {
		records := dead(s)
		records[0].Voided, records[1].Voided = new(s.at(2)), new(s.at(2))
		return records
	}
	testStories(t, []storyTest{
		{"a late success before the next run", func(s *story) {
			s.peeked(2, client.Ready, dead(s)...)
			s.run(5, done(s)...)
		}, ""},
		{"after that run", func(s *story) { s.run(2, dead(s)...); s.run(5, done(s)...) }, WokeTwice},
		{"at a retry", func(s *story) { s.run(2, dead(s)...); s.retried(3); s.run(5, done(s)...) }, ""},
		{"two successes", func(s *story) {
			s.run(2, done(s)...)
			s.retried(3)
			s.run(5, ended(s, "2", "b", "")...)
		}, WokeTwice},
		{"a retry replaces a child", func(s *story) {
			s.run(3, void(s)...)
			s.peeked(5, client.Done, ended(s, "3", "a", "")...)
		}, ""},
		{"replaced without a void call", func(s *story) {
			s.run(3, dead(s)...)
			s.peeked(5, client.Done, ended(s, "3", "a", "")...)
		}, WokeTwice},
		{"awaits a revived child", func(s *story) {
			s.waiting(client.KindCall, dead(s)[0], void(s)[1])
		}, ""},
		{"runs before that ends", func(s *story) { s.run(5, dead(s)[0], void(s)[1]) }, WokeEarly},
	})
}

func TestCasesOfRetries(t *testing.T) {
	s := newStory()
	s.h.AddParent("1", Parent{Handled: true})
	s.charged(1, "2", "a")
	s.redone(2)
	if s.h.Findings(); s.h.Cases() != (Cases{}) {
		t.Errorf("nothing was at stake, but the history has %s", s.h.Cases())
	}
	revived := ChildStep{At: s.at(3), ID: "2", Value: "a", Revived: true, Moved: true}
	s.h.AddChildStep("1", revived)
	s.h.AddChildStep("1", revived)
	s.charged(4, "3", "b")
	s.h.AddLateSuccess("1")
	want := Cases{Revived: 1, RedoneChildren: 1, RevivedElsewhere: 1, RevivedByRedo: 1, LateSuccesses: 1}
	if s.h.Findings(); s.h.Cases() != want {
		t.Errorf("%s, want %s", s.h.Cases(), want)
	}
}
