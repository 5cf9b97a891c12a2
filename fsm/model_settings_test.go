package fsm

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// All actions share these queues and topics, so each action meets the jobs that others have left.
var (
	sharedQueues = []string{"a", "b", "c"}
	sharedTopics = []string{"t", "u"}
)

// settingValues has the values to draw. rapid prefers the first two.
var settingValues = map[string][]uint64{
	"max_length":               {unlimited, 20, unlimited, 1, 2, 4, 10, unlimited},
	"visibility_timeout":       {5, 3, 10, 0, 1, 2, 30},
	"max_attempts":             {2, 1, 0, 3, 5},
	"retry_delay":              {1, 0, 0, 1, 3, 400, 500, 0},
	"max_retry_delay":          {3, 300, 8, 0},
	"delay":                    {0, 0, 0, 1, 2, 6, 0},
	"retention":                {0, 0, 8, 3, 5, 60, 3_600},
	"wait_time":                {0, 20},
	"max_message_bytes":        {0, 0, 0, 0, 20, 1_024, 400_000, limits.MaxMessageBytes},
	"paused":                   {0, 0, 0, 0, 0, 0, 0, 0, 1, 0},
	"max_leased":               {0, 0, 0, 0, 1, 3, 100, limits.MaxLeasesPerQueue},
	"max_leased_per_group":     {0, 0, 2, 1, 3, 0},
	"max_per_second":           {0, 0, 0, 4, 1, 3},
	"max_per_period":           {0, 0, 0, 5, 2, 20},
	"max_per_period_per_group": {0, 0, 2, 1, 4, 0},
	"rate_period":              {2, 1, 2, 1, 5, 60, 86_400, 3},
	"deduplication_window":     {0, 1, 4, 300},
	"deduplicate_content":      {0, 0, 0, 1},
	"deduplicate_per_group":    {0, 1},
	"keep_finished":            {0, 60, 2, 7_200},
	"max_finished":             {0, 3, 1, 0},
	"fresh_attempts":           {0, 1},
	"interruptible":            {0, 0, 1, 0},
	"max_schedules":            {3, 100, 0, 1},
	"delete_when_idle":         {0, 0, 0, 0, uint64(limits.MinIdle.Seconds())},
	"workflow":                 {1, 0},
	"edition":                  {2, 1},
	"fifo":                     {0, 1},
	"topic":                    {0, 0, 1},
	"limiter":                  {0, 0, 0, 1},
}

// rarely is true for about one in n calls. The sum evens out rapid's preference for small numbers.
func rarely(t *rapid.T, what string, n int) bool {
	return (anyNumber.Draw(t, what)/2+anyNumber.Draw(t, what)/2)%uint64(n) == uint64(n-1)
}

var anyNumber = rapid.Uint64()

// settings draws all settings of a queue or a topic. Most results fit the other queues.
func (s *speaker) settings(t *rapid.T, name string) *fsmpb.QueueSettings {
	o := &fsmpb.QueueSettings{}
	for _, option := range setting.All {
		values, ok := settingValues[option.Name]
		if !ok {
			t.Fatalf("add the setting %s to settingValues", option.Name)
		}
		option.Put(o, int64(one(t, option.Name, values)))
	}
	if oneIn(t, "subscriber", 2) {
		o.Topics = s.topics(t)
	}
	o.LimitedBy, o.Labels = s.limitedBy(t), s.labels(t)
	if rarely(t, "settings that may not fit", 12) {
		o.DeadLetterQueue = s.queue(t)
		if rarely(t, "on_dead", 2) {
			o.OnDead, o.DeadLetterQueue = s.queue(t), one(t, "beside it", []string{"", "", "c"})
		}
	} else {
		o.Fifo, o.Topic, o.Limiter = s.fifo, 0, 0
		if o.DeleteWhenIdleS != 0 {
			o.LimitedBy = ""
		}
		o.DeduplicateContent *= o.Fifo
		o.DeduplicatePerGroup *= o.Fifo
		later := map[string][]string{"a": {"b", "c", "b"}, "b": {"c"}}[name]
		o.DeadLetterQueue = one(t, "dead_letter_queue", append([]string{""}, later...))
		if rarely(t, "notices instead", 5) {
			o.OnDead, o.DeadLetterQueue = o.DeadLetterQueue, ""
		}
	}
	isLimiter := o.Limiter != 0 || slices.Contains(sharedLimiters, name)
	if isLimiter && !rarely(t, "limiter with the settings of a queue", 20) {
		return limiterSettingsOf(o)
	}
	isTopic := o.Topic != 0 || slices.Contains(sharedTopics, name)
	if !isTopic || rarely(t, "topic with the settings of a queue", 20) {
		return o
	}
	return &fsmpb.QueueSettings{
		Topic: 1, Fifo: o.Fifo, DeduplicationWindowS: max(1, o.DeduplicationWindowS), Labels: o.Labels,
		DeduplicateContent: o.DeduplicateContent, DeduplicatePerGroup: o.DeduplicatePerGroup,
	}
}

// queue draws a name. A few are those of a topic, of a limiter, or of a queue that seldom exists.
func (s *speaker) queue(t *rapid.T) string {
	if s.inTeams {
		return one(t, "queue", teamQueues)
	}
	if rarely(t, "limiter", 25) {
		return "l"
	}
	return one(t, "queue", []string{"a", "b", "a", "c", "a", "b", "a", "b", "t", "d", "c"})
}

func (s *speaker) create(t *rapid.T, name string) *fsmpb.Command {
	c := createQueue(name)
	c.GetCreateQueue().Settings = s.settings(t, name)
	return c
}

// update changes a few settings of a queue, or all.
func (s *speaker) update(t *rapid.T, name string) *fsmpb.UpdateQueue {
	o, u := s.settings(t, name), &fsmpb.UpdateQueue{Name: name}
	n := one(t, "settings for each one that changes", []int{3, 1, 8})
	for _, option := range setting.All {
		if !option.Fixed && rarely(t, option.Name, n) {
			option.Put(u, option.Of(o))
		}
	}
	if rarely(t, "dead_letter_queue", max(3, n)) {
		u.DeadLetterQueue = &o.DeadLetterQueue
		u.OnDead = &o.OnDead
	}
	if rarely(t, "with limited_by", max(2, n)) {
		u.LimitedBy = &o.LimitedBy
	}
	if rarely(t, "with labels", max(2, n)) {
		u.Labels = &fsmpb.LabelList{Names: o.Labels}
	}
	if oneIn(t, "with topics", 4) {
		u.Topics = &fsmpb.TopicList{Names: o.Topics}
	}
	switch tag := one(t, "tag", []string{"team", "fastqueue.app", "env", "fastqueue.state"}); draw(t, "tags", 0, 5) {
	case 4:
		u.Tags = []*fsmpb.Tag{{Name: tag, Value: one(t, "value", []string{"", "a", "b"})}}
	case 5:
		u.RemoveTags = []string{tag}
	}
	return u
}

// prepareQueues begins an action. It creates the queues that are missing, and changes a few others.
// It also purges long queues, in which a job would seldom get a second command.
func (c *comparison) prepareQueues(t *rapid.T) {
	s, names := c.speaker, slices.Concat(sharedTopics, sharedQueues)
	names = slices.Concat(sharedLimiters, names)
	for _, prefix := range sortedKeys(c.model.quotas) {
		if rarely(t, "end of a quota", 2) {
			c.say(t, deleteQuota(prefix))
		}
	}
	for _, name := range names {
		switch q := c.model.queues[name]; {
		case q == nil:
		case q.isTopic() != slices.Contains(sharedTopics, name), q.isLimiter() != slices.Contains(sharedLimiters, name), rarely(t, "new queue", 20):
			c.say(t, deleteQueue(name))
		case q.protectedMS > 0 && rarely(t, "checked purge", 6):
			purge := purgeQueue(name)
			purge.GetPurgeQueue().CheckedMs = c.model.now - one(t, "age of the check", []int64{60_000, 1_000, 0})
			c.say(t, purge)
		case len(q.messages) > 25:
			c.say(t, purgeQueue(name))
		case !q.isTopic() && (q.settings.Paused != 0 || rarely(t, "new settings", 4)):
			c.say(t, updateQueue(s.update(t, name)))
		}
		for tries := 0; tries < 3 && c.model.queues[name] == nil; tries++ {
			c.say(t, s.create(t, name))
		}
	}
}

func purgeQueue(name string) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: name}}}
}
