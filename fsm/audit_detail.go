package fsm

import (
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/audit"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// describeChanges adds the settings that a command is about to write, and names a pause or a resume.
func (s *state) describeChanges(r *fsmpb.AuditRecord, c *fsmpb.Command) {
	switch op := c.Op.(type) {
	case *fsmpb.Command_UpdateQueue:
		r.Changes = audit.GivenFields(op.UpdateQueue.ProtoReflect())
	case *fsmpb.Command_UpdateTask:
		r.Changes = audit.GivenFields(op.UpdateTask.ProtoReflect())
	case *fsmpb.Command_UpdateSchedule:
		next := op.UpdateSchedule.Schedule
		if old := s.schedules.Stored(next.GetName()); old != nil && old.Paused != next.GetPaused() {
			r.Changes = []string{fmt.Sprint("paused=", next.GetPaused())}
		}
	}
	switch strings.Join(r.Changes, " ") {
	case "paused=1", "paused=true":
		r.Action = strings.Replace(r.Action, "update", "pause", 1)
	case "paused=0", "paused=false", "lift_pauses=true", "paused=0 lift_pauses=true":
		r.Action = strings.Replace(r.Action, "update", "resume", 1)
	}
}
