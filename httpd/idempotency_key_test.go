package httpd

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// otherSend differs from testSend.
const otherSend = `{"Action":"SendMessage","MessageBody":"y"}`

// keyed sends a message request with idempotency keys.
func (a *testAPI) keyed(queue, body string, keys ...string) reply {
	a.t.Helper()
	r := httptest.NewRequest("POST", "/v1/queue/"+queue, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+a.token)
	for _, key := range keys {
		r.Header.Add("Idempotency-Key", key)
	}
	return a.send(r)
}

// expectStored checks how many messages a queue holds.
func (a *testAPI) expectStored(queue string, want int) {
	a.t.Helper()
	r := a.must("GET", "/v1/queues/"+queue, "")
	if got := r.fields["message_count"].(float64); int(got) != want {
		a.t.Errorf("%s holds %v messages, want %d", queue, got, want)
	}
}

// expectReplay checks that a response is the stored one of an earlier request.
func (a *testAPI) expectReplay(first, again reply) {
	a.t.Helper()
	if again.status != 200 || again.body != first.body || again.header.Get("Idempotent-Replayed") != "true" {
		a.t.Errorf("again: %d %s, replayed %q; want 200 %s", again.status, again.body, again.header.Get("Idempotent-Replayed"), first.body)
	}
	if first.status != 200 || first.header.Get("Idempotent-Replayed") != "" {
		a.t.Errorf("first: %d %s, replayed %q", first.status, first.body, first.header.Get("Idempotent-Replayed"))
	}
}

func TestRetriedSendStoresOneMessage(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.moved("messages_sent", map[string]float64{"messages_sent_total": 1}, func() {
		a.moved("idempotent", map[string]float64{"idempotent_replays_total": 2}, func() {
			first := a.keyed("q", `{"Action":"SendMessage","MessageBody":"é","MessageAttributes":{"a":"1","b":"2"},"DelaySeconds":0}`, "k")
			a.expectReplay(first, a.keyed("q", `{"Action":"SendMessage","MessageBody":"é","MessageAttributes":{"a":"1","b":"2"},"DelaySeconds":0}`, "k"))
			a.expectReplay(first, a.keyed("q", ` {"MessageAttributes": {"b":"2","a":"1"}, "MessageBody": "\u00e9", "Action": "SendMessage", "color": 1}`, "k", "k"))
		})
	})
	a.expectStored("q", 1)
	a.must("POST", "/v1/queue/q", testSend)
	a.must("POST", "/v1/queue/q", testSend)
	a.expectStored("q", 3)
}

func TestRetriedBatchIsStoredOnce(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","max_length":2}`)
	batch := `{"Action":"SendMessageBatch","Entries":[{"Id":"a","MessageBody":"x"},{"Id":"b","MessageBody":"y"},{"Id":"c","MessageBody":"z"}]}`
	first := a.keyed("q", batch, "k")
	if !strings.Contains(first.body, `"Failed":[{"Id":"c","Code":"queue_full"`) {
		t.Fatalf("of three messages two fit: %s", first.body)
	}
	a.must("PATCH", "/v1/queues/q", `{"max_length":10}`)
	a.expectReplay(first, a.keyed("q", batch, "k")) // rejected messages stay rejected
	a.expectStored("q", 2)
}

// A different request with the same key is an error.
func TestIdempotencyKeysCannotBeReused(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queues", `{"name":"other"}`)
	single := `{"Action":"SendMessage","MessageBody":"x","MessageAttributes":{"a":"1"},"DelaySeconds":1}`
	batch := `{"Action":"SendMessageBatch","Entries":[{"Id":"a","MessageBody":"x"},{"Id":"b","MessageBody":"y"}]}`
	alone := `{"Action":"SendMessageBatch","Entries":[{"Id":"a","MessageBody":"x","MessageAttributes":{"a":"1"},"DelaySeconds":1}]}`
	tests := []struct{ key, first, second string }{
		{"body", single, strings.Replace(single, `"x"`, `"y"`, 1)},
		{"attribute", single, strings.Replace(single, `"1"`, `"2"`, 1)},
		{"no attribute", single, strings.Replace(single, `"a":"1"`, "", 1)},
		{"delay", single, strings.Replace(single, `:1}`, `:2}`, 1)},
		{"action", single, alone},
		{"the ids change places", batch, strings.NewReplacer(`"a"`, `"b"`, `"b"`, `"a"`).Replace(batch)},
		{"the messages change places", batch, strings.NewReplacer(`"x"`, `"y"`, `"y"`, `"x"`).Replace(batch)},
		{"fewer", batch, strings.Replace(batch, `,{"Id":"b","MessageBody":"y"}`, "", 1)},
	}
	for i, test := range tests {
		key := fmt.Sprint("k", i)
		first := a.keyed("q", test.first, key)
		r := a.expectError(a.keyed("q", test.second, key), 409, errcode.KeyReused)
		if r.text("outcome") != "not_applied" || !strings.Contains(r.text("detail"), "Use a new key") {
			t.Errorf("%s: %s", test.key, r.body)
		}
		a.expectReplay(first, a.keyed("q", test.first, key))
		if elsewhere := a.keyed("other", test.second, key); elsewhere.status != 200 {
			t.Errorf("%s: in another queue it is another key: %d %s", test.key, elsewhere.status, elsewhere.body)
		}
	}
}

// An idempotency key belongs to the user or the API key that sends it.
func TestIdempotencyKeysBelongToTheirSender(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.keyed("q", testSend, "k")
	for _, other := range []string{a.user("bob"), a.keyWith("send q"), a.keyWith("send q")} {
		a.as(other, func() {
			first := a.keyed("q", otherSend, "k")
			if first.status != 200 || first.header.Get("Idempotent-Replayed") != "" {
				t.Errorf("the first use of the key: %d %s", first.status, first.body)
			}
			a.expectReplay(first, a.keyed("q", otherSend, "k"))
		})
	}
}

func TestIdempotencyKeysExpire(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.token = a.must("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"lasting"}`).text("key")
	first := a.keyed("q", testSend, "k")
	a.node.advance(limits.ResultLifetime - time.Second)
	a.expectReplay(first, a.keyed("q", testSend, "k"))
	a.node.advance(time.Second)
	if r := a.keyed("q", testSend, "k"); r.status != 200 || r.header.Get("Idempotent-Replayed") != "" || r.body == first.body {
		t.Errorf("after ten minutes: %d %s", r.status, r.body)
	}
	a.expectStored("q", 2)
}

// A rejected send stores no result, so even a different request can use the key.
func TestRejectedSendsCanBeRetried(t *testing.T) {
	a := newStateAPI(t)
	a.expectError(a.keyed("q", testSend, "k"), 404, errcode.QueueNotFound)
	a.must("POST", "/v1/queues", `{"name":"q","max_length":1}`)
	a.must("POST", "/v1/queue/q", testSend)
	a.expectError(a.keyed("q", testSend, "k"), 429, errcode.QueueFull)
	a.must("PATCH", "/v1/queues/q", `{"max_length":10}`)
	first := a.keyed("q", otherSend, "k")
	a.expectReplay(first, a.keyed("q", otherSend, "k"))
	a.expectStored("q", 2)
}

func TestIdempotencyKeysAreChecked(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	longest := strings.Repeat("k", limits.MaxIdempotencyKeyBytes)
	for _, key := range []string{"k", "!", "~", longest, `"8e03978e-40d5-43dd-bc93-6894a57f9324"`, "a,b:c", "a b", "é"} {
		r := a.keyed("q", testSend, key)
		got := a.node.commands[len(a.node.commands)-1].GetSendMessage().GetIdempotencyKey()
		if r.status != 200 || got.GetKey() != key || len(got.GetRequestHash()) != 32 {
			t.Errorf("%q: %d %s, proposed with %v", key, r.status, r.body, got)
		}
	}
	proposed := len(a.node.commands)
	for _, keys := range [][]string{{""}, {longest + "k"}, {"a\tb"}, {"\x7f"}, {"\xe9"}, {"a", "b"}, {"a", ""}, {"", "a"}} {
		r := a.expectError(a.keyed("q", testSend, keys...), 400, errcode.Invalid)
		if detail := r.text("detail"); !strings.HasPrefix(detail, "Idempotency-Key must ") || r.text("outcome") != "not_applied" {
			t.Errorf("%q: %s", keys, r.body)
		}
	}
	if n := len(a.node.commands); n != proposed {
		t.Errorf("%d commands were proposed with invalid keys", n-proposed)
	}
	a.must("POST", "/v1/queue/q", testSend)
	if c := a.node.commands[len(a.node.commands)-1].GetSendMessage(); c.IdempotencyKey != nil {
		t.Errorf("without a key: %v", c.IdempotencyKey)
	}
}

// Some clients send the header with every POST.
func TestOtherRequestsIgnoreIdempotencyKeys(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.keyed("q", testSend, "k")
	a.keyed("q", testSend, "k2")
	for range 2 {
		handle(t, a.keyed("q", `{"Action":"ReceiveMessage"}`, "k"))
	}
	for _, key := range []string{"k", "k", "not a key"} {
		if r := a.keyed("q", `{"Action":"ReceiveMessage"}`, key); r.body != `{"Messages":[]}` || r.header.Get("Idempotent-Replayed") != "" {
			t.Errorf("%q: %d %s", key, r.status, r.body)
		}
	}
}

// A retry returns the result of the first request.
func TestRetryAfterAnUnknownOutcome(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	node := a.server.node.(*stateNode)
	node.lose = &errcode.Error{Code: cluster.CodeTimeout, Unknown: true}
	if r := a.expectError(a.keyed("q", testSend, "k"), 503, cluster.CodeTimeout); r.text("outcome") != "unknown" {
		t.Errorf("without a result: %s", r.body)
	}
	node.lose = nil
	if r := a.keyed("q", testSend, "k"); r.status != 200 || r.header.Get("Idempotent-Replayed") != "true" || r.text("MessageId") == "" {
		t.Errorf("again: %d %s", r.status, r.body)
	}
	a.expectStored("q", 1)
}
