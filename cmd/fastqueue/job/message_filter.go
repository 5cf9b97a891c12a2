package job

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/internal/input"
)

// finishedStates are the values of --state that select finished jobs.
var finishedStates = []string{string(client.Done), string(client.Cancelled), string(client.Expired), string(client.Finished)}

// filterFlags select messages by their state and content.
type filterFlags struct {
	filter      client.Filter
	state       string
	attributes  []string
	texts       textParts
	sent, since timeRange
	onlyReads   bool // the command changes no message
}

// textParts has the values of --text. Unlike a list, it takes an environment variable with commas as one value.
type textParts []string

func (p *textParts) Type() string   { return "string" }
func (p *textParts) String() string { return strings.Join(*p, " ") }

func (p *textParts) Set(text string) error {
	*p = append(*p, text)
	return nil
}

// timeRange has the texts of two flags such as --sent-after and --sent-before.
type timeRange struct{ after, before string }

func (r timeRange) parse(name string, now time.Time, onlyReads bool) (after, before time.Time, err error) {
	if r.before != "" {
		if before, err = input.PastTime(r.before, now); err != nil {
			return after, before, fmt.Errorf("--%s-before %q: %w", name, r.before, err)
		}
	}
	if r.after != "" {
		if after, err = input.PastTime(r.after, now); err == nil && !onlyReads {
			err = input.CheckStart(r.after)
		}
		if err != nil {
			return after, before, fmt.Errorf("--%s-after %q: %w", name, r.after, err)
		}
	}
	if r.before != "" && r.after != "" && !after.Before(before) {
		err = fmt.Errorf("--%[1]s-after is not earlier than --%[1]s-before, so no message can match: swap them", name)
	}
	return after, before, err
}

// filterNames are the flags of filterFlags.
var filterNames = []string{
	"state", "group", "set", "worker", "error", "attribute", "text", "min-attempts", "sent-before", "sent-after", "waits-for",
	"since-before", "since-after", "error-pattern",
}

// hasFilter reports whether the command line has a flag of filterFlags.
func hasFilter(f *pflag.FlagSet) bool {
	return slices.ContainsFunc(filterNames, func(name string) bool { return cli.IsTyped(f.Lookup(name)) })
}

func (o *filterFlags) add(f *pflag.FlagSet) {
	o.addWithStates(f, "state of the messages: delayed, ready, leased, dead or any of these; for jobs that are kept after their end: done, cancelled, expired or finished")
}

func (o *filterFlags) addWithStates(f *pflag.FlagSet, stateUsage string, moreStates ...string) {
	states := slices.Concat([]string{"ready", "delayed", "leased", "dead", "any"}, moreStates, finishedStates)
	cli.AddChoice(f, &o.state, "state", "any", stateUsage, states...)
	f.StringVar(&o.filter.Set, "set", "", "set of which the messages are members")
	f.StringVar(&o.filter.Group, "group", "", "group of the messages")
	f.StringVar(&o.filter.Worker, "worker", "", "name of the worker that received the message last")
	f.StringVar(&o.filter.Error, "error", "", "beginning of the newest error, such as smtp_timeout")
	f.StringVar(&o.filter.ErrorPattern, "error-pattern", "", "whole newest error, with * for each number, ID and quoted value, such as 'order *: timeout'")
	f.StringArrayVar(&o.attributes, "attribute", nil, "attribute of the messages, as NAME=VALUE; can be given several times")
	f.Var(&o.texts, "text", "part of the body; if given several times, the body must have all parts")
	f.StringVar(&o.filter.WaitName, "waits-for", "", "name of the wait, signal or call for which the jobs wait")
	f.IntVar(&o.filter.MinAttempts, "min-attempts", 0, "smallest number of attempts")
	f.StringVar(&o.sent.before, "sent-before", "", "time such as 2026-12-17T03:15:00Z or today, or the smallest age, such as 2h or 30d")
	f.StringVar(&o.sent.after, "sent-after", "", "time such as 2026-12-17T03:15:00Z or today, or the largest age, such as 2h or 30d")
	f.StringVar(&o.since.before, "since-before", "", "like --sent-before, for the time at which a message entered its state, such as its death")
	f.StringVar(&o.since.after, "since-after", "", "like --sent-after, for the time at which a message entered its state")
	for _, name := range filterNames {
		if name != "attribute" && name != "text" {
			cli.WarnOfRepeats(f, name)
		}
	}
}

// parse returns the filter. An empty value is an error, because it is often an unset variable of a
// script and would select too much.
func (o *filterFlags) parse(f *pflag.FlagSet, now time.Time) (client.Filter, error) {
	for _, name := range filterNames {
		if flag := f.Lookup(name); cli.IsTyped(flag) && flag.Value.String() == "" {
			return o.filter, fmt.Errorf("--%s: the value is empty: give one, or leave the flag out", name)
		}
		if !utf8.ValidString(f.Lookup(name).Value.String()) {
			return o.filter, fmt.Errorf("--%s: the value is not UTF-8 text, so no message can match", name)
		}
	}
	if o.filter.MinAttempts < 0 {
		return o.filter, fmt.Errorf("--min-attempts %d: use 1 or more", o.filter.MinAttempts)
	}
	if len(o.texts) > 0 {
		o.filter.Text, o.filter.MoreTexts = o.texts[0], o.texts[1:]
	}
	o.filter.State = client.State(o.state)
	var err error
	if o.filter.Attributes, err = parseAttributes(o.attributes); err != nil {
		return o.filter, err
	}
	if o.filter.SentAfter, o.filter.SentBefore, err = o.sent.parse("sent", now, o.onlyReads); err != nil {
		return o.filter, err
	}
	o.filter.SinceAfter, o.filter.SinceBefore, err = o.since.parse("since", now, o.onlyReads)
	return o.filter, err
}

// parseAttributes parses the values of --attribute.
func parseAttributes(list []string) (map[string]client.Attribute, error) {
	var attributes map[string]client.Attribute
	for _, a := range list {
		name, value, ok := strings.Cut(a, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--attribute %q: use the form NAME=VALUE", a)
		}
		if !utf8.ValidString(a) {
			return nil, fmt.Errorf("--attribute %q: the value is not UTF-8 text: encode it, for example with base64", name)
		}
		if attributes == nil {
			attributes = map[string]client.Attribute{}
		}
		attributes[name] = client.StringAttribute(value)
	}
	return attributes, nil
}

// keyFlag names one message by its key, instead of arguments.
type keyFlag struct {
	key   string
	ended bool
}

func (o *keyFlag) add(f *pflag.FlagSet) {
	f.StringVar(&o.key, "key", "", "key of the only message; add its --group if each group has its own keys")
	f.BoolVar(&o.ended, "ended", false, "let --key also find a job that is dead, or kept after its end")
}

// check reports whether the command line names messages. Then flags that select many of them are errors, except for shared.
func (o *keyFlag) check(f *pflag.FlagSet, arguments []string, shared string) (named bool, err error) {
	hasKey := f.Changed("key")
	takesEnded := hasKey || shared == "ended" && len(arguments) > 0
	if !takesEnded && cli.IsTyped(f.Lookup("ended")) {
		return false, errors.New("--ended has no effect without --key: IDs and --state find such jobs without it")
	}
	if !hasKey && len(arguments) == 0 {
		return false, nil
	}
	if err := rejectBulkFlags(f, shared); err != nil {
		return true, err
	}
	switch {
	case !hasKey:
		return true, checkMessages(arguments)
	case len(arguments) > 0:
		return true, errors.New("--key has no effect with IDs or handles: use one of them")
	}
	return true, cmp.Or(checkName(f, "key", o.key, limits.MaxKeyBytes), checkName(f, "group", f.Lookup("group").Value.String(), limits.MaxGroupBytes))
}

// rejectBulkFlags returns an error for a flag that selects many messages, except for shared and
// for the group of a key.
func rejectBulkFlags(f *pflag.FlagSet, shared string) error {
	for _, name := range slices.Concat([]string{"max", "per-second"}, filterNames) {
		flag := f.Lookup(name)
		if flag != nil && cli.IsTyped(flag) && name != shared && !(f.Changed("key") && name == "group") {
			return fmt.Errorf("--%s has no effect with IDs, handles or --key: use one of them", name)
		}
	}
	return nil
}

// named returns the messages that the command line names, and their names for errors.
func (o *keyFlag) named(arguments []string, group string) (names []string, messages []client.Ref) {
	if o.key != "" {
		m := client.ByKey(o.key).InGroup(group)
		if o.ended {
			m = m.OrEnded()
		}
		return []string{"key " + o.key}, []client.Ref{m}
	}
	for _, a := range arguments {
		messages = append(messages, refOf(a))
	}
	return arguments, messages
}

// checkMessages returns an error for an argument that is neither the ID nor the receipt handle of a message.
func checkMessages(arguments []string) error {
	for _, a := range arguments {
		if !isMessageID(a) && len(a) != jobid.ReceiptHandleBytes {
			return fmt.Errorf("%q is not a message: use an ID from \"fastqueue peek\", such as 2f, or a receipt handle from \"fastqueue receive\", "+
				"which has %d characters; --key names a message by its key", a, jobid.ReceiptHandleBytes)
		}
	}
	return nil
}

// refOf returns the message that an argument names: by its ID, or by a receipt handle, which is longer.
func refOf(argument string) client.Ref {
	if isMessageID(argument) {
		return client.ByID(argument)
	}
	return client.ByReceipt(argument)
}

func isMessageID(argument string) bool {
	_, ok := jobid.Parse(argument)
	return ok
}
