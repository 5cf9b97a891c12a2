package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	// Lease is the visibility timeout of the main queue. It is long enough to notice a second
	// lease, and short enough to wait for expired leases at the end.
	Lease = 3 * time.Second

	shortLease         = time.Second
	handoffLease       = 6 * time.Second // longer than the short round pauses a leader
	clientRetryTimeout = 20 * time.Second
	stopLimit          = 2 * time.Minute
	drainLimit         = 2 * time.Minute
	drainers           = 16
)

// The queues that all workers share.
const (
	mainQueue  = "load"
	shortQueue = "short" // has short leases, and messages that fail too often are dead

	mortalQueue  = "mortal"  // like shortQueue, but dead messages move to lettersQueue
	lettersQueue = "letters" // has the dead messages of mortalQueue, and those that workers and tasks move

	fairQueue = "fair" // its messages have priorities, groups and deduplication keys
	fifoQueue = "fifo" // delivers each group strictly in order

	backlogQueue  = "backlog"  // is never empty before the end
	uniqueQueue   = "unique"   // has unique jobs
	expiringQueue = "expiring" // nobody receives its messages before the end
	pushedQueue   = "pushed"   // has two attempts, and only subscribers get its messages before the end

	namedQueue    = "named"    // its jobs outlast the deduplication window
	replacedQueue = "replaced" // each send replaces or updates a job
)

const (
	maxAttempts   = 3 // of shortQueue and mortalQueue
	maxRetryDelay = 2 * time.Second

	namedKeyWindow = time.Second
	fairKeyWindow  = 2 * time.Second
	fifoKeyWindow  = 5 * time.Minute // the default
	retention      = time.Minute     // the shortest one
)

// Load is a set of running workers and the history of their requests.
type Load struct {
	o         Options
	cluster   *nodes.Cluster
	nodes     []*nodes.Node // nodes at the start
	history   *history.History
	base      *recorder
	secret    string // part of every message body
	users     []*account
	oneNode   []*client.Client // one client for each node, without retries
	oneStream []*client.Client // the same with streams, if the load has any
	allNodes  *client.Client   // client that uses all nodes

	stop    context.CancelFunc // workers begin no further step
	abort   context.CancelFunc // ends aborted
	aborted context.Context    // ends the requests in flight
	running sync.WaitGroup

	inFlight        atomic.Int64 // requests without a response
	bodies          atomic.Int64 // number of message bodies so far
	begin           time.Time
	lastWrite       atomic.Int64 // start of the latest acknowledged send, in nanoseconds since begin
	lastStreamWrite atomic.Int64 // the same for the clients that use only streams

	// released is closed when the latest Hold has ended.
	released atomic.Pointer[chan struct{}]

	schedules []*history.Schedule
	owners    []*owner
	tenants   []*tenant

	pipeline      *pipeline // nil without scenarios
	limiters      []*limiter
	sagaOwner     sagaOwner
	purchaseOwner purchaseOwner
	shopOwners    []*shopOwner
	customers     []customerWorker
	repeatedCalls sync.Map // has the ID of each job that has run with a void call

	topicCreated sync.Once

	mu       sync.Mutex
	queues   []string                     // all queues to empty at the end
	nonEmpty []string                     // queues that still contain messages at the end
	expired  map[string]*history.Delivery // deliveries by message ID whose lease was left to expire
	apiKeys  []string
	flows    []*flow // all confirmed jobs with steps
}

// Start creates users and queues and starts the workers. The end of ctx cancels their requests.
func Start(ctx context.Context, c *nodes.Cluster, o Options) (*Load, error) {
	if o.Logf == nil {
		o.Logf = func(string, ...any) {}
	}
	if !o.Streams {
		o.Results, o.Sets, o.Handlers = 0, 0, 0
	}
	h := history.New()
	random := rand.New(rand.NewPCG(o.Seed, 0))
	l := &Load{
		o: o, cluster: c, nodes: slices.Clone(c.Nodes), history: h, base: newRecorder(h), begin: time.Now(),
		secret: fmt.Sprintf("body-%016x", random.Uint64()), expired: map[string]*history.Delivery{},
	}
	l.aborted, l.abort = context.WithCancel(ctx)
	if err := l.prepare(ctx); err != nil {
		return nil, fmt.Errorf("start load: %w", err)
	}
	workers, err := l.workers()
	if err != nil {
		return nil, fmt.Errorf("start load: %w", err)
	}
	working, stop := context.WithCancel(context.WithoutCancel(ctx))
	l.stop = stop
	for _, w := range workers {
		l.running.Go(func() { w.work(working) })
	}
	return l, nil
}

func (l *Load) prepare(ctx context.Context) error {
	if err := l.makeUsers(ctx); err != nil {
		return err
	}
	if err := l.connect(); err != nil {
		return err
	}
	queues := l.sharedQueues()
	if l.o.Mixed > 0 {
		queues = append(queues, uniqueQueue, expiringQueue)
	}
	if l.o.Named+l.o.Replacers > 0 {
		queues = append(queues, namedQueue, replacedQueue)
	}
	for _, name := range queues {
		if err := l.createQueue(ctx, name); err != nil {
			return err
		}
	}
	if l.o.Results+l.o.Sets > 0 {
		if err := l.createResultQueues(ctx); err != nil {
			return err
		}
	}
	if l.o.Handlers > 0 {
		if err := l.cluster.CreateQueue(ctx, handledQueue, client.QueueSettings{}); err != nil {
			return err
		}
	}
	if l.o.Steps > 0 {
		if err := l.createStepQueues(ctx); err != nil {
			return err
		}
	}
	return l.createSchedules(ctx)
}

// sharedQueues returns the queues of all workers. Messages only move to later ones by themselves.
func (l *Load) sharedQueues() []string {
	if l.o.Mixed == 0 {
		return []string{mainQueue}
	}
	return []string{mainQueue, shortQueue, mortalQueue, lettersQueue, fairQueue, fifoQueue, pushedQueue, backlogQueue}
}

// leaseOf returns the visibility timeout of a shared queue.
func leaseOf(queue string) time.Duration {
	switch queue {
	case shortQueue, mortalQueue, fifoQueue, uniqueQueue, pushedQueue, namedQueue, replacedQueue:
		return shortLease
	}
	return Lease
}

// role is a number of workers, and a function that returns the step of each one.
type role struct {
	n    int
	step func(*worker) func(context.Context)
}

func (l *Load) workers() (all []*worker, err error) {
	roles := []role{
		{l.o.Plain, func(w *worker) func(context.Context) { return w.plain }},
		{l.o.Mixed, func(w *worker) func(context.Context) { return w.mixed }},
		{l.o.Handoffs, func(w *worker) func(context.Context) { return (&handoff{worker: w}).step }},
		{l.o.Registers, func(w *worker) func(context.Context) { return w.operate }},
		{l.o.Crowds, func(w *worker) func(context.Context) { return newCrowd(w).step }},
		{l.o.Keys, func(w *worker) func(context.Context) { return w.revokeKey }},
		{l.o.Jobs, func(w *worker) func(context.Context) { return w.runUniqueJob }},
		{l.o.Limits, func(w *worker) func(context.Context) { return w.limit }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.flood }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.fillAndPurge }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.deleteWhileSending }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.endLogin }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.endIssuer }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.useSQS }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.finishSlowJob }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.returnUniqueJob }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.reuseSetName }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.crowdTimers }},
		{l.o.Subscribers, func(w *worker) func(context.Context) { return newSubscriber(w).step }},
		{l.o.Results, func(w *worker) func(context.Context) { return w.keepJob }},
		{l.o.Sets, func(w *worker) func(context.Context) { return w.runSet }},
		{l.o.Backlogs, func(w *worker) func(context.Context) { return (&backlog{worker: w}).step }},
		{l.o.Handlers, func(w *worker) func(context.Context) { return w.runHandlers }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.deleteWhileNeeded }},
		{l.o.Named, func(w *worker) func(context.Context) { return w.runNamedJobs }},
		{l.o.Replacers, func(w *worker) func(context.Context) { return w.replaceJob }},
		{l.o.Rates, func(w *worker) func(context.Context) { return w.exceedRates }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.dieTwice }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.overfill }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.repairJobs }},
		{l.o.Steps, func(w *worker) func(context.Context) { return w.runMortalSteps }},
		{l.o.Steps, func(w *worker) func(context.Context) { return w.newOwner().step }},
		{l.o.Topics, func(w *worker) func(context.Context) { return w.withTopic(w.publish) }},
		{l.o.Topics, func(w *worker) func(context.Context) { return w.withTopic(w.listenBriefly) }},
		{min(l.o.Topics, 1), func(w *worker) func(context.Context) { return w.withTopic(w.listenAlways) }},
		{l.o.Topics, func(w *worker) func(context.Context) { return w.withTopic(w.newTenant().step) }},
		{min(l.o.Topics, 2), func(w *worker) func(context.Context) { return w.withTopic(w.newLeaver().step) }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.drainTeam }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.overflowOwnQueue }},
		{l.o.Scenarios, func(w *worker) func(context.Context) { return w.claimKeys }},
	}
	pipelines := []role{{min(l.o.Scenarios, 1), func(w *worker) func(context.Context) { return w.newPipeline().step }}}
	pauses := []role{{4 * min(l.o.Scenarios, 1), func(w *worker) func(context.Context) { return w.pauseByJob }}}
	races := []role{{4 * min(l.o.Scenarios, 1), func(w *worker) func(context.Context) { return w.raceOperators }}}
	for _, r := range slices.Concat(roles, l.shopRoles(), l.sagaRoles(), pipelines, l.purchaseRoles(), pauses, l.limiterRoles(), races, l.buildRoles(), l.customerRoles()) {
		for range r.n {
			w := &worker{Load: l, number: len(all), random: rand.New(rand.NewPCG(l.o.Seed, uint64(len(all)+1)))}
			if err := w.connect(); err != nil {
				return nil, err
			}
			if l.o.Clients == nil && !l.retries(w.number) {
				w.how = append(w.how, client.WithoutIdempotencyKey()) // a key would hide that nodes apply a send twice
			}
			w.step = r.step(w)
			all = append(all, w)
		}
	}
	return all, nil
}

// createQueue creates a shared queue, which Finish empties.
func (l *Load) createQueue(ctx context.Context, name string) error {
	var q history.Queue
	switch name {
	case shortQueue:
		q.MaxAttempts = maxAttempts
	case mortalQueue:
		q.MaxAttempts, q.DeadLetters = maxAttempts, lettersQueue
	case pushedQueue:
		q.MaxAttempts, q.OnlyPushed = 2, true
	case fairQueue:
		q.Groups, q.KeyWindow = true, fairKeyWindow
	case backlogQueue:
		q.Groups = true
	case fifoQueue:
		q.Groups, q.FIFO, q.KeyWindow = true, true, fifoKeyWindow
	case uniqueQueue:
		q.Unique = true
	case namedQueue:
		q.Named, q.KeyWindow = true, namedKeyWindow
	case replacedQueue:
		q.Replaced = true
	case expiringQueue:
		q.Retention = retention
	}
	settings := client.QueueSettings{
		VisibilityTimeout: int64(leaseOf(name).Seconds()), MaxRetryDelay: int64(maxRetryDelay.Seconds()),
		MaxAttempts: int64(q.MaxAttempts), DeadLetterQueue: q.DeadLetters,
		Retention: int64(q.Retention.Seconds()), FIFO: q.FIFO, DeduplicationWindow: int64(q.KeyWindow.Seconds()),
	}
	if q.Unique {
		settings.DeduplicationWindow = -1 // 0
	}
	if err := l.cluster.CreateQueue(ctx, name, settings); err != nil {
		return err
	}
	l.history.SetQueue(name, q)
	l.addQueue(name)
	return nil
}

func (l *Load) addQueue(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queues = append(l.queues, name)
}

// History returns the requests and responses so far.
func (l *Load) History() *history.History { return l.history }

// Go runs another client in a goroutine. It must return when its context ends, and Finish waits for
// it.
func (l *Load) Go(client func()) { l.running.Go(client) }

// FailedExcept counts the requests to other nodes that got no response or a 5xx status, by their kind. It also
// counts such results on streams, and streams that broke.
func (l *Load) FailedExcept(n *nodes.Node) map[string]int { return l.base.failedExcept(n.URL()) }

// Secrets returns texts that must not appear in any log: passwords, tokens, API keys and a part of
// every message.
func (l *Load) Secrets() []string {
	l.mu.Lock()
	secrets := append([]string{l.secret, nodes.JoinToken, nodes.AdminPassword}, l.apiKeys...)
	l.mu.Unlock()
	for _, u := range l.users {
		secrets = append(secrets, u.secrets()...)
	}
	slices.Sort(secrets)
	return slices.Compact(secrets)
}

// Stop stops the workers and waits for their last responses. Without a quorum, each request of a step would
// wait for its own timeout, so Stop aborts the load after stopLimit.
func (l *Load) Stop() {
	l.stop()
	defer time.AfterFunc(stopLimit, l.abort).Stop()
	l.running.Wait()
}

// Abort stops the workers and cancels their requests. All later requests fail.
func (l *Load) Abort() {
	l.abort()
	l.Stop()
}

// ensureQueue creates a queue unless it exists.
func (l *Load) ensureQueue(ctx context.Context, name string, settings client.QueueSettings) error {
	_, err := l.allNodes.CreateQueue(ctx, name, settings)
	if hasCode(err, client.CodeQueueExists) {
		return nil
	}
	return err
}
