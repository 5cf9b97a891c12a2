package fsm

import (
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Each command that ends a wait must report its subject, after the change can be read.
func TestOnChangeReportsTheEndOfWaits(t *testing.T) {
	peek := func(c *fsmpb.PeekMessages) *fsmpb.Query {
		c.Queue = "q"
		return &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: c}}
	}
	job, key := peek(&fsmpb.PeekMessages{Number: 1}), peek(&fsmpb.PeekMessages{Key: "k", ForKey: true})
	set := &fsmpb.Query{Op: &fsmpb.Query_GetSet{GetSet: &fsmpb.GetSet{Name: "s"}}}
	for _, test := range []struct {
		query       *fsmpb.Query
		before, end string
	}{
		{job, "receive q", "delete q r1"},
		{job, "show q", "delete q m1"},
		{job, "show q", "tick 100s"},
		{job, "receive q", "tick 30s"},
		{job, "update-queue q dead-letters=other\nreceive q", "return q r1 error=crash"},
		{job, "return q m1 to=other", "delete other m1"},
		{job, "return q m1 to=other", "return other m1 dead=true"},
		{job, "return q m1 to=other", "delete-queue other"},
		{job, "task delete q", "step t1"},
		{job, "show q", "purge-queue q"},
		{job, "show q", "update-queue q keep_finished=0"},
		{key, "show q", "send q b name=k"},
		{set, "seal-set s", "delete q m1"},
		{set, "delete q m1", "seal-set s"},
		{set, "show q", "delete-set s"},
		{set, "show q", "tick 24h"},
	} {
		s := newScenario(t)
		s.run("create-queue q keep_finished=600 attempts=1 retention=100\ncreate-queue other\ncreate-set s other\nsend q a set=s\n" + test.before + "\n----")
		test.query.Principal = s.admin
		if r, isOver := s.fsm.Look(test.query); isOver {
			t.Errorf("before %q, the wait is over with %v", test.end, r)
		}
		ended := false
		s.fsm.options.OnChange = func(c Changes) {
			if c.All || slices.Contains(c.Subjects, SubjectOf(test.query)) {
				_, ended = s.fsm.Look(test.query)
			}
		}
		if s.command(test.end); !ended {
			t.Errorf("after %q, %q does not end the wait of %v", test.before, test.end, test.query)
		}
	}
}

func TestOnChangeIgnoresJobsThatAreNotKept(t *testing.T) {
	s := newScenario(t)
	s.fsm.options.OnChange = func(c Changes) { t.Errorf("the changes are %+v", c) }
	s.run("create-queue q attempts=1\nsend q a b\nreceive q max=2\ndelete q r1\nreturn q r2 error=crash\n----")
}
