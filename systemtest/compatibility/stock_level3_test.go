//go:build system

package compatibility

import (
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// level3Stock is the part of a stock that needs level 3.
type level3Stock struct {
	*stock
	workflows *workflowStock
	// ids has the message IDs by body.
	ids map[string]string
}

func newLevel3Stock(base *stock) *level3Stock {
	s := &level3Stock{stock: base, workflows: newWorkflowStock(base), ids: map[string]string{}}
	s.storeTopics()
	s.storeReplacedJobs()
	s.storeRates()
	s.storeDeadLetter()
	return s
}

// useData checks what also survives a restore.
func (s *level3Stock) useData() {
	s.workflows.finishAll()
	s.useTopics()
	s.useReplacedJobs()
	s.useRates()
	s.useDeadLetter()
}

func (s *stock) peek(queue string, job client.Ref) client.Peeked {
	s.t.Helper()
	return get(s.api.PeekOne(s.t.Context(), s.n(queue), job))(s.t)
}

func (s *stock) returnJob(queue string, job client.Ref, o client.ReturnOptions) {
	s.t.Helper()
	get(s.api.Return(s.t.Context(), s.n(queue), job, o))(s.t)
}

func (s *stock) receiveNothing(queue, why string) {
	s.t.Helper()
	if got := get(s.api.Receive(s.t.Context(), s.n(queue), client.ReceiveOptions{}))(s.t); len(got) > 0 {
		s.t.Errorf("received %q from %s, although %s", got[0].Body, s.n(queue), why)
	}
}

// storeTopics leaves a topic with a full, blocking subscriber and with a temporary one.
func (s *level3Stock) storeTopics() {
	topics := []string{s.n("news")}
	s.create("news", client.QueueSettings{Topic: true, DeduplicationWindow: hour})
	s.create("archive", client.QueueSettings{Topics: topics, MaxLength: 1, VisibilityTimeout: hour})
	s.create("ticker", client.QueueSettings{
		Topics: topics, DeleteWhenIdle: hour, VisibilityTimeout: hour,
	})
	s.send("news", client.Message{Body: "old news", Key: "issue-1"})
}

func (s *level3Stock) useTopics() {
	_, err := s.api.Send(s.t.Context(), s.n("news"), client.Message{Body: "blocked"})
	equal(s.t, "send to a topic with a full subscriber", codeOf(err), client.CodeQueueFull)
	stored := s.receive("archive", "old news")[0]
	equal(s.t, "topic of a copy", stored.Topic, s.n("news"))
	must(s.t, s.api.Delete(s.t.Context(), s.n("archive"), stored.ReceiptHandle))

	repeated := s.send("news", client.Message{Body: "again", Key: "issue-1"})
	equal(s.t, "repeated send to a topic is a duplicate", repeated.Duplicate, true)
	s.send("news", client.Message{Body: "new news"})
	s.receive("archive", "new news")
	s.receive("ticker", "old news", "new news")
}

func (s *level3Stock) replace(key, body string, delay time.Duration) {
	s.t.Helper()
	m := client.Message{Body: body, Key: key, Delay: delay, IfExists: client.IfExistsReplace}
	s.ids[body] = s.send("replaced", m).MessageID
}

// storeReplacedJobs leaves a job that has replaced a delayed job, and one that waits for the lease
// of the job that it replaces.
func (s *level3Stock) storeReplacedJobs() {
	s.create("replaced", client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour})
	s.replace("draft", "draft 1", time.Hour)
	s.replace("draft", "draft 2", time.Hour)
	s.replace("index", "running", 0)
	s.receive("replaced", "running")
	s.replace("index", "successor", 0)
}

func (s *level3Stock) useReplacedJobs() {
	s.receiveNothing("replaced", "the replaced job is still leased")
	s.returnJob("replaced", client.ByID(s.ids["running"]), client.ReturnOptions{})
	s.receive("replaced", "successor")

	s.replace("draft", "draft 3", 0)
	s.receive("replaced", "draft 3")
	successors := map[string]string{"draft 1": "draft 2", "draft 2": "draft 3", "running": "successor"}
	for older, newer := range successors {
		job := s.peek("replaced", client.ByID(s.ids[older]))
		equal(s.t, "state of "+older, job.State, client.Cancelled)
		equal(s.t, "successor of "+older, job.ReplacedBy, s.ids[newer])
	}
}

// storeRates uses two of the three deliveries of a queue, which are all that group a can get.
func (s *level3Stock) storeRates() {
	s.create("rated", client.QueueSettings{
		VisibilityTimeout: hour, RatePeriod: 24 * hour, MaxPerPeriod: 3, MaxPerPeriodPerGroup: 2,
	})
	for _, body := range []string{"a1", "a2", "a3"} {
		s.send("rated", client.Message{Body: body, Group: "a"})
	}
	s.receive("rated", "a1", "a2")
}

func (s *level3Stock) useRates() {
	s.receiveNothing("rated", "the group has reached its rate")
	s.send("rated", client.Message{Body: "b1", Group: "b"})
	s.send("rated", client.Message{Body: "b2", Group: "b"})
	s.receive("rated", "b1")
	s.receiveNothing("rated", "the queue has reached its rate")
}

// storeDeadLetter leaves a job with a key in a dead-letter queue that counts attempts anew.
func (s *level3Stock) storeDeadLetter() {
	s.create("second-chance", client.QueueSettings{VisibilityTimeout: hour, FreshAttempts: true})
	s.create("first-chance", client.QueueSettings{
		VisibilityTimeout: hour, MaxAttempts: 1, DeadLetterQueue: s.n("second-chance"),
	})
	s.send("first-chance", client.Message{Body: "unlucky", Key: "unlucky"})
	receipt := client.ByReceipt(s.receive("first-chance", "unlucky")[0].ReceiptHandle)
	s.returnJob("first-chance", receipt, client.ReturnOptions{Error: "timeout"})
}

func (s *level3Stock) useDeadLetter() {
	s.receive("second-chance", "unlucky")
	job := s.peek("second-chance", client.ByKey("unlucky"))
	equal(s.t, "attempts in a queue with fresh attempts", job.Attempts, 1)
	equal(s.t, "queue in which the job died", job.DeadLetterQueueSource, s.n("first-chance"))
}
