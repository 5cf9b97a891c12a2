package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/queue"
)

// receiveOptions are the flags of the receive command.
type receiveOptions struct {
	to          cli.Connection
	out         cli.Output
	max         int
	wait        cli.SecondsFlag
	visibility  cli.SecondsFlag
	delete      bool
	create      queue.CreateFlag
	follow      bool
	untilEmpty  bool
	command     string // of --exec
	url         string // of --post
	secretFile  string
	target      *webTarget // made from the two above
	result      bool
	keepOutput  bool
	giveUpCode  int
	concurrency int
	timeLimit   time.Duration
	drainTime   time.Duration
}

const receiveLong = `Receive messages and print them.

The messages are leased for the visibility timeout, and then they are ready again. To delete them, use --delete, or give the
printed handles to "fastqueue delete" or "fastqueue return". With --follow, the command continues until you stop it.

Run a worker

With --exec, the command runs CMD with sh for each message and gives it the body on standard input. If CMD exits with 0, the
message is deleted. Otherwise the attempt has failed, and the exit code and the last lines of standard error are stored as the
reason. The settings of the queue decide when the next attempt begins and how many there are. The worker extends the lease while
CMD runs. A message can be received twice, so CMD must be able to run twice for the same message. If CMD exits with
--give-up-code, the job is dead without another attempt.

With --follow or --until-empty, --exec takes several queues. They take turns for the slots of --concurrency.

When you stop the worker with SIGTERM or Ctrl-C, it waits up to --job-drain-time for its jobs. Then it stops them, and their
messages are ready again. Press Ctrl-C a second time to stop them at once. If the worker is killed, its jobs end too. Without
--follow, the worker ends after --max messages or when the queue is empty, and the exit code tells whether jobs failed.

With --until-empty, the worker ends when no job of the queue is ready or leased, also at other workers. It does not wait for delayed
jobs, such as retries, or for a paused queue. The exit code tells whether jobs failed.

After --time-limit, the processes of a job get SIGTERM, and SIGKILL one second later. The attempt has failed.

If a job is cancelled, its processes get SIGTERM, and SIGKILL ten seconds later. That also happens if a job of an interruptible queue
is stopped or replaced. Its replacement begins when all these processes have ended. The job is then cancelled, even if CMD exits with 0.

With --keep-output, the job also stores what CMD prints, and "fastqueue wait --follow" shows it. With --result, it stores only
standard error. To keep the exact order of both streams, add 2>&1 to CMD.

With --result, the standard output of CMD is the result of a job that is kept, which "fastqueue wait" prints. If it has more than
256 KiB or is not UTF-8, the job is dead at once. The worker prints all output that is not a result. To report progress, CMD writes
lines such as: echo "page 3 of 20" >&$FASTQUEUE_PROGRESS_FD. The worker stores the latest line once a second, or its last 1 KiB.

CMD inherits the variables of the worker, except its credentials for FastQueue: user name, password, tokens and API key,
also if a variable names their file. It also gets these:

  FASTQUEUE_QUEUE               name of the queue of the message
  FASTQUEUE_MESSAGE_ID          ID of the message
  FASTQUEUE_RECEIVE_COUNT       number of times that the message was received, 1 for the first attempt
  FASTQUEUE_LAST_ATTEMPT        true if the job is dead when this attempt fails, or empty
  FASTQUEUE_LAST_ERROR          error of the latest failed attempt, or empty
  FASTQUEUE_SENT                time when it was sent (RFC 3339)
  FASTQUEUE_PLANNED             time for which a schedule has sent it, in the schedule's offset from UTC, or empty
  FASTQUEUE_MESSAGE_GROUP       group of the message, or empty
  FASTQUEUE_MESSAGE_KEY         key of the message, or empty
  FASTQUEUE_MESSAGE_TOPIC       topic from which the message is a copy, or empty
  FASTQUEUE_MESSAGE_SET         set of which the job is a member, or empty
  FASTQUEUE_MESSAGE_ATTRIBUTES  attributes as JSON, if they have at most 64 KiB
  FASTQUEUE_PROGRESS_FD         file descriptor for lines of progress

Post to a web application

With --post, and --follow or --until-empty, the worker sends the body of each message to a URL. A status of 2xx finishes the job,
and the response is the result of a job that is kept. Other statuses, also redirects, are failed attempts. If the application is down
or all jobs fail, the worker pauses and the backlog waits. A request that may have run, as after status 504 or a broken connection, is
a failed attempt, but the worker saves the last attempt during an outage. The worker obeys Retry-After.

A last attempt has the header Fastqueue-Last-Attempt: true. After a failed attempt, Fastqueue-Last-Error has the first 500 bytes of
its error, percent-encoded. Fastqueue-Topic names the topic of a copy, and Fastqueue-Planned has the planned time of a scheduled job.
The signature does not cover these headers.

Requests are signed as in Standard Webhooks, with the secret in --webhook-secret-file or $FASTQUEUE_WEBHOOK_SECRET. To replace a
secret, give the old and the new one, with a space or a line end between them.

A terminal shows control characters of messages as escapes such as \u001b. Files and pipes get the original bytes.`

func NewReceiveCommand() *cobra.Command {
	var o receiveOptions
	c := &cobra.Command{
		Use:   "receive QUEUE...",
		Short: "Receive messages and print them, or run a command or post a request for each",
		Long:  receiveLong,
		Example: `  fastqueue receive jobs --wait 20s --delete
  fastqueue receive jobs --max 10 -o json
  fastqueue receive jobs --follow --exec './handle-job "$FASTQUEUE_MESSAGE_ID"' --concurrency 4
  fastqueue receive jobs --until-empty --exec ./handle-job
  fastqueue receive resize --follow --exec ./resize --result
  fastqueue receive builds builds-gpu --follow --exec ./build --concurrency 4 --keep-output --give-up-code 1
  fastqueue receive jobs --follow --post http://127.0.0.1:8000/jobs --webhook-secret-file webhook-secret`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error { return o.receive(c, args) },
	}
	f := c.Flags()
	o.to.AddFlags(f)
	o.out.AddFlags(f)
	f.IntVar(&o.max, "max", 1, "largest number of messages to receive, 1 to 1000; with --exec and without --follow, any number")
	f.Var(&o.wait, "wait", "how long to wait for a message, at most 20s; by default, the setting of the queue, or 20s with --follow")
	f.Var(&o.visibility, "visibility-timeout", "how long to lease the messages, at most 12h (default: the setting of the queue; 30s with --exec or --post)")
	f.BoolVar(&o.delete, "delete", false, "delete the messages after printing them")
	o.create.AddFlag(f)
	f.BoolVar(&o.follow, "follow", false, "continue until stopped")
	f.BoolVar(&o.untilEmpty, "until-empty", false, "run the jobs of --exec or --post until none is ready or leased")
	f.StringVar(&o.command, "exec", "", "command to run for each message, with the body on standard input")
	f.StringVar(&o.url, "post", "", "URL to which to post the body of each message; needs --follow or --until-empty, and works only on the command line")
	cli.IgnoreSetting(f, "post") // "config show" would print the secrets in the URL
	f.StringVar(&o.secretFile, "webhook-secret-file", "", "file with the secret that signs the requests of --post (or $"+cli.WebhookSecretVariable+")")
	f.BoolVar(&o.result, "result", false, "store the standard output of --exec commands as the result of jobs that are kept")
	f.BoolVar(&o.keepOutput, "keep-output", false, "also store what --exec commands print as the live output of their jobs")
	f.IntVar(&o.giveUpCode, "give-up-code", 0, "exit code, 1 to 255, with which a command of --exec makes its job dead without a retry (default: none)")
	f.IntVar(&o.concurrency, "concurrency", 1, "number of jobs of --exec or --post that run at the same time")
	f.DurationVar(&o.timeLimit, "time-limit", 0, "how long a job of --exec or --post can run before it is stopped and has failed (default: no limit; 1m with --post)")
	f.DurationVar(&o.drainTime, "job-drain-time", client.DefaultDrainTime, "how long jobs of --exec or --post can continue after SIGTERM or Ctrl-C")
	return c
}

// validate returns an error for flags that are out of range or contradict each other. Variables and
// the configuration file may set flags that have no effect here.
func (o *receiveOptions) validate(f *pflag.FlagSet, queues []string) error {
	if err := o.validatePost(f); err != nil {
		return err
	}
	for _, name := range []string{"result", "keep-output", "give-up-code"} {
		if !f.Changed("exec") && cli.IsTyped(f.Lookup(name)) {
			return fmt.Errorf("--%s has no effect without --exec", name)
		}
	}
	for _, name := range []string{"concurrency", "time-limit", "job-drain-time", "until-empty"} {
		if !f.Changed("exec") && !f.Changed("post") && cli.IsTyped(f.Lookup(name)) {
			return fmt.Errorf("--%s has no effect without --exec or --post", name)
		}
	}
	for _, name := range []string{"follow", "max"} {
		if !cli.IsTyped(f.Lookup(name)) {
			continue
		}
		if o.untilEmpty && cli.IsTyped(f.Lookup("until-empty")) {
			return fmt.Errorf("--%s does not work with --until-empty, because each says when the worker ends: use one of them", name)
		}
		o.untilEmpty = false // the command line wins over a variable
	}
	switch {
	case f.Changed("exec") && strings.TrimSpace(o.command) == "":
		return errors.New("--exec: the command is empty: give one, or leave the flag out to print the messages")
	case o.command != "" && o.out.JSON() && cli.IsTyped(f.Lookup("output")):
		return errors.New("--output has no effect with --exec, which prints only the output of the commands")
	case o.max < 1 || o.max > client.MaxBatch && (o.command == "" || o.follow):
		return fmt.Errorf("--max %d: use 1 to %d, or more with --exec and without --follow", o.max, client.MaxBatch)
	case o.wait.Value > client.DefaultWait:
		return fmt.Errorf("--wait %s: use at most %s, or --follow to wait until you stop the command", o.wait.Value, client.DefaultWait)
	case o.command != "" && o.delete:
		return errors.New("--delete does not work with --exec, which deletes a message when its command succeeds")
	case (o.command != "" || o.url != "") && o.visibility.Given && o.visibility.Value < 2*time.Second:
		return fmt.Errorf("--visibility-timeout %s: use at least 2s with --exec or --post, which extend the lease", o.visibility.Value)
	case len(queues) > 1 && (o.command == "" || o.url != "" || !o.follow && !o.untilEmpty):
		return errors.New("several queues need --exec, and --follow or --until-empty")
	case len(slices.Compact(slices.Sorted(slices.Values(queues)))) < len(queues):
		return errors.New("a queue is named twice: name each queue once")
	case o.giveUpCode < 0 || o.giveUpCode > 255 || o.giveUpCode == 0 && cli.IsTyped(f.Lookup("give-up-code")):
		return fmt.Errorf("--give-up-code %d: use 1 to 255", o.giveUpCode)
	case o.concurrency < 1:
		return fmt.Errorf("--concurrency %d: use 1 or more", o.concurrency)
	case o.timeLimit < 0:
		return fmt.Errorf("--time-limit %s: use a positive time, or 0 for no limit", o.timeLimit)
	case o.drainTime < 0:
		return fmt.Errorf("--job-drain-time %s: use a positive time, or 0 to stop the jobs at once", o.drainTime)
	}
	return nil
}

func (o *receiveOptions) receive(c *cobra.Command, queues []string) error {
	if err := o.validate(c.Flags(), queues); err != nil {
		return cli.Usage(err)
	}
	if o.url != "" {
		if err := o.preparePost(c.Flags()); err != nil {
			return cli.Usage(err)
		}
		defer o.target.transport.CloseIdleConnections()
	}
	o.to.AnyOrder = o.follow || o.command != "" // a worker stays with its first node, so this spreads workers over the nodes
	api, err := o.to.Open()
	if err != nil {
		return err
	}
	defer api.Close()
	if len(queues) == 1 {
		return o.create.Try(c.Context(), api, queues[0], func() error { return o.receiveFrom(c, api, queues[0]) })
	}
	for _, queue := range queues { // a missing queue would stop jobs that the others have begun
		err := o.create.Try(c.Context(), api, queue, func() error {
			if _, err := api.Queue(c.Context(), queue); cli.HasCode(err, client.CodeQueueNotFound) {
				return fmt.Errorf("receive from %s: %w", queue, err)
			}
			return nil // the worker outlasts an outage, and reports other errors
		})
		if err != nil {
			return err
		}
	}
	return o.work(c, api, queues)
}

func (o *receiveOptions) receiveFrom(c *cobra.Command, api *client.Client, queue string) error {
	switch {
	case o.command != "" || o.url != "":
		return o.work(c, api, []string{queue})
	case o.follow:
		return cli.KeepFollowing(c, func() error {
			_, err := o.receiveOnce(c, api, queue)
			return err
		})
	}
	deliveries, err := o.receiveOnce(c, api, queue)
	if err == nil && len(deliveries) == 0 && !o.out.JSON() {
		c.PrintErrln(whyEmpty(c.Context(), api, queue))
	}
	return err
}

// whyEmpty explains why a receive found no message. Without the right to see the settings, it says only that there is none.
func whyEmpty(ctx context.Context, api *client.Client, queue string) string {
	q, err := api.Queue(ctx, queue)
	switch {
	case cli.IsClusterPaused(ctx, api):
		return cluster.PausedText
	case err == nil && q.Paused:
		return fmt.Sprintf("The queue %s is paused. To continue: fastqueue queue resume %[1]s", queue)
	case err == nil && q.Pause != nil:
		return fmt.Sprintf("The queue %s is paused until %s by job %s. To continue now: fastqueue queue resume %[1]s",
			queue, cli.ShownTime(&q.Pause.Until), q.Pause.Job)
	case err != nil || q.Ready == 0:
	case q.PausedGroups > 0:
		return "Jobs have paused some groups. To see until when: fastqueue queue groups " + queue
	case q.Leased >= q.MaxLeased || q.MaxLeasedPerGroup > 0 || q.MaxPerSecond > 0 || q.MaxPerPeriod > 0 || q.MaxPerPeriodPerGroup > 0:
		return fmt.Sprintf("The messages wait, because the queue %s has reached a limit. To see its limits: fastqueue queue show %[1]s", queue)
	case q.FIFO:
		return "The messages wait, because this is a FIFO queue: the next message of a group comes when the one before it is deleted or dead."
	}
	return "No message is ready."
}

// receiveOnce receives messages, prints them, and then deletes them if asked to. A crash can repeat
// a message but cannot lose it.
func (o *receiveOptions) receiveOnce(c *cobra.Command, api *client.Client, queue string) ([]client.Delivery, error) {
	wanted := client.ReceiveOptions{Max: o.max, Wait: o.wait.Value, VisibilityTimeout: o.visibility.Pointer(), SystemAttributes: true}
	switch {
	case o.follow && !o.wait.Given:
		wanted.Wait = client.DefaultWait
	case o.wait.Given && o.wait.Value == 0:
		wanted.Wait = -1 // 0 would be the setting of the queue
	}
	deliveries, err := api.Receive(c.Context(), queue, wanted)
	if errors.Is(err, context.Canceled) && c.Context().Err() != nil {
		return nil, cli.StoppedError{} // the node returns the messages
	}
	if err != nil {
		return nil, fmt.Errorf("receive from %s: %w", queue, err)
	}
	if o.follow && len(deliveries) == 0 {
		return nil, nil
	}
	if err := o.show(c, deliveries); err != nil || !o.delete || len(deliveries) == 0 {
		return deliveries, err
	}
	var handles, ids []string
	for _, d := range deliveries {
		handles, ids = append(handles, d.ReceiptHandle), append(ids, d.MessageID)
	}
	// The messages are printed, so delete them even if the user stops the program now.
	results, err := api.DeleteBatch(context.WithoutCancel(c.Context()), queue, handles)
	if err != nil {
		return deliveries, cli.Partly(fmt.Errorf("delete received messages from %s: %w", queue, err))
	}
	for i, r := range results {
		if e, ok := errors.AsType[*client.Error](r.Err); ok && e.Code == client.CodeMessageNotFound && e.Outcome == client.Unknown {
			results[i].Err = nil // a response was lost, and the message has left the queue
		}
	}
	job.PrintWarnings(c, ids, results)
	return deliveries, job.EntryErrors("delete from "+queue, ids, results)
}

// show prints messages as JSON, or as text with the body last.
func (o *receiveOptions) show(c *cobra.Command, deliveries []client.Delivery) error {
	if deliveries == nil {
		deliveries = []client.Delivery{}
	}
	if o.out.JSON() {
		return cli.PrintJSON(c.OutOrStdout(), map[string][]client.Delivery{"Messages": deliveries})
	}
	var b strings.Builder
	for _, d := range deliveries {
		fmt.Fprintf(&b, "message %s, sent %s, received for the %s\n", d.MessageID, cli.ShownTime(new(d.Sent())), times(d.ReceiveCount()))
		if !o.delete {
			fmt.Fprintf(&b, "handle %s\n", d.ReceiptHandle)
		}
		b.WriteString(job.Place(d.Group(), d.Key(), d.Priority()) + job.Labelled("set", d.Set()))
		b.WriteString(job.Labelled("planned for", cli.ShownPlanned(d.Planned)))
		for _, name := range cli.SortedNames(d.Attributes) {
			b.WriteString(cli.ShownAttribute(name, d.Attributes[name]))
		}
		fmt.Fprintf(&b, "%s\n\n", d.Body)
	}
	if _, err := io.WriteString(c.OutOrStdout(), b.String()); err != nil {
		return fmt.Errorf("output: %w", err)
	}
	return nil
}

// times returns an ordinal number: "1st time".
func times(n int) string {
	suffix := "th"
	if n/10%10 != 1 {
		switch n % 10 {
		case 1:
			suffix = "st"
		case 2:
			suffix = "nd"
		case 3:
			suffix = "rd"
		}
	}
	return strconv.Itoa(n) + suffix + " time"
}
