package fsm

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// describeChanges adds the settings that a command is about to write, and names a pause or a resume.
func (s *state) describeChanges(r *fsmpb.AuditRecord, c *fsmpb.Command) {
	switch op := c.Op.(type) {
	case *fsmpb.Command_UpdateQueue:
		r.Changes = givenFields(op.UpdateQueue.ProtoReflect())
	case *fsmpb.Command_UpdateTask:
		r.Changes = givenFields(op.UpdateTask.ProtoReflect())
	case *fsmpb.Command_UpdateSchedule:
		next := op.UpdateSchedule.Schedule
		if old := s.schedules.storedSchedule(next.GetName()); old != nil && old.Paused != next.GetPaused() {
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

// givenFields returns the fields of an update after the first one, which is its target. Lists have
// only their names, because tags can be long.
func givenFields(update protoreflect.Message) (all []string) {
	fields := update.Descriptor().Fields()
	for i := 1; i < fields.Len(); i++ {
		switch f := fields.Get(i); {
		case !update.Has(f):
		case f.IsList() || f.Message() != nil:
			all = append(all, string(f.Name()))
		default:
			all = append(all, fmt.Sprint(strings.TrimSuffix(string(f.Name()), "_s"), "=", update.Get(f).Interface()))
		}
	}
	return all
}

// changedJobs returns the jobs that a command has named by their numbers, without those that were rejected.
func changedJobs(c *fsmpb.Command, r *fsmpb.Result) (jobs []uint64) {
	add := func(job *fsmpb.Receipt, err *fsmpb.Error) {
		if job.GetNumber() != 0 && err.GetCode() == "" && len(jobs) < maxAuditJobs {
			jobs = append(jobs, job.Number)
		}
	}
	add(c.GetSignalMessage().GetJob(), r.Error)
	for i, err := range r.GetDelete().GetErrors() {
		add(c.GetDeleteMessage().Receipts[i], err)
	}
	for i, err := range r.GetReceive().GetDeleteErrors() {
		add(c.GetReceiveMessage().Delete[i], err)
	}
	for i, m := range r.GetReturn().GetMessages() {
		add(c.GetReturnMessage().Returns[i].Receipt, m.Error)
	}
	return jobs
}
