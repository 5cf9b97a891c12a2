package input

import (
	"fmt"
	"strings"
)

// QueueWarning returns sentences about the settings of a queue that contradict each other, or an empty text. setting returns
// a value by its name in the API.
func QueueWarning(setting func(name string) int64) string {
	var sentences []string
	add := func(format string, values ...any) { sentences = append(sentences, fmt.Sprintf(format, values...)) }
	delay, longest := setting("retry_delay"), setting("max_retry_delay")
	if delay > max(longest, 1) { // 0 may turn off the default of one second
		add("max_retry_delay (%d s) cuts retry_delay (%d s). Raise max_retry_delay, or lower retry_delay.", longest, delay)
	}
	if retention := setting("retention"); retention > 0 && min(delay, longest) >= retention && setting("max_attempts") != 1 {
		add("Failed messages expire before their second attempt. Raise retention (%d s), or lower retry_delay (%d s).", retention, delay)
	}
	if all, each := setting("max_leased"), setting("max_leased_per_group"); all > 0 && each > all {
		add("max_leased (%d) cuts max_leased_per_group (%d). Raise max_leased, or lower max_leased_per_group.", all, each)
	}
	return strings.Join(sentences, " ")
}
