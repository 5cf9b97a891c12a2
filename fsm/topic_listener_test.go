package fsm

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestListenersStopNeitherOwnerNorPublisher(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	topic := createQueue("events")
	topic.GetCreateQueue().Settings = &fsmpb.QueueSettings{Topic: 1, DeduplicationWindowS: 300}
	subscriber := func(name string, idleSeconds uint32) *fsmpb.Command {
		c := createQueue(name)
		settings := c.GetCreateQueue().Settings
		settings.Topics, settings.DeleteWhenIdleS = []string{"events"}, idleSeconds
		return c
	}
	commands := []*fsmpb.Command{topic}
	for i := range limits.MaxSubscribers {
		commands = append(commands, subscriber(fmt.Sprint("pod-", i), 600))
	}
	d.apply(commands...)
	d.apply(subscriber("ledger", 0), sendAll("events", &fsmpb.NewMessage{Content: make([]byte, limits.MaxCopiesBytes/100)}))
	for queue, want := range map[string]int64{"ledger": 1, "pod-0": 1, "pod-99": 1, "pod-100": 0} {
		if got, _ := d.fsm.ReadyMessages(queue); got != want {
			t.Errorf("%s has %d copies, want %d", queue, got, want)
		}
	}
	if missed := d.fsm.state.queues["events"].Rec.Topics.GetMissed(); missed != limits.MaxSubscribers-100 {
		t.Errorf("%d missed copies are counted", missed)
	}
}
