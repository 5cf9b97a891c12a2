//go:build system

package compatibility

import (
	"fmt"
	"net/http"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// use continues where the clients of a stock have stopped. It checks what no list shows, such as hashes, indexes and counters.
// It changes the data, so a stock can be used once.
func (s *stock) use() {
	s.useLogins()
	s.useReceipts()
	if s.level2 != nil {
		s.level2.useSession()
	}
	if s.level7 != nil {
		s.level7.useReceipts()
	}
	s.useRestored()
}

// useRestored checks what also survives a restore, which starts a cluster with new keys.
func (s *stock) useRestored() {
	if s.level4 != nil {
		s.level4.makeRoomForNotice()
	}
	s.useCredentials()
	s.useKeys()
	s.useOrder()
	s.useJobs()
	if s.level2 != nil {
		s.level2.useData()
	}
	if s.level3 != nil {
		s.level3.useData()
	}
	if s.level4 != nil {
		s.level4.useData()
	}
	if s.level5 != nil {
		s.level5.useData()
	}
	if s.level6 != nil {
		s.level6.useData()
	}
	if s.level7 != nil {
		s.level7.useData()
	}
}

func (s *stock) useLogins() {
	ctx := s.t.Context()
	equal(s.t, "user of an access token", get(admin.New(s.c.connect(client.Config{Token: s.login.Access})).Caller(ctx))(s.t).Username, s.n("ada"))
	s.c.request(http.MethodPost, "/v1/auth/refresh", fmt.Sprintf(`{"refresh_token": %q}`, s.login.Refresh))
	_, err := admin.New(s.c.connect(client.Config{Token: s.endedLogin.Access})).Caller(ctx)
	equal(s.t, "token after its logout", codeOf(err), client.CodeUnauthenticated)
}

func (s *stock) useReceipts() {
	ctx := s.t.Context()
	equal(s.t, "older receipt handle", codeOf(s.api.Delete(ctx, s.n("jobs"), s.superseded.ReceiptHandle)), client.CodeReceiptSuperseded)
	must(s.t, s.api.Delete(ctx, s.n("jobs"), s.leased.ReceiptHandle))
	equal(s.t, "messages after a leased one of their FIFO group", len(get(s.api.Receive(ctx, s.n("fifo"), client.ReceiveOptions{}))(s.t)), 0)
	must(s.t, s.api.Delete(ctx, s.n("fifo"), s.head.ReceiptHandle))
	s.receive("fifo", "second")

	equal(s.t, "repeated receive of SQS", s.sqs("ReceiveMessage", map[string]any{"ReceiveRequestAttemptId": "attempt"})[0].Body, "leased")
	s.sqs("DeleteMessage", map[string]any{"ReceiptHandle": s.sqsReceipt})
	next := s.sqs("ReceiveMessage", map[string]any{"ReceiveRequestAttemptId": "next", "MessageSystemAttributeNames": []string{"All"}})[0]
	equal(s.t, "next message of SQS", []string{next.Body, next.Attributes["AWSTraceHeader"]}, []string{"ready", "Root=1-2-3"})
}

func (s *stock) useCredentials() {
	ctx := s.t.Context()
	ada := s.c.connect(client.Config{Username: s.n("ada"), Password: userPassword})
	get(ada.CreateQueue(ctx, s.n("her-queue"), client.QueueSettings{}))(s.t)
	equal(s.t, "request without its right", codeOf(ada.DeleteQueue(ctx, s.n("jobs"))), client.CodeForbidden)
	must(s.t, s.producer().DeleteQueue(ctx, s.n("her-queue")))
	s.sqs("GetQueueAttributes", map[string]any{"AttributeNames": []string{"All"}})
	_, err := s.c.connect(client.Config{APIKey: s.deletedKey.Key}).Queues(ctx)
	equal(s.t, "deleted API key", codeOf(err), client.CodeUnauthenticated)
}

func (s *stock) useKeys() {
	ctx := s.t.Context()
	equal(s.t, "send with the same idempotency key", get(s.producer().Send(ctx, s.n("jobs"), richMessage, client.IdempotencyKey("once")))(s.t), s.idempotent)
	_, err := s.producer().Send(ctx, s.n("jobs"), client.Message{Body: "another"}, client.IdempotencyKey("once"))
	equal(s.t, "another send with this key", codeOf(err), client.CodeKeyReused)
	equal(s.t, "deduplication key of a deleted message", s.send("jobs", client.Message{Body: "again", Key: "done"}),
		client.Sent{MessageID: s.done.MessageID, Duplicate: true})
	equal(s.t, "unique job", s.send("unique", client.Message{Body: "again", Key: "name"}), client.Sent{MessageID: s.unique.MessageID, Duplicate: true})
	equal(s.t, "same content is a duplicate", s.send("fifo", client.Message{Body: "third", Group: "a"}).Duplicate, true)
	if next := s.send("unique", client.Message{Body: "new", Key: "other"}); next.Duplicate || next.MessageID <= s.last.MessageID {
		s.t.Errorf("the send after the cancelled message %s returned %+v", s.last.MessageID, next)
	}
}

func (s *stock) useOrder() {
	s.receive("order", "high", "b1", "a2", "low") // group a already has a lease
	rich := s.receive("jobs", richMessage.Body)[0]
	equal(s.t, "attributes", rich.Attributes, richMessage.Attributes)
	letter := s.receive("letters", "letter", "follow-up")[0]
	get(s.api.Return(s.t.Context(), s.n("letters"), client.ByID(letter.MessageID), client.ReturnOptions{}))(s.t)
	s.receive("mortal", "letter")
}

func (s *stock) useJobs() {
	ctx := s.t.Context()
	get(s.api.RunSchedule(ctx, s.n("leap-day")))(s.t)
	equal(s.t, "attributes of a schedule", s.receive("purged", richMessage.Body)[0].Attributes, richMessage.Attributes)
	get(s.api.UpdateTask(ctx, s.task.ID, client.TaskUpdate{Paused: new(false), PerSecond: new(0)}))(s.t)
	must(s.t, nodes.Until(ctx, nodes.Timeout, "the task ends", func() error {
		for task, err := range s.api.Tasks(ctx, s.n("tasks")) {
			if err != nil || task.ID == s.task.ID && task.Status != client.TaskDone {
				return fmt.Errorf("%+v: %v", task, err)
			}
		}
		return nil
	}))
	q := get(s.api.Queue(ctx, s.n("tasks")))(s.t)
	equal(s.t, "ready and dead messages after the task", []int64{q.Ready, q.Dead}, []int64{0, s.taskMessages})
}
