package history

import (
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// named adds a send with the key "k" to a queue whose window is one second. The body is also the ID.
func (s *story) named(body string, at float64, how client.IfExists) *Send {
	s.h.SetQueue("named", Queue{Named: true, KeyWindow: time.Second})
	send := s.job("named", body, body, at, at+0.1, false)
	send.IfExists = how
	return send
}

func (s *story) lookUp(body string, at float64) {
	s.h.AddLookup(&Lookup{Span: s.span(at, at+0.1), Queue: "named", Job: "k", Body: body})
}

// finish adds the last attempts of some jobs, one after the other.
func (s *story) finish(queue string, at float64, bodies ...string) {
	for i, body := range bodies {
		s.work(queue, at+float64(i), &Delivery{Body: body, MessageID: body})
	}
}

func TestKeyNamesItsNewestJob(t *testing.T) {
	// tell sends "a" at 0 s and finishes it at 20 s.
	tell := func(between func(*story)) func(*story) {
		return func(s *story) { s.named("a", 0, ""); between(s); s.finish("named", 20, "a") }
	}
	cancel := func(s *story, at float64, a Outcome) *Cancel {
		x := s.cancel(at, at+0.1, a)
		x.Queue = "named"
		return x
	}
	duplicate := func(s *story, of string, at float64, how client.IfExists) {
		send := s.named("x", at, how)
		send.Duplicate, send.MessageID = true, of
	}
	const ignore = client.IfExistsIgnore
	testStories(t, []storyTest{
		{"found after the window", tell(func(s *story) { s.lookUp("a", 5); s.lookUp("", 25) }), ""},
		{"forgotten after the window", tell(func(s *story) { s.lookUp("", 5) }), WrongJob},
		{"found after its end", tell(func(s *story) { s.lookUp("a", 25) }), WrongJob},
		{"a cancel misses it", tell(func(s *story) { cancel(s, 5, Rejected).Code = client.CodeMessageNotFound }), WrongJob},
		{"the older job is found", tell(func(s *story) { s.named("b", 2, ""); s.lookUp("a", 5); cancel(s, 6, OK) }), WrongJob},
		{"a cancel leaves the older job", tell(func(s *story) { s.named("b", 2, ""); cancel(s, 6, OK) }), WrongJob},
		{"a cancel takes both jobs", func(s *story) { s.named("a", 0, ""); s.named("b", 2, ""); cancel(s, 6, OK) }, ""},
		{"a cancel takes the older job", func(s *story) {
			s.named("a", 0, "")
			s.named("b", 2, "")
			cancel(s, 5, OK)
			s.finish("named", 20, "b")
		}, WrongJob},
		{"a send of unknown outcome is never applied", tell(func(s *story) {
			s.named("b", 2, "").Outcome = Unknown
			s.lookUp("a", 5)
		}), ""},
		{"a cancel of unknown outcome is applied late", func(s *story) {
			s.named("a", 0, "")
			cancel(s, 2, Unknown)
			s.lookUp("a", 5)
			s.lookUp("", 6)
		}, ""},
		{"ignore stores nothing", tell(func(s *story) { duplicate(s, "a", 5, ignore) }), ""},
		{"ignore stores a second job", tell(func(s *story) { s.named("b", 5, ignore); s.finish("named", 6, "b") }), WrongJob},
		{"ignore after the end", tell(func(s *story) { s.named("b", 25, ignore); s.finish("named", 26, "b") }), ""},
		{"ignore names an ended job", tell(func(s *story) { duplicate(s, "a", 25, ignore) }), WrongJob},
		{"the window names an ended job", func(s *story) {
			s.named("a", 0, "")
			s.finish("named", 0.2, "a")
			duplicate(s, "a", 0.7, "")
		}, ""},
	})
}

// version adds a send that replaces the job with the key "k". The body is also the ID.
func (s *story) version(body string, at float64) *Send {
	s.h.SetQueue("replaced", Queue{Replaced: true})
	return s.job("replaced", body, body, at, at+0.1, false)
}

func (s *story) holds(body string, at float64) *Delivery {
	return s.receivesFrom("replaced", body, body, 0, at, at+0.1)
}

func TestNewestVersionRunsLast(t *testing.T) {
	// during replaces "a" in its lease, which lasts from 1 s to 6 s.
	during := func(s *story) *Delivery { s.version("a", 0); s.version("b", 2); return s.holds("a", 1) }
	finish := func(s *story, at float64, bodies ...string) { s.finish("replaced", at, bodies...) }
	testStories(t, []storyTest{
		{"only the newest one runs", func(s *story) { s.version("a", 0); s.version("b", 2); finish(s, 3, "b") }, ""},
		{"the older one runs, too", func(s *story) { s.version("a", 0); s.version("b", 2); finish(s, 3, "a", "b") }, ReplacedRan},
		{"the older one is retried", func(s *story) { during(s); finish(s, 7, "b", "a") }, ReplacedRan},
		{"the newest one never runs", func(s *story) { s.delete(during(s), 3, 4, OK) }, NewestLost},
		{"the newest one is not retried", func(s *story) { during(s); s.holds("b", 7) }, NewestLost},
		{"during the older lease", func(s *story) { during(s); finish(s, 3, "b") }, RanBeside},
		{"after the delete", func(s *story) { s.delete(during(s), 3, 4, OK); finish(s, 3.5, "b") }, ""},
		{"after a delete of unknown outcome", func(s *story) { s.delete(during(s), 3, 4, Unknown); finish(s, 4, "b") }, ""},
		{"after a failure", func(s *story) {
			s.returned(during(s), 3, 3.1, Return{Failed: true, State: client.Cancelled})
			finish(s, 4, "b")
		}, ""},
		{"after a lease by a fast clock", func(s *story) { during(s); finish(s, 5.5, "b") }, ""},
		{"a receive overlaps the send", func(s *story) { s.version("a", 0); s.version("b", 2); finish(s, 2.05, "a", "b") }, ""},
		{"a send of unknown outcome is never applied", func(s *story) {
			s.version("a", 0)
			s.version("b", 2).Outcome = Unknown
			finish(s, 3, "a")
		}, ""},
		{"a send of unknown outcome is applied last", func(s *story) {
			s.version("a", 0).Outcome = Unknown
			s.version("b", 2)
			finish(s, 3, "a")
		}, ""},
		{"a send of unknown outcome has run", func(s *story) {
			s.version("a", 0)
			s.version("b", 2).Outcome = Unknown
			finish(s, 3, "b", "a")
		}, ReplacedRan},
	})
}

// rated lets each group of a queue have two deliveries in 10 s until 50 s. It adds a message of one group for each time,
// and its first attempt. The cluster's clock runs at the given speed; 0 means that its times are unknown.
func (s *story) rated(group string, speed float64, times ...float64) {
	if len(s.h.limits) == 0 {
		s.h.SetQueue("rated", Queue{Groups: true})
		s.h.AddLimits(&Limits{Span: s.span(0, 50), Queue: "rated", PerGroup: 2, Period: 10 * time.Second})
	}
	for i, at := range times {
		id := fmt.Sprint(group, i)
		s.sendTo("rated", id, id, group, 0)
		d := &Delivery{Body: id, MessageID: id, Count: 1}
		if speed > 0 {
			d.First = s.at(3600 + at*speed)
		}
		s.work("rated", at, d)
	}
}

func TestGroupRates(t *testing.T) {
	// waits has a receive without messages at 5 s, when the group "loud" is at its limit.
	waits := func(s *story) { s.rated("loud", 1, 1, 2, 11); s.work("rated", 5) }
	testStories(t, []storyTest{
		{"at the limit", func(s *story) { s.rated("a", 1, 1, 2, 11, 12) }, ""},
		{"above it at the border of two periods", func(s *story) { s.rated("a", 0, 9, 9.5, 11) }, GroupRate},
		{"a millisecond early by the cluster's clock", func(s *story) { s.rated("a", 1, 1, 2, 10.999) }, GroupRate},
		{"a fast clock", func(s *story) { s.rated("a", 1.1, 1, 2, 10.1) }, ""},
		{"a retry counts", func(s *story) {
			s.rated("a", 1, 1)
			s.sendTo("rated", "b", "b", "a", 0)
			s.returned(s.receivesFrom("rated", "b", "b", 1, 2, 2.1), 2.2, 2.3, Return{Failed: true})
			s.work("rated", 3, &Delivery{Body: "b", MessageID: "b", Count: 2})
		}, GroupRate},
		{"two groups", func(s *story) { s.rated("a", 1, 1, 2); s.rated("b", 1, 3, 4) }, ""},
		{"no group", func(s *story) { s.rated("", 1, 1, 2, 3) }, ""},
		{"after the limit was lifted", func(s *story) { s.rated("a", 1, 48, 49, 51) }, ""},
		{"another group passes", func(s *story) { waits(s); s.rated("quiet", 1, 4) }, ""},
		{"another group waits", func(s *story) { waits(s); s.rated("quiet", 1, 12) }, HeldUp},
		{"a failed receive may hold the other group", func(s *story) {
			waits(s)
			s.rated("quiet", 1, 12)
			s.h.AddFailure(&Failure{Span: s.span(3, 4), Queue: "rated"})
		}, ""},
	})
}

func TestCases(t *testing.T) {
	for name, test := range map[string]struct {
		window, replaced, second, quiet float64 // times of a peek, a send and two deliveries
		want                            Cases
		missing                         int
	}{
		"nothing was at stake": {0.5, 8, 15, 30, Cases{}, 65},
		"one of each":          {5, 2, 2, 4, Cases{Named: 1, Replaced: 1, AtRate: 1, Passed: 1}, 61},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory()
			s.named("n", 0, "")
			s.lookUp("n", test.window)
			s.finish("named", 20, "n")
			s.version("a", 0)
			s.holds("a", 1)
			s.version("b", test.replaced)
			s.finish("replaced", 10, "b")
			s.rated("loud", 1, 1, test.second, 28)
			s.rated("quiet", 1, test.quiet)
			if findings, _ := s.h.Findings(); len(findings) > 0 {
				t.Errorf("findings %q, want none", findings)
			}
			if got := s.h.Cases(); got != test.want || len(got.Missing()) != test.missing {
				t.Errorf("%s, missing %q; want %s", got, got.Missing(), test.want)
			}
		})
	}
}
