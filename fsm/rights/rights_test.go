package rights

import (
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestParseRight(t *testing.T) {
	for _, text := range []string{
		"look *", "send emails", "receive orders-*", "manage team-a.*", "manage a_B.9", "backup", "admin", "send " + strings.Repeat("q", limits.MaxQueueNameBytes),
	} {
		if r, ok := Parse(text); !ok || Text(r) != text {
			t.Errorf("%q is read as %v, %v", text, r, ok)
		}
	}
	for _, text := range []string{
		"", "*", "look", "look ", " look *", "look  *", "look a b", "LOOK *", "nothing *", "nothing", "own *", "backup *", "admin *", "admin ",
		"send a*b", "send **", "send é", "send a/b", "send a\n", "send " + strings.Repeat("q", limits.MaxQueueNameBytes+1),
	} {
		if r, ok := Parse(text); ok {
			t.Errorf("%q is accepted as %v", text, r)
		}
	}
}

// TestAllows compares every verb with every other one, and patterns with names.
func TestAllows(t *testing.T) {
	included := map[string]string{
		"look": "look", "send": "look send", "receive": "look receive", "manage": "look send receive manage", "backup": "backup",
		"admin": "look send receive manage backup admin",
	}
	on := func(verb string) string { // backup and admin have no pattern
		if verb == "backup" || verb == "admin" {
			return verb
		}
		return verb + " q"
	}
	for have, all := range included {
		for want := range included {
			if got, ok := allowsText(t, on(have), on(want)), strings.Contains(" "+all+" ", " "+want+" "); got != ok {
				t.Errorf("%s includes %s: %v", have, want, got)
			}
		}
	}
	for _, c := range []struct {
		have, want string
		ok         bool
	}{
		{"send orders-*", "send orders-1", true},
		{"send orders-*", "send orders-", true},
		{"send orders-*", "send orders", false},
		{"send orders", "send orders-1", false},
		{"send orders", "send order", false},
		{"send *", "send x", true},
		{"send *", "send *", true},
		{"send a*", "send *", false},
		{"send a*", "send ab*", true},
		{"admin", "manage *", true},
	} {
		if got := allowsText(t, c.have, c.want); got != c.ok {
			t.Errorf("%q allows %q: %v", c.have, c.want, got)
		}
	}
	if Allows(nil, fsmpb.Verb_LOOK, "q") {
		t.Error("an empty list allows something")
	}
}

func allowsText(t *testing.T, have, want string) bool {
	h, ok := Parse(have)
	w, valid := Parse(want)
	if !ok || !valid {
		t.Fatalf("%q or %q is no right", have, want)
	}
	return Allows([]*fsmpb.Right{h}, w.Verb, w.Pattern)
}

func TestRightsHaveALimit(t *testing.T) {
	can := slices.Repeat([]*fsmpb.Right{{Verb: fsmpb.Verb_LOOK, Pattern: AnyQueue}}, limits.MaxRights)
	if !AreValid(can, true) || AreValid(append(can, can[0]), true) {
		t.Errorf("the limit is not %d", limits.MaxRights)
	}
	admin := []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}
	if !AreValid(admin, false) || AreValid(admin, true) || AreValid([]*fsmpb.Right{{}}, false) {
		t.Error("only users can be admins, and a right needs a verb")
	}
}
