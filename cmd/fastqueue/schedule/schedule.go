// Package schedule has the command schedule.
package schedule

import (
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job"
)

// NewCommand returns the command with its subcommands.
func NewCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "schedule",
		Short: "Send messages at planned times, such as every night",
		Long: `Send messages at planned times, such as every night.

A schedule sends its message to a queue at the times of a cron expression. After an outage, it sends one message for all missed times.
With --key and --if-exists ignore, it sends nothing until the previous job has ended, so a job never overlaps itself.`,
		Example: `  fastqueue schedule create reports-nightly --cron "15 2 * * *" --time-zone Europe/Berlin --queue reports --body "{}"
  fastqueue schedule list`,
	}
	c.AddCommand(newScheduleCreateCommand(), newScheduleListCommand(), newScheduleUpdateCommand(),
		newSchedulePauseCommand(), newScheduleResumeCommand(), newScheduleRunCommand(), newScheduleDeleteCommand(),
		newCustomerCommand())
	return c
}

// scheduleFlags are the flags for the settings of a schedule.
type scheduleFlags struct {
	job.MessageFlags
	cron     string
	timeZone string
	queue    string
	body     string
	bodyFile string
}

func (o *scheduleFlags) add(f *pflag.FlagSet) {
	o.addWithoutQueue(f)
	f.StringVar(&o.queue, "queue", "", "queue to which the messages go")
}

func (o *scheduleFlags) addWithoutQueue(f *pflag.FlagSet) {
	o.addMessage(f)
	f.StringVar(&o.cron, "cron", "", "planned times, as minute, hour, day of the month, month and day of the week, such as '15 2 * * *' or @daily")
	f.StringVar(&o.timeZone, "time-zone", "", "time zone of --cron, such as Europe/Berlin (default: UTC)")
}

// checkComplete returns an error if a new schedule lacks its times or its message.
func (o *scheduleFlags) checkComplete() error {
	switch {
	case o.cron == "":
		return cli.Usage(errors.New(`--cron is missing: give the planned times, such as --cron "15 2 * * *" for each day at 02:15`))
	case o.body == "" && o.bodyFile == "":
		return cli.Usage(errors.New("the message is missing: give it with --body or --body-file"))
	}
	return nil
}

// addMessage adds the flags for the message of the schedule.
func (o *scheduleFlags) addMessage(f *pflag.FlagSet) {
	o.MessageFlags.Add(f)
	f.StringVar(&o.body, "body", "", "body of the messages")
	f.StringVar(&o.bodyFile, "body-file", "", "file with the body of the messages; - reads standard input")
}

// changesMessage reports whether a flag changes the message of the schedule.
func (o *scheduleFlags) changesMessage(f *pflag.FlagSet) (changes bool) {
	var message pflag.FlagSet
	new(scheduleFlags).addMessage(&message)
	message.VisitAll(func(flag *pflag.Flag) { changes = changes || f.Changed(flag.Name) })
	return changes
}

// putMessage sets the fields of the message whose flags were given.
func (o *scheduleFlags) putMessage(c *cobra.Command, m *client.Message) error {
	if err := o.Put(c.Flags(), m); err != nil {
		return cli.Usage(err)
	}
	switch {
	case o.body != "" && o.bodyFile != "":
		return cli.Usage(errors.New("both --body and --body-file are a body: give only one of them"))
	case o.body != "":
		m.Body = o.body
		return job.CheckText("--body", o.body)
	case o.bodyFile == "":
		return nil
	}
	source, err := job.OpenBody(c, o.bodyFile)
	if err != nil {
		return cli.Usage(err)
	}
	defer source.Close()
	if m.Body, err = job.ReadBody(source); err == nil {
		job.WarnOfEncoding(c, m.Body)
	}
	return err
}

func newScheduleCreateCommand() *cobra.Command {
	var out cli.Output
	var o scheduleFlags
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "create SCHEDULE",
		Short: "Create a schedule",
		Example: `  fastqueue schedule create reports-nightly --cron "15 2 * * *" --time-zone Europe/Berlin --queue reports --key nightly --body "{}"
  fastqueue schedule create heartbeat --cron "*/5 * * * *" --queue jobs --body ping`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(*cobra.Command, []string) error {
			if o.cron != "" && o.queue == "" {
				return cli.Usage(errors.New("--queue is missing: give the queue to which the messages go"))
			}
			return o.checkComplete()
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		wanted := client.ScheduleSettings{Cron: o.cron, TimeZone: o.timeZone, Queue: o.queue}
		if err := o.putMessage(c, &wanted.Message); err != nil {
			return err
		}
		s, err := api.CreateSchedule(c.Context(), args[0], wanted)
		if err != nil {
			return fmt.Errorf("create schedule %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), s, scheduleTable(s))
	})
	o.add(c.Flags())
	return c
}

func newScheduleListCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "list",
		Short: "List schedules with their next and last times",
		Example: `  fastqueue schedule list
  fastqueue schedule list -o json`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		schedules, err := cli.Collect(api.Schedules(c.Context()))
		if err != nil {
			return fmt.Errorf("list schedules: %w", err)
		}
		cli.NoteClusterPause(c, api)
		return out.Print(c.OutOrStdout(), map[string][]client.Schedule{"schedules": schedules}, scheduleTable(schedules...))
	})
}

func scheduleTable(schedules ...client.Schedule) func(*tabwriter.Writer) {
	return func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "SCHEDULE\tCRON\tTIME ZONE\tQUEUE\tNEXT\tLAST\tBODY")
		for _, s := range schedules {
			next := cli.ShownTime(s.Next)
			if s.Paused {
				next = "paused"
			}
			last := cli.ShownTime(s.Last) + lastOutcome(s.Error, s.DuplicateOf, s.Message.IfExists)
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", s.Name, s.Cron, s.TimeZone, s.Queue, next, last, job.BodyCell(s.Message.Body))
		}
	}
}

// lastOutcome explains why a schedule has sent no job at its last time. Otherwise it is empty.
func lastOutcome(code, duplicateOf string, ifExists client.IfExists) string {
	switch {
	case code != "":
		return " not sent: " + code
	case duplicateOf == "":
		return ""
	case ifExists == client.IfExistsSignal:
		return " as a signal to " + duplicateOf
	}
	return " skipped: duplicate of " + duplicateOf
}

func newScheduleUpdateCommand() *cobra.Command {
	var out cli.Output
	var o scheduleFlags
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "update SCHEDULE",
		Short: "Change the settings of a schedule",
		Long:  "Change the settings of a schedule. Settings without a flag stay as they are.",
		Example: `  fastqueue schedule update reports-nightly --cron "30 3 * * *"
  fastqueue schedule update reports-nightly --body '{"shop": 17}'`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(c *cobra.Command, _ []string) error {
			f := c.Flags()
			if !o.changesMessage(f) && !slices.ContainsFunc([]string{"cron", "time-zone", "queue"}, f.Changed) {
				return cli.Usage(errors.New("nothing to change: give a setting, such as --cron or --body"))
			}
			return nil
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		changes, err := o.changes(c, api, args[0])
		if err != nil {
			return err
		}
		s, err := api.UpdateSchedule(c.Context(), args[0], changes)
		if err != nil {
			return fmt.Errorf("update schedule %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), s, scheduleTable(s))
	})
	o.add(c.Flags())
	return c
}

// changes returns what the flags change. The API replaces the whole message, so this reads its other fields first.
func (o *scheduleFlags) changes(c *cobra.Command, api *client.Client, name string) (u client.ScheduleUpdate, err error) {
	f := c.Flags()
	given := func(flag string, value *string) *string {
		if !f.Changed(flag) {
			return nil
		}
		return value
	}
	u = client.ScheduleUpdate{Cron: given("cron", &o.cron), TimeZone: given("time-zone", &o.timeZone), Queue: given("queue", &o.queue)}
	if !o.changesMessage(f) {
		return u, nil
	}
	current, err := api.Schedule(c.Context(), name)
	if err != nil {
		return u, fmt.Errorf("update schedule %s: %w", name, err)
	}
	u.Message, u.IfVersion = &current.Message, current.Version
	return u, o.putMessage(c, u.Message)
}

func newSchedulePauseCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:     "pause SCHEDULE",
		Short:   "Pause a schedule, so that it sends no messages",
		Example: "  fastqueue schedule pause reports-nightly",
		Args:    cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		if _, err := api.UpdateSchedule(c.Context(), args[0], client.ScheduleUpdate{Paused: new(true)}); err != nil {
			return fmt.Errorf("pause schedule %s: %w", args[0], err)
		}
		c.PrintErrf("Paused the schedule %s. To continue: fastqueue schedule resume %[1]s\n", args[0])
		return nil
	})
}

func newScheduleResumeCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:     "resume SCHEDULE",
		Short:   "Resume a paused schedule",
		Example: "  fastqueue schedule resume reports-nightly",
		Args:    cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		s, err := api.UpdateSchedule(c.Context(), args[0], client.ScheduleUpdate{Paused: new(false)})
		if err != nil {
			return fmt.Errorf("resume schedule %s: %w", args[0], err)
		}
		c.PrintErrf("Resumed the schedule %s. It sends the next message at %s.\n", args[0], cli.ShownTime(s.Next))
		cli.NoteClusterPause(c, api)
		return nil
	})
}

func newScheduleRunCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "run SCHEDULE",
		Short: "Send the message of a schedule now",
		Long: "Send the message of a schedule now and print its ID. The planned times stay as they are.\n" +
			"An earlier job with the same key that waits for its retry runs now instead.",
		Example: "  fastqueue schedule run reports-nightly",
		Args:    cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		sent, err := api.RunSchedule(c.Context(), args[0])
		if err != nil {
			return fmt.Errorf("run schedule %s: %w", args[0], err)
		}
		if !sent.Duplicate {
			return job.PrintID(c.OutOrStdout(), &out, sent)
		}
		schedule, err := api.Schedule(c.Context(), args[0])
		if err != nil { // the run has succeeded, and only its explanation is unknown
			c.PrintErrln("An earlier message has the same key. This is its ID:")
			return job.PrintID(c.OutOrStdout(), &out, sent)
		}
		c.PrintErrln("If the last job was in its backoff, it runs again now.")
		return job.PrintSent(c, &out, sent, schedule.Message.IfExists)
	})
}

func newScheduleDeleteCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:     "delete SCHEDULE",
		Short:   "Delete a schedule; the messages that it has sent stay in their queue",
		Example: "  fastqueue schedule delete reports-nightly",
		Args:    cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		if err := api.DeleteSchedule(c.Context(), args[0]); err != nil {
			return fmt.Errorf("delete schedule %s: %w", args[0], err)
		}
		c.PrintErrf("Deleted the schedule %s.\n", args[0])
		return nil
	})
}
