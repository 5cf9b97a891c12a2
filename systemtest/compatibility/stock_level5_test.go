//go:build system

package compatibility

import (
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

// level5Stock is the part of a stock that needs level 5.
type level5Stock struct{ *sagaStock }

const rollbackQueue = "checkouts"

func newLevel5Stock(base *stock) *level5Stock {
	s := &level5Stock{&sagaStock{base, rollbackQueue}}
	s.storeRollbacks()
	s.storePauses()
	s.storeBorrowedBytes()
	return s
}

// useData checks what also survives a restore.
func (s *level5Stock) useData() {
	s.useRollbacks()
	s.usePauses()
	s.useBorrowedBytes()
}

// storeRollbacks leaves an order in each state of a rollback, and a dead one with its compensation.
func (s *level5Stock) storeRollbacks() {
	s.create("refunds", client.QueueSettings{VisibilityTimeout: hour})
	s.create(s.queue, client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour})
	s.awaitDecision(s.charge("held"))
	s.act("ReturnMessage", s.charge("dead"), fields{"Dead": true, "Error": "a bug"})
	s.beginCommit(s.charge("committing"))

	job := s.charge("committed")
	s.beginCommit(job)
	s.renew(job, "Step", fields{"Name": "ship", "Value": "shipped"})

	s.awaitDecision(s.charge("rolled_back"))
	s.stop("rolled_back")
}

func (s *level5Stock) useRollbacks() {
	stateOf := func(key string) string {
		if rollback := s.peek(s.queue, client.ByKey(key).OrEnded()).Rollback; rollback != nil {
			return rollback.State
		}
		return "none"
	}
	for _, key := range []string{"held", "committing", "committed", "rolled_back"} {
		equal(s.t, "state of the rollback", stateOf(key), key)
	}
	s.receive("refunds", "refund rolled_back")
	for _, key := range []string{"held", "dead"} {
		s.stop(key)
		equal(s.t, "group of a compensation", s.receive("refunds", "refund "+key)[0].Group(), "ada")
		equal(s.t, "state of "+key+" after its stop", stateOf(key), "rolled_back")
	}

	// The worker of the commit is lost, and a stop comes too late.
	s.stop("committing")
	s.returnJob(s.queue, client.ByKey("committing"), client.ReturnOptions{})
	job := s.lease("committing", "compensation charge: refund committing", firstRecord, "commit ship:")
	s.beginCommit(job)
	s.renew(job, "Step", fields{"Name": "ship", "Value": "shipped"})
	s.act("DeleteMessage", job, fields{})
	equal(s.t, "state after the commit", stateOf("committing"), "committed")
	s.receiveNothing("refunds", "the other orders are shipped")
}

// charge sends an order, receives it, and saves a step with a compensation.
func (s *level5Stock) charge(key string) sagaJob {
	s.t.Helper()
	s.send(s.queue, client.Message{Body: key, Key: key, IfExists: client.IfExistsOnce})
	job := s.lease(key)
	refund := fields{"Queue": s.n("refunds"), "MessageBody": "refund " + key, "MessageGroupId": "ada"}
	s.renew(job, "Try", fields{"Name": "charge", "OnRollback": refund})
	s.renew(job, "Step", fields{"Name": "charge", "Value": "paid"})
	return job
}

func (s *level5Stock) beginCommit(job sagaJob) {
	s.t.Helper()
	s.renew(job, "Try", fields{"Name": "ship", "Commit": true})
}

// renew extends a lease with one more field in the request.
func (s *sagaStock) renew(job sagaJob, field string, value fields) {
	s.t.Helper()
	s.act("ChangeMessageVisibility", job, fields{"VisibilityTimeout": hour, field: value})
}

// storePauses leaves a queue and a group that a job has paused.
func (s *level5Stock) storePauses() {
	for _, scope := range []string{"queue", "group"} {
		paused := &sagaStock{s.stock, "paused-" + scope}
		s.create(paused.queue, client.QueueSettings{VisibilityTimeout: hour})
		s.send(paused.queue, client.Message{Body: "a1", Group: "a"})
		paused.renew(paused.lease("a1"), "Pause", fields{"Scope": scope, "Seconds": hour})
		s.send(paused.queue, client.Message{Body: "a2", Group: "a"})
	}
}

func (s *level5Stock) usePauses() {
	s.send("paused-group", client.Message{Body: "b1", Group: "b"})
	s.receive("paused-group", "b1")
	for _, queue := range []string{"paused-queue", "paused-group"} {
		s.receiveNothing(queue, "a job has asked for a pause")
		s.resume(queue)
		s.receive(queue, "a2")
	}
}

// storeBorrowedBytes leaves a quota at three times its limit, and a job that needed the share of
// its queue. fsm/testdata/quota_share.txt has the same numbers.
func (s *level5Stock) storeBorrowedBytes() {
	for _, queue := range []string{"ads.parse", "ads.store", "ads.index"} {
		s.create(queue, client.QueueSettings{VisibilityTimeout: hour})
	}
	for range 8 {
		s.send("ads.parse", client.Message{Body: "a"})
	}
	s.send("ads.index", client.Message{Body: "x"})
	s.setQuota("ads.", admin.QuotaUpdate{MaxBytes: new(int64(300))})
	must(s.t, s.handOn("ads.parse", "a", "ads.store", "borrowed"))
}

func (s *level5Stock) useBorrowedBytes() {
	must(s.t, s.handOn("ads.parse", "a", "ads.index", "y"))
	err := s.handOn("ads.store", "borrowed", "ads.index", "y")
	equal(s.t, "handing on borrowed bytes without a share", codeOf(err), client.CodeQueueFull)
	// The queue would show for two minutes that it is blocked, which a restart forgets.
	get(s.api.PurgeQueue(s.t.Context(), s.n("ads.store")))(s.t)
}

// handOn finishes the next job of a queue with a follow-up job.
func (s *stock) handOn(from, body, to, nextBody string) error {
	s.t.Helper()
	next := client.FollowUp{Queue: s.n(to), Message: client.Message{Body: nextBody}}
	return s.api.Delete(s.t.Context(), s.n(from), s.receive(from, body)[0].ReceiptHandle, next)
}
