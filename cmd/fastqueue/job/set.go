package job

import (
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job/progress"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/queue"
)

func NewSetCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "set",
		Short: "Count jobs, and send a message when all have ended",
		Long: `Count jobs, and send a message when all have ended.

Create a set, send its members with "fastqueue send --set" to any queues, and seal it. The set ends when each member is done, dead,
cancelled or expired. It then sends its message exactly once, with the counts in the attribute ` + client.SetAttribute + `.

A set expires if it gets neither a member nor its seal for a day. Sets that have ended are listed for 7 days.`,
		Example: `  fastqueue set create import-17 --queue imports.finish 17
  cat rows.txt | fastqueue send imports.rows --lines --set import-17
  fastqueue set seal import-17
  fastqueue set wait import-17`,
	}
	c.AddCommand(newSetCreateCommand(), newSetSealCommand(), newSetShowCommand(), newSetListCommand(), newSetWaitCommand(), newSetDeleteCommand())
	return c
}

// setFlags are the flags for the settings of a set.
type setFlags struct {
	MessageFlags
	queue    string
	bodyFile string
	create   queue.CreateFlag
}

func newSetCreateCommand() *cobra.Command {
	var out cli.Output
	var o setFlags
	var wanted client.SetSettings
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "create SET [BODY]",
		Short: "Create a set",
		Long: `Create a set.

BODY or --body-file is the message that the set sends to --queue at its end. Without a body, the set only counts. It needs a queue in
both cases, because the right send on that queue allows using the set.`,
		Example: `  fastqueue set create import-17 --queue imports.finish '{"import": 17}'
  fastqueue set create thumbnails --queue resize`,
		Args: cobra.RangeArgs(1, 2),
		PreRunE: func(c *cobra.Command, args []string) (err error) {
			if o.queue == "" {
				return cli.Usage(errors.New("--queue is missing: give the queue that gets the message of the set, or for a set without a message that of its members"))
			}
			wanted.Queue = o.queue
			wanted.Message, err = o.message(c, args[1:])
			return cli.Usage(err)
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		var s client.Set
		err := o.create.Try(c.Context(), api, o.queue, func() (err error) {
			s, err = api.CreateSet(c.Context(), args[0], wanted)
			return err
		})
		if err != nil {
			return fmt.Errorf("create set %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), s, setTable(s))
	})
	f := c.Flags()
	o.addWithoutKey(f)
	o.create.AddFlag(f)
	f.StringVar(&o.bodyFile, "body-file", "", "file with the body of the message; - reads standard input")
	f.StringVar(&o.queue, "queue", "", "queue that gets the message of the set; the right send on it allows using the set")
	cli.IgnoreSetting(f, "queue") // in a job of --exec, FASTQUEUE_QUEUE is the queue of that job
	return c
}

// message returns the message of the set, or nil if there is no body.
func (o *setFlags) message(c *cobra.Command, body []string) (m *client.Message, err error) {
	if len(body) == 0 && o.bodyFile == "" {
		var ofMessage pflag.FlagSet
		new(MessageFlags).addWithoutKey(&ofMessage)
		ofMessage.VisitAll(func(f *pflag.Flag) {
			if cli.IsTyped(c.Flag(f.Name)) {
				err = fmt.Errorf("--%s is for the message of the set, which has no body: give one, or leave the flag out", f.Name)
			}
		})
		return nil, err
	}
	m = &client.Message{}
	if err := o.Put(c.Flags(), m); err != nil {
		return nil, err
	}
	source, err := (&sendOptions{bodyFile: o.bodyFile}).source(c, body)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	if m.Body, err = ReadBody(source); err == nil {
		WarnOfEncoding(c, m.Body)
	}
	return m, err
}

func newSetSealCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:     "seal SET",
		Short:   "Seal a set, so that it ends after its last member",
		Long:    "Seal a set, so that it ends after its last member. Afterwards, only follow-up jobs and children of its members can join. It is safe to seal a set twice.",
		Example: "  fastqueue set seal import-17",
		Args:    cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		s, err := api.SealSet(c.Context(), args[0])
		if err != nil {
			return fmt.Errorf("seal set %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), s, setTable(s))
	})
}

func newSetShowCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "show SET",
		Short: "Show a set and the states of its members",
		Long:  `Show a set and the states of its members. "fastqueue peek QUEUE --set SET" lists the members in a queue.`,
		Example: `  fastqueue set show import-17
  fastqueue set show import-17 -o json`,
		Args: cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		s, err := api.Set(c.Context(), args[0])
		if err != nil {
			return fmt.Errorf("show set %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), s, func(t *tabwriter.Writer) {
			fmt.Fprintf(t, "set\t%s\nstatus\t%s\ncreated\t%s%s\nended\t%s\n", s.Name, s.Status, cli.ShownTime(&s.Created), by(s.CreatedBy), cli.ShownTime(s.Ended))
			fmt.Fprintf(t, "members\t%d\n  open\t%d\n  done\t%d\n  dead\t%d\n  cancelled\t%d\n  expired\t%d\n", s.Total, s.Open, s.Done, s.Dead, s.Cancelled, s.Expired)
			fmt.Fprintf(t, "queue\t%s\nmessage\t%s\n", s.Queue, messageOfSet(&s))
		})
	})
}

func messageOfSet(s *client.Set) string {
	switch {
	case !s.HasMessage:
		return "-"
	case s.MessageID != "":
		return "sent as " + shortID(s.MessageID)
	case s.Error != "":
		return "not sent: " + s.Error
	case s.Ended != nil:
		return "not sent"
	}
	return "not sent yet"
}

func newSetListCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "list",
		Short: "List sets with their counts",
		Example: `  fastqueue set list
  fastqueue set list -o json`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		sets, err := cli.Collect(api.Sets(c.Context()))
		if err != nil {
			return fmt.Errorf("list sets: %w", err)
		}
		return out.Print(c.OutOrStdout(), map[string][]client.Set{"sets": sets}, setTable(sets...))
	})
}

func setTable(sets ...client.Set) func(*tabwriter.Writer) {
	return func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "SET\tSTATUS\tTOTAL\tOPEN\tDONE\tDEAD\tCANCELLED\tEXPIRED\tQUEUE\tMESSAGE")
		for _, s := range sets {
			fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%s\t%s\n", s.Name, s.Status, s.Total, s.Open, s.Done, s.Dead, s.Cancelled, s.Expired, s.Queue, messageOfSet(&s))
		}
	}
}

func newSetWaitCommand() *cobra.Command {
	var out cli.Output
	var timeout timeoutFlag
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "wait SET",
		Short: "Wait until a set has ended",
		Long: `Wait until a set has ended, and print its counts. A terminal shows a progress bar until then. Only a sealed set can end.

The exit code is 0 if all members are done, and 9 if one is dead. Otherwise it is 10 if a member was cancelled, or if a member or the
set has expired. After --timeout, it is 11.`,
		Example: `  fastqueue set wait import-17
  fastqueue set wait import-17 --timeout 1h -o json`,
		Args:    cobra.ExactArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return cli.Usage(timeout.check()) },
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		s, err := waitForSet(c, api, args[0], time.Duration(timeout))
		if err != nil {
			return err
		}
		if err := out.Print(c.OutOrStdout(), s, setTable(s)); err != nil {
			return err
		}
		return endOfSet(&s)
	})
	timeout.add(c.Flags())
	return c
}

func waitForSet(c *cobra.Command, api *client.Client, name string, timeout time.Duration) (client.Set, error) {
	ctx, cancel := withLimit(c.Context(), timeout)
	defer cancel()
	var onProgress func(client.Set)
	if line := progress.NewLine(c.ErrOrStderr()); line != nil {
		defer line.Clear()
		onProgress = func(s client.Set) { line.Show(progress.OfSet(&s)) }
	}
	s, err := api.WaitForSet(ctx, name, onProgress)
	if err == nil {
		return s, nil
	}
	if ctx.Err() == nil {
		return s, fmt.Errorf("wait for set %s: %w", name, err)
	}
	advice := "To wait again: " + commandLine(c, "set", "wait", name)
	switch s, err = api.Set(c.Context(), name); {
	case err != nil:
	case s.Ended != nil:
		return s, nil
	case !s.Sealed:
		advice = fmt.Sprintf("It cannot end before you seal it with `%s`. %s", commandLine(c, "set", "seal", name), advice)
	case s.Error != "":
		advice = fmt.Sprintf("It cannot send its message: %s %s", s.Error, advice)
	default:
		advice = fmt.Sprintf("Open members: %d of %d. %s", s.Open, s.Total, advice)
	}
	return s, unfinished(ctx, "the set "+name, timeout, advice)
}

// endOfSet returns an error unless a set has ended with all its members done.
func endOfSet(s *client.Set) error {
	if !s.Sealed {
		return cli.WithExitCode(fmt.Errorf("the set %s has expired, because it got neither a member nor its seal for a day", s.Name), cli.ExitCancelled)
	}
	if s.Done == s.Total {
		return nil
	}
	err := fmt.Errorf("the set %s has ended, but not all members are done: %s", s.Name, strings.Join(progress.NotDone(s), ", "))
	if s.Dead > 0 {
		return cli.WithExitCode(err, cli.ExitDead)
	}
	return cli.WithExitCode(err, cli.ExitCancelled)
}

func newSetDeleteCommand() *cobra.Command {
	var cancel bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "delete SET",
		Short: "Delete a set, so that it never sends its message",
		Long: `Delete a set, so that it never sends its message.

Its members stay in their queues. With --cancel, a task in each of these queues deletes them, which needs the right manage there.
The tasks skip members that hold compensations. To roll those back, run "fastqueue stop QUEUE --set SET" when the tasks have ended.`,
		Example: `  fastqueue set delete import-17
  fastqueue set delete import-17 --cancel`,
		Args: cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		remove := api.DeleteSet
		if cancel {
			remove = api.CancelSet
		}
		s, err := remove(c.Context(), args[0])
		if err != nil {
			return fmt.Errorf("delete set %s: %w", args[0], err)
		}
		c.PrintErrf("Deleted the set %s.\n", args[0])
		if len(s.Tasks) > 0 {
			c.PrintErrf("Tasks that cancel its members: %s. To see their progress: %s\n", strings.Join(s.Tasks, ", "), commandLine(c, "task", "list"))
			printHowToStopMembers(c, api, args[0], s.Tasks)
		} else if s.Open > 0 {
			c.PrintErrf("Members that stay in their queues: %d.\n", s.Open)
		}
		return nil
	})
	c.Flags().BoolVar(&cancel, "cancel", false, "also cancel the members that have not ended")
	return c
}
