package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/fsm"
)

func TestDeprecatedRoles(t *testing.T) {
	a := newStateAPI(t)
	const path = "/v1/auth/users/bob"
	bob := a.user("bob", "look q")
	a.as(bob, func() { a.expectError(a.do("PATCH", path, `{"role":"user"}`), 403, fsm.CodeForbidden) })
	a.expect("PATCH", path, `{"role":"user"}`, 200, `{"username":"bob","can":["look q"],"role":"user"}`)
	a.expect("PATCH", path, `{"role":"admin"}`, 200, `{"username":"bob","can":["admin"],"role":"admin"}`)
	a.expect("PATCH", path, `{"role":"user"}`, 200, `{"username":"bob","can":["manage *"],"role":"user"}`)
	a.expectError(a.do("PATCH", path, `{"role":"root"}`), 400, fsm.CodeInvalid)
	a.expectError(a.do("PATCH", "/v1/auth/users/eve", `{"role":"user"}`), 404, fsm.CodeUserNotFound)
	a.expectError(a.do("PATCH", "/v1/auth/users/admin", `{"role":"user"}`), 409, fsm.CodeLastAdmin)
}

func TestDeprecatedOwnedKeys(t *testing.T) {
	a := newStateAPI(t)
	a.server.registration = RegistrationClosed
	const keys = "/v1/auth/api-keys"
	other, _ := a.createKey("other")
	bob := a.user("bob", "look q")
	var id, key string
	a.as(bob, func() {
		id, key = a.createKey("own")
		spare, _ := a.createKey("spare")
		a.expect("DELETE", keys+"/"+spare+"?username=bob", "", 204, "")
		a.expectError(a.do("DELETE", keys+"/"+other, ""), 404, fsm.CodeAPIKeyNotFound)
		a.expectError(a.do("DELETE", keys+"/"+other+"?username=admin", ""), 403, fsm.CodeForbidden)
		a.expectError(a.do("GET", keys+"?username=eve", ""), 403, fsm.CodeForbidden)
		own := a.must("GET", keys, "").body
		if strings.Count(own, `"id"`) != 1 || !strings.Contains(own, `"can":["look q"]`) || !strings.Contains(own, `"owner":"bob"`) {
			t.Errorf("bob sees %s", own)
		}
	})
	a.expect("GET", keys+"?username=bob", "", 200, a.must("GET", keys+"?created_by=bob", "").body)
	a.expectError(a.do("GET", keys+"?username=eve", ""), 404, fsm.CodeUserNotFound)
	a.expectError(a.do("DELETE", keys+"/"+id+"?username=eve", ""), 404, fsm.CodeUserNotFound)
	a.expectError(a.do("DELETE", keys+"/"+other+"?username=bob", ""), 404, fsm.CodeAPIKeyNotFound)
	a.expectError(a.do("PATCH", keys+"/"+id, `{"can":["look *"]}`), 400, fsm.CodeInvalid)
	if r := a.must("GET", "/v1/auth/users", ""); !strings.Contains(r.body, `"role":"user","api_keys":1`) {
		t.Errorf("the users are %s", r.body)
	}

	a.must("PATCH", "/v1/auth/users/bob", `{"can":["admin"]}`)
	a.as(key, func() {
		a.expect("GET", "/v1/auth/me", "", 200, fmt.Sprintf(`{"api_key":"own","api_key_id":%q,"can":["manage *"]}`, id))
		a.expectError(a.do("POST", keys, `{"name":"more"}`), 403, fsm.CodeForbidden)
	})
	a.must("DELETE", "/v1/auth/users/bob", "")
	a.user("bob")
	a.as(key, func() { a.expectError(a.do("GET", "/v1/queues", ""), 401, fsm.CodeUnauthenticated) }) // the node has cached it
}

func TestDeprecatedDeleteWithHandleAndID(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	second := a.must("POST", "/v1/queue/q", testSend).text("MessageId")
	both := fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q,"MessageId":%q}`, h, second)
	a.must("POST", "/v1/queue/q", both)
	a.expectError(a.do("POST", "/v1/queue/q", both), 404, fsm.CodeMessageNotFound)
	a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"DeleteMessage","MessageId":%q}`, second))
}

func TestDeprecatedMetricNames(t *testing.T) {
	a := newStateAPI(t)
	a.server.queueMetrics = func(func(string) bool) prometheus.Collector {
		g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "fastqueue_queue_max_length"}, []string{"queue"})
		g.WithLabelValues("q").Set(7)
		return g
	}
	text := a.scrape("?queue=q", fromHere, here).Body.String()
	for _, name := range []string{"max_length", "limit_messages"} {
		if !strings.Contains(text, "\nfastqueue_queue_"+name+`{queue="q"} 7`) {
			t.Errorf("no %s in\n%s", name, text)
		}
	}
}
