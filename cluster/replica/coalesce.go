package replica

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/internal/turns"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/memory"
)

const (
	maxEntryCommands = 512
	maxEntryBytes    = 512 << 10 // raft.SuggestedMaxDataSize
	maxEntryLeases   = 8_000     // messages that the receives in an entry can lease
	maxInFlight      = 2         // entries between Apply and its result
	maxQueuedBytes   = 64 << 20  // of waiting sends, and again of other commands
	commandOverhead  = 256       // bytes that a waiting command needs besides its data
	enqueueTimeout   = time.Second
	patience         = 15 * time.Millisecond // how long a patient command waits for the entry of another one
)

// proposal is one encoded command. done is called exactly once and must not block.
type proposal struct {
	turns.Turn
	data     []byte
	done     func(*fsmpb.Result, *errcode.Error)
	deadline time.Time // zero: none
	leases   int64     // messages that a receive can lease. Its time grows with them and not with its bytes
	patient  bool      // nobody waits for its result

	arrivals map[string]int64 // messages that a send brings to each queue
}

func (p *proposal) expired(now time.Time) bool {
	return !p.deadline.IsZero() && !now.Before(p.deadline)
}

// coalescer groups the commands of many clients into few log entries, because an entry costs far
// more than a command. It proposes the next entry as soon as none is in flight, or if at least as
// many commands wait as are in flight. Callers take turns, and one goroutine takes commands from
// the queue, so the commands of each caller enter the log in order.
type coalescer struct {
	apply func(data []byte, timeout time.Duration) raft.ApplyFuture
	stamp func() int64  // returns the timestamp of an entry
	after func(error)   // called with the outcome of each entry
	limit time.Duration // after which the outcome of an entry is unknown
	turn  *sync.Cond    // signals that an entry may be due, or the end; uses mu
	idle  *sync.Cond    // signals that all commands may have results; uses mu
	m     *Metrics
	// follow can add receives to an entry that is about to be proposed. It is optional. Set it before the first command.
	follow func(batch []proposal) []proposal
	// isDistant is optional, too. See mayOverlap.
	isDistant func() bool
	memory    memory.Limit // lowers maxQueuedBytes. Set it before the first command

	mu           sync.Mutex
	queue        []proposal
	order        turns.Order
	rotation     turns.Rotation
	company      company
	bytes        int
	patient      int         // commands in the queue that start no entry yet
	overdue      *time.Timer // ends their patience
	inFlight     int         // entries
	flying       int         // commands in them
	flyingBytes  int
	flyingUrgent int  // see countUrgent
	pending      int  // commands that have no result yet
	paused       bool // during a leadership transfer: reject new commands
	closed       bool
	writing      bool // the leader's disk has not finished the last entry
}

func newCoalescer(apply func([]byte, time.Duration) raft.ApplyFuture, stamp func() int64, after func(error), limit time.Duration, m *Metrics) *coalescer {
	c := &coalescer{
		apply: apply, stamp: stamp, after: after, limit: limit, m: m,
	}
	c.turn, c.idle = sync.NewCond(&c.mu), sync.NewCond(&c.mu)
	c.overdue = time.AfterFunc(patience, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.patient = 0
		c.turn.Signal()
	})
	c.overdue.Stop()
	go c.run()
	return c
}

// submit queues a command. It never blocks.
func (c *coalescer) submit(p proposal) {
	if rejected, err := c.enqueue(p); err != nil {
		c.fail(rejected, err)
	}
}

// enqueue returns the commands that it rejects. If the queue is full, these can be earlier commands
// of a caller who has more waiting.
func (c *coalescer) enqueue(p proposal) (rejected []proposal, err *errcode.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.paused || c.closed {
		return []proposal{p}, NotLeader("this node is transferring its leadership")
	}
	p.Turn = c.order.Next(p.Class, len(p.data)+commandOverhead, p.cost())
	c.company.add(p.Caller)
	c.bytes += len(p.data) + commandOverhead
	c.pending++
	if c.queue = turns.Insert(c.queue, p); p.patient {
		if c.patient++; c.patient == 1 {
			c.overdue.Reset(patience)
		}
	}
	room := max(c.memory.Share(maxQueuedBytes), len(p.data)+commandOverhead)
	c.queue, rejected = turns.Shed(&c.order, c.queue, p.Kind, room)
	for _, r := range rejected {
		c.bytes -= len(r.data) + commandOverhead
		c.pending--
		c.patient, err = 0, &errcode.Error{Code: CodeOverloaded}
	}
	if c.mayPropose() {
		c.turn.Signal()
	}
	return rejected, err
}

// mayPropose reports whether the next entry is due.
func (c *coalescer) mayPropose() bool {
	waiting := len(c.queue)
	switch {
	case waiting == c.patient:
		return false
	case c.mayOverlap():
		return !c.writing
	case c.inFlight >= maxInFlight:
		return false
	case c.keepsPlaceFree():
		return len(c.queue[0].data) <= smallEntryBytes
	case c.inFlight == 0 || waiting >= maxEntryCommands || c.bytes >= maxEntryBytes:
		return true
	default:
		return waiting >= c.flying
	}
}

func (c *coalescer) run() {
	for {
		batch, expired := c.take()
		if len(batch)+len(expired) == 0 {
			return
		}
		if len(expired) > 0 {
			c.fail(expired, &errcode.Error{Code: CodeExpired})
			c.finish(len(expired))
		}
		if len(batch) > 0 {
			c.propose(c.withFollowers(batch))
		}
	}
}

func (c *coalescer) withFollowers(batch []proposal) []proposal {
	if c.follow == nil {
		return batch
	}
	all := c.follow(batch)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flying += len(all) - len(batch)
	c.flyingBytes += bytesOf(all[len(batch):])
	c.pending += len(all) - len(batch)
	return all
}

// take waits until the next entry is due, and removes its commands from the queue. It returns
// expired commands separately. After close, it returns nothing.
func (c *coalescer) take() (batch, expired []proposal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.mayPropose() && !c.closed {
		c.turn.Wait()
	}
	if c.closed {
		return nil, nil
	}
	n, size := c.nextEntry()
	turns.Serve(&c.order, c.queue, n)
	if c.patient > 0 { // any that do not fit follow at once
		c.patient = 0
		c.overdue.Stop()
	}
	batch = c.queue[:n:n]
	c.queue = c.queue[n:]
	if len(c.queue) == 0 {
		c.queue = nil // the batch owns the memory now
	}
	c.bytes -= size + n*commandOverhead
	batch, expired = withoutExpired(batch, time.Now())
	if len(batch) > 0 {
		turns.Rotate(&c.rotation, batch)
		c.inFlight++
		c.writing = true
		c.flying += len(batch)
		c.flyingBytes += bytesOf(batch)
		c.flyingUrgent += countUrgent(batch)
	}
	return batch, expired
}

// withoutExpired splits off the commands that have missed their deadline.
func withoutExpired(batch []proposal, now time.Time) (kept, expired []proposal) {
	isExpired := func(p proposal) bool { return p.expired(now) }
	if !slices.ContainsFunc(batch, isExpired) {
		return batch, nil
	}
	for _, p := range batch {
		if isExpired(p) {
			expired = append(expired, p)
		}
	}
	return slices.DeleteFunc(batch, isExpired), expired
}

// propose passes an entry to Raft and waits for the result in a goroutine.
func (c *coalescer) propose(batch []proposal) {
	c.m.entryCommands.Observe(float64(len(batch)))
	began := time.Now()
	future := c.apply(c.encode(batch), enqueueTimeout)
	var once sync.Once
	timer := time.AfterFunc(c.limit, func() {
		once.Do(func() { c.fail(batch, OutcomeUnknown("the entry was not committed in time")) })
	})
	go func() {
		err := future.Error()
		c.entryFinished(batch)
		timer.Stop()
		if err != nil {
			once.Do(func() { c.fail(batch, translate(err)) })
		} else {
			c.m.commitSeconds.Observe(time.Since(began).Seconds())
			results, _ := future.Response().([]*fsmpb.Result)
			once.Do(func() { respondAll(batch, results, nil) })
		}
		clear(batch) // the queue may keep this memory
		c.finish(len(batch))
		c.after(err)
	}()
}

func respondAll(batch []proposal, results []*fsmpb.Result, err *errcode.Error) {
	if err == nil && len(results) != len(batch) {
		err = OutcomeUnknown("the entry has no result on this node")
	}
	for i, p := range batch {
		if err != nil {
			p.done(nil, err)
		} else {
			p.done(results[i], nil)
			results[i] = nil // received messages are large
		}
	}
}

// fail responds to commands that were not applied or whose outcome is unknown.
func (c *coalescer) fail(batch []proposal, err *errcode.Error) {
	c.m.proposalsFailed.Add(float64(len(batch)))
	respondAll(batch, nil, err)
}

// entryFinished allows the next entry, before callers get the results of this one.
func (c *coalescer) entryFinished(batch []proposal) {
	c.mu.Lock()
	c.inFlight--
	c.flying -= len(batch)
	c.flyingBytes -= bytesOf(batch)
	c.flyingUrgent -= countUrgent(batch)
	c.turn.Signal()
	c.mu.Unlock()
}

func (c *coalescer) finish(commands int) {
	c.mu.Lock()
	c.pending -= commands
	c.idle.Broadcast()
	c.mu.Unlock()
}

// pause rejects new commands.
func (c *coalescer) pause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.paused, c.patient = true, 0
	c.turn.Signal()
}

// waitUntilIdle returns when all commands from before pause have results, or after resume.
func (c *coalescer) waitUntilIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.paused && !c.closed && c.pending > 0 {
		c.idle.Wait()
	}
}

// resume accepts commands again after pause.
func (c *coalescer) resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.paused = false
	c.idle.Broadcast()
}

// close rejects all queued commands. Entries in flight still get their results from Raft.
func (c *coalescer) close() {
	c.mu.Lock()
	queue := c.queue
	c.queue, c.patient, c.closed = nil, 0, true
	c.pending -= len(queue)
	c.turn.Signal()
	c.idle.Broadcast()
	c.mu.Unlock()
	c.fail(queue, NotLeader("this node is stopping"))
}

// hold keeps commands in the queue until release is called, like a slow disk.
func (c *coalescer) hold() (release func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight += maxOverlapping
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.inFlight -= maxOverlapping
		c.turn.Signal()
	}
}

// pendingCommands returns the number of commands without a result.
func (c *coalescer) pendingCommands() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pending
}

const (
	// smallEntryBytes is the size up to which a log entry hardly delays the next one.
	smallEntryBytes = 64 << 10
	// companyTime is how long a cluster counts as shared after commands of two callers.
	companyTime = 5 * time.Second
)

// submit queues a command at the turn of its caller.
func (l *Leadership) submit(p proposal) {
	p.Class = turns.ClassOf(p.data)
	l.writes.submit(p)
}

// cost converts the command's shares of all three limits of a log entry into bytes.
func (p *proposal) cost() int {
	const perCommand, perLease = maxEntryBytes / maxEntryCommands, maxEntryBytes / maxEntryLeases
	return len(p.data) + perCommand + int(p.leases)*perLease
}

func bytesOf(batch []proposal) (size int) {
	for i := range batch {
		size += len(batch[i].data)
	}
	return size
}

// nextEntry returns how many commands and bytes the next log entry takes from the queue.
//
// A command of any size can join a small entry. Small commands sort before a large one, so they
// would otherwise keep it out of one nearly empty entry after another.
func (c *coalescer) nextEntry() (n, size int) {
	onlySmall := c.keepsPlaceFree()
	var leases int64
	for ; n < min(len(c.queue), maxEntryCommands); n++ {
		grown := size + len(c.queue[n].data)
		fits := grown <= maxEntryBytes || size <= smallEntryBytes
		if onlySmall {
			fits = grown <= smallEntryBytes
		}
		leases += c.queue[n].leases
		if n > 0 && (!fits || leases > maxEntryLeases) {
			break
		}
		size = grown
	}
	return n, size
}

// keepsPlaceFree reports whether the next log entry must be small. On a shared cluster, only one
// oversized entry is in flight, so that a small command waits for one of them and not for three.
func (c *coalescer) keepsPlaceFree() bool {
	return c.flyingBytes > maxEntryBytes && time.Since(c.company.changed) < companyTime
}

// company knows when a command last had another caller than the command before it.
type company struct {
	caller  uint64
	changed time.Time
}

func (c *company) add(caller uint64) {
	if caller == 0 || caller == c.caller {
		return
	}
	if c.caller != 0 {
		c.changed = time.Now()
	}
	c.caller = caller
}

const (
	// maxOverlapping limits the small log entries in flight between distant nodes. It also limits
	// the syncs, which cloud disks count: if a commit takes 3 ms, entries are 0.75 ms apart on average.
	maxOverlapping = 4
	// overlapBytes limits the commands that wait or are in flight. With more, larger entries gain
	// more time than earlier ones.
	overlapBytes = 16 << 10
)

// mayOverlap reports whether the next log entry waits only for the leader's disk, and not for a commit.
//
// The entry must be as large as the average one in flight. Otherwise the first three commands of a
// burst would each get an entry with its syncs, and all later ones would wait for a commit.
func (c *coalescer) mayOverlap() bool {
	isLittle := c.inFlight < maxOverlapping && c.flyingBytes+c.bytes < overlapBytes
	isEven := (len(c.queue)-c.patient)*c.inFlight >= c.flyingUrgent
	return c.inFlight > 0 && isLittle && isEven && c.isDistant != nil && c.isDistant()
}

// countUrgent leaves out receives and patient commands, which usually join the entry of a send.
func countUrgent(batch []proposal) (n int) {
	for i := range batch {
		if !batch[i].patient && batch[i].leases == 0 {
			n++
		}
	}
	return n
}

// diskIsFree runs when the leader has written log entries.
func (r *Replica) diskIsFree() {
	if l := r.leadership.Load(); l != nil {
		l.writes.diskIsFree()
	}
}

func (c *coalescer) diskIsFree() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing = false
	if c.mayPropose() {
		c.turn.Signal()
	}
}
