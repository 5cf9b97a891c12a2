package cluster

import (
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// numbered returns a message whose body is a number.
func numbered(i int) *fsmpb.NewMessage {
	content, _ := (&fsmpb.Content{Body: fmt.Sprint(i)}).MarshalVT()
	return &fsmpb.NewMessage{Content: content}
}

func (c *virtualCluster) schedule(i int, cron string, first time.Time) {
	c.t.Helper()
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: &fsmpb.Schedule{
		Name: fmt.Sprint(i), Cron: cron, TimeZone: "UTC", Queue: "q", NextMs: first.UnixMilli(), Message: numbered(i),
	}}}})
}
