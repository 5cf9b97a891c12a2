//go:build system

package libraries

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// allAttempts is longer than the 20 attempts that App gives a job.
const allAttempts = 12 * time.Hour

// outageOfTheBank loses the responses of charges, first briefly and then for all attempts.
func outageOfTheBank(s *scene) {
	s.open("shop")
	s.api.set(always(down, "charge", "mail"))
	s.place("brief")
	s.approve("brief")
	s.send(receiptQueue, "receipt")
	s.advance(time.Minute)
	s.want(account{}, "brief")
	s.api.set(nil)
	s.advance(2 * time.Minute)
	s.want(shippedOrder, "brief")
	s.wantDelivered("receipt")

	s.api.set(always(mute, "charge"))
	s.place("long")
	s.advance(allAttempts)
	s.want(paidOrder, "long")
	s.api.set(nil)
	s.place("long") // the customer has heard nothing, and orders again
	s.retryDead()
	s.approve("long")
	s.advance(0)
	s.want(shippedOrder, "long")
	s.wantNoJobs()
}

// outageUnderCron ends while the failed job of a schedule has over 15 minutes of backoff left.
func outageUnderCron(s *scene) {
	s.api.set(always(down, "mail"))
	s.open("news")
	advancePastNextRun := func() {
		schedule, err := s.admin.Schedule(s.t.Context(), digestQueue)
		must(s.t, err)
		s.advance(max(0, schedule.Next.Sub(s.advance(0))) + time.Second)
	}
	advancePastNextRun()
	s.advance(46 * time.Minute)
	if failed := len(s.api.callsOf("mail")); failed < 10 {
		s.t.Fatalf("only %d runs have met the outage", failed)
	}

	s.api.set(nil)
	advancePastNextRun()
	before := s.api.deliveries("digest")
	if before == 0 {
		s.t.Fatal("no digest is sent at the first planned time after the outage")
	}
	s.advance(15 * time.Minute)
	if sent := s.api.deliveries("digest") - before; sent != 3 {
		s.t.Errorf("the next three planned times have sent %d digests", sent)
	}
}

// outageUnderBatches lasts until the first retries of a backlog have shrunk to batches of one job.
func outageUnderBatches(s *scene) {
	const fullSize, goal = 100, 50
	texts := numbered("t", 1000)
	s.open("search")
	s.api.set(always(down, "embed"))
	s.send(embedQueue, texts...)
	s.awaitBegins("embed", texts, 1)
	s.await("a fourth attempt has a batch to itself", func() bool {
		return slices.Max(slices.Collect(maps.Values(s.api.begins("embed")))) >= 4
	})

	// The test clock would release the retries one by one, but only a backlog can fill batches.
	s.pause(embedQueue, true)
	s.advance(time.Hour)
	s.api.set(nil)
	failed := len(s.api.callsOf("embed"))
	s.pause(embedQueue, false)
	s.advance(0)
	calls := s.api.callsOf("embed")[failed:]
	firstFull := slices.IndexFunc(calls, func(c apiCall) bool { return strings.Count(c.order, ",")+1 == fullSize })
	s.t.Logf("the backlog took %d calls, and the first full batch came after %d", len(calls), firstFull)
	if firstFull < 0 || firstFull >= goal {
		s.t.Errorf("no batch is full within %d calls", goal)
	}
	s.wantDelivered(texts...)
	s.wantNoJobs()

	poisonInGrownBatches(s)
}

// poisonInGrownBatches checks that a text which fails each batch still ends up in one of its own.
func poisonInGrownBatches(s *scene) {
	texts := numbered("u", 99)
	s.api.set(func(_ context.Context, c apiCall) reaction {
		if strings.Contains(c.order, "poison") {
			return down
		}
		return works
	})
	s.send(embedQueue, append(texts, "poison")...)
	s.advance(2 * time.Minute)
	s.wantDelivered(texts...)
	if left := s.messages(s.t, embedQueue, client.Filter{}); len(left) != 1 {
		s.t.Errorf("%d jobs are left beside 99 healthy ones, want the poison job", len(left))
	}
}
