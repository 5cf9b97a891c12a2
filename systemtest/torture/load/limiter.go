package load

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	memberBacklog = 2 // ready jobs of each account in a member
	memberBatch   = 3 // the most jobs of one receive
	smallLength   = 1 // max_length of the member that gets follow-up jobs

	limiterPause      = 4 * time.Second
	limiterPauseEvery = 10 * time.Second
)

// limiter is a limiter with its members, each of which has one worker (I42, I43).
type limiter struct {
	members []*member
	pauses  bool // its jobs ask for pauses

	mu        sync.Mutex
	record    history.Limiter
	created   bool
	nextPause time.Time
}

// member sends jobs to its queue and runs them.
type member struct {
	*worker
	limiter  *limiter
	queue    string
	accounts []string // the groups of the jobs that it sends
	fifo     bool
	lease    time.Duration
	longest  time.Duration // No job runs for longer than this.
	followUp *member       // gets follow-up jobs for each finished job; nil: none

	backlog map[string]string // the account of each confirmed job that it has not received yet
}

// newLimiters returns one limiter of leases and one with a rate. In the first, the slow member holds
// an account across faults, and the small one needs a slot to make room for follow-up jobs.
func newLimiters() []*limiter {
	accounts := []string{"ann", "bob", "eve", "joe"}
	small := &member{queue: "slots.small", longest: time.Second}
	slots := &limiter{
		record: history.Limiter{Name: "slots", MaxLeased: 3, PerGroup: 1},
		members: []*member{
			{queue: "slots.plain", accounts: accounts, longest: 500 * time.Millisecond, followUp: small},
			{queue: "slots.fifo", accounts: accounts, longest: 500 * time.Millisecond, fifo: true},
			{queue: "slots.slow", accounts: accounts[:1], longest: 12 * time.Second, lease: 15 * time.Second},
			small,
		},
	}
	rate := &limiter{record: history.Limiter{Name: "rate", PerPeriod: 8, Period: 4 * time.Second}, pauses: true}
	for _, queue := range []string{"rate.a", "rate.b", "rate.c"} {
		rate.members = append(rate.members, &member{queue: queue, accounts: accounts[:2], longest: 100 * time.Millisecond})
	}
	return []*limiter{slots, rate}
}

func (l *Load) limiterRoles() (roles []role) {
	if l.o.Scenarios == 0 {
		return nil
	}
	l.limiters = newLimiters()
	for _, shared := range l.limiters {
		for _, m := range shared.members {
			m.limiter, m.lease, m.backlog = shared, max(m.lease, Lease), map[string]string{}
			roles = append(roles, role{1, func(w *worker) func(context.Context) {
				m.worker = w
				return m.step
			}})
		}
	}
	return roles
}

func (l *limiter) update(change func(*history.Limiter)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(&l.record)
}

// finish empties the member queues. A short round first continues the load until each check has something to verify.
func (l *limiter) finish(ctx context.Context) {
	if !l.created {
		return
	}
	w := l.members[0].worker
	l.runUntil(ctx, (*member).step, l.lacksCases)
	l.record.Drained = l.runUntil(ctx, (*member).drain, func() error { return l.isEmpty(ctx, w.allNodes) })
	w.history.AddLimiter(&l.record)
}

// runUntil repeats a step in all members until a condition returns nil. It reports whether that has happened in time.
func (l *limiter) runUntil(ctx context.Context, step func(*member, context.Context), condition func() error) bool {
	if condition() == nil {
		return true
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, m := range l.members {
		workers.Go(func() {
			for ctx.Err() == nil {
				step(m, ctx)
			}
		})
	}
	return nodes.Until(ctx, drainLimit, l.record.Name, condition) == nil
}

func (l *limiter) lacksCases() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.record.Cases()
	least := min(c.AtLeases, c.Handovers, c.Passed)
	if l.pauses {
		least = min(c.AtRate, c.Paused)
	}
	if least == 0 {
		return fmt.Errorf("the cases are %+v", c)
	}
	return nil
}

// isEmpty asks in the order of the members, because follow-up jobs go to a later one.
func (l *limiter) isEmpty(ctx context.Context, api *client.Client) error {
	for _, m := range l.members {
		if q, err := api.Queue(ctx, m.queue); err != nil {
			return err
		} else if q.MessageCount > 0 {
			return fmt.Errorf("%s contains %d messages", m.queue, q.MessageCount)
		}
	}
	return nil
}

// create creates the limiter and its members, and reports whether they certainly exist.
func (l *limiter) create(ctx context.Context, w *worker) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	creates := func(name string, settings client.QueueSettings) bool {
		return w.confirms(ctx, "create "+name, expected{client.CodeQueueExists: true}, func(ctx context.Context) error {
			err := createQueue(name, settings)(ctx, w.allNodes)
			return ignoreIf(hasCode(err, client.CodeQueueExists), err)
		})
	}
	if l.created {
		return true
	}
	r := &l.record
	l.created = creates(r.Name, client.QueueSettings{
		Limiter: true, MaxLeased: int64(r.MaxLeased), MaxLeasedPerGroup: int64(r.PerGroup),
		MaxPerPeriod: int64(r.PerPeriod), RatePeriod: int64(r.Period.Seconds()),
	})
	for _, m := range l.members {
		settings := client.QueueSettings{LimitedBy: r.Name, FIFO: m.fifo, VisibilityTimeout: int64(m.lease.Seconds()), MaxRetryDelay: 1}
		if m.accounts == nil {
			settings.MaxLength = smallLength
		}
		l.created = l.created && creates(m.queue, settings)
	}
	return l.created
}

// isPauseDue reports whether the next job should ask for a pause.
func (l *limiter) isPauseDue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	isDue := l.pauses && time.Now().After(l.nextPause)
	if isDue {
		l.nextPause = time.Now().Add(limiterPauseEvery)
	}
	return isDue
}

func (m *member) step(ctx context.Context) {
	if !m.limiter.create(ctx, m.worker) {
		nodes.Pause(ctx, time.Second)
		return
	}
	m.refill(ctx)
	m.runJobs(ctx, false)
}

// drain runs jobs without holding them, and asks for no pause.
func (m *member) drain(ctx context.Context) { m.runJobs(ctx, true) }

// newJob returns a job whose body begins with its account.
func (m *member) newJob(account string) client.Message {
	return client.Message{Body: fmt.Sprint(account, " ", m.bodies.Add(1)), Group: account}
}

// refill sends jobs until each account has its backlog, so that the members always compete.
func (m *member) refill(ctx context.Context) {
	waiting := map[string]int{}
	for _, account := range m.backlog {
		waiting[account]++
	}
	var jobs []client.Message
	for _, account := range m.accounts {
		for range memberBacklog - waiting[account] {
			jobs = append(jobs, m.newJob(account))
		}
	}
	if len(jobs) == 0 {
		return
	}
	m.confirms(ctx, "send to "+m.queue, nil, func(ctx context.Context) error {
		results, err := sendBatch(ctx, m.allNodes, m.queue, jobs)
		for i, r := range results {
			if err == nil && r.Err == nil {
				m.backlog[jobs[i].Body] = jobs[i].Group
				m.limiter.update(func(l *history.Limiter) { l.Accepted = append(l.Accepted, jobs[i].Body) })
			}
		}
		return err
	})
}

// runJobs receives jobs with a long poll, holds them for a while, and ends their runs. It never
// renews a lease, because a late renewal revives an expired one whatever the limits say.
func (m *member) runJobs(ctx context.Context, isDraining bool) {
	var jobs []client.Delivery
	span, err := m.poll(ctx, func(ctx context.Context) (err error) {
		how := client.ReceiveOptions{Max: 1 + m.random.IntN(memberBatch), Wait: time.Second, SystemAttributes: true}
		jobs, err = m.allNodes.Receive(ctx, m.queue, how)
		return err
	})
	if outcome, _ := m.outcomeOf("receive from "+m.queue, err, nil); outcome != history.OK {
		return
	}
	r := &history.MemberReceive{Span: span, Queue: m.queue, Lease: m.lease}
	for _, d := range jobs {
		job := history.LimitedJob{Body: strings.Clone(d.Body)}
		if d.ReceiveCount() == 1 {
			job.Delivered = d.FirstReceived()
		}
		job.Group, _, _ = strings.Cut(job.Body, " ")
		r.Jobs = append(r.Jobs, job)
		delete(m.backlog, job.Body)
	}
	if len(jobs) > 0 && !isDraining {
		nodes.Pause(ctx, m.longest/2+m.upTo(m.longest/2))
	}
	r.Released = time.Now()
	m.limiter.update(func(l *history.Limiter) { l.Receives = append(l.Receives, r) })
	for i, d := range jobs {
		if !isDraining && m.limiter.isPauseDue() {
			m.pause(ctx, d, r.Jobs[i].Group)
		} else {
			m.finishJob(ctx, d, r.Jobs[i].Group)
		}
	}
}

// pause returns a job as after a 429, which pauses the limiter or the account in it.
func (m *member) pause(ctx context.Context, d client.Delivery, account string) {
	record := history.JobPause{Queue: m.queue, Length: limiterPause}
	pause := client.Pause{Scope: client.ScopeQueue, For: limiterPause}
	if m.random.IntN(2) == 0 {
		record.Group, pause.Scope = account, client.ScopeGroup
	}
	span, err := m.request(ctx, func(ctx context.Context) error {
		_, err := m.allNodes.Return(ctx, m.queue, client.ByReceipt(d.ReceiptHandle), client.ReturnOptions{Pause: pause})
		return err
	})
	if outcome, _ := m.outcomeOf("pause "+m.queue, err, messageCodes()); outcome == history.OK {
		record.Span = span
		m.limiter.update(func(l *history.Limiter) { l.Pauses = append(l.Pauses, record) })
	}
}

func (m *member) finishJob(ctx context.Context, d client.Delivery, account string) {
	var next []client.FollowUp
	for m.followUp != nil && len(next) < 2*smallLength { // they fit only into an empty queue
		next = append(next, client.FollowUp{Queue: m.followUp.queue, Message: m.newJob(account)})
	}
	m.confirms(ctx, "finish a job of "+m.queue, messageCodes(), func(ctx context.Context) error {
		err := m.allNodes.Delete(withOverflow(ctx), m.queue, d.ReceiptHandle, next...)
		if hasCode(err, client.CodeQueueFull) {
			m.limiter.update(func(l *history.Limiter) { l.Rejected++ })
			return nil
		}
		if err != nil || next == nil {
			return err
		}
		q, err := m.allNodes.Queue(ctx, m.followUp.queue)
		m.limiter.update(func(l *history.Limiter) {
			for _, job := range next {
				l.Accepted = append(l.Accepted, job.Message.Body)
			}
			if q.MessageCount > 2*smallLength {
				l.Passed++
			}
		})
		return err
	})
}
