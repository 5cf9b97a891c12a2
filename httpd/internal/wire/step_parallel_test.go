package wire

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestWhichEntriesAReplayMustReach(t *testing.T) {
	type entry = fsmpb.Step
	const call, option = fsmpb.StepKind_CALL, fsmpb.StepKind_COMPENSATION
	a := func() *entry { return &entry{Name: "a", Parallel: true} }
	for name, test := range map[string]struct {
		entries []*entry
		want    string
	}{
		"branches":          {[]*entry{{Name: "first"}, a(), {Name: "b", Kind: call, Parallel: true}, {Name: "last"}}, "a b"},
		"a later failure":   {[]*entry{a(), {Name: "b", Error: "x", Parallel: true}, {Name: "c", Parallel: true}}, "c"},
		"a failed child":    {[]*entry{a(), {Name: "b", Kind: fsmpb.StepKind_CHILD, Error: "x"}}, ""},
		"a timeout":         {[]*entry{a(), {Name: "b", Kind: fsmpb.StepKind_TIMEOUT}}, ""},
		"a stop":            {[]*entry{a(), {Name: "b", Kind: fsmpb.StepKind_STOP}}, ""},
		"a retried failure": {[]*entry{a(), {Name: "b", Error: "x", VoidMs: 9}}, "a"},
		"a redone step":     {[]*entry{{Name: "b", Parallel: true, VoidMs: 2}, a(), {Name: "c", Parallel: true}}, "c"},
		"a repeated call":   {[]*entry{{Name: "b", Kind: call, RepeatedAfter: 2}, a(), {Name: "c", Parallel: true}}, "c"},
		"an overtaken step": {[]*entry{{Name: "b", Kind: option}, {Name: "c", Kind: option}, {Name: "c"}}, "b"},
		"a running step":    {[]*entry{{Name: "b", Kind: option}, {Name: "b", Kind: fsmpb.StepKind_COMMIT}}, ""},
	} {
		for i, e := range test.entries {
			e.AtMs = int64(i + 1)
		}
		var got []string
		for _, e := range StepsOf(test.entries) {
			if e.Parallel {
				got = append(got, e.Name)
			}
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s: a replay must reach %q, want %q", name, got, test.want)
		}
	}
}
