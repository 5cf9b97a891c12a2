package httpd

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

func TestMembersAreRemoved(t *testing.T) {
	a := newStateAPI(t)
	a.node.members = []string{"n1", "n2"}
	for _, name := range []string{"n3", "n%2F1", "%00", "%ff", strings.Repeat("n", 200)} {
		a.expectError(a.do("DELETE", "/v1/cluster/members/"+name, ""), 404, cluster.CodeMemberNotFound)
	}
	a.expect("DELETE", "/v1/cluster/members/n2", "", 204, "")
	if r := a.expectError(a.do("DELETE", "/v1/cluster/members/n1", ""), 409, cluster.CodeMajorityAtRisk); r.text("detail") != "It is the last one." || r.text("outcome") != "not_applied" {
		t.Errorf("the last member: %s", r.body)
	}
	bob := a.user("bob")
	a.as(bob, func() { a.expectError(a.do("DELETE", "/v1/cluster/members/n1", ""), 403, errcode.Forbidden) })
}

func TestLeadershipIsTransferred(t *testing.T) {
	a := newStateAPI(t)
	a.node.members = []string{"n1", "n2", "n3"}
	for body, want := range map[string]string{``: "n2", ` `: "n2", `{}`: "n2", `{"name":"n3"}`: "n3", `{"name":"n1"}`: "n1"} {
		a.node.members = []string{"n1", "n2", "n3"}
		a.expect("POST", "/v1/cluster/leader", body, 200, `{"leader":"`+want+`"}`)
	}
	a.expectError(a.do("POST", "/v1/cluster/leader", `{"name":"n4"}`), 404, cluster.CodeMemberNotFound)
	a.expectError(a.do("POST", "/v1/cluster/leader", `{"name":"n/1"}`), 404, cluster.CodeMemberNotFound)
	a.expectError(a.do("POST", "/v1/cluster/leader", `{"leader":"n4"}`), 400, errcode.Invalid)
	a.expectError(a.do("POST", "/v1/cluster/leader", `[]`), 400, apierror.CodeInvalidJSON)
	a.node.err = errNoLeader
	a.expectError(a.do("POST", "/v1/cluster/leader", ""), 503, cluster.CodeNoLeader)
}

func TestKeysAreRotated(t *testing.T) {
	a := newStateAPI(t)
	old := a.must("POST", "/v1/cluster/join-tokens", "").text("id")
	r := a.must("POST", "/v1/cluster/rotate-keys", "")
	id := r.text("id")
	if id == old || r.text("token") == "" || !strings.Contains(r.body, `"expires":null`) {
		t.Errorf("the new join token: %s", r.body)
	}
	a.expectError(a.do("GET", "/v1/cluster/join-tokens", ""), 401, errcode.Unauthenticated) // although this node still has the old keys
	a.followKeys()
	a.expect("GET", "/v1/cluster/join-tokens", "", 200, `{"join_tokens":[{"id":"`+id+`","created":"2027-01-15T08:00:00Z","expires":null}]}`)
	a.expectError(a.do("POST", "/v1/cluster/rotate-keys", `{"x":1}`), 400, errcode.Invalid)
}

func TestJoinTokens(t *testing.T) {
	a := newStateAPI(t)
	a.expect("GET", "/v1/cluster/join-tokens", "", 200, `{"join_tokens":[]}`)
	r := a.must("POST", "/v1/cluster/join-tokens", "")
	id, token := r.text("id"), r.text("token")
	if want := `{"id":"` + id + `","token":"` + token + `","created":"2027-01-15T08:00:00Z","expires":"2027-01-15T09:00:00Z"}`; r.status != 201 || r.body != want || id == "" || token == "" {
		t.Errorf("created: %d %s", r.status, r.body)
	}
	a.expect("GET", "/v1/cluster/join-tokens", "", 200, `{"join_tokens":[{"id":"`+id+`","created":"2027-01-15T08:00:00Z","expires":"2027-01-15T09:00:00Z"}]}`)
	a.expect("DELETE", "/v1/cluster/join-tokens/"+id, "", 204, "")
	for _, id := range []string{id, "%ff", "%00", "a%2Fb", "%1B%5B31m", strings.Repeat("a", 1_000)} {
		a.expectError(a.do("DELETE", "/v1/cluster/join-tokens/"+id, ""), 404, errcode.JoinTokenNotFound)
	}
	if trail := a.must("GET", "/v1/audit", "").body; strings.Contains(trail, `\u00`) || strings.Contains(trail, strings.Repeat("a", 20)) {
		t.Errorf("the audit trail has text that is no ID: %s", trail)
	}
	for _, body := range []string{`{"expires":1}`, `{"expires_in_seconds":-1}`, `{"expires_in_seconds":31536001}`} {
		a.expectError(a.do("POST", "/v1/cluster/join-tokens", body), 400, errcode.Invalid)
	}
	if r := a.must("POST", "/v1/cluster/join-tokens", `{"expires_in_seconds":0}`); !strings.Contains(r.body, `"expires":null`) {
		t.Errorf("a token that never expires: %s", r.body)
	}
	for range limits.MaxJoinKeys - 1 {
		a.must("POST", "/v1/cluster/join-tokens", "{}")
	}
	a.expectError(a.do("POST", "/v1/cluster/join-tokens", ""), 409, errcode.LimitReached)
}

func TestClusterIsResumed(t *testing.T) {
	a := newStateAPI(t)
	a.expect("POST", "/v1/cluster/resume", "", 200, `{"was_paused":false}`)
	a.expectError(a.do("POST", "/v1/cluster/resume", `{"queue":"q"}`), 400, errcode.Invalid)
}

func TestStandbyRejectsClients(t *testing.T) {
	a := newStateAPI(t)
	a.server.standby = true
	for _, path := range []string{"/v1/queues", "/v1/queues?consistency=stale", "/v1/stream", "/v1/backup"} {
		a.expectError(a.do("GET", path, ""), 503, cluster.CodeNoLeader)
	}
	r := a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x"}`), 503, cluster.CodeNoLeader)
	if !strings.Contains(r.body, "is a standby") || r.text("outcome") != "not_applied" {
		t.Errorf("a send: %s", r.body)
	}
	a.must("GET", "/v1/cluster", "")
	a.must("GET", "/livez", "")
}
