package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job/follow"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job/progress"
)

const waitLong = `Wait until a job has ended, and print its result.

The job must be kept after its end: send it with --keep, or give its queue --keep-finished. The right send is enough to wait for your
own jobs. The wait continues if a node fails or the job moves to another queue.

Files and pipes get the exact bytes of the result. A terminal shows control characters as escapes such as \u001b, and the state and
progress of the job while it runs. With --output json, the command prints the whole job, also if it has no result.

With --follow, the command prints the live output of the job to standard error, from its beginning, also if the job has ended. It says
when a new attempt begins, and how much output is missing. A terminal shows the output without its colors.

The exit code is 0 if the job is done, 9 if it is dead, 10 if it was cancelled or has expired, and 11 after --timeout.`

func NewWaitCommand() *cobra.Command {
	var out cli.Output
	var key keyFlag
	var group string
	var timeout timeoutFlag
	var follows bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "wait QUEUE [ID]",
		Short: "Wait for a job and print its result",
		Long:  waitLong,
		Example: `  fastqueue wait resize 2f
  fastqueue wait builds 2f --follow
  fastqueue wait reports --key nightly --timeout 10m > report.txt`,
		Args: cobra.RangeArgs(1, 2),
		PreRunE: func(c *cobra.Command, args []string) error {
			if len(args) == 2 && !isMessageID(args[1]) {
				return cli.Usage(fmt.Errorf(`%q is not the ID of a job: use one from "fastqueue send", such as 2f; --key names a job by its key`, args[1]))
			}
			named, err := key.check(c.Flags(), args[1:], "")
			if err == nil && !named {
				err = errors.New("the job is missing: give its ID, or its key with --key")
			}
			return cli.Usage(cmp.Or(err, timeout.check()))
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		w := jobWait{queue: args[0], timeout: time.Duration(timeout), follows: follows}
		_, jobs := key.named(args[1:], group)
		switch w.job = jobs[0]; {
		case key.key == "":
			w.name = []string{cmp.Or(shortID(args[1]), args[1])}
		case group == "":
			w.name = []string{"--key", key.key}
		default:
			w.name = []string{"--key", key.key, "--group", group}
		}
		if key.key != "" && key.ended {
			w.name = append(w.name, "--ended")
		}
		job, err := w.wait(c, api)
		if err != nil {
			return err
		}
		return w.print(c, &out, &job)
	})
	key.add(c.Flags())
	c.Flags().StringVar(&group, "group", "", "group of --key, if each group has its own keys")
	timeout.add(c.Flags())
	c.Flags().BoolVar(&follows, "follow", false, "print the output of the job to standard error while it runs")
	cli.IgnoreSetting(c.Flags(), "follow") // FASTQUEUE_FOLLOW is for workers
	return c
}

// timeoutFlag is the flag --timeout of commands that wait for a job or a set.
type timeoutFlag time.Duration

func (t *timeoutFlag) add(f *pflag.FlagSet) {
	f.DurationVar((*time.Duration)(t), "timeout", 0, "longest time to wait; the exit code is then 11 (default: no limit)")
}

func (t timeoutFlag) check() error {
	if t < 0 {
		return fmt.Errorf("--timeout %s: use a positive time, or 0 for no limit", time.Duration(t))
	}
	return nil
}

// jobWait is a wait for one job.
type jobWait struct {
	queue   string
	job     client.Ref
	name    []string      // the arguments of "fastqueue wait" for the job
	timeout time.Duration // 0: none
	follows bool          // the output of the job
}

// wait returns the job when it has ended.
func (w *jobWait) wait(c *cobra.Command, api *client.Client) (client.Peeked, error) {
	ctx, cancel := withLimit(c.Context(), w.timeout)
	defer cancel()
	var o client.WaitOptions
	if line := progress.NewLine(c.ErrOrStderr()); line != nil && !w.follows {
		defer line.Clear()
		o.OnProgress = func(job client.Peeked) { line.Show(jobProgress(&job)) }
	}
	var job client.Peeked
	var err error
	if w.follows {
		job, err = follow.Job(ctx, api, w.queue, w.job, c.ErrOrStderr())
	} else {
		job, err = api.Wait(ctx, w.queue, w.job, o)
	}
	switch {
	case err == nil:
		return job, nil
	case ctx.Err() != nil:
		return job, unfinished(ctx, "the job", w.timeout, "It stays in its queue. To wait again: "+w.again(c))
	case cli.HasCode(err, client.CodeMessageNotFound):
		err = fmt.Errorf("%w A job that has ended stays only as long as --keep or the queue says", err)
	case cli.HasCode(err, client.CodeInvalid) && strings.Contains(err.Error(), "not kept"):
		err = cli.Explained(err, `the job is not kept after its end, so nobody can wait for it: send jobs with --keep, or use "fastqueue queue update --keep-finished"`)
	}
	return job, fmt.Errorf("wait for job %s in %s: %w", strings.Join(w.name, " "), w.queue, err)
}

// again returns the command that continues the wait.
func (w *jobWait) again(c *cobra.Command) string {
	words := append([]string{"wait", w.queue}, w.name...)
	if w.follows {
		words = append(words, "--follow")
	}
	return commandLine(c, words...)
}

// print prints the result of a job that has ended, or returns why it has none.
func (w *jobWait) print(c *cobra.Command, out *cli.Output, job *client.Peeked) (err error) {
	_, onTerminal := c.OutOrStdout().(cli.Terminal)
	result := job.Result
	switch {
	case out.JSON():
		err = cli.PrintJSON(c.OutOrStdout(), job)
	case job.State != client.Done:
	case onTerminal && result == "":
		c.PrintErrln("The job is done, and has no result.")
	default:
		if onTerminal && !strings.HasSuffix(result, "\n") {
			result += "\n"
		}
		if _, err := io.WriteString(c.OutOrStdout(), result); err != nil {
			return fmt.Errorf("output: %w", err)
		}
	}
	switch id := shortID(job.MessageID); {
	case err != nil || job.State == client.Done:
		return err
	case job.State == client.Dead:
		reason := strings.TrimSuffix(": "+details(job), ": ")
		return cli.WithExitCode(fmt.Errorf("job %s is dead%s\nTo see its attempts: %s", id, reason, commandLine(c, "peek", w.queue, id)), cli.ExitDead)
	case job.RolledBack():
		return cli.WithExitCode(fmt.Errorf("job %s was cancelled and %s", id, rollbackText(job)), cli.ExitCancelled)
	case job.ReplacedBy != "":
		newer := jobWait{queue: w.queue, name: []string{shortID(job.ReplacedBy)}, follows: w.follows}
		return cli.WithExitCode(fmt.Errorf("job %s was replaced by job %s. To wait for that one: %s",
			id, newer.name[0], newer.again(c)), cli.ExitCancelled)
	case job.State == client.Expired:
		return cli.WithExitCode(fmt.Errorf("job %s has expired: it was not done within the retention of its queue", id), cli.ExitCancelled)
	default:
		return cli.WithExitCode(fmt.Errorf("job %s was cancelled", id), cli.ExitCancelled)
	}
}

// withLimit is context.WithTimeout, for which 0 means no limit.
func withLimit(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}

// unfinished returns the error of a wait that its timeout or a signal has ended.
func unfinished(ctx context.Context, what string, timeout time.Duration, advice string) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return cli.WithExitCode(fmt.Errorf("%s has not ended within %s. %s", what, timeout, advice), cli.ExitTimeout)
	}
	return cli.WithExitCode(fmt.Errorf("stopped waiting for %s. %s", what, advice), cli.ExitFailed)
}

// commandLine returns a command for the user to copy. It has the flags that were typed for the connection of c.
func commandLine(c *cobra.Command, words ...string) string {
	var connecting pflag.FlagSet
	new(cli.Connection).AddFlags(&connecting)
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !cli.IsTyped(f) || connecting.Lookup(f.Name) == nil && f.Name != cli.ConfigFlag {
			return
		}
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		words = append(words, "--"+f.Name, value)
	})
	line := "fastqueue"
	for _, word := range words {
		line += " " + cli.ShellWord(word)
	}
	return line
}

// jobProgress describes a job that has not ended.
func jobProgress(job *client.Peeked) string {
	text := "job " + shortID(job.MessageID) + " is "
	switch {
	case job.State == client.Ready:
		return text + "ready and waits for a worker"
	case job.Waiting != nil:
		return "job " + shortID(job.MessageID) + " " + waitText(job)
	case job.State != client.Leased:
		return text + string(job.State) + " " + details(job)
	case job.Attempts > 1:
		text += fmt.Sprintf("running (attempt %d)", job.Attempts)
	default:
		text += "running"
	}
	if job.Progress != "" {
		text += ": " + job.Progress
	}
	return text
}
