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

func TestWhichSignalAReplayMustGet(t *testing.T) {
	type entry = fsmpb.Step
	signal := func(name string, readAfter uint32) *entry {
		return &entry{Name: name, Kind: fsmpb.StepKind_SIGNAL, ReadAfter: readAfter}
	}
	undo := &entry{Name: "charge", Kind: fsmpb.StepKind_COMPENSATION}
	for name, test := range map[string]struct {
		entries []*entry
		want    string
	}{
		"it has ended a wait":    {[]*entry{{Name: "charge"}, signal("a", 2)}, "a"},
		"it is unread":           {[]*entry{{Name: "charge"}, signal("a", 0)}, ""},
		"it has come early":      {[]*entry{signal("a", 2), {Name: "charge"}, {Kind: fsmpb.StepKind_SLEEP}}, "a"},
		"a step follows":         {[]*entry{signal("a", 1), {Name: "ship"}}, ""},
		"a timeout follows":      {[]*entry{signal("a", 1), {Kind: fsmpb.StepKind_TIMEOUT}}, ""},
		"a void step follows":    {[]*entry{signal("a", 1), {Name: "ship", VoidMs: 1}}, "a"},
		"another one follows":    {[]*entry{signal("a", 1), signal("b", 2), signal("c", 0)}, "b"},
		"a call was repeated":    {[]*entry{{Kind: fsmpb.StepKind_CALL, RepeatedAfter: 2}, signal("a", 2)}, ""},
		"it prevents a rollback": {[]*entry{undo, signal("a", 2), {Name: "screen"}}, "a"},
		"the job has committed":  {[]*entry{undo, signal("a", 2), {Kind: fsmpb.StepKind_COMMIT}}, ""},
		"a later compensation":   {[]*entry{signal("a", 1), undo}, ""},
		"a later timeout":        {[]*entry{undo, signal("a", 2), {Kind: fsmpb.StepKind_TIMEOUT}}, ""},
		"an earlier timeout":     {[]*entry{undo, {Kind: fsmpb.StepKind_TIMEOUT}, signal("a", 3), {Name: "screen"}}, "a"},
		"a redo":                 {[]*entry{undo, {Name: "plan", VoidMs: 1}, signal("a", 3), {Name: "plan"}}, ""},
		"a retry has dropped it": {[]*entry{{Kind: fsmpb.StepKind_SIGNAL, Name: "a", ReadAfter: 1, VoidMs: 1}}, ""},
	} {
		got := ""
		for _, e := range StepsOf(test.entries) {
			if e.Awaited {
				got += e.Name
			}
		}
		if got != test.want {
			t.Errorf("%s: a replay must get %q, want %q", name, got, test.want)
		}
	}
}
