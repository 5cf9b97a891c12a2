package httpd

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// logTo returns what the server logs about the audit trail from now on.
func (a *testAPI) logTo() *bytes.Buffer {
	var log bytes.Buffer
	setAuth(a.server, auth.New(auth.Config{Logger: hclog.New(&hclog.LoggerOptions{Output: &log})}, a.server.node.(testNode)))
	return &log
}

func TestAuditTrail(t *testing.T) {
	a := newStateAPI(t)
	log := a.logTo()
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	a.must("POST", "/v1/queues/q/purge", "")
	a.must("POST", "/v1/queues/q/purge", "")
	a.as(a.keyWith("send q"), func() {
		a.expectError(a.do("DELETE", "/v1/queues/q", ""), 403, errcode.Forbidden)
		a.expectError(a.do("DELETE", "/v1/cluster/members/n2", ""), 403, errcode.Forbidden)
		a.expectError(a.do("POST", "/v1/auth/register", `{"username":"eve","password":"12345678","can":["admin"]}`), 403, errcode.Forbidden)
		a.expectError(a.do("POST", "/v1/auth/reset-password", `{"username":"admin","new_password":"12345678"}`), 403, errcode.Forbidden)
	})

	records := a.must("GET", "/v1/audit?queue=q", "").fields["records"].([]any)
	if len(records) != 3 {
		t.Fatalf("the queue has %d records: %v", len(records), records)
	}
	purge, rejection := records[1].(map[string]any), records[2].(map[string]any)
	if purge["by"] != "admin" || purge["action"] != "purge" || purge["messages"] != 1.0 || purge["count"] != 2.0 || purge["from"] == nil || purge["request_id"] == nil {
		t.Errorf("the record of the purges is %v", purge)
	}
	if rejection["by"] != "k" || rejection["api_key_id"] == nil || rejection["action"] != "delete_queue" || rejection["error"] != errcode.Forbidden {
		t.Errorf("the record of the rejection is %v", rejection)
	}
	var actions []string
	for _, r := range a.must("GET", "/v1/audit?by=k&after="+rejection["id"].(string), "").fields["records"].([]any) {
		actions = append(actions, r.(map[string]any)["action"].(string))
	}
	if want := []string{"remove_member", "create_user", "reset_password"}; !slices.Equal(actions, want) {
		t.Errorf("after the rejection, the key has the records %v, want %v", actions, want)
	}
	if got := log.String(); strings.Count(got, "action=purge") != 1 || !strings.Contains(got, "request_id="+purge["request_id"].(string)) || strings.Contains(got, "send") {
		t.Errorf("the log has\n%s", got)
	}
}

func TestAuditTrailFindsAKeyAUserAndAnAction(t *testing.T) {
	a := newStateAPI(t)
	const newKey = `{"name":"shop","can":["manage q"]}`
	first, second := a.must("POST", "/v1/auth/api-keys", newKey), a.must("POST", "/v1/auth/api-keys", newKey)
	a.as(first.text("key"), func() { a.must("POST", "/v1/queues", `{"name":"q"}`) })
	a.must("DELETE", "/v1/auth/api-keys/"+first.text("id"), "")
	a.must("POST", "/v1/auth/register", `{"username":"shop","password":"12345678","can":["send q"]}`)

	for query, want := range map[string]string{
		"api_key_id=" + first.text("id"):  "create_api_key create_queue delete_api_key",
		"api_key_id=" + second.text("id"): "create_api_key",
		"user=shop":                       "create_user",
		"user=admin&action=create_user":   "create_user",
		"action=create_api_key":           "create_api_key create_api_key",
		"action=create_api_key&limit=1":   "create_api_key",
		"action=purge":                    "",
	} {
		var actions []string
		for _, r := range a.must("GET", "/v1/audit?"+query, "").fields["records"].([]any) {
			actions = append(actions, r.(map[string]any)["action"].(string))
		}
		if got := strings.Join(actions, " "); got != want {
			t.Errorf("%s finds %q, want %q", query, got, want)
		}
	}
	a.expectError(a.do("GET", "/v1/audit?api_key_id=shop", ""), 400, errcode.Invalid)
	a.wantIn("GET", "/v1/audit?action=delete_api_key", "", 200, `"target_api_key_id":"`+first.text("id")+`"`)
	a.wantIn("GET", "/v1/audit?user=shop", "", 200, `"changes":["granted=send q"]`)
}

// A backup must work without a leader. Only the log of the node then says who has it.
func TestStaleBackupsAreLogged(t *testing.T) {
	a := newStateAPI(t)
	log, worker := a.logTo(), a.keyWith("receive *")
	a.must("GET", "/v1/backup?consistency=stale", "")
	if r := a.must("GET", "/v1/audit?by=admin", ""); !strings.Contains(r.body, `"action":"backup"`) {
		t.Errorf("the audit trail is %s", r.body)
	}
	a.server.node.(*stateNode).lose = errNoLeader
	log.Reset()
	a.must("GET", "/v1/backup?consistency=stale", "")
	if got := log.String(); !strings.Contains(got, "by=admin action=backup") {
		t.Errorf("the log has %q", got)
	}
	a.as(worker, func() {
		a.expectError(a.do("GET", "/v1/backup?consistency=stale", ""), 403, errcode.Forbidden)
	})
}
