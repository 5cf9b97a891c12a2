package job

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// returnOptions are the flags of the return command.
type returnOptions struct {
	selectionFlags
	reason string // --error, which is a filter if there are no messages
	delay  cli.SecondsFlag
	dead   bool
	to     string

	redo, redoCalls []string
	keepSignals     bool
	onlyFailed      bool
	force           bool

	body, bodyFile string
}

func NewReturnCommand() *cobra.Command {
	var o returnOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:     "return QUEUE [MESSAGE...]",
		Aliases: []string{"retry", "move"},
		Short:   "Return messages to their queue: retry, delay, move or let them die",
		Long: `Return messages, so that consumers can receive them again.

Operators name messages by the IDs that "fastqueue peek" prints, or one by its --key. This works in every state: dead messages are ready again, delayed
ones do not wait any longer, and leased ones are taken away from their worker. They get all their attempts again. Messages in a
dead-letter queue go back to the queue in which they died. If you call the command as "fastqueue retry", it takes only failures:
dead jobs, dead letters, and jobs in their retry delay.

A job keeps its saved steps, and a failed step stays failed if a later step has succeeded. To run a step, a timed-out wait or the
failed children of a call again, whatever has followed, name it with --redo. This works only for dead jobs and dead letters.

If a job fails because of its payload, correct that with --body or --body-file. The job keeps its ID, its key and its saved steps,
so nothing that it has done happens again. This needs one job that neither runs nor waits. A scheduled job keeps its time, unless
you give --delay. Failed children get their corrected items. For finished jobs, use "fastqueue rerun".

Workers use the receipt handles that "fastqueue receive" prints. Without --error, the messages are ready again and the attempt does
not count. With --error, the attempt has failed: the messages are delayed for the retry delay of the queue, or dead if they have no
attempts left. Messages that were returned before keep their state.

Without messages, filters such as --state and --error select them, as in "fastqueue peek". The cluster then returns them as a task.
Without --state or --waits-for, it takes only failures, and refuses --worker, --to and --dead. --waits-for with --delay extends waits.

The command fails for messages that are deleted, and for handles of messages that were received or returned again since. The exit
code is 3, or 7 if it returned some of the messages.`,
		Example: `  fastqueue return jobs 2f
  fastqueue return jobs 2f 30 31 --delay 1h
  fastqueue return jobs 2f --to urgent-jobs
  fastqueue return orders 2f --redo charge --redo ship
  fastqueue return orders 2f --body '{"id": "o-1", "zip": "10115"}'
  fastqueue return orders --state dead --redo upload
  fastqueue return reminders --key order-4711
  fastqueue return jobs --state dead --error smtp_timeout --max 5
  fastqueue return jobs --state dead --error smtp_timeout --per-second 8
  fastqueue return jobs HANDLE --error "smtp_timeout: no response" --delay 1h
  fastqueue return jobs HANDLE HANDLE --error "invalid address" --dead`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: func(c *cobra.Command, args []string) error { return cli.Usage(o.validate(c, args[1:])) },
	}, nil, o.run)
	f := c.Flags()
	o.add(f)
	f.Lookup("state").DefValue = "" // without the flag, it takes only failures
	f.Lookup("error").Usage = "with handles: why the attempt failed, beginning with the kind of failure and a colon; without: beginning of the newest error"
	f.Var(&o.delay, "delay", "time until the messages are ready again; by default, the retry delay of the queue, or 0 without --error")
	f.BoolVar(&o.dead, "dead", false, "end the attempts: the messages stay in the queue, but no consumer receives them")
	f.StringVar(&o.to, "to", "", "queue to which the messages move")
	f.StringArrayVar(&o.redo, "redo", nil,
		"name of a step, timed-out wait or call with failed children that a dead job runs again, or of a signal that it drops; can be given several times")
	f.StringArrayVar(&o.redoCalls, "redo-call", nil,
		"name of a call whose children a dead job all runs again, also the successful ones; can be given several times")
	f.BoolVar(&o.keepSignals, "keep-signals", false, "let a dead job read the signal of which it has died again, even if a newer one has its name")
	f.BoolVar(&o.force, "force", false, "retry a dead job although that may repeat or undo work, as when a newer job with its key is open or done")
	f.StringVar(&o.body, "body", "", "corrected body with which one job is retried")
	f.StringVar(&o.bodyFile, "body-file", "", "file with that body, or - for standard input")
	cli.IgnoreSetting(f, "body") // a variable for "fastqueue send" must not replace a job's body
	cli.IgnoreSetting(f, "body-file")
	return c
}

func (o *returnOptions) validate(c *cobra.Command, messages []string) error {
	if err := o.parse(c.Flags(), messages, "error"); err != nil {
		return err
	}
	o.reason = o.filterFlags.filter.Error
	lacksState := len(messages) == 0 && o.key+o.filter.WaitName == "" && !cli.IsTyped(c.Flags().Lookup("state"))
	hasHandles := slices.ContainsFunc(messages, func(m string) bool { return !isMessageID(m) })
	o.onlyFailed = lacksState || c.CalledAs() == "retry" && !hasHandles
	switch {
	case lacksState && (o.filter.Worker != "" || o.to != "" || o.dead):
		return errors.New("with --worker, --to or --dead, say which messages you mean: add --state, such as --state dead or --state any")
	case o.filter.WaitName != "" && o.delay.Value == 0 && o.to == "" && !o.dead:
		return errors.New("--waits-for: a task does not end a wait: add --delay to give the waits more time, or return each job by its ID")
	case o.dead && (o.to != "" || o.keepSignals || o.delay.Given):
		return errors.New("--to, --keep-signals or --delay has no effect with --dead: use one of them")
	case o.reason != "" && (o.key != "" || slices.ContainsFunc(messages, isMessageID)):
		return errors.New("--error: only the worker that holds a message can fail its attempt: use the receipt handle, or leave --error out")
	case !utf8.ValidString(o.reason) || len(o.reason) > client.MaxErrorBytes:
		return fmt.Errorf("--error: use text in UTF-8 with at most %d bytes", client.MaxErrorBytes)
	}
	return cmp.Or(o.readBody(c, messages), o.validateRedo("--redo", o.redo, messages), o.validateRedo("--redo-call", o.redoCalls, messages))
}

func (o *returnOptions) validateRedo(flag string, names, messages []string) error {
	switch {
	case len(names) == 0:
		return nil
	case o.dead:
		return fmt.Errorf("%s has no effect with --dead: use one of them", flag)
	case slices.ContainsFunc(messages, func(m string) bool { return !isMessageID(m) }):
		return fmt.Errorf("%s takes only dead jobs: use an ID, --key or a filter instead of a receipt handle", flag)
	case len(names) > client.MaxRedo:
		return fmt.Errorf("%s is given %d times: use at most %d names", flag, len(names), client.MaxRedo)
	}
	for _, name := range names {
		if name == "" || len(name) > client.MaxStepNameBytes || !utf8.ValidString(name) {
			return fmt.Errorf("%s %q: use the name of a step or call, with 1 to %d bytes of UTF-8",
				flag, name, client.MaxStepNameBytes)
		}
	}
	return nil
}

func (o *returnOptions) run(c *cobra.Command, api *client.Client, args []string) error {
	queue := args[0]
	names, messages := o.selected(args[1:])
	if len(names) == 0 {
		t, err := o.startTask(c.Context(), api, queue)
		if err != nil {
			return fmt.Errorf("return to %s: %w", queue, err)
		}
		printStarted(c, api, t, o.onlyFailed)
		return nil
	}
	if o.body != "" {
		if err := o.checkEdit(c, api, queue, messages[0]); err != nil {
			return err
		}
	}
	options := client.ReturnOptions{Error: o.reason, Delay: o.delay.Pointer(), Dead: o.dead, Queue: o.to,
		KeepSignals: o.keepSignals, RedoCalls: o.calls(), OnlyFailed: o.onlyFailed, Force: o.force}
	results := forEach(c.Context(), messages, func(ctx context.Context, m client.Ref) (r client.EntryResult) {
		if o.body != "" {
			r.State, r.Err = api.Edit(ctx, queue, m, o.body, o.redo, options)
		} else if len(o.redo) > 0 {
			r.State, r.Err = api.Redo(ctx, queue, m, o.redo, options)
		} else {
			r.State, r.Err = api.Return(ctx, queue, m, options)
		}
		return r
	})
	if text := returnedStates(results); text != "" {
		c.PrintErrln("Returned messages: " + text + ".")
	}
	PrintWarnings(c, names, results)
	return EntryErrors("return to "+queue, names, results)
}

func (o *returnOptions) startTask(ctx context.Context, api *client.Client, queue string) (client.Task, error) {
	options := client.TaskOptions{
		PerSecond: o.perSecond, Max: o.max, Delay: o.delay.Value, Dead: o.dead, Queue: o.to,
		KeepSignals: o.keepSignals, RedoCalls: o.calls(), OnlyFailed: o.onlyFailed, Force: o.force,
	}
	if len(o.redo) > 0 {
		return api.RedoAll(ctx, queue, o.filter, o.redo, options)
	}
	return api.ReturnAll(ctx, queue, o.filter, options)
}

// calls returns nil without --redo-call.
func (o *returnOptions) calls() *[]string {
	if len(o.redoCalls) == 0 {
		return nil
	}
	return &o.redoCalls
}

// returnedStates counts messages by state, such as "2 delayed, 1 dead".
func returnedStates(results []client.EntryResult) string {
	count := map[client.State]int{}
	for _, r := range results {
		if r.Err == nil {
			count[r.State]++
		}
	}
	var parts []string
	for _, state := range []client.State{client.Delayed, client.Ready, client.Leased, client.Dead, client.Cancelled, client.Expired} {
		if count[state] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", count[state], state))
		}
	}
	return strings.Join(parts, ", ")
}

// readBody checks --body and --body-file, and leaves the body in o.body.
func (o *returnOptions) readBody(c *cobra.Command, messages []string) (err error) {
	hasText, hasFile := c.Flags().Changed("body"), c.Flags().Changed("body-file")
	isOneJob := o.key != "" || len(messages) == 1 && isMessageID(messages[0])
	switch {
	case !hasText && !hasFile:
		return nil
	case hasText && hasFile:
		return errors.New("--body and --body-file both give the body: use one of them")
	case !isOneJob || o.dead:
		return errors.New("a new body is for the retry of one job: give one ID or --key, and leave out filters and --dead")
	case hasText:
		o.body, err = ReadBody(strings.NewReader(o.body))
		return err
	}
	file, err := OpenBody(c, o.bodyFile)
	if err != nil {
		return err
	}
	defer file.Close()
	if o.body, err = ReadBody(file); err == nil {
		WarnOfEncoding(c, o.body)
	}
	return err
}

// checkEdit looks at a job before its body is replaced for good. If it cannot, the edit reports why.
func (o *returnOptions) checkEdit(c *cobra.Command, api *client.Client, queue string, ref client.Ref) error {
	job, err := api.PeekOne(c.Context(), queue, ref.OrEnded())
	switch {
	case err != nil:
	case job.Finished != nil:
		return fmt.Errorf(`the job is %s, so it cannot be edited: use "fastqueue rerun", or send a new job`, job.State)
	case jsontext.Value(job.Body).IsValid() && !jsontext.Value(o.body).IsValid():
		return cli.Usage(errors.New("the old body is JSON, but the new one is not: check its quotes and commas"))
	case job.StepCount > 0:
		c.PrintErrln("The job keeps its saved steps, even if they have used the old body.")
	}
	return nil
}
