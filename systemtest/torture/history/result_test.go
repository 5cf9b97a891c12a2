package history

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestResults(t *testing.T) {
	type step func(*story)
	finish := func(result string, start float64, a Outcome) step {
		return func(s *story) {
			s.h.AddFinish(&Finish{Span: s.span(start, start+1), MessageID: "1", Result: result, Keep: 100 * time.Second, Outcome: a})
		}
	}
	look := func(state client.State, result string, start, end float64) step {
		return func(s *story) {
			s.h.AddLook(&Look{Span: s.span(start, end), MessageID: "1", State: state, Result: result})
		}
	}
	done := func(result string, at float64) step { return look(client.Done, result, at, at+1) }
	missing := func(start, end float64) step { return look("", "", start, end) }
	trim := func(start, end float64) step { return func(s *story) { s.h.AddTrim(s.span(start, end)) } }
	all := func(steps ...step) func(*story) {
		return func(s *story) {
			for _, step := range steps {
				step(s)
			}
		}
	}
	confirmed := finish("a", 10, OK)
	testStories(t, []storyTest{
		{"a confirmed result", all(confirmed, done("a", 20)), ""},
		{"another result", all(confirmed, done("b", 20)), WrongResult},
		{"a result before its delete", all(confirmed, done("a", 5)), WrongResult},
		{"a result with an unknown outcome", all(finish("a", 10, Unknown), finish("b", 15, Unknown), done("a", 20)), ""},
		{"a result that changes", all(finish("a", 10, Unknown), finish("b", 15, Unknown), done("a", 20), done("b", 30)), WrongResult},
		{"an unknown result instead of the confirmed one", all(finish("b", 5, Unknown), confirmed, done("b", 20)), WrongResult},
		{"a rejected result", all(finish("a", 10, Rejected), done("a", 20)), WrongResult},
		{"leased during the delete", all(confirmed, look(client.Leased, "", 10.5, 20)), ""},
		{"leased after the delete", all(confirmed, look(client.Leased, "", 20, 21)), ResultLost},
		{"ready after an unknown delete", all(finish("a", 10, Unknown), look(client.Ready, "", 20, 21)), ""},
		{"ready after its result was read", all(finish("a", 10, Unknown), done("a", 15), look(client.Ready, "", 20, 21)), ResultLost},
		{"a wait that ends early", func(s *story) {
			s.h.AddLook(&Look{Span: s.span(1, 2), MessageID: "1", State: client.Dead, Waited: true})
		}, ResultLost},
		{"missing without a delete", all(missing(200, 201)), ResultLost},
		{"missing before its time", all(confirmed, missing(90, 91)), ResultLost},
		{"missing by a fast clock", all(confirmed, missing(100, 101)), ""},
		{"missing in a slow response", all(confirmed, missing(20, 120)), ""},
		{"missing after a trim", all(confirmed, trim(5, 15), missing(20, 21)), ""},
		{"a trim before the delete", all(confirmed, trim(5, 9), missing(20, 21)), ResultLost},
		{"a trim after the look", all(confirmed, trim(22, 30), missing(20, 21)), ResultLost},
		{"a trim of a job that is not finished", all(trim(5, 15), missing(20, 21)), ResultLost},
	})
}
