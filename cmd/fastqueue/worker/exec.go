package worker

import (
	"context"
	"encoding/json" // v1: users' commands read this text, with its sorted map keys
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// maxAttributesText is the longest FASTQUEUE_MESSAGE_ATTRIBUTES. Linux allows 128 KiB for one
// variable.
const maxAttributesText = 64 << 10

// jobCount counts the jobs of a worker.
type jobCount struct {
	running, done, failed, stopped atomic.Int64
}

// ended counts a job, and returns the error with which it returns to its queue.
func (c *jobCount) ended(err error, isHurried bool) error {
	switch {
	case err == nil:
		c.done.Add(1)
	case isHurried: // the attempt does not count, because the user has stopped it
		c.stopped.Add(1)
		return client.RetryAfter(0, nil)
	case errors.Is(err, errSharedStop):
		return client.RetryAfter(0, nil)
	case !errors.Is(err, client.ErrInterrupted):
		c.failed.Add(1)
	}
	return err
}

// work runs the command or posts a request for messages until it is stopped, or without --follow
// until there are no more.
func (o *receiveOptions) work(c *cobra.Command, api *client.Client, queues []string) error {
	if o.follow || o.untilEmpty {
		cli.BufferErrors(c)
	}
	failures := failureLog{print: func(line string) { c.PrintErrln("fastqueue:", line) }}
	defer failures.close()
	wanted := client.WorkerOptions{
		Concurrency:       o.concurrency,
		Wait:              o.wait.Value,
		VisibilityTimeout: o.visibility.Value,
		TimeLimit:         o.timeLimit,
		DrainTime:         max(o.drainTime, 1), // 0 would be the default
		// A job runs in another process, so it cannot crash the worker. A command always ends after SIGKILL, but a request
		// can go on in the application when the worker has left it.
		IgnoreAlone:      true,
		KeepSlot:         o.target == nil,
		IgnoreInterrupts: o.target != nil,
		OnError:          func(err error) { failures.add(withoutOutput(err)) },
	}
	if wanted.UntilEmpty = o.untilEmpty; !o.follow && !o.untilEmpty {
		wanted.Limit = o.max
	}
	var count jobCount
	settled := make(chan struct{})
	r := &runner{c: c, command: o.command, result: o.result, keepOutput: o.keepOutput, giveUpCode: o.giveUpCode, timeLimit: o.timeLimit,
		hurry: cli.Hurried(c.Context()), stopping: c.Context().Done(), settled: settled}
	defer r.guard.close()
	run, jobs := r.run, "commands"
	if o.target != nil {
		p := &poster{target: o.target, log: failures.add, hurry: r.hurry, isSharedStop: r.hasJustStopped,
			settings: func(ctx context.Context) (client.QueueDetails, error) { return api.Queue(ctx, queues[0]) }}
		ctx, cancel := context.WithCancel(c.Context())
		var warning sync.WaitGroup
		defer warning.Wait()
		defer cancel()
		warning.Go(func() { p.warnOfSingleAttempt(ctx) })
		run = func(ctx context.Context, _ string, d *client.Delivery) error { return p.run(ctx, d) }
		jobs = "requests"
		wanted.Throttle = func() int { return p.outage.slots(time.Now(), o.concurrency) }
	}
	untold := context.AfterFunc(c.Context(), func() {
		time.AfterFunc(sharedStopTime, func() { close(settled) })
		tellStopping(c, count.running.Load(), o.drainTime)
	})
	defer untold()
	var handlers []client.Handler
	for _, queue := range queues {
		handlers = append(handlers, client.Handler{Queue: queue, Job: func(ctx context.Context, d client.Delivery) error {
			count.running.Add(1)
			defer count.running.Add(-1)
			return count.ended(run(ctx, queue, &d), isClosed(r.hurry))
		}})
	}
	err := api.WorkQueues(c.Context(), wanted, handlers...)
	if err == nil && count.stopped.Load() > 0 {
		return fmt.Errorf("stopped the %s at once; their messages will be received again", jobs)
	}
	if failed := count.failed.Load(); err == nil && failed > 0 && (!o.follow || o.untilEmpty) {
		err = cli.AfterSome(int(count.done.Load()), fmt.Errorf("%d of %d %s failed; their messages will be received again, or are dead if they have no attempts left", failed, failed+count.done.Load(), jobs))
	}
	return err
}

// tellStopping explains why the program does not end at once.
func tellStopping(c *cobra.Command, running int64, drainTime time.Duration) {
	if running == 0 || drainTime == 0 {
		return
	}
	jobs := "1 job"
	if running > 1 {
		jobs = fmt.Sprintf("%d jobs", running)
	}
	c.PrintErrf("stopping: waiting up to %g s for %s; press Ctrl-C again to stop them now\n", drainTime.Seconds(), jobs)
}

// isClosed reports whether a channel is closed. Nothing may be sent on it.
func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// attributesVariable is missing for a message whose attributes are too long.
const attributesVariable = "FASTQUEUE_MESSAGE_ATTRIBUTES"

// jobEnvironment returns the variables of the worker without its credentials, and those that describe a
// message. Of two entries with the same name, a command gets the last one.
func jobEnvironment(ofWorker []string, queue string, d *client.Delivery) []string {
	withheld := append(cli.SecretVariables(), attributesVariable, cli.VariableName("api-key-file"), cli.VariableName("username"), cli.VariableName("password-file"),
		cli.WebhookSecretVariable, cli.VariableName("webhook-secret-file"))
	env := slices.DeleteFunc(ofWorker, func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(withheld, name)
	})
	lastAttempt := ""
	if d.LastAttempt {
		lastAttempt = "true"
	}
	env = append(env,
		"FASTQUEUE_QUEUE="+queue,
		"FASTQUEUE_MESSAGE_ID="+d.MessageID,
		"FASTQUEUE_RECEIVE_COUNT="+strconv.Itoa(d.ReceiveCount()),
		"FASTQUEUE_LAST_ATTEMPT="+lastAttempt,
		"FASTQUEUE_LAST_ERROR="+strings.ReplaceAll(lastError(d), "\x00", "?"), // no command can start with this byte in a variable
		"FASTQUEUE_SENT="+cli.ShownTime(new(d.Sent())),
		"FASTQUEUE_PLANNED="+cli.ShownPlanned(d.Planned),
		"FASTQUEUE_MESSAGE_GROUP="+d.Group(),
		"FASTQUEUE_MESSAGE_KEY="+d.Key(),
		"FASTQUEUE_MESSAGE_SET="+d.Set(),
		"FASTQUEUE_MESSAGE_TOPIC="+d.Topic,
		"FASTQUEUE_PROGRESS_FD="+progressDescriptor,
	)
	if attributes, err := json.Marshal(d.Attributes); err == nil && len(attributes) <= maxAttributesText {
		env = append(env, attributesVariable+"="+string(attributes))
	}
	return env
}

// lastError returns the error of the latest failed attempt, if any.
func lastError(d *client.Delivery) string {
	if len(d.Failures) == 0 {
		return ""
	}
	return d.Failures[len(d.Failures)-1].Error
}

// failureInterval is the time between two lines of a failureLog.
const failureInterval = 5 * time.Second

// failureLog prints the first failure at once, and then the number of failures every
// failureInterval. If a backend is down, all jobs fail.
type failureLog struct {
	print func(string)

	mu    sync.Mutex
	timer *time.Timer // runs while failures are only counted
	more  int
	last  string
}

func (l *failureLog) add(failure string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.more, l.last = l.more+1, failure
		return
	}
	l.print(failure)
	l.timer = time.AfterFunc(failureInterval, l.tick)
}

// tick prints the number of failures, and continues counting if there were any.
func (l *failureLog) tick() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timer = nil
	if l.more > 0 {
		l.flush()
		l.timer = time.AfterFunc(failureInterval, l.tick)
	}
}

// close prints the failures that were only counted so far. Do not call add after it.
func (l *failureLog) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.timer.Stop()
	}
	if l.more > 0 {
		l.flush()
	}
}

// flush prints the counted failures. The caller holds mu.
func (l *failureLog) flush() {
	if l.more == 1 {
		l.print(l.last)
	} else {
		l.print(fmt.Sprintf("%d more failures; the latest: %s", l.more, l.last))
	}
	l.more = 0
}
