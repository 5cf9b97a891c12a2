package setting

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// topicSettings are the numbers and switches that have an effect in a topic.
var topicSettings = []string{"topic", "fifo", "max_message_bytes", "deduplication_window", "deduplicate_content", "deduplicate_per_group"}

// FitsTopic reports whether a number or a switch has an effect in a topic.
func FitsTopic(name string) bool { return slices.Contains(topicSettings, name) }

// UnfitForTopic returns an error if these are the settings of a topic, and one of them would have no effect.
func UnfitForTopic(s *fsmpb.QueueSettings) *fsmpb.Error {
	switch {
	case s.GetTopic() == 0:
		return nil
	case s.DeduplicationWindowS == 0: // a key would last as long as its message
		return errcode.Reject(errcode.TopicWindow)
	}
	if name := uselessSetting(s, FitsTopic); name != "" {
		return &fsmpb.Error{Code: errcode.TopicSetting, Queue: name}
	}
	return nil
}

// limiterSettings are the numbers and switches that have an effect in a limiter.
var limiterSettings = []string{
	"limiter", "max_leased", "max_leased_per_group", "max_per_second", "max_per_period", "max_per_period_per_group", "rate_period", "paused",
}

// FitsLimiter reports whether a number or a switch has an effect in a limiter.
func FitsLimiter(name string) bool { return slices.Contains(limiterSettings, name) }

// UnfitForLimiter returns an error if these are the settings of a limiter, and one of them would have no effect.
func UnfitForLimiter(s *fsmpb.QueueSettings) *fsmpb.Error {
	if s.GetLimiter() == 0 {
		return nil
	}
	if name := uselessSetting(s, FitsLimiter); name != "" {
		return &fsmpb.Error{Code: errcode.LimiterSetting, Queue: name}
	}
	return nil
}

// uselessSetting returns the name of a setting that a topic or a limiter has without an effect, or "".
func uselessSetting(s *fsmpb.QueueSettings, hasEffect func(name string) bool) string {
	switch {
	case len(s.Topics) > 0:
		return "topics"
	case s.DeadLetterQueue != "":
		return "dead_letter_queue"
	case s.OnDead != "":
		return "on_dead"
	case s.LimitedBy != "":
		return "limited_by"
	case len(s.Labels) > 0 && s.Topic == 0: // those of a topic decide what its copies inherit
		return "labels"
	}
	for _, setting := range All {
		if value := setting.Of(s); value != 0 && value != setting.Default && !hasEffect(setting.Name) {
			return setting.Name
		}
	}
	return ""
}
