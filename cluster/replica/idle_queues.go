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
	// workerChecks is how often the members are asked for the workers of a queue within its delete_when_idle.
	workerChecks = 4
	// missingGrace is added while a member does not respond, because its workers need time to notice that and to move.
	missingGrace = time.Minute
)

// idleQueues counts how long each temporary queue has had no consumer. Every term begins at zero, so an outage deletes nothing.
type idleQueues struct {
	byName sync.Map // *idleQueue
}

type idleQueue struct {
	fsm.TemporaryQueue
	received atomic.Bool   // since the last look
	idle     time.Duration // only deleteIdleQueues uses it
}

// used records a receive.
func (all *idleQueues) used(queue string) {
	if q, ok := all.byName.Load(queue); ok {
		q.(*idleQueue).received.Store(true)
	}
}

// deleteIdleQueues proposes the deletion of temporary queues without a consumer.
func (l *Leadership) deleteIdleQueues() {
	ticker := time.NewTicker(idleTick)
	defer ticker.Stop()
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-ticker.C:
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
				l.idle.byName.Store(name, &idleQueue{TemporaryQueue: temporary})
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

// isUsed reports whether this leader sees a consumer.
func (l *Leadership) isUsed(name string, q *idleQueue) bool {
	return q.received.Swap(false) || l.polls.count(name) > 0 || l.r.fsm.HasLeases(name)
}

// countIdle counts one look, and reports whether it is time to ask for workers.
func (l *Leadership) countIdle(name string, q *idleQueue) bool {
	if q.idle += idleTick; l.isUsed(name, q) {
		q.idle = -idleTick // the consumer can leave right after this look
		return false
	}
	return q.idle >= q.Idle || q.idle > 0 && q.idle%max(idleTick, (q.Idle/workerChecks).Truncate(idleTick)) == 0
}

// deleteIfIdle asks for workers, because one without a free slot has neither a long poll nor a lease in this queue.
func (l *Leadership) deleteIfIdle(name string, q *idleQueue) {
	found, complete := false, true
	if ask := l.r.config.HasWorkers; ask != nil {
		found, complete = ask(l.ctx, name)
	}
	switch {
	case found || l.isUsed(name, q):
		q.idle = -(q.Idle / workerChecks).Truncate(idleTick) - idleTick // likewise
	case q.idle >= q.Idle+missingGrace, q.idle >= q.Idle && complete:
		_ = l.Record(&fsmpb.Command{Op: &fsmpb.Command_DeleteIdleQueue{DeleteIdleQueue: &fsmpb.DeleteIdleQueue{Id: q.ID}}}) // or at the next look
	}
}
