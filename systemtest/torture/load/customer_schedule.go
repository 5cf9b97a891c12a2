package load

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	digestCustomers = 12
	digestPause     = 500 * time.Millisecond

	// The crowded queue takes 3 jobs every 20 seconds, which is too little for 12 jobs a minute.
	crowdedRoom  = 3
	crowdedPause = 20 * time.Second
)

// customerWorker is a worker that has something left to do after the load has stopped.
type customerWorker interface {
	step(ctx context.Context)
	finish(ctx context.Context)
}

// customerRoles returns the workers with labels and with customer schedules.
func (l *Load) customerRoles() []role {
	one := func(create func(*worker) customerWorker) role {
		return role{min(l.o.Steps, 1), func(w *worker) func(context.Context) {
			created := create(w)
			l.customers = append(l.customers, created)
			return created.step
		}}
	}
	return []role{
		one(func(w *worker) customerWorker { return &bookkeeper{worker: w, byBody: map[string]*history.Ledger{}} }),
		one(func(w *worker) customerWorker { return w.newDigests("digests.roomy", 10*digestCustomers, 0) }),
		one(func(w *worker) customerWorker { return w.newDigests("digests.crowded", crowdedRoom, crowdedPause) }),
	}
}

// digests gives each customer a schedule that sends each minute, replaces these schedules all the
// time, and finishes their jobs (I48). The queue keeps all finished jobs as the record.
type digests struct {
	*worker
	history.CustomerSchedules
	room    int           // of the queue
	pause   time.Duration // between receives, until the load stops
	created bool          // the queue exists
	emptied time.Time
}

func (w *worker) newDigests(queue string, room int, pause time.Duration) *digests {
	return &digests{worker: w, CustomerSchedules: history.CustomerSchedules{Queue: queue}, room: room, pause: pause}
}

func (d *digests) step(ctx context.Context) {
	if !d.prepare(ctx) {
		return
	}
	if _, ok := d.schedule(ctx, d.Customers[d.random.IntN(digestCustomers)]); ok {
		d.Replaced++
	}
	if time.Since(d.emptied) >= d.pause {
		d.empty(ctx)
	}
	nodes.Pause(ctx, digestPause)
}

// prepare creates what is missing of the queue and its schedules, and reports whether all exist.
func (d *digests) prepare(ctx context.Context) bool {
	d.created = d.created || d.confirms(ctx, "create "+d.Queue, nil, func(ctx context.Context) error {
		return d.ensureQueue(ctx, d.Queue, client.QueueSettings{
			VisibilityTimeout: int64(Lease.Seconds()), MaxRetryDelay: 1, MaxSchedules: digestCustomers,
			MaxLength: int64(d.room), MaxFinished: 1_000_000, KeepFinished: 86_400,
		})
	})
	for d.created && len(d.Customers) < digestCustomers {
		customer := fmt.Sprint("reader-", len(d.Customers))
		first, ok := d.schedule(ctx, customer)
		if !ok {
			return false
		}
		d.Customers = append(d.Customers, customer)
		if first.After(d.From) {
			d.From = first
		}
	}
	return d.created
}

// schedule creates or replaces the schedule of a customer, and returns its next planned time.
func (d *digests) schedule(ctx context.Context, customer string) (next time.Time, ok bool) {
	m := client.Message{Body: fmt.Sprint(d.secret, " ", d.bodies.Add(1)), Group: customer}
	settings := client.CustomerScheduleSettings{Cron: "* * * * *", Message: m}
	ok = d.confirms(ctx, "schedule a digest", nil, func(ctx context.Context) error {
		stored, err := d.allNodes.ScheduleFor(ctx, d.Queue, customer, settings)
		if err == nil {
			next = *stored.Next
		}
		return err
	})
	return next, ok
}

// empty finishes the jobs that are ready.
func (d *digests) empty(ctx context.Context) {
	var received []client.Delivery
	d.confirms(ctx, "receive digests", nil, func(ctx context.Context) (err error) {
		received, err = d.allNodes.Receive(ctx, d.Queue, client.ReceiveOptions{Max: digestCustomers})
		return err
	})
	if len(received) == d.room {
		d.Filled++
	}
	for _, job := range received {
		d.confirms(ctx, "finish a digest", messageCodes(), func(ctx context.Context) error {
			return d.allNodes.Delete(ctx, d.Queue, job.ReceiptHandle)
		})
	}
	d.emptied = time.Now()
}

// finish makes room until each customer has a recent job. After a short round, it first waits for
// the next full minute.
func (d *digests) finish(ctx context.Context) {
	d.Stopped = time.Now()
	ctx, cancel := context.WithTimeout(ctx, time.Minute+drainLimit)
	defer cancel()
	for ; ctx.Err() == nil; nodes.Pause(ctx, digestPause) {
		if !d.prepare(ctx) {
			continue
		}
		d.empty(ctx)
		if d.confirms(ctx, "list digests", nil, d.readRuns) && len(d.Waiting()) == 0 {
			break
		}
	}
	d.history.AddCustomerSchedules(&d.CustomerSchedules)
}

func (d *digests) readRuns(ctx context.Context) error {
	var runs []history.CustomerRun
	for job, err := range d.allNodes.Jobs(ctx, client.Filter{State: client.AnyState}, client.Prefix(d.Queue)) {
		if err != nil {
			return err
		}
		runs = append(runs, history.CustomerRun{Customer: job.Group, Planned: job.Planned})
	}
	d.Runs = runs
	return nil
}
