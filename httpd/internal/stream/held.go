package stream

import "time"

// A worker is draining while its heartbeats name jobs of a queue to which its stream has no subscription. The lists of
// workers then have a subscription that pushes nothing. It outlasts its stream, because the worker may go on at another node.

const (
	// heldLife is how long the jobs of a heartbeat count. A worker that still has jobs sends the next one after a second.
	heldLife = 2 * time.Second
	// drainLife is how long a draining worker is listed after a heartbeat with jobs. It leaves time for a new connection.
	drainLife = 3 * time.Second
	// frozenAfter is the silence after which a worker runs nothing, although it has used up its credit.
	frozenAfter = 10 * time.Second
)

// heldJobs counts the jobs that the latest heartbeats have named for a queue. The mutex of the stream guards it.
type heldJobs struct {
	count         int64
	at            time.Time
	subscriptions int
	draining      *subscription // only without subscriptions
}

// running returns the slots in use. The credit alone can show too many, because a worker also withholds it for the jobs of other
// queues, and for a job that runs alone. Hold the mutex of the stream.
func (u *subscription) running() int64 {
	used := min(max(0, u.slots-(u.credit-u.pushed)), u.slots)
	switch heard := time.UnixMilli(u.st.heardMS.Load()); {
	case u.draining:
		return u.held.count
	case time.Since(heard) > frozenAfter:
	case u.pool == "" && u.pushedAt.After(u.held.at) && heard.Sub(u.pushedAt) < heldLife: // no heartbeat has its newest jobs
		return used
	case heard.Sub(u.held.at) < heldLife:
		return min(used, u.held.count)
	}
	return 0
}

// noteHeld records the jobs of a heartbeat, and reports whether the worker is listed for their queue. Several heartbeats of one frame add up.
func (st *stream) noteHeld(queue string, jobs int, frameTime time.Time) (isListed bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	held := st.held[queue]
	if held == nil {
		return false
	}
	if !held.at.Equal(frameTime) {
		held.count, held.at = 0, frameTime
	}
	held.count += int64(jobs)
	return true
}

// noteDraining lists a worker that has brought its jobs from another stream. Call it only for a caller who holds their leases.
func (st *stream) noteDraining(in *heartbeat, jobs int) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if held := st.held[in.Queue]; held != nil {
		held.count += int64(jobs)
	} else if len(st.held) < maxSubscriptions {
		u := &subscription{st: st, queue: in.Queue, worker: in.Worker, since: st.hub.Node.Now()}
		u.id, u.held = u.newID(), st.heldIn(u.queue)
		u.beginDrain(int64(jobs))
	}
}

// heldIn returns the record of a queue, which it adds if necessary. Hold the mutex.
func (st *stream) heldIn(queue string) *heldJobs {
	if st.held == nil {
		st.held = map[string]*heldJobs{}
	}
	if st.held[queue] == nil {
		st.held[queue] = &heldJobs{}
	}
	return st.held[queue]
}

// list adds a new subscription to the lists of workers. Hold the mutex.
func (u *subscription) list() {
	u.held, u.pushedAt = u.st.heldIn(u.queue), time.Now()
	u.held.subscriptions++
	u.st.hub.workerIndex.add(u)
	if old := u.held.draining; old != nil {
		u.held.draining = nil
		u.st.hub.workerIndex.remove(old)
	}
}

// unlist removes a subscription that has ended from the lists, unless its worker drains. Hold the mutex.
func (u *subscription) unlist(mayDrain bool) {
	u.held.subscriptions--
	if running := u.running(); mayDrain && u.held.subscriptions == 0 && running > 0 {
		u.beginDrain(running)
		return
	}
	u.remove()
}

func (u *subscription) remove() {
	u.st.hub.workerIndex.remove(u)
	if u.held.subscriptions == 0 {
		delete(u.st.held, u.queue)
	}
}

// beginDrain lists a subscription as draining. Hold the mutex.
func (u *subscription) beginDrain(jobs int64) {
	u.draining, *u.held = true, heldJobs{count: jobs, at: time.Now(), draining: u}
	u.st.hub.workerIndex.add(u)
	time.AfterFunc(drainLife, u.reviewDrain)
}

// reviewDrain ends a drain whose heartbeats have ceased.
func (u *subscription) reviewDrain() {
	u.st.mu.Lock()
	defer u.st.mu.Unlock()
	switch left := drainLife - time.Since(u.held.at); {
	case u.held.draining != u: // the worker has subscribed again
	case left > 0:
		time.AfterFunc(left, u.reviewDrain)
	default:
		u.remove()
	}
}
