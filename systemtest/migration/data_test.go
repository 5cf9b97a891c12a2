//go:build system

package migration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// object is a JSON object. The tests use no client library, because they talk to two versions.
type object = map[string]any

// caller sends requests to one node.
type caller struct {
	t       *testing.T
	node    *nodes.Node
	headers []string // names and values
}

func (c caller) with(name, value string) caller {
	c.headers = append([]string{name, value}, c.headers...)
	return c
}

func (c caller) bearer(tokens object) caller {
	return c.with("Authorization", "Bearer "+tokens["access_token"].(string))
}

// do sends a request such as "GET /v1/queues", and checks the status.
func (c caller) do(status int, request string, body object) (response object) {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	var content []byte
	if body != nil {
		content, _ = json.Marshal(body)
	}
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.node.URL()+path, bytes.NewReader(content))
	must(c.t, err)
	for i := 0; i < len(c.headers); i += 2 {
		r.Header.Set(c.headers[i], c.headers[i+1])
	}
	got, err := (&http.Client{Timeout: nodes.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	must(c.t, err)
	defer got.Body.Close()
	if got.StatusCode != http.StatusNoContent {
		must(c.t, json.NewDecoder(got.Body).Decode(&response))
	}
	if got.StatusCode != status {
		c.t.Fatalf("%s %.200s: got %d %v, want %d", request, content, got.StatusCode, response, status)
	}
	return response
}

func (c caller) login(name, password string) object {
	c.t.Helper()
	return c.do(200, "POST /v1/auth/login", object{"username": name, "password": password})
}

// act sends an action with fields to a queue.
func (c caller) act(status int, queue, action string, fields ...any) object {
	c.t.Helper()
	body := object{"Action": action}
	for i := 0; i < len(fields); i += 2 {
		body[fields[i].(string)] = fields[i+1]
	}
	return c.do(status, "POST /v1/queue/"+queue, body)
}

func (c caller) receive(queue string, max, seconds int) (messages []object) {
	c.t.Helper()
	got := c.act(200, queue, "ReceiveMessage", "MaxNumberOfMessages", max, "VisibilityTimeout", seconds, "WaitTimeSeconds", 20, "SystemAttributeNames", []string{"All"})
	for _, m := range got["Messages"].([]any) {
		messages = append(messages, m.(object))
	}
	return messages
}

func equal(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %.300v, want %.300v", what, got, want)
	}
}

func entries(bodies ...string) (all []object) {
	for i, body := range bodies {
		all = append(all, object{"Id": fmt.Sprint("e", i), "MessageBody": body})
	}
	return all
}

const adaPassword = "the password of ada"

// data is what clients of the old cluster know.
type data struct {
	adminPassword         string
	ada                   object // tokens
	adaKey, deletedKey    string
	jobs                  object   // the queue
	leased                []object // messages of jobs
	retried               object   // the second delivery of a message
	ready                 []any    // IDs of the other ready messages of jobs
	once, partial, bulkID any      // responses
}

var (
	attributes = object{"kind": "greeting"}
	largeBody  = strings.Repeat("large ", 100_000) // a few of them fill a batch of the migration
)

// fill uses every feature of 0.1 that stores something.
func fill(c *cluster, n *nodes.Node) *data {
	d, nobody := &data{adminPassword: c.password}, caller{t: c.t, node: n}
	nobody.do(200, "POST /v1/auth/register", object{"username": "ada", "password": adaPassword})
	d.ada = nobody.do(200, "POST /v1/auth/refresh", object{"refresh_token": nobody.login("ada", adaPassword)["refresh_token"]})
	ada := nobody.bearer(d.ada)
	d.adaKey = ada.do(201, "POST /v1/auth/api-keys", object{"name": "worker", "expires_in_days": 30})["key"].(string)
	deleted := ada.do(201, "POST /v1/auth/api-keys", object{"name": "deleted"})
	d.deletedKey = deleted["key"].(string)
	ada.do(204, "DELETE /v1/auth/api-keys/"+deleted["id"].(string), nil)
	for name, length := range map[string]int{"jobs": 77, "small": 2, "bulk": 100, "timers": 10, "deleted": 10} {
		ada.do(201, "POST /v1/queues", object{"name": name, "max_length": length, "visibility_timeout": 45})
	}
	ada.with("Idempotency-Key", "gone").act(200, "deleted", "SendMessage", "MessageBody", "gone")
	ada.do(204, "DELETE /v1/queues/deleted", nil)

	ada.act(200, "jobs", "SendMessageBatch", "Entries", entries("done", "leased 1", "leased 2", "retried"))
	ada.act(200, "jobs", "DeleteMessage", "ReceiptHandle", ada.receive("jobs", 1, 600)[0]["ReceiptHandle"])
	d.leased = ada.receive("jobs", 2, 3600)
	ada.receive("jobs", 1, 0)
	d.retried = ada.receive("jobs", 1, 0)[0]
	ada.act(200, "jobs", "SendMessage", "MessageBody", "delayed", "DelaySeconds", 900)
	d.ready = append(d.ready, ada.act(200, "jobs", "SendMessage", "MessageBody", "ready", "MessageAttributes", attributes)["MessageId"])
	d.once = nobody.with("X-API-Key", d.adaKey).with("Idempotency-Key", "once").act(200, "jobs", "SendMessage", "MessageBody", "once")["MessageId"]
	d.ready = append(d.ready, d.once)
	d.partial = ada.with("Idempotency-Key", "partial").act(200, "small", "SendMessageBatch", "Entries", entries("a", "b", "c"))["Successful"]
	for range 5 {
		d.bulkID = ada.act(200, "bulk", "SendMessage", "MessageBody", largeBody)["MessageId"]
	}
	d.jobs = ada.do(200, "GET /v1/queues/jobs", nil)
	ada.act(200, "timers", "SendMessageBatch", "Entries", entries("short lease"))
	ada.receive("timers", 1, 3)
	ada.act(200, "timers", "SendMessage", "MessageBody", "short delay", "DelaySeconds", 3)
	return d
}

// check uses all data through a node of today.
func (d *data) check(t *testing.T, n *nodes.Node) {
	nobody := caller{t: t, node: n}
	nobody.bearer(d.ada).do(401, "GET /v1/queues", nil) // a migration ends all logins
	ada, key := nobody.bearer(nobody.login("ada", adaPassword)), nobody.with("X-API-Key", d.adaKey)
	d.checkMessages(ada, key)

	admin := nobody.bearer(nobody.login("admin", d.adminPassword))
	equal(t, "users", len(admin.do(200, "GET /v1/auth/users", nil)["users"].([]any)), 2)
	ada.do(403, "GET /v1/auth/users", nil)
	nobody.with("X-API-Key", d.deletedKey).do(401, "GET /v1/queues", nil)
	keys := admin.do(200, "GET /v1/auth/api-keys", nil)["api_keys"].([]any)
	if len(keys) != 1 || keys[0].(object)["name"] != "worker" || keys[0].(object)["expires"] == nil {
		t.Errorf("API keys: %v", keys)
	}
	nobody.do(200, "POST /v1/auth/delete", object{"username": "ada", "password": adaPassword})
	key.do(401, "GET /v1/queues", nil)
}

func (d *data) checkMessages(ada, key caller) {
	t := ada.t
	equal(t, "retried send", key.with("Idempotency-Key", "once").act(200, "jobs", "SendMessage", "MessageBody", "once")["MessageId"], d.once)
	again := ada.with("Idempotency-Key", "partial").act(200, "small", "SendMessageBatch", "Entries", entries("a", "b", "c"))
	equal(t, "retried batch", again["Successful"], d.partial)
	equal(t, "its failure", again["Failed"].([]any)[0].(object)["Code"], "queue_full")
	jobs := key.do(200, "GET /v1/queues/jobs", nil)
	for _, field := range []string{"ready", "leased", "delayed", "max_length", "visibility_timeout", "created"} {
		equal(t, field, jobs[field], d.jobs[field])
	}
	equal(t, "ready, leased and delayed", fmt.Sprint(jobs["ready"], jobs["leased"], jobs["delayed"]), "3 2 1")
	ada.do(404, "GET /v1/queues/deleted", nil)

	for _, m := range d.leased {
		ada.act(200, "jobs", "DeleteMessage", "MessageId", m["MessageId"])
	}
	want := append([]any{d.retried["MessageId"]}, append(d.ready, ada.act(200, "jobs", "SendMessage", "MessageBody", "new")["MessageId"])...)
	var ids, bodies []any
	received := key.receive("jobs", 10, 600)
	for _, m := range received {
		ids, bodies = append(ids, m["MessageId"]), append(bodies, m["Body"])
		key.act(200, "jobs", "DeleteMessage", "ReceiptHandle", m["ReceiptHandle"])
	}
	equal(t, "IDs", ids, want)
	equal(t, "bodies", bodies, []any{"retried", "ready", "once", "new"})
	equal(t, "attributes", received[1]["Attributes"], attributes)
	before, now := d.retried["SystemAttributes"].(object), received[0]["SystemAttributes"].(object)
	equal(t, "receives", now["ApproximateReceiveCount"], "3")
	equal(t, "time of the send", now["SentTimestamp"].(string), before["SentTimestamp"])
	equal(t, "time of the first receive", now["ApproximateFirstReceiveTimestamp"].(string), before["ApproximateFirstReceiveTimestamp"])
	equal(t, "the delayed message", ada.do(200, "GET /v1/queues/jobs", nil)["message_count"], 1.0)

	var last object
	for range 5 {
		last = ada.receive("bulk", 1, 600)[0]
		equal(t, "large body", last["Body"], largeBody)
	}
	equal(t, "last large message", last["MessageId"], d.bulkID)
	for _, body := range []string{"short lease", "short delay"} {
		equal(t, "after its time", ada.receive("timers", 1, 600)[0]["Body"], body)
	}
}
