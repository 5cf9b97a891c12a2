//go:build long

package httpd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// permission is one request with the status that each kind of caller gets.
type permission struct {
	request string // of the route table, or an Action
	right   string // that the request needs; empty: none
	body    string // {handle}, {id} and {password} stand for those of the test
	status  statuses
}

// statuses are those without a credential, with a forged API key, an expired token, the token of a deleted user, exactly the
// right that the request needs, the same right on another queue (or all others instead of admin), and the right admin.
type statuses [7]int

var callers = [...]string{"nobody", "a forged key", "an expired token", "a deleted user", "exactly the right", "another right", "an admin"}

// subjects are tokens of a trusted issuer. Each gets the status of a column.
var subjects = map[string]int{"a token for another audience": 1, "a token with exactly the right": 4, "a token with another right": 5}

var (
	everyone = statuses{200, 200, 200, 200, 200, 200, 200}
	known    = statuses{401, 401, 401, 401, 200, 200, 200}
	allowed  = statuses{401, 401, 401, 401, 200, 403, 200}
	created  = statuses{401, 401, 401, 401, 201, 403, 201}
	accepted = statuses{401, 401, 401, 401, 202, 403, 202}
	done     = statuses{401, 401, 401, 401, 204, 403, 204}
	notEmpty = statuses{401, 401, 401, 401, 409, 403, 409}
	hidden   = statuses{401, 401, 401, 401, 200, 404, 200}
	canceled = statuses{401, 401, 401, 401, 204, 404, 204}
)

const message = `"ReceiptHandle":"{handle}"`

var permissions = []permission{
	{"POST /v1/auth/register", "admin", `{"username":"eve","password":"12345678"}`, statuses{403, 401, 401, 401, 200, 403, 200}},
	{"POST /v1/auth/login", "", `{"username":"bob","password":"{password}"}`, everyone},
	{"POST /v1/auth/refresh", "", `{"refresh_token":"{refresh}"}`, everyone},
	{"POST /v1/auth/change-password", "", `{"username":"bob","old_password":"{password}","new_password":"12345678"}`, everyone},
	{"POST /v1/auth/delete", "", `{"username":"bob","password":"{password}"}`, everyone},
	{"POST /v1/auth/logout", "", `{"refresh_token":"{refresh}"}`, everyone},
	{"POST /v1/auth/api-keys", "admin", `{"name":"k","can":["look *"]}`, created},
	{"GET /v1/auth/api-keys", "admin", "", allowed},
	{"PATCH /v1/auth/api-keys/:id", "admin", `{"can":["look *"]}`, allowed},
	{"DELETE /v1/auth/api-keys/:id", "admin", "", done},
	{"GET /v1/auth/users", "admin", "", allowed},
	{"PATCH /v1/auth/users/:name", "admin", `{"can":["admin"]}`, allowed},
	{"DELETE /v1/auth/users/:name", "admin", "", done},
	{"GET /v1/auth/issuers", "admin", "", allowed},
	{"PUT /v1/auth/issuers/:name", "admin", `{"url":"https://other.invalid","audience":"a","rules":[]}`, allowed},
	{"DELETE /v1/auth/issuers/:name", "admin", "", done},
	{"GET /v1/auth/me", "", "", known},
	{"POST /v1/auth/reset-password", "admin", `{"username":"bob","new_password":"12345678"}`, allowed},

	{"POST /v1/queues", "manage new", `{"name":"new"}`, created},
	{"GET /v1/queues", "look q", "", known},
	{"GET /v1/queues/:name", "look q", "", allowed},
	{"PATCH /v1/queues/:name", "manage q", `{"max_length":5}`, allowed},
	{"DELETE /v1/queues/:name", "manage q", "", done},
	{"DELETE /v1/queues/:name/if-empty", "manage q", "", notEmpty},
	{"DELETE /v1/queues/:name/if-unused", "manage q", "", notEmpty},
	{"POST /v1/queues/:name/purge", "manage q", "", allowed},
	{"POST /v1/deployments", "manage q", `{"mode":"sync","queues":[{"name":"q","max_attempts":7}]}`, allowed},
	{"GET /v1/queues/:name/groups", "look q", "", allowed},
	{"GET /v1/queues/:name/workers", "look q", "", allowed},
	{"GET /v1/workers", "look q", "", known},
	{"GET /v1/jobs", "receive q", "", known},
	{"POST /v1/erasures", "manage *", `{"group":"g","prefix":"p"}`, allowed},

	{"GET /v1/quotas", "look q", "", known},
	{"PATCH /v1/quotas/:prefix", "admin", `{"max_bytes":5}`, allowed},
	{"DELETE /v1/quotas/:prefix", "admin", "", done},

	{"GET /v1/tasks", "look q", "", known},
	{"PATCH /v1/tasks/:id", "manage q", `{"paused":true}`, hidden},
	{"DELETE /v1/tasks/:id", "manage q", "", canceled},

	{"POST /v1/schedules", "manage q", `{"name":"new","cron":"0 0 * * *","queue":"q","message":{"MessageBody":"a"}}`, created},
	{"GET /v1/schedules", "look q", "", known},
	{"GET /v1/schedules/:name", "look q", "", hidden},
	{"PATCH /v1/schedules/:name", "manage q", `{"paused":true}`, hidden},
	{"DELETE /v1/schedules/:name", "manage q", "", canceled},
	{"POST /v1/schedules/:name/run", "manage q", "", hidden},
	{"GET /v1/schedules/:name/available", "manage p", "", statuses{401, 401, 401, 401, 409, 409, 409}}, // any right to manage is enough
	{"POST /v1/queues/:name/schedules", "send q", digestFor("ada", ""), allowed},
	{"GET /v1/queues/:name/schedules", "receive q", "", allowed},
	{"DELETE /v1/queues/:name/schedules", "send q", "", allowed},

	{"POST /v1/sets", "send q", `{"name":"new","queue":"q"}`, created},
	{"GET /v1/sets", "send q", "", known},
	{"GET /v1/sets/:name", "send q", "", allowed},
	{"DELETE /v1/sets/:name", "send q", "", allowed},
	{"POST /v1/sets/:name/seal", "send q", "", allowed},

	{"SendMessage", "send q", `"MessageBody":"a"`, allowed},
	{"SendMessage", "send q", `"MessageBody":"a","KeepSeconds":60,"Set":"q"`, allowed},
	{"SendMessageBatch", "send q", `"Entries":[{"Id":"a","MessageBody":"a"}]`, allowed},
	{"ReceiveMessage", "receive q", `"MaxNumberOfMessages":1`, allowed},
	{"ReceiveMessage", "receive q", `"DeleteReceiptHandles":["{handle}"]`, allowed},
	{"DeleteMessage", "receive q", message, allowed},
	{"DeleteMessage", "receive q", message + `,"Result":"a"`, allowed},
	{"DeleteMessage", "manage q", `"MessageId":"{id}"`, allowed},
	{"DeleteMessage", "send q", `"MessageDeduplicationId":"k"`, allowed},
	{"DeleteMessage", "manage q", `"MessageDeduplicationId":"k","Ended":true`, allowed},
	{"DeleteMessage", "manage p", `"Filter":{"State":"any"}`, accepted},
	{"DeleteMessageBatch", "receive q", `"Entries":[{"Id":"a",` + message + `}]`, allowed},
	{"ChangeMessageVisibility", "receive q", message + `,"VisibilityTimeout":5`, allowed},
	{"ChangeMessageVisibilityBatch", "receive q", `"Entries":[{"Id":"a",` + message + `,"VisibilityTimeout":5}]`, allowed},
	{"ReturnMessage", "receive q", message, allowed},
	{"ReturnMessage", "manage q", `"MessageId":"{id}"`, allowed},
	{"ReturnMessage", "manage q", `"MessageDeduplicationId":"k"`, allowed},
	{"ReturnMessage", "manage p", `"Filter":{"State":"any"}`, accepted},
	{"ReturnMessageBatch", "receive q", `"Entries":[{"Id":"a",` + message + `}]`, allowed},
	{"SignalMessage", "send q", `"MessageDeduplicationId":"k","Name":"n"`, allowed},
	{"StopMessage", "send q", `"MessageDeduplicationId":"k"`, allowed},
	{"PeekMessage", "receive q", `"MessageId":"{id}"`, allowed},
	{"PeekMessage", "receive q", `"MessageDeduplicationId":"k"`, allowed},
	{"PeekMessage", "receive q", `"MessageDeduplicationId":"k","Ended":true`, allowed},
	{"PeekMessage", "receive q", `"Filter":{"State":"finished"}`, allowed},
	{"SampleMessages", "receive q", `"Size":1`, allowed},

	{"GET /v1/stream", "", "", statuses{401, 401, 401, 401, 426, 426, 426}}, // each operation checks its right
	{"GET /v1/history", "", "", known},
	{"GET /v1/audit", "admin", "", allowed},
	{"GET /v1/backup", "backup", "", allowed},
	{"GET /v1/cluster", "", "", known},
	{"DELETE /v1/cluster/members/:name", "admin", "", done},
	{"POST /v1/cluster/leader", "admin", "", allowed},
	{"POST /v1/cluster/join-tokens", "admin", "", created},
	{"GET /v1/cluster/callers", "admin", "", allowed},
	{"POST /v1/cluster/resume", "admin", "", allowed},
	{"POST /v1/cluster/advance", "manage *", `{"seconds":1}`, statuses{401, 401, 401, 401, 409, 403, 409}}, // no test node
	{"POST /v1/cluster/rotate-keys", "admin", "", allowed},
	{"GET /v1/cluster/join-tokens", "admin", "", allowed},
	{"DELETE /v1/cluster/join-tokens/:id", "admin", "", done},
	{"GET /livez", "", "", everyone},
	{"GET /readyz", "", "", everyone},
	{"GET /metrics", "look *", "", allowed},
	{"GET /openapi.json", "", "", everyone},
	{"GET /docs", "", "", everyone},
	{"GET /docs/:file", "", "", everyone},
}

// TestPermissions sends every request as every kind of caller. A new route or Action needs a row.
func TestPermissions(t *testing.T) {
	t.Parallel()
	issuer := newTestIssuer(t)
	rows := map[string]bool{"POST " + messagePath: true} // it has the Actions
	for _, p := range permissions {
		rows[p.request] = true
		t.Run(p.request+" "+p.right, func(t *testing.T) {
			columns := maps.Clone(subjects)
			for i, caller := range callers {
				columns[caller] = i
			}
			var a *testAPI
			var values *strings.Replacer
			isFresh := false // a request without a valid credential changes nothing, and a new node takes long
			for _, caller := range slices.SortedFunc(maps.Keys(columns), func(x, y string) int { return columns[x] - columns[y] }) {
				i := columns[caller]
				if !isFresh {
					a, values = newPermissionAPI(t)
				}
				a.token, isFresh = a.adminToken(), p.status[i] == 401
				if _, isSubject := subjects[caller]; isSubject {
					a.token = a.subject(issuer, i, p.right)
				} else {
					a.token = a.caller(i, p.right)
				}
				method, path, isRoute := strings.Cut(p.request, " ")
				body := p.body
				if !isRoute {
					method, path, body = "POST", "/v1/queue/q", strings.TrimSuffix(`{"Action":"`+p.request+`",`+body, ",")+"}"
					if strings.HasSuffix(p.right, " p") {
						path = "/v1/queue/p"
					}
				}
				if got := a.do(method, a.pathOf(path), values.Replace(body)); got.status != p.status[i] {
					t.Errorf("%s gets %d %s, want %d", caller, got.status, got.body, p.status[i])
				}
			}
		})
	}
	for _, rt := range routes(new(Server)) {
		if !rows[rt.method+" "+rt.path] {
			t.Errorf("%s %s has no row", rt.method, rt.path)
		}
	}
	for _, act := range actions(new(Server)) {
		if !rows[act.name] {
			t.Errorf("%s has no row", act.name)
		}
	}
}

// pathOf completes a path of the route table.
func (a *testAPI) pathOf(path string) string {
	name, id := "q", "1"
	switch {
	case strings.Contains(path, "users"):
		name = "bob"
	case strings.Contains(path, "members"):
		name = "n2"
	case strings.Contains(path, "join-tokens"):
		id = "j"
	case strings.Contains(path, "api-keys"):
		id = "3"
	case strings.Contains(path, "tasks"):
		id = "6"
	case path == "/v1/queues/:name/schedules":
		path += "?id=ada"
	case path == "/v1/jobs":
		path += "?key=k"
	}
	return strings.NewReplacer(":name", name, ":prefix", name, ":id", id, ":file", "swagger-ui.css").Replace(path)
}

// caller returns the credential for a column of the table.
func (a *testAPI) caller(column int, right string) string {
	a.t.Helper()
	switch callers[column] {
	case "nobody":
		return ""
	case "a forged key":
		return auth.APIKeyPrefix + strings.Repeat("A", 43)
	case "an expired token":
		a.node.advance(-limits.AccessTokenLife)
		defer a.node.advance(limits.AccessTokenLife)
	case "a deleted user":
		return a.tokenFor(&fsmpb.User{Id: 77, Name: "gone", Version: 1})
	case "exactly the right":
		if right == "" {
			return a.keyWith()
		} else if right != "admin" {
			return a.keyWith(right)
		}
	case "another right":
		return a.keyWith(otherRights(right)...)
	}
	return a.adminToken()
}

func otherRights(right string) []string {
	switch verb, queue, _ := strings.Cut(right, " "); {
	case right == "" || right == "admin":
		return []string{"manage *", "backup"}
	case right == "backup":
		return []string{"manage *"}
	case queue == "*":
		return []string{verb + " q*"}
	default:
		return []string{fmt.Sprintf("%s %sq", verb, queue)}
	}
}

// subject returns the token of a trusted issuer for a column of the table.
func (a *testAPI) subject(issuer *testIssuer, column int, right string) string {
	a.t.Helper()
	can, audience := []string{cmp.Or(right, "look none")}, "fastqueue"
	switch callers[column] {
	case "a forged key":
		audience = "other"
	case "another right":
		can = otherRights(right)
	}
	a.must("PUT", "/v1/auth/issuers/test", issuer.trusting(can...))
	return issuer.token(a.node.Now(), map[string]any{"aud": audience})
}
