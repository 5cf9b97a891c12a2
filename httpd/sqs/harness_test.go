package sqs

import (
	"context"
	"encoding/json/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// machine is a Caller with a real state machine in memory. Its time stands still unless a test changes it.
type machine struct {
	t         testing.TB
	fsm       *fsm.FSM
	index     uint64
	now       int64
	principal *fsmpb.Principal
}

func newMachine(t testing.TB) *machine {
	t.Helper()
	f, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Fatal: func(err error) { t.Fatal(err) }})
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{t: t, fsm: f, now: 1_000_000}
	if _, err := m.Propose(t.Context(), &fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: fsm.MaxLevel, Id: "c"}, Keys: &fsmpb.Keys{}, AdminName: "admin", Member: &fsmpb.Member{Id: "n"},
	}}}); err != nil {
		t.Fatal(err)
	}
	admin := f.Query(&fsmpb.Query{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: "admin"}}}).GetUser()
	m.principal = &fsmpb.Principal{Name: admin.Name, User: admin.Id, Version: admin.Version}
	return m
}

func (m *machine) Propose(_ context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	c.Principal = m.principal
	return m.propose(c)
}

func (m *machine) propose(c *fsmpb.Command) (*fsmpb.Result, error) {
	command, err := proto.Marshal(c)
	if err != nil {
		return nil, err
	}
	entry, err := proto.Marshal(&fsmpb.Entry{NowMs: m.now, Commands: [][]byte{command}})
	if err != nil {
		return nil, err
	}
	m.index++
	result := m.fsm.Apply(&raft.Log{Index: m.index, Term: 1, Type: raft.LogCommand, Data: entry}).([]*fsmpb.Result)[0]
	return result, errcode.Of(result.Error)
}

func (m *machine) Read(_ context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	q.Principal = m.principal
	result := m.fsm.Query(q)
	return result, errcode.Of(result.Error)
}

func (m *machine) Receive(ctx context.Context, c *fsmpb.Command, _ time.Duration) (*fsmpb.ReceiveResult, error) {
	result, err := m.Propose(ctx, c)
	m.fsm.FillMessages(result.GetReceive())
	return result.GetReceive(), err
}

// json sends a request in the JSON protocol.
func (m *machine) json(action, body string) Response {
	r := httptest.NewRequest(http.MethodPost, "/", nil)
	r.Header.Set(TargetHeader, targetPrefix+action)
	return m.serve(r, body)
}

// query sends a form.
func (m *machine) query(path, form string) Response {
	return m.serve(httptest.NewRequest(http.MethodPost, path, nil), form)
}

func (m *machine) serve(r *http.Request, body string) Response {
	return Serve(m.t.Context(), &Request{
		HTTP: r, Body: []byte(body), ID: "id", Address: "http://localhost:9080", Region: "eu-west-1", Caller: m, ReceiptKey: []byte("key"),
	})
}

// must sends a request that succeeds, and returns the fields of the response.
func (m *machine) must(action, body string) map[string]any {
	m.t.Helper()
	r := m.json(action, body)
	if r.Status != http.StatusOK {
		m.t.Fatalf("%s %s: %d %s", action, body, r.Status, r.Body)
	}
	fields := map[string]any{}
	if len(r.Body) > 0 {
		if err := json.Unmarshal(r.Body, &fields); err != nil {
			m.t.Fatal(err)
		}
	}
	return fields
}

// create creates a queue and returns the start of a request for it.
func (m *machine) create(name, attributes string) string {
	m.t.Helper()
	created := m.must("CreateQueue", `{"QueueName":"`+name+`","Attributes":{`+attributes+`}}`)
	return `{"QueueUrl":"` + created["QueueUrl"].(string) + `"`
}

// handle receives one message and returns its receipt handle.
func (m *machine) handle(queue string) string {
	m.t.Helper()
	received, ok := m.must("ReceiveMessage", queue+`}`)["Messages"].([]any)
	if !ok {
		m.t.Fatalf("%s has no message", queue)
	}
	return received[0].(map[string]any)["ReceiptHandle"].(string)
}

func (m *machine) rejects(action, body string, status int, contains string) {
	m.t.Helper()
	r := m.json(action, body)
	text := r.Header["X-Amzn-Query-Error"] + " " + string(r.Body)
	if r.Status != status || !strings.Contains(text, contains) || r.Err == nil {
		m.t.Errorf("%s %s:\n%d %s\nwant %d %s", action, body, r.Status, text, status, contains)
	}
}

// set returns the body of a request that sets attributes. They alternate between names and values.
func (m *machine) set(queue string, attributes ...string) string {
	m.t.Helper()
	byName := map[string]string{}
	for i := 0; i < len(attributes); i += 2 {
		byName[attributes[i]] = attributes[i+1]
	}
	text, err := json.Marshal(byName)
	if err != nil {
		m.t.Fatal(err)
	}
	return queue + `,"Attributes":` + string(text) + `}`
}

// has checks attributes of a queue. They alternate between names and values, and an empty value means that it is absent.
func (m *machine) has(queue string, attributes ...string) {
	m.t.Helper()
	all := m.must("GetQueueAttributes", queue+`,"AttributeNames":["All"]}`)["Attributes"].(map[string]any)
	for i := 0; i < len(attributes); i += 2 {
		if got, _ := all[attributes[i]].(string); got != attributes[i+1] {
			m.t.Errorf("%s is %q, want %q", attributes[i], got, attributes[i+1])
		}
	}
}

// receive returns the messages of one receive.
func (m *machine) receive(request string) []receivedMessage {
	m.t.Helper()
	var out receiveOutput
	r := m.json("ReceiveMessage", request+`}`)
	if err := json.Unmarshal(r.Body, &out); err != nil || r.Status != http.StatusOK {
		m.t.Fatalf("%s: %d %s", request, r.Status, r.Body)
	}
	return out.Messages
}

// sendAsV1 sends a message that SQS clients could not send.
func (m *machine) sendAsV1(queue string, message *fsmpb.NewMessage, content *fsmpb.Content) {
	m.t.Helper()
	var err error
	if message.Content, err = content.MarshalVT(); err != nil {
		m.t.Fatal(err)
	}
	send := &fsmpb.SendMessage{Queue: queue, Messages: []*fsmpb.NewMessage{message}}
	if result, err := m.Propose(m.t.Context(), &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: send}}); result.GetSend().GetStored() != 1 {
		m.t.Fatal(result, err)
	}
}
