package httpd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// stateNode is a node with the real state machine in memory and virtual time.
type stateNode struct {
	*fakeNode
	fsm  *fsm.FSM
	lose error       // replaces the result of an applied command
	used chan uint64 // gets the ID of an API key when its use is recorded

	applying sync.Mutex // protects index and isClosed
	index    uint64
	isClosed bool
}

// newStateAPI is newAPI with a stateNode. The caller is its admin.
func newStateAPI(t *testing.T) *testAPI {
	t.Helper()
	return newStateAPIWith(t, Config{})
}

func newStateAPIWith(t *testing.T, cfg Config) *testAPI {
	t.Helper()
	return newStateAPIAt(t, cfg, fsm.MaxLevel)
}

func newStateAPIAt(t *testing.T, cfg Config, level uint32) *testAPI {
	t.Helper()
	a := openStateAPI(t, cfg, level)
	n := a.server.node.(*stateNode)
	t.Cleanup(func() { noError(t, n.close()) })
	return a
}

// openStateAPI is newStateAPIAt for a node that outlives the test. The caller closes its state.
func openStateAPI(t *testing.T, cfg Config, level uint32) *testAPI {
	t.Helper()
	f, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Fatal: func(err error) { t.Fatal(err) }})
	if err != nil {
		t.Fatal(err)
	}
	fake := newFakeNode()
	fake.viewLevel = level
	n := &stateNode{fakeNode: fake, fsm: f, used: make(chan uint64, 100)}
	a := &testAPI{t: t, node: fake, server: serverFor(cfg, n, routes)}
	a.server.registration = RegistrationOpen
	if _, err := n.Propose(t.Context(), &fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: level, Id: "c"}, Keys: fake.keys, AdminName: "admin", Member: &fsmpb.Member{Id: "n", MinLevel: fsm.MinLevel, MaxLevel: fsm.MaxLevel},
	}}}); err != nil {
		t.Fatal(err)
	}
	a.token = a.adminToken()
	return a
}

// close frees the memory and the goroutines of the store, which would slow down all later tests.
func (n *stateNode) close() error {
	n.applying.Lock()
	defer n.applying.Unlock()
	n.isClosed = true
	return n.fsm.Close()
}

// followKeys gives the node the current keys, and the admin a new token.
func (a *testAPI) followKeys() {
	a.node.keys = a.server.node.(*stateNode).fsm.Keys()
	a.node.leader = a.node.keys
	a.token = a.adminToken()
}

func (n *stateNode) Propose(_ context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	command, err := proto.Marshal(c)
	if err != nil {
		return nil, err
	}
	entry, err := proto.Marshal(&fsmpb.Entry{NowMs: n.fakeNode.Now().UnixMilli(), Commands: [][]byte{command}})
	if err != nil {
		return nil, err
	}
	n.applying.Lock()
	defer n.applying.Unlock()
	if n.isClosed { // the use of an API key is recorded in the background, even after the test
		return nil, errors.New("the node is closed")
	}
	n.index++
	result := n.fsm.Apply(&raft.Log{Index: n.index, Term: 1, Type: raft.LogCommand, Data: entry}).([]*fsmpb.Result)[0]
	if use := c.GetRecordKeyUse(); use != nil { // nobody waits for it
		n.used <- use.Id
		return result, nil
	}
	if n.lose != nil {
		return nil, n.lose
	}
	return decided(result)
}

func (n *stateNode) Now() time.Time {
	return time.UnixMilli(max(n.fakeNode.Now().UnixMilli(), n.fsm.Now()))
}

func (n *stateNode) WaitTime(queue string) time.Duration { return n.fsm.WaitTime(queue) }

func (n *stateNode) Receive(ctx context.Context, c *fsmpb.Command, _ time.Duration) (*fsmpb.Result, error) {
	result, err := n.Propose(ctx, c)
	if err == nil {
		n.fsm.FillMessages(result.GetReceive())
	}
	return result, err
}

func (n *stateNode) Read(_ context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	if _, ok := q.Op.(*fsmpb.Query_GetKeys); ok { // the fake has the keys
		return n.fakeNode.Read(context.Background(), q)
	}
	if n.err != nil {
		return nil, n.err
	}
	return decided(n.fsm.Query(q))
}

func (n *stateNode) ReadStale(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	if n.staleErr != nil {
		return nil, n.staleErr
	}
	return decided(n.fsm.Query(q))
}

// handle returns the receipt handle of the only message of a receive.
func handle(t *testing.T, r reply) string {
	t.Helper()
	messages := r.fields["Messages"].([]any)
	if len(messages) != 1 {
		t.Fatalf("%d messages in %s", len(messages), r.body)
	}
	return messages[0].(map[string]any)["ReceiptHandle"].(string)
}

func TestQueueDetailsAndPurge(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.expect("GET", "/v1/queues/q", "", 200, `{"name":"q","message_count":0,"max_length":10000,"visibility_timeout":30,`+
		`"max_attempts":0,"retry_delay":1,"max_retry_delay":300,"dead_letter_queue":"","delay":0,"retention":0,"wait_time":0,"max_message_bytes":1048576,"paused":false,"max_leased":1000000,`+
		`"max_leased_per_group":0,"max_per_second":0,"max_per_period":0,"max_per_period_per_group":0,"rate_period":60,`+
		`"fifo":false,"deduplication_window":300,"deduplicate_content":false,`+
		`"deduplicate_per_group":false,"keep_finished":0,"max_finished":1000000,"fresh_attempts":false,"topic":false,"delete_when_idle":0,"workflow":false,"edition":2,"limiter":false,"interruptible":false,"max_schedules":0,"on_dead":"","limited_by":"","tags":{},"sqs_attributes":{},"topics":[],"labels":[],"ready":0,"leased":0,"delayed":0,"dead":0,"finished":0,"waiting":0,"oldest_message_age":0,"created":"2027-01-15T08:00:00Z","modified":"2027-01-15T08:00:00Z","bytes":0,"finished_bytes":0,"stalled":false,"held_back":0,"demand":0,"schedules":0,"version":"d31c29ba72fc3ad3"}`)
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"a"}`)
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"b"}`)
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"c","DelaySeconds":60}`)
	h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	a.node.advance(7 * time.Second)
	a.expect("GET", "/v1/queues/q", "", 200, `{"name":"q","message_count":3,"max_length":10000,"visibility_timeout":30,`+
		`"max_attempts":0,"retry_delay":1,"max_retry_delay":300,"dead_letter_queue":"","delay":0,"retention":0,"wait_time":0,"max_message_bytes":1048576,"paused":false,"max_leased":1000000,`+
		`"max_leased_per_group":0,"max_per_second":0,"max_per_period":0,"max_per_period_per_group":0,"rate_period":60,`+
		`"fifo":false,"deduplication_window":300,"deduplicate_content":false,`+
		`"deduplicate_per_group":false,"keep_finished":0,"max_finished":1000000,"fresh_attempts":false,"topic":false,"delete_when_idle":0,"workflow":false,"edition":2,"limiter":false,"interruptible":false,"max_schedules":0,"on_dead":"","limited_by":"","tags":{},"sqs_attributes":{},"topics":[],"labels":[],"ready":1,"leased":1,"delayed":1,"dead":0,"finished":0,"waiting":0,"oldest_message_age":7,"created":"2027-01-15T08:00:00Z","modified":"2027-01-15T08:00:00Z","bytes":309,"finished_bytes":0,"stalled":false,"held_back":0,"demand":2,"schedules":0,"version":"d31c29ba72fc3ad3"}`)
	a.must("PATCH", "/v1/queues/q", `{"max_attempts":3}`)
	one := a.must("GET", "/v1/queues/q", "")
	if one.text("created") != "2027-01-15T08:00:00Z" || one.text("modified") != "2027-01-15T08:00:07Z" {
		t.Errorf("after an update: %s", one.body)
	}
	a.expect("GET", "/v1/queues?details=true", "", 200, `{"queues":[`+one.body+`]}`)
	a.expectError(a.do("GET", "/v1/queues?details=yes", ""), 400, errcode.Invalid)
	a.expect("POST", "/v1/queues/q/purge", "", 200, `{"name":"q","message_count":0,"max_length":10000,"visibility_timeout":30}`)
	a.expectError(a.do("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q}`, h)), 404, errcode.MessageNotFound)
	a.expectError(a.do("POST", "/v1/queues/nowhere/purge", ""), 404, errcode.QueueNotFound)
	a.expectError(a.do("GET", "/v1/queues/nowhere", ""), 404, errcode.QueueNotFound)
}

func TestVisibilityIsChanged(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	change := func(h, seconds string) string {
		return fmt.Sprintf(`{"Action":"ChangeMessageVisibility","ReceiptHandle":%q,"VisibilityTimeout":%s}`, h, seconds)
	}
	h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	a.expect("POST", "/v1/queue/q", change(h, "60"), 200, `{"message":"Visibility timeout changed successfully"}`)
	a.node.advance(59 * time.Second)
	a.expect("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`, 200, `{"Messages":[]}`)
	a.must("POST", "/v1/queue/q", change(h, "0"))
	a.expectError(a.do("POST", "/v1/queue/q", change(h, "10")), 409, errcode.MessageNotLeased)
	newer := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	a.expectError(a.do("POST", "/v1/queue/q", change(h, "10")), 404, errcode.ReceiptSuperseded)
	a.expect("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ChangeMessageVisibilityBatch","Entries":[`+
		`{"Id":"a","ReceiptHandle":%q,"VisibilityTimeout":5},{"Id":"b","ReceiptHandle":%q,"VisibilityTimeout":5}]}`, newer, h), 200,
		`{"Successful":[{"Id":"a"}],"Failed":[{"Id":"b","Code":"receipt_superseded","Message":"The message was received again or returned by its ID. Use the newest receipt handle."}]}`)
	for body, want := range map[string]string{
		change(h, "43201"): "VisibilityTimeout must be a whole number from 0 to 43200.",
		`{"Action":"ChangeMessageVisibility","ReceiptHandle":"x"}`:                "VisibilityTimeout must be given",
		`{"Action":"ChangeMessageVisibility","VisibilityTimeout":1}`:              "ReceiptHandle must be",
		`{"Action":"ChangeMessageVisibility","ReceiptHandle":"x","Visibility":1}`: "Allowed fields: Action, ReceiptHandle, VisibilityTimeout",
	} {
		if r := a.do("POST", "/v1/queue/q", body); r.status != 400 || !strings.Contains(r.body, want) {
			t.Errorf("%s: %d %s, want %q", body, r.status, r.body, want)
		}
	}
}

func TestSystemAttributes(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","visibility_timeout":1}`)
	a.must("POST", "/v1/queue/q", testSend)
	if r := a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`); strings.Contains(r.body, "SystemAttributes") {
		t.Errorf("nobody asked: %s", r.body)
	}
	a.node.advance(2 * time.Second)
	r := a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","SystemAttributeNames":["All"]}`)
	got := r.fields["Messages"].([]any)[0].(map[string]any)["SystemAttributes"].(map[string]any)
	want := map[string]any{"ApproximateReceiveCount": "2", "SentTimestamp": "1800000000000", "ApproximateFirstReceiveTimestamp": "1800000000000",
		"Priority": "0", "SequenceNumber": "1", "SenderId": "1"}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if r := a.do("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","SystemAttributeNames":["SentTime"]}`); r.status != 400 || !strings.Contains(r.body, "SentTimestamp") {
		t.Errorf("an unknown name: %d %s", r.status, r.body)
	}
}

func TestOneRequestDeletesAndReceives(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	a.must("POST", "/v1/queue/q", testSend)
	h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	r := a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReceiveMessage","DeleteReceiptHandles":[%q]}`, h))
	next := handle(t, r)
	if want := fmt.Sprintf(`"DeleteResults":[{"ReceiptHandle":%q,"Deleted":true}]`, h); !strings.Contains(r.body, want) {
		t.Errorf("got %s, want %s", r.body, want)
	}
	a.expect("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReceiveMessage","DeleteReceiptHandles":[%q,%q,"made up"]}`, next, h), 200,
		fmt.Sprintf(`{"Messages":[],"DeleteResults":[{"ReceiptHandle":%q,"Deleted":true},`+
			`{"ReceiptHandle":%q,"Deleted":false,"Code":"message_not_found","Message":"Message not found. It was already deleted, or it belongs to another queue."},`+
			`{"ReceiptHandle":"made up","Deleted":false,"Code":"message_not_found","Message":"This cluster has not created this ReceiptHandle. Use the one from the response to ReceiveMessage, which has 38 characters."}]}`, next, h))
	a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","DeleteReceiptHandles":["","","","","","","","","","",""]}`), 400, errcode.Invalid)
}

func (n *stateNode) History() *history.History { return n.fsm.History() }
