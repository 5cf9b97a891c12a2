package worker

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// sharedWorkers returns workers that share some slots, and whose queues have had jobs.
// The caller holds their mutex, except in sleep.
func sharedWorkers(t *testing.T, count, slots int, inOrder bool) (p *pool, sleep func(time.Duration)) {
	workers, mu := make([]*Worker, count), new(sync.Mutex)
	for i := range workers {
		workers[i] = New(t.Context(), nil, Options{Concurrency: slots})
		workers[i].mu, workers[i].received = mu, 1
	}
	shareSlots(workers, slots, inOrder)
	p = workers[0].pool
	mu.Lock()
	t.Cleanup(func() {
		p.timer.Stop()
		mu.Unlock()
	})
	return p, func(d time.Duration) {
		for _, w := range workers {
			p.asked(w)
		}
		mu.Unlock()
		time.Sleep(d)
		synctest.Wait()
		mu.Lock()
	}
}

func offered(p *pool) (slots int) {
	for _, w := range p.order {
		slots += w.offer.slots
	}
	return slots
}

func TestMissesAskMoreQueuesAtOnce(t *testing.T) {
	for inOrder, lastAsked := range map[bool][]int{false: {0, 1, 5, 41, 199}, true: {0, 1, 2, 3, 4, 14, 199}} {
		synctest.Test(t, func(t *testing.T) {
			p, sleep := sharedWorkers(t, 200, 1, inOrder)
			for _, next := range lastAsked {
				if p.order[next].offer.slots != 1 || next < 199 && p.order[next+1].offer.slots != 0 {
					t.Fatalf("in order: %t: queue %d is not the last one with an offer", inOrder, next)
				}
				sleep(firstPatience)
			}
		})
	}
}

func TestPartialDeliveryEndsOnlyATurn(t *testing.T) {
	for inOrder, want := range map[bool]int{false: 3, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			p, _ := sharedWorkers(t, 2, 4, inOrder)
			first := p.order[0]
			first.waiting = []*Job{{}}
			p.delivered(first, 1)
			if got := p.order[1].offer.slots; got != want {
				t.Errorf("in order: %t: the second queue has an offer of %d, want %d", inOrder, got, want)
			}
		})
	}
}

// A FIFO queue with one group never fills an offer, because its next job comes only after the previous one.
func TestQueueWithPartialDeliveriesSharesOffersWhileItsJobsBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := sharedWorkers(t, 3, 4, false)
		fifo, next := p.order[0], p.order[1]
		p.delivered(fifo, 1)
		p.served(fifo)
		p.plan()
		if fifo.offer.slots != 4 || next.offer.slots != 4 {
			t.Errorf("the FIFO queue has an offer of %d, and the next one of %d, want 4 for both", fifo.offer.slots, next.offer.slots)
		}
		p.timer.Stop()
		time.Sleep(aheadTime)
		p.plan()
		if fifo.offer.slots != 0 {
			t.Errorf("a queue whose jobs have stopped coming has an offer of %d, want 0", fifo.offer.slots)
		}
	})
}

// With larger steps, each turn would fill all slots, and a queue that limits its leases would get few of them.
func TestEachPrefetchedJobThatBeginsMakesRoomForOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := sharedWorkers(t, 20, 4, false)
		p.ended(aheadTime / 2)
		p.order[0].waiting = make([]*Job, 7)
		p.plan()
		if got := offered(p); got != 1 {
			t.Errorf("the offers are for %d jobs, want 1", got)
		}
	})
}

func TestTurnsFetchWhatCanBeginSoon(t *testing.T) {
	for inOrder, want := range map[bool]int{false: 40, true: 2} {
		synctest.Test(t, func(t *testing.T) {
			p, sleep := sharedWorkers(t, 200, 2, inOrder)
			p.ended(aheadTime / 20)
			p.plan()
			if got := offered(p); got != want {
				t.Errorf("in order: %t: the offers are for %d jobs, want %d", inOrder, got, want)
			}
			p.patience = time.Hour
			for _, w := range p.order {
				w.offer.due = time.Time{} // no offer runs out
			}
			p.plan()
			sleep(aheadTime)
			if got := offered(p); got != 2 {
				t.Errorf("in order: %t: an idle pool offers %d slots, want 2", inOrder, got)
			}
		})
	}
}
