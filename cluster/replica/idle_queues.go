package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// idleTick is the time between two looks at the temporary queues. Idle times are counted in looks, so a leader that was frozen
	// does not hold that time against consumers.
	idleTick = time.Second
	// workerChecks is how often the members are asked for the workers of a queue within its delete_when_idle, and
	// maxWorkerInterval the longest time between that. The deletion can be late by one such interval.
	workerChecks      = 4
	maxWorkerInterval = time.Minute
	// missingGrace is added if a member has not responded, because its workers need time to move or to connect again.
	missingGrace = time.Minute
)

// idleQueues counts how long each temporary queue has had no consumer. Every term begins at zero, so an outage deletes nothing.
type idleQueues struct {
	byName sync.Map // *idleQueue
}

type idleQueue struct {
	fsm.TemporaryQueue
	received atomic.Bool // since the last look

	// Only deleteIdleQueues uses these.
	idle  time.Duration // since the first check that found no worker. Before that, one may have been there
	grace time.Duration
}

func (q *idleQueue) workerInterval() time.Duration {
	return min(max((q.Idle/workerChecks).Truncate(idleTick), idleTick), maxWorkerInterval)
}

func (q *idleQueue) startAgain() { q.idle, q.grace = -q.workerInterval(), 0 }

// noteReceive records that a temporary queue has a consumer.
func (l *Leadership) noteReceive(x *Receive) {
	if known, ok := l.idle.byName.Load(x.Queue); ok {
		if q := known.(*idleQueue); !q.received.Load() && l.check(x).Error == nil {
			q.received.Store(true)
		}
	}
}

// deleteIdleQueues proposes the deletion of temporary queues without a consumer.
func (l *Leadership) deleteIdleQueues() {
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-time.After(idleTick):
		}
		queues := l.r.fsm.TemporaryQueues()
		for name, q := range l.idle.byName.Range {
			if queues[name.(string)] != q.(*idleQueue).TemporaryQueue {
				l.idle.byName.Delete(name)
			}
		}
		var looks sync.WaitGroup
		turns := make(chan struct{}, 64)
		for name, temporary := range queues {
			known, ok := l.idle.byName.Load(name)
			if !ok {
				l.idle.byName.Store(name, &idleQueue{TemporaryQueue: temporary, idle: -idleTick})
			} else if q := known.(*idleQueue); l.countIdle(name, q) {
				turns <- struct{}{}
				looks.Go(func() {
					l.deleteIfIdle(name, q)
					<-turns
				})
			}
		}
		looks.Wait()
	}
}

// isUsed reports whether this leader sees a consumer. A paused cluster needs none.
func (l *Leadership) isUsed(name string, q *idleQueue) bool {
	return q.received.Swap(false) || l.polls.count(name) > 0 || l.r.fsm.HasLeases(name) || l.r.fsm.Paused()
}

// countIdle counts one look, and reports whether it is time to ask for workers.
func (l *Leadership) countIdle(name string, q *idleQueue) bool {
	if q.idle += idleTick; l.isUsed(name, q) {
		q.startAgain()
		return false
	}
	return q.idle >= q.Idle+q.grace || q.idle%q.workerInterval() == 0
}

// deleteIfIdle asks for workers, because one without a free slot has neither a long poll nor a lease in this queue.
func (l *Leadership) deleteIfIdle(name string, q *idleQueue) {
	found, complete := false, true
	if ask := l.r.config.HasWorkers; ask != nil {
		found, complete = ask(l.ctx, name)
	}
	if !complete {
		q.grace = missingGrace
	}
	switch {
	case found || l.isUsed(name, q):
		q.startAgain()
	case q.idle >= q.Idle+q.grace:
		_ = l.Record(&fsmpb.Command{Op: &fsmpb.Command_DeleteIdleQueue{DeleteIdleQueue: &fsmpb.DeleteIdleQueue{Id: q.ID}}}) // or at the next look
	}
}
