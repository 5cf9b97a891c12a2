package replica

import (
	"context"
	"errors"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	retryPause = 50 * time.Millisecond // before another attempt to begin a term or to serve a long poll
	// commitTimeout is the time after which callers get the outcome unknown.
	commitTimeout = 5 * time.Second
)

// Leadership is the work of the leader in one term. It begins when the first entry of the term is
// applied, so that all entries of earlier terms are applied too.
type Leadership struct {
	r       *Replica
	term    uint64
	clock   *clock
	writes  *coalescer
	polls   *longPolls
	reads   readIndex
	waits   waits
	due     chan struct{} // wakes tickWhenDue
	refused transferWatch
	tasks   tasks
	idle    idleQueues

	lastEntryFailed atomic.Bool

	planned     chan struct{} // wakes fireSchedules
	nextPlanned atomic.Int64  // that fireSchedules knows

	ctx context.Context
	end context.CancelFunc

	handover sync.Mutex // held during a leadership transfer
	changing sync.Mutex // held while the configuration is read and changed

	woken  chan struct{} // holds a token while toWake is not empty
	wakeMu sync.Mutex
	toWake map[string]bool // queues with ready messages
}

// lead begins a term. It fails if the term ends first.
func (r *Replica) lead(ctx context.Context) (*Leadership, error) {
	l := &Leadership{r: r, term: r.raft.CurrentTerm(), due: make(chan struct{}, 1), woken: make(chan struct{}, 1), toWake: map[string]bool{}}
	l.planned = make(chan struct{}, 1)
	l.tasks = tasks{known: map[uint64]*taskProgress{}, turn: make(chan struct{}, 1)}
	l.waits.init()
	l.ctx, l.end = context.WithCancel(ctx)
	l.reads.confirm = l.confirmQuorum
	target, certain, err := l.SampleClocks()
	if err != nil {
		l.end()
		return nil, err
	}
	if m := r.agreed.Load(); m != nil && !certain {
		target = m.read(time.Now()).UnixMilli()
	}
	l.clock = newClock(r.fsm.Now(), target)
	if err := l.firstTick(); err != nil {
		l.end()
		return nil, err
	}
	l.clock = newClock(r.fsm.Now(), l.clock.stamp()) // the entries of earlier terms may have later timestamps
	if r.config.TestClock && len(r.Members()) == 1 { // a restarted test node stays ahead
		if ahead := l.Now() - r.config.Wall().UnixMilli(); ahead > clockAlarm.Milliseconds() {
			r.skippedMS.Store(ahead)
		}
	}
	apply := func(data []byte, timeout time.Duration) raft.ApplyFuture {
		return endingWith(r.done, r.raft.Apply(data, timeout))
	}
	l.writes = newCoalescer(apply, l.clock.stamp, l.applied, commitTimeout, r.config.Metrics)
	l.polls = newLongPolls(l.readyMessages, l.proposeReceive)
	l.writes.follow, l.writes.isDistant, l.writes.memory = l.addReceives, r.IsDistant, r.config.Memory

	go l.tickWhenDue()
	go l.fireSchedules()
	go l.slewClock()
	go l.deleteIdleQueues()
	go l.wakePolls()
	go l.lookWhenWoken(&l.waits.followers)
	go l.lookWhenWoken(&l.waits.others)
	l.startTasks()
	return l, nil
}

// firstTick applies the first entry of this term, and with it all entries of earlier terms.
func (l *Leadership) firstTick() error {
	tick := []proposal{{data: encodeCommand(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{Leader: l.r.id}}})}}
	for {
		err := l.wait(l.r.raft.Apply(encodeEntry(l.clock.stamp(), tick), enqueueTimeout))
		l.watchTransfer(err)
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-l.ctx.Done():
			return l.ctx.Err()
		}
	}
}

// wait returns the outcome of an entry, or an error if the term ends first. After a shutdown, Raft
// never responds to the entries in its buffers.
func (l *Leadership) wait(entry raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- endingWith(l.r.done, entry).Error() }()
	select {
	case err := <-done:
		return err
	case <-l.ctx.Done():
		return l.ctx.Err()
	}
}

// Term returns the Raft term in which this node leads.
func (l *Leadership) Term() uint64 { return l.term }

// Propose applies an encoded command. It calls done exactly once, and done must not block. Commands
// that miss their deadline are not proposed. The zero time means no deadline.
func (l *Leadership) Propose(command []byte, deadline time.Time, done func(*fsmpb.Result, *errcode.Error)) {
	arrivals := fsm.Arrivals(command)
	maps.DeleteFunc(arrivals, func(queue string, _ int64) bool { return !l.r.fsm.DeliversAtOnce(queue) })
	l.submit(proposal{data: command, deadline: deadline, done: done, arrivals: arrivals})
}

// ProposePatiently is Propose for a command without sends that nobody waits for. It joins the entry of another command if one comes soon.
func (l *Leadership) ProposePatiently(command []byte, deadline time.Time, done func(*fsmpb.Result, *errcode.Error)) {
	l.submit(proposal{data: command, deadline: deadline, done: done, patient: true})
}

// Pending returns the number of commands without a result.
func (l *Leadership) Pending() int { return l.writes.pendingCommands() }

// HoldWrites keeps proposals in the queue until release is called. Only the tests of package
// cluster use it.
func (l *Leadership) HoldWrites() (release func()) { return l.writes.hold() }

// close ends the term. No request gets a response from it afterwards.
func (l *Leadership) close() {
	l.end()
	l.polls.close()
	l.waits.close()
	l.writes.close()
}

// applied runs after every entry of this term.
func (l *Leadership) applied(err error) {
	l.lastEntryFailed.Store(err != nil)
	l.watchTransfer(err)
	l.checkDue()
	l.checkSchedules()
	l.startTasks()
}

// checkDue makes tickWhenDue read the next deadline again.
func (l *Leadership) checkDue() {
	select {
	case l.due <- struct{}{}:
	default:
	}
}

// wakeSoon passes queues with ready messages to wakePolls. It runs on Raft's FSM goroutine and must
// not block.
func (l *Leadership) wakeSoon(queues []string) {
	if !l.polls.any() {
		return
	}
	l.wakeMu.Lock()
	for _, queue := range queues {
		l.toWake[queue] = true
	}
	l.wakeMu.Unlock()
	select {
	case l.woken <- struct{}{}:
	default: // wakePolls has not taken the last token yet
	}
}

func (l *Leadership) wakePolls() {
	for {
		select {
		case <-l.woken:
		case <-l.ctx.Done():
			return
		}
		l.wakeMu.Lock()
		queues := l.toWake
		l.toWake = map[string]bool{}
		l.wakeMu.Unlock()
		for queue := range queues {
			l.polls.wake(queue)
		}
	}
}

// readyMessages returns the number of ready messages. For a queue that does not exist, it is large,
// so that all long polls get the error.
func (l *Leadership) readyMessages(queue string) int64 {
	n, ok := l.r.fsm.ReadyMessages(queue)
	if !ok {
		return math.MaxInt32
	}
	return n
}

// tickWhenDue proposes an empty entry when a lease or a delay expires and no other entry carries
// the time. Without deadlines, it proposes nothing.
func (l *Leadership) tickWhenDue() {
	tick := encodeCommand(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.due:
		case <-timer.C:
		}
		wait := time.Duration(min(l.r.fsm.NextDue()-l.clock.stamp(), time.Hour.Milliseconds())) * time.Millisecond
		if wait <= 0 {
			applied := make(chan *errcode.Error, 1)
			l.submit(proposal{data: tick, done: func(_ *fsmpb.Result, err *errcode.Error) { applied <- err }})
			wait = time.Millisecond
			if err := <-applied; err != nil {
				wait = retryPause
			}
		}
		timer.Reset(wait)
	}
}

// encodeCommand encodes a command. Only invalid UTF-8 could fail, and nodes reject that earlier.
func encodeCommand(c *fsmpb.Command) []byte {
	b, err := proto.Marshal(c)
	if err != nil {
		panic(err)
	}
	return b
}

// Record applies a command of the cluster itself. It returns when the term ends.
func (l *Leadership) Record(c *fsmpb.Command) *errcode.Error {
	_, err := l.apply(c)
	return err
}

// apply is Record for commands with a result.
func (l *Leadership) apply(c *fsmpb.Command) (*fsmpb.Result, *errcode.Error) {
	type outcome struct {
		result *fsmpb.Result
		err    *errcode.Error
	}
	done := make(chan outcome, 1)
	l.submit(proposal{data: encodeCommand(c), done: func(r *fsmpb.Result, err *errcode.Error) { done <- outcome{r, err} }})
	select {
	case o := <-done:
		return o.result, o.err
	case <-l.ctx.Done():
		return nil, OutcomeUnknown("the leader changed")
	}
}
