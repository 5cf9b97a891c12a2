package queue

import (
	"encoding/json" // v1: it replaces invalid UTF-8 in a flag, which v2 rejects
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/internal/input"
)

// settingFlag is the flag of a row in setting.All.
type settingFlag struct {
	setting.Setting
	value int64
	given bool
}

var _ pflag.Value = (*settingFlag)(nil)

// flagName returns the name of a setting with dashes.
func (s *settingFlag) flagName() string { return strings.ReplaceAll(s.Name, "_", "-") }

func (s *settingFlag) usage() string {
	return strings.NewReplacer("MIN", s.shown(s.Min), "MAX", s.shown(s.Max), "DEFAULT", s.shown(s.Default)).Replace(settingUsages[s.Name])
}

func (s *settingFlag) shown(value int64) string {
	switch {
	case s.Seconds:
		return cli.ShownSeconds(value)
	case s.isSize():
		return cli.DataSize(value).String()
	}
	return strconv.FormatInt(value, 10)
}

func (s *settingFlag) isSize() bool { return strings.HasSuffix(s.Name, "_bytes") }

// ParsesItself keeps the common parsers away from this flag.
func (s *settingFlag) ParsesItself() {}

// Type implements pflag.Value.
func (s *settingFlag) Type() string {
	switch {
	case s.Switch:
		return "bool"
	case s.Seconds:
		return "seconds"
	case s.isSize():
		return "size"
	}
	return "number"
}

func (s *settingFlag) String() string {
	if !s.given {
		return ""
	}
	return s.shown(s.value)
}

// Set implements pflag.Value.
func (s *settingFlag) Set(text string) error {
	value, err := s.parse(text)
	if err != nil {
		return err
	}
	least := s.Min
	if s.Name == "retention" && value > 0 {
		least = int64(limits.MinRetention.Seconds())
	}
	if s.Name == "delete_when_idle" && value > 0 {
		least = int64(limits.MinIdle.Seconds())
	}
	if value < least || value > s.Max {
		return fmt.Errorf("use %s to %s", s.shown(least), s.shown(s.Max))
	}
	s.value, s.given = value, true
	return nil
}

func (s *settingFlag) parse(text string) (int64, error) {
	switch {
	case s.Switch:
		on, err := input.Switch(text)
		if on {
			return 1, nil
		}
		return 0, err
	case s.Seconds:
		return input.Seconds(text)
	case s.isSize():
		return input.Size(text)
	}
	n, err := input.Whole(text)
	if errors.Is(err, input.ErrRange) {
		return math.MaxInt64, nil // so that the error names the range of the setting
	}
	return n, err
}

// queueFlags are the flags for the settings of a queue.
type queueFlags struct {
	settings        []*settingFlag
	deadLetterQueue string
	onDead          string
	limitedBy       string
	tags            []string
	removeTags      []string
	labels          []string
	deleteUpTo      int64
	ifVersion       string

	topics, nonblockingTopics, removeSubscribers []string
}

func (q *queueFlags) add(f *pflag.FlagSet, isNew bool) {
	for _, one := range setting.All {
		s := &settingFlag{Setting: one}
		if settingUsages[s.Name] == "" || s.Fixed && !isNew {
			continue
		}
		q.settings = append(q.settings, s)
		flag := f.VarPF(s, s.flagName(), "", s.usage())
		if s.Switch {
			flag.NoOptDefVal = "true"
		}
	}
	f.StringVar(&q.deadLetterQueue, "dead-letter-queue", "", "queue to which messages move when they die; by default, they stay")
	f.StringVar(&q.onDead, "on-dead", "", settingUsages["on_dead"])
	f.StringVar(&q.limitedBy, "limited-by", "", settingUsages["limited_by"])
	f.StringSliceVar(&q.labels, "labels", nil, settingUsages["labels"]+`; "" means none`)
	f.StringArrayVar(&q.tags, "tag", nil, "tag of the queue, as NAME=VALUE; can be given several times")
	f.StringSliceVar(&q.topics, "topics", nil, `all topics to which the queue subscribes, separated by commas; "" means none`)
	if !isNew {
		f.StringSliceVar(&q.nonblockingTopics, "nonblocking-topics", nil, "those of --topics whose messages the queue misses beyond ten times --max-length, instead of failing their sends")
		f.StringArrayVar(&q.removeSubscribers, "remove-subscriber", nil, "queue whose subscription to this topic ends; can be given several times")
		f.StringArrayVar(&q.removeTags, "remove-tag", nil, "name of a tag to remove; can be given several times")
		f.Int64Var(&q.deleteUpTo, "delete-up-to", 0, "number of waiting messages that the new settings may delete")
		cli.IgnoreSetting(f, "delete-up-to")
		f.StringVar(&q.ifVersion, "if-version", "", `fail unless the settings still have this version, which "queue show -o json" prints`)
		cli.IgnoreSetting(f, "if-version")
	}
}

// given returns the settings whose flags were given, with their names in the API. zero stands for a number of 0.
func (q *queueFlags) given(f *pflag.FlagSet, zero int64) (map[string]any, error) {
	settings := map[string]any{}
	for _, s := range q.settings {
		switch {
		case !s.given:
		case s.Switch:
			settings[s.Name] = s.value == 1
		case s.value == 0:
			settings[s.Name] = zero
		default:
			settings[s.Name] = s.value
		}
	}
	if f.Changed("dead-letter-queue") {
		settings["dead_letter_queue"] = q.deadLetterQueue
	}
	if f.Changed("on-dead") {
		settings["on_dead"] = q.onDead
	}
	if f.Changed("limited-by") {
		settings["limited_by"] = q.limitedBy
	}
	if f.Changed("topics") {
		settings["topics"] = append([]string{}, q.topics...) // nil would mean no change
	}
	if f.Changed("labels") {
		settings["labels"] = append([]string{}, q.labels...)
	}
	if len(q.nonblockingTopics) > 0 {
		settings["nonblocking_topics"] = q.nonblockingTopics
	}
	if len(q.removeSubscribers) > 0 {
		settings["remove_subscribers"] = q.removeSubscribers
	}
	tags := map[string]string{}
	for _, tag := range q.tags {
		name, value, ok := strings.Cut(tag, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--tag %q: use the form NAME=VALUE", tag)
		}
		tags[name] = value
	}
	if len(tags) > 0 {
		settings["tags"] = tags
	}
	if len(q.removeTags) > 0 {
		settings["remove_tags"] = q.removeTags
	}
	return settings, nil
}

// copyTo copies settings to a client.QueueSettings or client.QueueUpdate, whose JSON has the names of the API.
func copyTo(target any, settings map[string]any) error {
	b, err := json.Marshal(settings)
	if err == nil {
		err = json.Unmarshal(b, target)
	}
	if err != nil {
		return fmt.Errorf("settings: %w", err)
	}
	return nil
}

// forCreate returns the settings of a new queue.
func (q *queueFlags) forCreate(f *pflag.FlagSet) (s client.QueueSettings, err error) {
	settings, err := q.given(f, -1) // 0 would mean the default
	if err != nil {
		return s, err
	}
	return s, copyTo(&s, settings)
}

// forUpdate returns the changes of a queue. At least one is necessary.
func (q *queueFlags) forUpdate(f *pflag.FlagSet) (u client.QueueUpdate, err error) {
	settings, err := q.given(f, 0)
	switch {
	case err != nil:
		return u, err
	case len(settings) == 0:
		return u, errors.New("nothing to change: give a setting, such as --max-length or --max-attempts")
	case q.deleteUpTo != 0:
		u.DeleteUpTo = &q.deleteUpTo
	}
	if q.ifVersion != "" {
		u.IfVersion = &q.ifVersion
	}
	return u, copyTo(&u, settings)
}

// warn warns about a missing queue for dead letters or notices. It is allowed, because it can be created later.
func (q *queueFlags) warn(c *cobra.Command, api *client.Client, name string) {
	target, role, meanwhile := q.deadLetterQueue, "dead-letter queue", "dead messages stay"
	if q.onDead != "" {
		target, role, meanwhile = q.onDead, "notice queue", "notices wait"
	}
	if target == "" {
		return
	}
	_, err := api.Queue(c.Context(), target)
	switch {
	case cli.HasCode(err, client.CodeQueueNotFound):
		c.PrintErrf("Warning: there is no queue %s yet. Until you create it, %s in %s.\n", target, meanwhile, name)
	case err != nil:
		c.PrintErrf("Warning: it is not known whether the %s %s exists: %v\n", role, target, err)
	}
}

// warnOfSettings prints what the node has said about the settings of a queue.
func warnOfSettings(c *cobra.Command, q client.Queue) {
	if q.Warning != "" {
		c.PrintErrln("Warning:", q.Warning)
	}
}
