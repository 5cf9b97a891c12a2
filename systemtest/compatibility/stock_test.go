//go:build system

package compatibility

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	stockPrefix  = "stock-"
	userPassword = "a password of a user"
	hour         = 3600 // seconds; nothing that lasts so long ends during a test
)

// stock is data that uses every feature of its cluster's release, with the secrets and handles that its clients keep. A cluster can
// hold several stocks. The recordings have what it stored for their releases, so add only data of a new level.
type stock struct {
	t      *testing.T
	c      *cluster
	api    *client.Client
	prefix string // of all names

	login, endedLogin client.Tokens
	key, deletedKey   admin.APIKey
	joinToken         admin.JoinToken
	task              client.Task
	taskMessages      int64 // in its queue

	leased, superseded, head client.Delivery // head is the first message of a FIFO group
	idempotent, unique, done client.Sent
	last                     client.Sent // has the highest ID of its queue, and is deleted
	sqsReceipt               string

	level2 *level2Stock // nil: the release is older
	level3 *level3Stock // nil: the release is older
	level4 *level4Stock // nil: the release is older
	level5 *level5Stock // nil: the release is older
	level6 *level6Stock // nil: the release is older
	level7 *level7Stock // nil: the release is older
}

func (c *cluster) emptyStock(name string) *stock {
	return &stock{t: c.t, c: c, api: c.admin(), prefix: stockPrefix + name + "-"}
}

func (c *cluster) newStock(name string) *stock {
	c.t.Helper()
	s := c.emptyStock(name)
	s.storeCredentials()
	s.storeQueues()
	s.storeStates()
	s.storeOrder()
	s.storeJobs()
	s.storeSQS()
	if c.hasLevel2Data() {
		s.level2 = newLevel2Stock(s)
	}
	if c.hasLevel3Data() {
		s.level3 = newLevel3Stock(s)
	}
	if c.hasLevel4Data() {
		s.level4 = newLevel4Stock(s)
	}
	if c.hasLevel5Data() {
		s.level5 = newLevel5Stock(s)
	}
	if c.hasLevel6Data() {
		s.level6 = newLevel6Stock(s)
	}
	if c.hasLevel7Data() {
		s.level7 = newLevel7Stock(s)
	}
	return s
}

// n returns the full name of a queue, user or schedule.
func (s *stock) n(name string) string { return s.prefix + name }

// producer returns a client with the stock's API key. It has its own idempotency keys, which no load of the admin displaces.
func (s *stock) producer() *client.Client { return s.c.connect(client.Config{APIKey: s.key.Key}) }

// retryTimeouts repeats a request that hashes a password, which can time out on a busy machine.
func (s *stock) retryTimeouts(what string, request func() error) {
	s.t.Helper()
	must(s.t, nodes.Until(s.t.Context(), nodes.Timeout, what, func() error {
		err := request()
		if err != nil && codeOf(err) != client.CodeTimeout {
			return nodes.Permanent(err)
		}
		return err
	}))
}

func (s *stock) register(user, password string, can ...string) {
	s.t.Helper()
	s.retryTimeouts("the registration", func() error {
		err := admin.New(s.api).Register(s.t.Context(), s.n(user), password, can...)
		if codeOf(err) == client.CodeUserExists { // an attempt has succeeded after its timeout
			return nil
		}
		return err
	})
}

func (s *stock) storeCredentials() {
	ctx := s.t.Context()
	s.register("ada", "her first password", "look *")
	s.retryTimeouts("the change of a password", func() error {
		return admin.New(s.api).ResetPassword(ctx, s.n("ada"), userPassword)
	})
	must(s.t, admin.New(s.api).SetRights(ctx, s.n("ada"), []string{"look *", "send " + s.n("jobs"), "receive " + s.n("fi*"), "manage " + s.n("her-*"), "backup"}))
	for _, tokens := range []*client.Tokens{&s.login, &s.endedLogin} {
		body := fmt.Sprintf(`{"username": %q, "password": %q}`, s.n("ada"), userPassword)
		must(s.t, json.Unmarshal([]byte(s.c.request(http.MethodPost, "/v1/auth/login", body)), tokens))
	}
	s.c.request(http.MethodPost, "/v1/auth/logout", fmt.Sprintf(`{"refresh_token": %q}`, s.endedLogin.Refresh))
	s.key = get(admin.New(s.api).CreateAPIKeyWith(ctx, s.n("key"), admin.APIKeySettings{Can: []string{"manage " + s.n("*")}, ExpiresInDays: 30, SQS: true}))(s.t)
	s.deletedKey = get(admin.New(s.api).CreateAPIKey(ctx, s.n("deleted"), []string{"look *"}, 0))(s.t)
	must(s.t, admin.New(s.api).DeleteAPIKey(ctx, s.deletedKey.ID))
	s.joinToken = get(admin.New(s.api).CreateJoinToken(ctx, time.Hour))(s.t)
}

func (s *stock) storeQueues() {
	ctx := s.t.Context()
	for _, name := range []string{"letters", "order", "tasks", "purged", "deleted"} {
		s.create(name, client.QueueSettings{VisibilityTimeout: hour})
	}
	s.create("jobs", client.QueueSettings{VisibilityTimeout: hour, RetryDelay: hour, MaxRetryDelay: 2 * hour, DeduplicationWindow: hour})
	s.create("mortal", client.QueueSettings{VisibilityTimeout: hour, MaxAttempts: 1, DeadLetterQueue: s.n("letters")})
	s.create("unique", client.QueueSettings{DeduplicationWindow: -1})
	s.create("fifo", client.QueueSettings{FIFO: true, VisibilityTimeout: hour, DeduplicateContent: true, DeduplicationWindow: hour})
	s.create("settings", client.QueueSettings{
		MaxLength: 77, VisibilityTimeout: 78, MaxAttempts: 7, RetryDelay: 8, MaxRetryDelay: 79, DeadLetterQueue: s.n("fifo"), Delay: 900,
		Retention: 24 * hour, WaitTime: 3, MaxMessageBytes: 2048, Paused: true, MaxLeased: 9, MaxLeasedPerGroup: 2, MaxPerSecond: 11, FIFO: true,
		DeduplicationWindow: hour, DeduplicateContent: true, DeduplicatePerGroup: true,
		Tags: map[string]string{"team": "payments", "old": "x"}, SQSAttributes: map[string]string{"KmsMasterKeyId": "alias/jobs"},
	})
	get(s.api.UpdateQueue(ctx, s.n("settings"), client.QueueUpdate{Tags: map[string]string{"tier": "1"}, RemoveTags: []string{"old"}}))(s.t)
	s.send("settings", client.Message{Body: "delayed by its queue", Group: "a"})
	s.send("purged", client.Message{Body: "purged"})
	get(s.api.PurgeQueue(ctx, s.n("purged")))(s.t)
	s.send("deleted", client.Message{Body: "deleted with its queue"})
	must(s.t, s.api.DeleteQueue(ctx, s.n("deleted")))
}

// richMessage has all kinds of attributes.
var richMessage = client.Message{Body: "grüße \U0001F4E6", Group: "shop-17", Priority: -3, Attributes: map[string]client.Attribute{
	"kind": client.StringAttribute("mail"), "price": {DataType: "Number", StringValue: "12.5"}, "image": {DataType: "Binary", BinaryValue: []byte{0, 255}},
}}

// storeStates leaves messages in each state. It receives each one before it sends the next.
func (s *stock) storeStates() {
	ctx := s.t.Context()
	lease := func(queue string, m client.Message) client.Delivery {
		s.send(queue, m)
		return s.receive(queue, m.Body)[0]
	}
	fail := func(queue string, d client.Delivery, o client.ReturnOptions) {
		get(s.api.Return(ctx, s.n(queue), client.ByReceipt(d.ReceiptHandle), o))(s.t)
	}
	s.superseded = lease("jobs", client.Message{Body: "leased"})
	fail("jobs", s.superseded, client.ReturnOptions{})
	s.leased = s.receive("jobs", "leased")[0]
	must(s.t, s.api.ChangeVisibility(ctx, s.n("jobs"), s.leased.ReceiptHandle, 2*time.Hour))
	fail("jobs", lease("jobs", client.Message{Body: "failed"}), client.ReturnOptions{Error: "timeout: no response"})
	fail("jobs", lease("jobs", client.Message{Body: "dead"}), client.ReturnOptions{Error: "invalid: no address", Dead: true})
	fail("mortal", lease("mortal", client.Message{Body: "letter"}), client.ReturnOptions{Error: "invalid: no name"})

	s.done = s.send("jobs", client.Message{Body: "done", Key: "done"})
	followUp := client.FollowUp{Queue: s.n("letters"), Message: client.Message{Body: "follow-up"}}
	must(s.t, s.api.Delete(ctx, s.n("jobs"), s.receive("jobs", "done")[0].ReceiptHandle, followUp))
	s.send("jobs", client.Message{Body: "delayed", Delay: 24 * time.Hour})
	s.send("jobs", client.Message{Body: strings.Repeat("large ", 10_000), Priority: -9})
	s.idempotent = get(s.producer().Send(ctx, s.n("jobs"), richMessage, client.IdempotencyKey("once")))(s.t)
	s.unique = s.send("unique", client.Message{Body: "unique", Key: "name"})
	s.last = s.send("unique", client.Message{Body: "cancelled", Key: "other"})
	must(s.t, s.api.Cancel(ctx, s.n("unique"), client.ByKey("other")))
}

func (s *stock) storeOrder() {
	get(s.api.SendBatch(s.t.Context(), s.n("order"), []client.Message{
		{Body: "low", Priority: -1}, {Body: "a1", Group: "a"}, {Body: "a2", Group: "a"}, {Body: "b1", Group: "b"},
	}))(s.t)
	s.receive("order", "a1")
	s.send("order", client.Message{Body: "high", Priority: 9})
	get(s.api.SendBatch(s.t.Context(), s.n("fifo"), []client.Message{{Body: "first", Group: "a"}, {Body: "second", Group: "a"}, {Body: "third", Group: "a"}}))(s.t)
	s.head = s.receive("fifo", "first")[0]
}

// storeJobs leaves schedules, a paused task and a cancelled one.
func (s *stock) storeJobs() {
	ctx := s.t.Context()
	for name, paused := range map[string]bool{"leap-day": false, "paused": true} {
		settings := client.ScheduleSettings{Cron: "15 2 29 2 *", TimeZone: "Europe/Berlin", Queue: s.n("purged"), Message: richMessage, Paused: paused}
		get(s.api.CreateSchedule(ctx, s.n(name), settings))(s.t)
	}
	get(s.api.SendBatch(ctx, s.n("tasks"), slices.Repeat([]client.Message{{Body: "one of many"}}, 40)))(s.t)
	slowly := client.TaskOptions{PerSecond: 1}
	must(s.t, s.api.CancelTask(ctx, get(s.api.DeleteAll(ctx, s.n("tasks"), client.Filter{Text: "many"}, slowly))(s.t).ID))
	s.taskMessages = get(s.api.Queue(ctx, s.n("tasks")))(s.t).MessageCount
	slowly.Dead = true
	s.task = get(s.api.ReturnAll(ctx, s.n("tasks"), client.Filter{State: client.Ready, Text: "many"}, slowly))(s.t)
	get(s.api.UpdateTask(ctx, s.task.ID, client.TaskUpdate{Paused: new(true)}))(s.t)
}

func (s *stock) storeSQS() {
	s.sqs("CreateQueue", map[string]any{"QueueName": s.sqsQueue(), "tags": map[string]string{"from": "sqs"},
		"Attributes": map[string]string{"FifoQueue": "true", "VisibilityTimeout": "3600", "Policy": `{"Version":"2012-10-17"}`}})
	for _, body := range []string{"leased", "ready"} {
		s.sqs("SendMessage", map[string]any{"MessageBody": body, "MessageGroupId": "a", "MessageDeduplicationId": body,
			"MessageSystemAttributes": map[string]any{"AWSTraceHeader": map[string]string{"DataType": "String", "StringValue": "Root=1-2-3"}}})
	}
	s.sqsReceipt = s.sqs("ReceiveMessage", map[string]any{"ReceiveRequestAttemptId": "attempt"})[0].ReceiptHandle
}

// sqsQueue is the name of a FIFO queue of SQS, which has no other dot than that of its ending.
func (s *stock) sqsQueue() string { return s.n("sqs.fifo") }

type sqsMessage struct {
	Body, ReceiptHandle string
	Attributes          map[string]string
}

// sqs sends a request with the signature of the stock's API key, and returns the messages in the response.
func (s *stock) sqs(action string, in map[string]any) []sqsMessage {
	s.t.Helper()
	node := s.c.Nodes[0].URL()
	if action != "CreateQueue" {
		in["QueueUrl"] = node + "/000000000000/" + s.sqsQueue()
	}
	body := get(json.Marshal(in))(s.t)
	text := s.c.retry("SQS "+action, func() *http.Request {
		r := get(http.NewRequestWithContext(s.t.Context(), http.MethodPost, node+"/", bytes.NewReader(body)))(s.t)
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
		r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
		key := aws.Credentials{AccessKeyID: s.key.AccessKeyID, SecretAccessKey: s.key.SecretAccessKey}
		must(s.t, v4.NewSigner().SignHTTP(s.t.Context(), key, r, fmt.Sprintf("%x", sha256.Sum256(body)), "sqs", "us-east-1", s.c.now()))
		return r
	})
	var out struct{ Messages []sqsMessage }
	if text != "" {
		must(s.t, json.Unmarshal([]byte(text), &out))
	}
	if action == "ReceiveMessage" && len(out.Messages) == 0 {
		s.t.Fatal("SQS ReceiveMessage returned no message")
	}
	return out.Messages
}

func (s *stock) create(queue string, settings client.QueueSettings) {
	s.t.Helper()
	get(s.api.CreateQueue(s.t.Context(), s.n(queue), settings))(s.t)
}

func (s *stock) send(queue string, m client.Message) client.Sent {
	s.t.Helper()
	return get(s.api.Send(s.t.Context(), s.n(queue), m))(s.t)
}

// receive receives messages one by one, which must have the given bodies.
func (s *stock) receive(queue string, bodies ...string) (all []client.Delivery) {
	s.t.Helper()
	for _, body := range bodies {
		got := get(s.api.Receive(s.t.Context(), s.n(queue), client.ReceiveOptions{Worker: "worker-1", SystemAttributes: true}))(s.t)
		if len(got) != 1 || got[0].Body != body {
			s.t.Fatalf("received %.200v from %s, want %q", got, s.n(queue), body)
		}
		all = append(all, got[0])
	}
	return all
}

// receiveSoon waits for a message that the cluster releases in a later log entry.
func (s *stock) receiveSoon(queue, body string) {
	s.t.Helper()
	must(s.t, nodes.Until(s.t.Context(), nodes.Timeout, s.n(queue)+" delivers "+body, func() error {
		got := get(s.api.Receive(s.t.Context(), s.n(queue), client.ReceiveOptions{}))(s.t)
		if len(got) == 0 {
			return errors.New("it delivers nothing")
		}
		equal(s.t, "message of "+s.n(queue), got[0].Body, body)
		return nil
	}))
}

func (s *stock) waitReady(queue string, want int64) {
	s.t.Helper()
	must(s.t, nodes.Until(s.t.Context(), nodes.Timeout, s.n(queue)+" has its ready messages", func() error {
		if ready := s.details(queue).Ready; ready != want {
			return fmt.Errorf("%d are ready, want %d", ready, want)
		}
		return nil
	}))
}

// resume ends the pauses that jobs have asked for.
func (s *stock) resume(queue string) {
	s.t.Helper()
	outputOf(s.t, s.c.withKey(command(s.t, s.c.Binary, "queue", "resume", s.n(queue)), s.key))
}

// get takes the results of a call, and returns its value or ends the test.
func get[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		must(t, err)
		return value
	}
}

// collect returns the values of a list, or ends the test.
func collect[T any](t *testing.T, list iter.Seq2[T, error]) (all []T) {
	t.Helper()
	for value, err := range list {
		must(t, err)
		all = append(all, value)
	}
	return all
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// codeOf returns the error code of a call, or the text of another error.
func codeOf(err error) string {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Code
	}
	return fmt.Sprint(err)
}
