package job

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/internal/input"
)

// MessageFlags are the flags for the fields of a new message, without its body.
type MessageFlags struct {
	attributes []string
	delay      cli.SecondsFlag
	keep       cli.SecondsFlag
	priority   int
	group      string
	key        string
	ifExists   string
}

// Add defines the flags.
func (o *MessageFlags) Add(f *pflag.FlagSet) {
	o.addWithoutKey(f)
	f.StringVar(&o.key, "key", "", "name of the job; while it is taken, the queue does not store another message with it")
	cli.AddChoice(f, &o.ifExists, "if-exists", "", "what happens if a job with the --key has not ended: ignore keeps that job, "+
		"replace cancels it, update also takes its time, once also counts dead and done jobs, "+
		"and signal gives that job the body", "ignore", "replace", "update", "once", "signal")
}

func (o *MessageFlags) addWithoutKey(f *pflag.FlagSet) {
	f.StringArrayVar(&o.attributes, "attribute", nil, "attribute of the messages, as NAME=VALUE; can be given several times")
	f.Var(&o.delay, "delay", "time until the messages are ready, at most 3650d; by default, the delay of the queue")
	f.IntVar(&o.priority, "priority", 0, fmt.Sprintf("%d to %d; messages with a higher priority are delivered first", -limits.MaxPriority, limits.MaxPriority))
	f.StringVar(&o.group, "group", "", "customer, order or import to which the messages belong; groups share the workers fairly, and a FIFO queue delivers each in order")
	f.Var(&o.keep, "keep", "how long the jobs stay with their results after their end, at most 30d; by default, --keep-finished of the queue")
}

// Put sets the fields of a message whose flags were given.
func (o *MessageFlags) Put(f *pflag.FlagSet, m *client.Message) error {
	if o.priority < -limits.MaxPriority || o.priority > limits.MaxPriority {
		return fmt.Errorf("--priority %d: use %d to %d", o.priority, -limits.MaxPriority, limits.MaxPriority)
	}
	if o.delay.Value > limits.MaxDelay {
		return fmt.Errorf("--delay %s: use at most %s", cli.ShownSeconds(o.delay.Seconds()), cli.ShownSeconds(int64(limits.MaxDelay.Seconds())))
	}
	if o.keep.Value > limits.MaxKeep {
		return fmt.Errorf("--keep %s: use at most %s", cli.ShownSeconds(o.keep.Seconds()), cli.ShownSeconds(int64(limits.MaxKeep.Seconds())))
	}
	if err := cmp.Or(checkName(f, "group", o.group, limits.MaxGroupBytes), checkName(f, "key", o.key, limits.MaxKeyBytes)); err != nil {
		return err
	}
	attributes, err := parseAttributes(o.attributes)
	if err != nil {
		return err
	}
	if len(attributes) > 0 {
		m.Attributes = attributes
	}
	if o.delay.Given {
		m.Delay = cmp.Or(o.delay.Value, -1) // 0 would be the delay of the queue
	}
	if o.keep.Given {
		m.Keep = cmp.Or(o.keep.Value, -1) // 0 would be the setting of the queue
	}
	if f.Changed("priority") {
		m.Priority = o.priority
	}
	m.Group, m.Key = cmp.Or(o.group, m.Group), cmp.Or(o.key, m.Key)
	if m.IfExists = cmp.Or(client.IfExists(o.ifExists), m.IfExists); m.IfExists != "" && m.Key == "" {
		return errors.New("--if-exists needs --key, because it compares the keys of jobs")
	}
	return nil
}

// checkName returns an error for a group or key that every node would reject. An empty one is often an unset variable of a
// script.
func checkName(f *pflag.FlagSet, flag, name string, longest int) error {
	if !f.Changed(flag) || input.IsLabel(name, longest) {
		return nil
	}
	return fmt.Errorf("--%s %q: use 1 to %d bytes of printable UTF-8", flag, name, longest)
}
