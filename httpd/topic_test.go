package httpd

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// newTopicAPI has the topic t, the paused subscriber all, the subscriber one with room for one message, and the queue q.
func newTopicAPI(t *testing.T) *testAPI {
	t.Helper()
	a := newQueueAPI(t, "")
	a.createTopic()
	return a
}

func (a *testAPI) createTopic() {
	a.t.Helper()
	a.must("POST", "/v1/queues", `{"name":"t","topic":true}`)
	a.must("POST", "/v1/queues", `{"name":"all","topics":["t"],"paused":true}`)
	a.must("POST", "/v1/queues", `{"name":"one","topics":["t","t"],"max_length":1,"max_message_bytes":1024}`)
}

func (a *testAPI) publish(body string) reply {
	a.t.Helper()
	return a.action("t", "SendMessage", `"MessageBody":%q`, body)
}

// withRights returns the API for a new key.
func (a *testAPI) withRights(rights ...string) *testAPI {
	other := *a
	other.token = a.keyWith(rights...)
	return &other
}

func TestCopiesNameTheirTopic(t *testing.T) {
	a := newTopicAPI(t)
	const event = `"MessageBody":"paid","MessageAttributes":{"a":"b"},"MessageDeduplicationId":"k"`
	id := a.shows(a.action("t", "SendMessage", event), `{"status":"sent"}`).text("MessageId")
	a.shows(a.action("t", "SendMessage", event), `{"Duplicate":true,"MessageId":"`+id+`"}`)
	a.expectError(a.peekJob("t", id), 400, errcode.Invalid)
	a.showsJob(a.action("one", "ReceiveMessage", `"Worker":"w"`), `"Body":"paid","Attributes":{"a":"b"},"Topic":"t"`)
	a.showsJob(a.action("all", "PeekMessage", `"Filter":{"State":"ready"}`), `"Body":"paid","Topic":"t"`)
	a.shows(a.do("GET", "/v1/queues/t", ""), `{"topic":true,"message_count":0,"published":1,"unheard":0,"needed_by":{"subscribers":2},
		"subscribers":[{"queue":"all","blocking":true,"temporary":false},{"queue":"one","blocking":true}]}`)
	a.shows(a.do("GET", "/v1/queues/one", ""), `{"topic":false,"topics":["t"],"blocks_topics":["t"],"missed":0}`)

	a.shows(a.action("q", "SendMessage", `"MessageBody":"x"`), `{}`)
	if r := a.action("q", "ReceiveMessage", `"Worker":"w"`); strings.Contains(r.body, "Topic") {
		t.Errorf("a message that is no copy: %s", r.body)
	}
}

func TestNobodyGetsWhatABlockingSubscriberRejects(t *testing.T) {
	a := newTopicAPI(t)
	a.rejectsWith(a.publish(strings.Repeat("x", 2000)), 400, errcode.MessageTooLong, "the subscriber one is 1024")
	a.shows(a.action("t", "SendMessageBatch", `"Entries":[{"Id":"a","MessageBody":"x"},{"Id":"b","MessageBody":"x"}]`),
		`{"Successful":[{"Id":"a"}],"Failed":[{"Id":"b","Code":"queue_full"}]}`)
	full := a.publish("x")
	if a.rejectsWith(full, 429, errcode.QueueFull, "The subscriber one has 1 messages"); full.header.Get("Retry-After") == "" {
		t.Error("there is no Retry-After")
	}
	a.expectStored("all", 1)

	_, h := a.startJob("q", "")
	const finish = `"ReceiptHandle":%q,"Overflow":%t,"Send":[{"Queue":"t","MessageBody":"x"}]`
	a.rejectsWith(a.action("q", "DeleteMessage", finish, h, false), 429, errcode.QueueFull, "Send[0] cannot be sent. The subscriber one")
	expectCounts(t, map[prometheus.Counter]float64{a.server.metrics.Blocked: 1, a.server.metrics.Sent: 2})
	a.expectStored("q", 1)
	a.expectStored("all", 1)
	a.shows(a.action("q", "DeleteMessage", finish, h, true), `{"Sent":[{}]}`)
	a.expectStored("one", 2)

	a.must("PATCH", "/v1/queues/t", `{"remove_subscribers":["one"]}`)
	a.shows(a.publish("x"), `{"status":"sent"}`)
	a.expectStored("all", 3)
	a.expectStored("one", 2)
}

func TestRightsOfTopics(t *testing.T) {
	a := newQueueAPI(t, `,"max_length":1`)
	a.must("POST", "/v1/queues", `{"name":"t","topic":true}`)
	const subscribe = `{"topics":["t"]}`
	a.rejectsWith(a.withRights("manage q", "send t").do("PATCH", "/v1/queues/q", subscribe), 403, errcode.Forbidden, `"receive t"`)
	a.rejectsWith(a.withRights("manage t").do("PATCH", "/v1/queues/q", subscribe), 403, errcode.Forbidden, `"manage q"`)
	listener, publisher := a.withRights("manage q", "receive t"), a.withRights("send t")
	a.shows(publisher.publish("unheard"), `{"status":"sent"}`)
	listener.must("PATCH", "/v1/queues/q", subscribe)
	a.rejectsWith(listener.publish("x"), 403, errcode.Forbidden, `"send t"`)
	a.rejectsWith(listener.do("PATCH", "/v1/queues/t", `{"remove_subscribers":["q"]}`), 403, errcode.Forbidden, `"manage t"`)
	for _, body := range strings.Fields("1 2 3 4 5 6 7 8 9 10 missed") {
		a.shows(publisher.publish(body), `{"status":"sent"}`)
	}
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"message_count":10,"blocks_topics":[],"missed":1}`)
	a.shows(a.do("GET", "/v1/queues/t", ""), `{"published":12,"unheard":1,"subscribers":[{"queue":"q","blocking":false}]}`)
	a.withRights("manage t").must("PATCH", "/v1/queues/t", `{"remove_subscribers":["q"]}`)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"message_count":10,"topics":[]}`)
}

func TestWrongUsesOfTopics(t *testing.T) {
	a := newTopicAPI(t)
	a.undocumented = true // some values are invalid
	id, h := a.startJob("q", "")
	const create, send = `POST /v1/queues {"name":"new",`, `POST /v1/queue/t {"Action":"SendMessage","MessageBody":"x",`
	for _, c := range []struct {
		request      string
		status       int
		code, detail string
	}{
		{create + `"topics":["none"]}`, 404, errcode.QueueNotFound, "The topic none does not exist"},
		{create + `"topics":["q"]}`, 400, errcode.Invalid, "q is a queue and not a topic"},
		{create + `"topics":["a b"]}`, 400, errcode.Invalid, "topics must be a list of the names"},
		{create + `"topics":"t"}`, 400, errcode.Invalid, "topics must"},
		{create + `"topics":[` + numbers(1, 101, `"t#"`) + `]}`, 409, errcode.LimitReached, "101 topics, and the limit is 100"},
		{create + `"topics":["t"],"fifo":true}`, 400, errcode.Invalid, "only one of the two is FIFO"},
		{create + `"topics":["t"],"topic":true}`, 400, errcode.Invalid, "topics would have no effect"},
		{create + `"topic":true,"max_attempts":3}`, 400, errcode.Invalid, "max_attempts would have no effect"},
		{create + `"topic":true,"deduplication_window":0}`, 400, errcode.Invalid, "must be above 0"},
		{create + `"dead_letter_queue":"t"}`, 400, errcode.Invalid, "t is a topic"},
		{create + `"delete_when_idle":9}`, 400, errcode.Invalid, "from 10 to 604800"},
		{`PATCH /v1/queues/q {"delete_when_idle":60}`, 400, errcode.Invalid, "cannot change"},
		{`PATCH /v1/queues/q {"topic":true}`, 400, errcode.Invalid, "cannot change"},
		{`PATCH /v1/queues/q {"remove_subscribers":["one"]}`, 400, errcode.Invalid, "not a topic"},
		{`PATCH /v1/queues/t {"paused":true}`, 400, errcode.Invalid, "paused would have no effect"},
		{`DELETE /v1/queues/t`, 409, errcode.QueueInUse, "has 2 subscribers"},
		{`GET /v1/queues?temporary=yes`, 400, errcode.Invalid, "temporary must be true or false"},
		{send + `"KeepSeconds":1}`, 400, errcode.Invalid, "cannot have IfExists, KeepSeconds or Set"},
		{`POST /v1/queue/t {"Action":"ReceiveMessage"}`, 400, errcode.Invalid, "t is a topic"},
		{`POST /v1/queue/q {"Action":"ReturnMessage","MessageId":"` + id + `","Queue":"t"}`, 400, errcode.Invalid, "t is a topic"},
		{`POST /v1/queue/q {"Action":"ReturnMessage","ReceiptHandle":"` + h + `","Wait":{` + callOf("t", `{"MessageBody":"x"}`) + `}}`,
			400, errcode.Invalid, "t is a topic"},
		{`POST /v1/sets {"name":"s","queue":"t"}`, 400, errcode.Invalid, "t is a topic"},
	} {
		parts := append(strings.SplitN(c.request, " ", 3), "")
		a.rejectsWith(a.do(parts[0], parts[1], parts[2]), c.status, c.code, c.detail)
	}
	a.expectError(a.do("GET", "/v1/queues/new", ""), 404, errcode.QueueNotFound)
	a.expectStored("all", 0)
}

func TestTemporaryQueuesAreListedOnRequest(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"t","topic":true}`)
	a.must("POST", "/v1/queues", `{"name":"cache","topics":["t"],"delete_when_idle":10}`)
	a.shows(a.do("GET", "/v1/queues", ""), `{"queues":[{"name":"t"}]}`)
	a.shows(a.do("GET", "/v1/queues?temporary=true&details=true", ""),
		`{"queues":[{"name":"cache","delete_when_idle":10,"blocks_topics":[]},{"name":"t"}]}`)
	a.shows(a.do("GET", "/v1/queues/t", ""), `{"subscribers":[{"queue":"cache","blocking":false,"temporary":true}]}`)
	a.must("DELETE", "/v1/queues/t", "")
	a.shows(a.do("GET", "/v1/queues/cache", ""), `{"topics":[]}`)
}

func TestSQSClientsPublish(t *testing.T) {
	a := newTopicAPI(t)
	key := a.must("POST", "/v1/auth/api-keys", `{"sqs":true,"name":"k","can":["manage t","receive one"]}`)
	listener := a.must("POST", "/v1/auth/api-keys", `{"sqs":true,"name":"l","can":["receive t"]}`)
	const url = "QueueUrl=http://example.com/000000000000/"
	const send, entry = url + "t&Action=SendMessage&MessageBody=", "&SendMessageBatchRequestEntry.1."
	for _, c := range []struct {
		key    reply
		form   string
		status int
		says   string
	}{
		{listener, send + "x", 403, "AccessDenied"},
		{key, send + strings.Repeat("x", 2000), 400, "InvalidParameterValue</Code><Message>The message has 2000 bytes"},
		{key, send + "paid", 200, "<MessageId>"},
		{key, send + "x", 403, "OverLimit</Code><Message>The subscriber one has 1 messages"},
		{key, url + "t&Action=SendMessageBatch" + entry + "Id=a" + entry + "MessageBody=x", 200, "The subscriber one has 1 messages"},
		{key, url + "one&Action=ReceiveMessage", 200, "<Body>paid</Body>"},
		{key, url + "t&Action=ReceiveMessage", 400, "t is a topic"},
		{key, url + "t&Action=DeleteQueue", 409, "The topic has 2 subscribers"},
	} {
		if r := a.signedWith(c.key, c.form); r.status != c.status || !strings.Contains(r.body, c.says) {
			t.Errorf("%.100s: %d %s, want %d %s", c.form, r.status, r.body, c.status, c.says)
		}
		select {
		case <-a.server.node.(*stateNode).used:
		default:
		}
	}
	a.expectStored("all", 1)
}

func TestSizeOfACopyCountsItsTopic(t *testing.T) {
	content, err := proto.Marshal(&fsmpb.Content{Body: "x"})
	noError(t, err)
	slack := func(topic string) int64 {
		received := &fsmpb.ReceiveResult{Deliveries: []*fsmpb.Delivery{{Message: &fsmpb.Message{Content: content, Topic: topic}}}}
		response, err := wire.ReceivedResponse([]byte("key"), received, nil)
		noError(t, err)
		estimate, _ := quota.JSONSize(received, nil)
		return estimate - int64(len(wire.Encoded(response)))
	}
	if plain, copied := slack(""), slack(strings.Repeat("t", limits.MaxQueueNameBytes)); copied < plain {
		t.Errorf("the estimate leaves %d bytes for a copy, and %d for another message", copied, plain)
	}
}

func (r *rig) topics() {
	r.createTopic()
	p, worker := r.dial(), r.dial()
	worker.send(`{"Subscribe":[{"Number":1,"QueueName":"one","VisibilityTimeout":600},{"Number":2,"QueueName":"t","VisibilityTimeout":600}]}`)
	if e := worker.expect(2, errcode.Invalid).Error; !strings.HasPrefix(e.Detail, "t is a topic") {
		r.t.Errorf("a worker of a topic: %+v", e)
	}
	r.rejectsWith(r.action("t", "ReceiveMessage", `"WaitTimeSeconds":20`), 400, errcode.Invalid, "t is a topic")
	const publish = `{$T,"SendMessage":[{"Number":%d,"QueueName":"t","MessageBody":"x"}]}`
	for range 2 { // the session knows the repeat
		p.send(publish, 1)
		p.expect(1, "")
	}
	frame, h := worker.nextJob()
	if !strings.Contains(frame, `"Topic":"t"`) {
		r.t.Errorf("a copy: %s", frame)
	}
	p.send(publish, 2)
	if e := p.expect(2, errcode.QueueFull).Error; e.Status != 429 || !strings.HasPrefix(e.Detail, "The subscriber one") {
		r.t.Errorf("a full subscriber: %+v", e)
	}
	key, _ := r.newKey()
	stranger := r.dialAs(key, rand.Text())
	stranger.send(publish, 1)
	stranger.expect(1, errcode.Forbidden)

	const event = `{"Queue":"t","MessageBody":"x"}`
	const finish = `{$T,"DeleteMessage":[{"Number":%d,"QueueName":"one","ReceiptHandle":%q,"Send":[%s]}]}`
	worker.send(finish, 3, h, event+","+event)
	worker.expect(3, errcode.QueueFull)
	expectCounts(r.t, map[prometheus.Counter]float64{r.server.metrics.Blocked: 1, r.server.metrics.Sent: 1})
	r.shows(r.do("GET", "/v1/queues/all", ""), `{"ready":1}`)
	worker.send(finish, 4, h, event) // the job makes room for its own follow-up
	worker.expect(4, "")
	r.shows(r.do("GET", "/v1/queues/all", ""), `{"ready":2}`)
}

// The copies of this batch need two log entries.
func (r *rig) largeBatchForATopic() {
	const subscribers, messages = 17, limits.MaxBatchEntries
	r.must("POST", "/v1/queues", `{"name":"wide","topic":true}`)
	for i := range subscribers {
		r.must("POST", "/v1/queues", fmt.Sprintf(`{"name":"wide-%d","topics":["wide"]}`, i))
	}
	batch := `{"Action":"SendMessageBatch","Entries":[` + numbers(1, messages, `{"Id":"m#","MessageBody":"x"}`) + `]}`
	first := r.shows(r.keyed("wide", batch, "k"), `{"Failed":[]}`)
	r.expectReplay(first, r.keyed("wide", batch, "k"))
	ids := map[any]bool{}
	for _, entry := range first.fields["Successful"].([]any) {
		ids[entry.(map[string]any)["MessageId"]] = true
	}
	if len(ids) != messages {
		r.t.Errorf("%d messages have %d IDs", messages, len(ids))
	}
	r.shows(r.do("GET", "/v1/queues/wide-16", ""), fmt.Sprintf(`{"ready":%d}`, messages))
	r.rejectsWith(r.action("wide", "SendMessage", `"MessageBody":%q`, strings.Repeat("x", 1_000_000)),
		400, errcode.MessageTooLong, "The copies for all subscribers")
}
