package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// TestTagsHaveLimits checks that the limits of tags count those that the queue already has, and that an update above a limit
// changes nothing.
func TestTagsHaveLimits(t *testing.T) {
	s := newScenario(t)
	many := &fsmpb.UpdateQueue{Name: "q"}
	for i := range limits.MaxTags {
		many.Tags = append(many.Tags, &fsmpb.Tag{Name: fmt.Sprint(i), Value: "x"})
	}
	long := func(bytes int) []*fsmpb.Tag { return []*fsmpb.Tag{{Name: "0", Value: strings.Repeat("x", bytes-1)}} }
	s.run("create-queue q\n----\n")
	for _, test := range []struct {
		code   string
		update *fsmpb.UpdateQueue
	}{
		{"", many},
		{"", many}, // the same tags again
		{errcode.TooManyTags, &fsmpb.UpdateQueue{Name: "q", Tags: []*fsmpb.Tag{{Name: "one-more"}}}},
		{"", &fsmpb.UpdateQueue{Name: "q", Tags: []*fsmpb.Tag{{Name: "one-more"}}, RemoveTags: []string{"7"}}},
		{errcode.TagsTooLong, &fsmpb.UpdateQueue{Name: "q", Tags: long(limits.MaxTagBytes)}},
		{errcode.AttributesTooLong, &fsmpb.UpdateQueue{Name: "q", SqsAttributes: long(limits.MaxSQSAttributeBytes + 1)}},
		{"", &fsmpb.UpdateQueue{Name: "q", SqsAttributes: long(limits.MaxSQSAttributeBytes)}},
	} {
		before := lasting(s.fsm)
		e := s.apply(&fsmpb.Command{Principal: s.admin, Op: &fsmpb.Command_UpdateQueue{UpdateQueue: test.update}}).GetError()
		if e.GetCode() != test.code || test.code != "" && e.Count <= e.Limit {
			t.Errorf("an update returned %v, want the code %q", e, test.code)
		}
		if got := lasting(s.fsm); test.code != "" && got != before {
			t.Errorf("%s: the rejected update changed\n%s", test.code, firstDifference(got, before))
		}
	}
}
