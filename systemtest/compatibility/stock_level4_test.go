//go:build system

package compatibility

import (
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// level4Stock is the part of a stock that needs level 4.
type level4Stock struct {
	*stock
	sagas *sagaStock
	// ids has the message IDs by body.
	ids map[string]string
}

func newLevel4Stock(base *stock) *level4Stock {
	s := &level4Stock{stock: base, ids: map[string]string{}}
	s.storeKeptJobs()
	s.storeNotices()
	s.storeQuotas()
	s.sagas = newSagaStock(base)
	s.waitForExpiredKey()
	return s
}

// useData checks what also survives a restore. makeRoomForNotice must have run.
func (s *level4Stock) useData() {
	s.sagas.finishAll()
	s.useKeptJobs()
	s.useQuotas()
	s.useNotices()
}

func (s *stock) details(queue string) client.QueueDetails {
	s.t.Helper()
	return get(s.api.Queue(s.t.Context(), s.n(queue)))(s.t)
}

// keptJobs have their keys as bodies. The deduplication window of "short-keys" is one second.
var keptJobs = []struct {
	queue, key  string
	ifExists    client.IfExists
	isDuplicate bool // of a later send with the same key and option
}{
	{"short-keys", "once", client.IfExistsOnce, true},
	{"short-keys", "expired", "", false},
	{"long-keys", "live", "", true},
}

func (s *level4Stock) storeKeptJobs() {
	for queue, window := range map[string]int64{"short-keys": 1, "long-keys": hour} {
		s.create(queue, client.QueueSettings{
			VisibilityTimeout: hour, KeepFinished: hour, DeduplicationWindow: window,
		})
	}
	for _, job := range keptJobs {
		m := client.Message{Body: job.key, Key: job.key, IfExists: job.ifExists}
		s.ids[job.key] = s.send(job.queue, m).MessageID
		receipt := s.receive(job.queue, job.key)[0].ReceiptHandle
		must(s.t, s.api.DeleteWithResult(s.t.Context(), s.n(job.queue), receipt, "result "+job.key))
	}
}

func (s *level4Stock) waitForExpiredKey() {
	must(s.t, nodes.Until(s.t.Context(), nodes.Timeout, "the key expires", func() error {
		_, err := s.api.PeekOne(s.t.Context(), s.n("short-keys"), client.ByKey("expired"))
		if codeOf(err) != client.CodeMessageNotFound {
			return fmt.Errorf("a peek by the key has the error %v", err)
		}
		return nil
	}))
}

func (s *level4Stock) useKeptJobs() {
	equal(s.t, "job of a live key", s.peek("long-keys", client.ByKey("live")).MessageID, s.ids["live"])
	for _, job := range keptJobs {
		kept := s.peek(job.queue, client.ByKey(job.key).OrEnded())
		equal(s.t, "result under the key "+job.key, kept.Result, "result "+job.key)
		again := s.send(job.queue, client.Message{Body: "again", Key: job.key, IfExists: job.ifExists})
		equal(s.t, "duplicate under the key "+job.key, again.Duplicate, job.isDuplicate)
		equal(s.t, "same ID under the key "+job.key, again.MessageID == s.ids[job.key], job.isDuplicate)
	}
}

// storeNotices leaves three dead jobs. Two notices fill their queue, so the third is pending.
func (s *level4Stock) storeNotices() {
	s.create("notices", client.QueueSettings{VisibilityTimeout: hour, MaxLength: 2})
	s.create("wages", client.QueueSettings{VisibilityTimeout: hour, OnDead: s.n("notices")})
	for _, month := range []string{"May", "June", "July"} {
		s.failWages(month)
	}
	must(s.t, nodes.Until(s.t.Context(), nodes.Timeout, "one notice is pending", func() error {
		if pending := s.details("wages").PendingNotices; pending != 1 {
			return fmt.Errorf("%d are pending", pending)
		}
		return nil
	}))
}

func (s *level4Stock) failWages(month string) {
	s.ids[month] = s.send("wages", client.Message{Body: month}).MessageID
	receipt := client.ByReceipt(s.receive("wages", month)[0].ReceiptHandle)
	s.returnJob("wages", receipt, client.ReturnOptions{Dead: true, Error: "no money in " + month})
}

// makeRoomForNotice comes early, because the cluster retries a notice only every five seconds.
func (s *level4Stock) makeRoomForNotice() {
	update := client.QueueUpdate{MaxLength: new(int64(10))}
	get(s.api.UpdateQueue(s.t.Context(), s.n("notices"), update))(s.t)
}

func (s *level4Stock) useNotices() {
	receive := func(months ...string) {
		must(s.t, nodes.Until(s.t.Context(), nodes.Timeout, "all notices arrive", func() error {
			if ready := s.details("notices").Ready; ready != int64(len(months)) {
				return fmt.Errorf("%d are ready, want those for %s", ready, months)
			}
			return nil
		}))
		for _, notice := range s.receive("notices", months...) {
			equal(s.t, "attributes of a notice", notice.Attributes, map[string]client.Attribute{
				"fastqueue.dead.id":    client.StringAttribute(s.ids[notice.Body]),
				"fastqueue.dead.queue": client.StringAttribute(s.n("wages")),
				"fastqueue.dead.error": client.StringAttribute("no money in " + notice.Body),
			})
		}
	}
	receive("May", "June", "July")
	s.failWages("August")
	receive("August")
}

const stalledQueue = "team.stalled"

var largeStep = strings.Repeat("x", 1000)

func (s *stock) setQuota(prefix string, u admin.QuotaUpdate) admin.Quota {
	s.t.Helper()
	return get(admin.New(s.api).SetQuota(s.t.Context(), s.n(prefix), u))(s.t)
}

// storeQuotas leaves a quota that is marked as full, and one whose queue is stalled: a job has
// grown far beyond the quota and now sleeps, and another job has not begun.
func (s *level4Stock) storeQuotas() {
	s.create("closed.jobs", client.QueueSettings{})
	s.setQuota("closed.", admin.QuotaUpdate{Full: new(true), MaxObjects: new(int64(1))})

	s.create(stalledQueue, client.QueueSettings{VisibilityTimeout: hour})
	for _, body := range []string{"grown", "behind"} {
		s.ids[body] = s.send(stalledQueue, client.Message{Body: body}).MessageID
	}
	s.setQuota("team.", admin.QuotaUpdate{MaxBytes: new(int64(10))})
	receipt := s.receive(stalledQueue, "grown")[0].ReceiptHandle
	for _, name := range []string{"first", "second"} {
		step := client.StepOutcome{Name: name, Value: largeStep}
		must(s.t, s.api.SaveStep(s.t.Context(), s.n(stalledQueue), receipt, time.Hour, step))
	}
	s.returnJob(stalledQueue, client.ByReceipt(receipt), client.ReturnOptions{
		Wait: &client.JobWait{Kind: client.KindSleep, Name: "nap"}, Delay: new(time.Hour),
	})
	equal(s.t, "the queue is stalled", s.details(stalledQueue).Stalled, true)
}

func (s *level4Stock) useQuotas() {
	t, ctx := s.t, s.t.Context()
	for _, queue := range []string{"closed.jobs", stalledQueue} {
		_, err := s.api.Send(ctx, s.n(queue), client.Message{Body: "too much"})
		equal(t, "send to "+queue, codeOf(err), client.CodeQueueFull)
	}
	_, err := s.api.CreateQueue(ctx, s.n("closed.more"), client.QueueSettings{})
	equal(t, "queue beyond max_objects", codeOf(err), client.CodeLimitReached)

	finishBehind := func() {
		must(t, s.api.Delete(ctx, s.n(stalledQueue), s.receive(stalledQueue, "behind")[0].ReceiptHandle))
	}
	if s.c.hasLevel5Data() {
		s.receiveNothing(stalledQueue, "the queue first takes the grown job to its end")
	} else {
		finishBehind()
	}
	s.returnJob(stalledQueue, client.ByID(s.ids["grown"]), client.ReturnOptions{})
	grown := s.receive(stalledQueue, "grown")[0]
	equal(t, "step records in a stalled queue", describeSteps(grown.Steps),
		[]string{"step first: " + largeStep, "step second: " + largeStep, "sleep nap:"})
	must(t, s.api.Delete(ctx, s.n(stalledQueue), grown.ReceiptHandle))
	if s.c.hasLevel5Data() {
		finishBehind()
	}
	raised := admin.QuotaUpdate{MaxBytes: new(int64(1 << 20))}
	equal(t, "bytes of a quota without jobs", s.setQuota("team.", raised).Bytes, 0)
}
