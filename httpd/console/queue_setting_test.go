package console

import (
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
)

// The form has no switches: a queue is paused with a button, and the others belong to FIFO queues.
func TestEveryNumberOfAQueueHasARow(t *testing.T) {
	for _, s := range fsm.QueueSettings {
		if !s.Switch && !s.Fixed && !slices.ContainsFunc(settingRows, func(row setting) bool { return row.Name == s.Name }) {
			t.Errorf("settingRows lacks %s", s.Name)
		}
	}
}
