package job

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// selectionFlags select messages for a command: one by its key, or many for a task.
type selectionFlags struct {
	filterFlags
	keyFlag
	taskLimits
	filter  client.Filter
	version string
}

// addVersionFlag adds the flag that limits an action to a job which has not moved on.
func addVersionFlag(f *pflag.FlagSet, version *string) {
	f.StringVar(version, "if-version", "", `fail and change nothing unless the job still has this Version, which "fastqueue peek --output json" shows`)
}

// checkVersion rejects an empty version, which is often an unset variable, and one for many jobs.
func checkVersion(f *pflag.FlagSet, isOneJob bool) error {
	if flag := f.Lookup("if-version"); flag.Changed && (flag.Value.String() == "" || !isOneJob) {
		return errors.New("--if-version needs a value, and the ID or --key of one job")
	}
	return nil
}

// taskLimits are the flags that limit the size and the rate of a task.
type taskLimits struct{ max, perSecond int }

func (o *selectionFlags) add(f *pflag.FlagSet) {
	o.filterFlags.add(f)
	o.keyFlag.add(f)
	o.taskLimits.add(f)
	addVersionFlag(f, &o.version)
}

// selected returns the messages that the command line names, and their names for errors.
func (o *selectionFlags) selected(arguments []string) (names []string, messages []client.Ref) {
	if names, messages = o.named(arguments, o.filterFlags.filter.Group); len(messages) == 1 {
		messages[0] = messages[0].IfVersion(o.version)
	}
	return names, messages
}

func (o *taskLimits) add(f *pflag.FlagSet) {
	f.IntVar(&o.max, "max", 0, "largest number of messages that a filter selects, beginning with the oldest ones; 0 means all")
	f.IntVar(&o.perSecond, "per-second", 0, "messages in each second if a filter selects them; 0 means no limit")
}

func (o *taskLimits) validate() error {
	if o.max < 0 || o.perSecond < 0 {
		return errors.New("--max and --per-second: use 0 or more")
	}
	return nil
}

// parse checks that the command line has messages, a key or a filter. shared is a flag that works with all of them.
func (o *selectionFlags) parse(f *pflag.FlagSet, messages []string, shared string) (err error) {
	named, err := o.check(f, messages, shared)
	switch err = cmp.Or(err, checkVersion(f, o.key != "" || len(messages) == 1)); {
	case err != nil || named:
		return err
	case !hasFilter(f):
		return errors.New("no messages: give their IDs, --key, or a filter such as --state dead; --state any selects all messages")
	}
	if err := o.taskLimits.validate(); err != nil {
		return err
	}
	o.filter, err = o.filterFlags.parse(f, time.Now())
	return err
}

// printStarted tells how to follow a new task, and whether its filter has missed all messages.
func printStarted(c *cobra.Command, api *client.Client, t client.Task, onlyFailed bool) {
	c.PrintErrf("Started task %s. To see its progress: fastqueue task list %s\n", t.ID, t.Queue)
	if matchesNothing(c.Context(), api, t) {
		c.PrintErrf("No message matches the filter, so nothing has changed. To try filters: fastqueue peek %s\n", t.Queue)
		if onlyFailed {
			c.PrintErrln(`Only failures were searched. For other jobs, use "fastqueue return" with --state.`)
		}
	}
}

// matchesNothing waits up to five seconds for the cluster to count the messages of a new task.
// It reports false if that takes longer, or if the caller cannot list tasks.
func matchesNothing(ctx context.Context, api *client.Client, started client.Task) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for ; ; time.Sleep(20 * time.Millisecond) {
		tasks, err := cli.Collect(api.Tasks(ctx, started.Queue))
		i := slices.IndexFunc(tasks, func(t client.Task) bool { return t.ID == started.ID })
		if err != nil || i < 0 || tasks[i].Total > 0 {
			return false
		}
		if tasks[i].Ended != nil {
			return tasks[i].Status == client.TaskDone
		}
	}
}
