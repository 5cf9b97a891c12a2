package fsm

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Without writes, no entries advance the clock. API keys therefore schedule a tick when they expire. A
// deleted key schedules none.
func TestAPIKeyExpiryNeedsATick(t *testing.T) {
	s := newScenario(t)
	s.run("tick 2h\ncreate-api-key long\ncreate-api-key short days=1\ncreate-api-key deleted days=1\n----\n")
	short, expires := s.principal("k2"), s.now+24*time.Hour.Milliseconds()
	s.run("delete-api-key k3\n----\n")
	if got := s.fsm.NextDue(); got != expires {
		t.Errorf("with a key that expires at %d the next tick is due at %d", expires, got)
	}
	check := &fsmpb.Query{Principal: short, Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}}
	if r := s.fsm.Query(check); r.Error != nil {
		t.Errorf("a valid key: %v", r)
	}
	s.now = expires
	s.run("tick 0s\n----\n")
	if r := s.fsm.Query(check); r.Error.GetCode() != errcode.APIKeyInvalid {
		t.Errorf("an expired key: %v", r)
	}
	if got := s.fsm.NextDue(); got <= expires {
		t.Errorf("after the key expired the next tick is due at %d", got)
	}
}

func TestAPIKeyExpiresInAPausedCluster(t *testing.T) {
	s := newScenario(t)
	s.run("create-api-key endless\ncreate-api-key long days=2\ncreate-api-key short days=1\npause-cluster\n----\n")
	for _, key := range []string{"k3", "k2"} {
		if got, want := s.fsm.NextDue(), s.now+24*time.Hour.Milliseconds(); got != want {
			t.Fatalf("%s expires at %d, and the next tick is due at %d", key, want, got)
		}
		s.tick("24h")
		if got := s.command("check as=" + key); got != errorLine(errcode.Reject(errcode.APIKeyInvalid)) {
			t.Errorf("the expired key %s: %s", key, got)
		}
	}
}

func TestQueriesSeeChangedAPIKeysAtOnce(t *testing.T) {
	s, other := newScenario(t), openTestFSM(t, vfs.NewMem(), 512)
	s.run("create-api-key worker can=receive:q\n----\n")
	right := &fsmpb.CheckPrincipal{Right: &fsmpb.Right{Verb: fsmpb.Verb_RECEIVE, Pattern: "q"}}
	check := &fsmpb.Query{Principal: s.principal("k1"), Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: right}}
	for _, step := range [][2]string{
		{"tick 1s", ""},
		{"update-api-key k1 can=send:q", errcode.Forbidden},
		{"update-api-key k1 can=receive:q", ""},
		{"delete-api-key k1", errcode.APIKeyInvalid},
	} {
		s.run(step[0] + "\n----\n")
		install(t, s.fsm, other)
		for way, f := range map[string]*FSM{"the log": s.fsm, "a snapshot": other} {
			if got := f.Query(check).Error.GetCode(); got != step[1] {
				t.Errorf("%s through %s: got %q, want %q", step[0], way, got, step[1])
			}
		}
	}
}
