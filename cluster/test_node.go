package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// workerGrace is how long Advance waits for a worker that may be starting or between two polls.
const workerGrace = time.Second

// TestNode is a Node with Config.TestClock, as its clients see it. Advance moves the time of the
// jobs, while credentials and streams stay in real time.
type TestNode struct {
	*Node

	// Outbox, if set, sends the rows of an outbox. It returns what keeps the clock from jumping and the remedy, or "".
	Outbox interface {
		Obstacle(ctx context.Context) string
	}

	advancing sync.Mutex
	writing   sync.RWMutex // each open write holds a read lock, and a jump of the clock the other one
}

// Now returns the real time.
func (n *TestNode) Now() time.Time { return n.config.Wall() }

// Skipped returns how far the time of the jobs is ahead of the real time. n can be nil.
func (n *TestNode) Skipped() time.Duration {
	if n == nil || n.replica.Load() == nil {
		return 0
	}
	return n.replica.Load().Skipped()
}

// Merge converts the times of a stream's writes, which the state would reject as too old.
func (n *TestNode) Merge(
	by *fsmpb.Principal, part *fsmpb.Part, patient bool, deadline time.Time, done fsm.PartDone,
) {
	n.writing.RLock()
	for _, o := range part.Operations {
		if o.TimeMs != 0 {
			o.TimeMs += n.Skipped().Milliseconds()
		}
	}
	n.Node.Merge(by, part, patient, deadline, func(r []*fsmpb.OperationResult, doubt bool, err *errcode.Error) {
		n.writing.RUnlock()
		done(r, doubt, err)
	})
}

// Advance skips time, from one timer or schedule to the next, and lets the workers finish before
// and after each jump. It begins when each expected queue has a worker. n can be nil.
//
// The real time that passes does not count towards total. So three sleeps of a day end within
// three days, however long the steps between them take.
func (n *TestNode) Advance(ctx context.Context, total time.Duration, expected []string) error {
	if n == nil || len(n.members()) != 1 {
		return &errcode.Error{Code: CodeNoTestClock}
	}
	if !n.advancing.TryLock() {
		return &errcode.Error{Code: CodeAdvanceRunning}
	}
	defer n.advancing.Unlock()
	r, before := n.replica.Load(), n.Skipped()
	if r == nil || r.Leadership() == nil {
		return &errcode.Error{Code: CodeNoLeader}
	}
	watch := workWatch{state: r.FSM(), workers: &n.workers, expected: expected,
		began: time.Now(), served: map[string]time.Time{}}
	obstacle, jumped := "", time.Now()
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		l, left := r.Leadership(), total-(n.Skipped()-before)
		if l == nil || n.Draining() {
			return replica.OutcomeUnknown("the node is stopping")
		}
		if obstacle = watch.obstacle(l); obstacle == "" && n.Outbox != nil {
			obstacle = n.Outbox.Obstacle(ctx)
		}
		if obstacle != "" || !n.skip(l, &watch, left) {
			continue
		}
		if left < time.Millisecond {
			return nil
		}
		jumped = time.Now()
	}
	// If the clock has moved lately, the job that happens to run is not the cause.
	if obstacle == "" || time.Since(jumped) < time.Since(watch.began)/10 {
		obstacle = "there are too many timers or writes. Advance less, pause frequent schedules"
	}
	moved := n.Skipped() - before
	return &errcode.Error{Code: CodeAdvanceTimeout, Unknown: moved > 0, Detail: fmt.Sprintf(
		"After %s, the clock has advanced by %s of %s, because %s, or raise the timeout.",
		time.Since(watch.began).Round(time.Second), moved.Round(time.Second), total, obstacle)}
}

// skip stores the present time and announces a jump. Then it jumps, unless new work has come.
func (n *TestNode) skip(l *replica.Leadership, watch *workWatch, limit time.Duration) bool {
	if !n.writing.TryLock() {
		return false
	}
	defer n.writing.Unlock()
	tick := &fsmpb.Tick{SkipMs: limit.Milliseconds()}
	if l.Record(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: tick}}) != nil {
		return false
	}
	time.Sleep(time.Millisecond) // a command counts as pending for a moment after its result
	idleAt := n.FSM().Applied()
	return watch.obstacle(l) == "" && l.Skip(idleAt, limit)
}

// workWatch finds the work for which one call of Advance must wait.
type workWatch struct {
	state    *fsm.FSM
	workers  *workerLister
	expected []string // queues whose workers have not connected yet
	began    time.Time
	served   map[string]time.Time // when each queue last had jobs and a worker
}

// obstacle returns what keeps the clock from jumping and the remedy, or "".
func (w *workWatch) obstacle(l *replica.Leadership) (text string) {
	for ; len(w.expected) > 0; w.expected = w.expected[1:] {
		if !w.hasWorker(l, w.expected[0]) {
			return "no worker of " + w.expected[0] + " has connected. Look at the worker's log"
		}
	}
	if len(w.state.RunningTasks()) > 0 {
		return "a bulk operation still runs. Cancel it"
	}
	for _, queue := range w.state.BusyQueues() {
		if w.hasWorker(l, queue) {
			w.served[queue] = time.Now()
		}
		if w.state.HasLeases(queue) {
			text = "a job of " + queue + " still runs. Let its handler return"
		} else if text == "" && min(time.Since(w.began), time.Since(w.served[queue])) < workerGrace {
			text = "no worker has taken a ready job of " + queue + ". Look at the worker's log"
		}
	}
	return text
}

func (w *workWatch) hasWorker(l *replica.Leadership, queue string) bool {
	return w.state.HasLeases(queue) || l.LongPolls()[queue] > 0 ||
		len(w.workers.ownWorkers(&clusterpb.ListWorkers{Queue: queue, Limit: 1}).Workers) > 0
}
