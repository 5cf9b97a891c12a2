package client

import (
	"cmp"
	"context"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/worker"
)

// DefaultWait is the longest time for which a receive can wait for a message.
const DefaultWait = 20 * time.Second

// The defaults of WorkerOptions.
const (
	DefaultVisibility = 30 * time.Second
	DefaultDrainTime  = 30 * time.Second
)

var (
	// ErrLeaseLost is the cause with which the context of a job ends if another consumer may
	// receive its message.
	ErrLeaseLost = worker.ErrLeaseLost
	// ErrDrained is the cause with which the context of a job ends after the drain time.
	ErrDrained = worker.ErrDrained
	// ErrTimeLimit is the cause with which the context of a job ends after WorkerOptions.TimeLimit.
	ErrTimeLimit = worker.ErrTimeLimit
	// ErrInterrupted is the cause with which the context of a job ends after a stop in an
	// interruptible queue. The job keeps its slot and its lease until it returns, so a replacement
	// cannot overlap it. If it returns nil, it is done. After any error, it is Cancelled: only
	// Middleware sees that error, and the attempt has not failed.
	ErrInterrupted = worker.ErrInterrupted
)

// WorkerOptions are the options of Work. The zero value runs one job at a time.
type WorkerOptions struct {
	// Concurrency is how many jobs run at a time, each in a goroutine. In WorkQueues, it limits all queues
	// together. 0 means 1.
	Concurrency int
	// InOrder gives each free slot of WorkQueues to the first Handler whose queue has a job, so a busy queue can
	// starve the later ones. By default, the queues take turns.
	InOrder bool
	// UntilEmpty ends the worker without an error when none of its queues has a ready or leased job. It also waits for
	// the jobs of other workers, but not for a paused queue or delayed jobs, such as a retry. By default, the worker
	// waits for more jobs.
	UntilEmpty bool
	// Middleware wraps each job. The time limit includes it. nil means none.
	Middleware Middleware
	// Wait is how long a worker with a Limit waits for a message while its queue is empty. 0 means no wait.
	Wait time.Duration
	// VisibilityTimeout is how long a message stays leased if the worker fails, in whole seconds
	// from 2. 0 means DefaultVisibility (30 s). Work extends the lease while the job runs, so a job can
	// take longer. It replaces the visibility timeout of the queue, also if it is 0.
	VisibilityTimeout time.Duration
	// DrainTime is how long jobs can continue after the context of Work has ended. Then their own
	// contexts end, and their messages are ready again at once, without a failed attempt. 0 means
	// DefaultDrainTime (30 s). Keep it below the time after which your platform kills the process.
	DrainTime time.Duration
	// TimeLimit is how long a job can run. Then its context ends with ErrTimeLimit. If the job has not
	// returned two seconds later, its attempt fails anyway, and another job gets its place. 0 means no limit.
	TimeLimit time.Duration
	// KeepSlot lets a job that was cancelled or has lost its lease count towards Concurrency until it returns or
	// reaches its TimeLimit. Use it if Concurrency protects a resource, such as a GPU. By default, another job gets
	// the slot after two seconds.
	KeepSlot bool
	// IgnoreAlone lets a job take an ordinary slot although it may have crashed a worker. Use it if
	// each job runs in a process of its own. By default, its last attempt waits for all other jobs.
	IgnoreAlone bool
	// IgnoreInterrupts lets a stopped job of an interruptible queue run to its end. Use it if work
	// could go on after the handler has returned, as in another service. See ErrInterrupted.
	IgnoreInterrupts bool
	// Limit ends Work after this number of messages, or when the queue has had none for the time of Wait. If other
	// workers or the limits of the queue hold its messages, Work waits two more seconds. 0 means no limit.
	Limit int
	// Throttle returns how many jobs may run at the moment, from 0 to Concurrency, for example fewer while a backend is down. Running
	// jobs continue, and the other messages stay in the queue. Work calls it often and holds a lock, so it must not block. nil means Concurrency.
	Throttle func() int
	// OnError is called for failed jobs and requests, and for jobs that wait to run alone. Work continues. Several
	// goroutines may call it at the same time. nil means a warning in Config.Logger.
	OnError func(error)
}

// withDefaults returns the options with their defaults.
func (o WorkerOptions) withDefaults() WorkerOptions {
	o.Concurrency = max(o.Concurrency, 1)
	o.VisibilityTimeout = cmp.Or(o.VisibilityTimeout, DefaultVisibility)
	o.VisibilityTimeout = max(o.VisibilityTimeout, 2*time.Second)
	o.DrainTime = cmp.Or(o.DrainTime, DefaultDrainTime)
	return o
}

// Work receives messages and calls job for each one, in up to Concurrency goroutines. If job
// returns nil, Work deletes the message. If it returns an error or panics, Work returns the message with
// the reason, and the settings of the queue decide when the next attempt begins and how many there are.
// A job can decide itself with RetryAfter and GiveUp, and send follow-up messages with Delivery.Send.
// Delivery.SetProgress and Delivery.SetResult tell those who Wait for it, and Delivery.Output takes its live output.
//
// In a FIFO queue, the jobs of a group run one after the other. Each one begins when the last message is
// deleted.
//
// Work extends the lease while the job runs. If it loses the lease or the message is cancelled, the
// context of the job ends with ErrLeaseLost. Two seconds later another job gets its slot, even if it has not returned.
// A message can be received twice, so jobs must be able to run twice.
//
// If jobs are short, Work also receives the messages that it can start within the next 100 ms. It
// returns those that do not start within a second, so that other workers can run them. If the process
// crashes, no job that had not begun is dead. After a lost lease, the last attempt of a job waits until no other
// job runs in the process, so a job that crashes it dies alone. See sdk/worker-contract.md.
//
// When ctx ends, Work receives no more messages, gives jobs the drain time to finish, and returns
// nil. A job uses no attempt if it returns the *exec.ExitError of a child within a second of that, because a stop signal
// can reach all processes. Work returns an error if the queue does not exist or the credentials are rejected.
//
// Jobs always come over the stream, so a proxy or a Config.Transport must pass WebSockets.
func (c *Client) Work(ctx context.Context, queue string, o WorkerOptions, job func(ctx context.Context, d Delivery) error) error {
	return c.newConsumer(ctx, queue, o.withDefaults(), job, apphook.Batch{}).Work(ctx)
}
