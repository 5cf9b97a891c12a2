package app

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// pausedTag marks the queue of a schedule that Sync has paused, and therefore may resume.
const pausedTag = "fastqueue.paused"

func (d *deployment) schedule(ctx context.Context, q *client.QueueDetails, want client.ScheduleSettings) error {
	have, err := d.c.Schedule(ctx, q.Name)
	if hasCode(err, client.CodeScheduleNotFound) && want.Cron != "" {
		_, isBound := apphook.Bound.Load(d.App)
		if isBound && d.isWorker || ctx.Value(apphook.NoSchedules{}) != nil {
			return nil
		}
		have, err = d.c.CreateSchedule(ctx, q.Name, want)
		if hasCode(err, client.CodeScheduleExists) {
			have, err = d.c.Schedule(ctx, q.Name)
		} else if d.record(err, "create schedule "+q.Name) != nil {
			return err
		}
	}
	switch {
	case err != nil && !hasCode(err, client.CodeScheduleNotFound) && !hasCode(err, client.CodeForbidden):
		return err
	case want.Cron == "" && (have.Queue != q.Name || have.Paused || have.Message.Key != "cron"):
		return nil // a schedule with another key is an operator's own
	case want.Cron == "":
		return d.setPaused(ctx, q.Name, true)
	case have.Queue != q.Name:
		return fmt.Errorf("schedule %s belongs to another queue: delete it, or rename the job", q.Name)
	case q.Tags[pausedTag] != "":
		err = d.setPaused(ctx, q.Name, false)
	case have.Paused:
		d.log().Warn("fastqueue: a schedule is paused", "remedy", "fastqueue schedule resume "+q.Name)
	}
	want.Paused = have.Paused
	isSame := slices.Equal(convert[json.RawMessage](want), convert[json.RawMessage](have.ScheduleSettings))
	line := fmt.Sprintf("update schedule %s: %s in %s", q.Name, want.Cron, want.TimeZone)
	if err != nil || isSame || d.postpone(line) {
		return err
	}
	change := client.ScheduleUpdate{Cron: &want.Cron, TimeZone: &want.TimeZone, Message: &want.Message}
	_, err = d.c.UpdateSchedule(ctx, q.Name, change)
	return d.record(err, line)
}

// setPaused adds the tag first and removes it last, so the next Sync finishes an interrupted one.
func (d *deployment) setPaused(ctx context.Context, name string, paused bool) (err error) {
	line := map[bool]string{true: "pause", false: "resume"}[paused] + " schedule " + name
	if d.postpone(line) {
		return nil
	}
	if paused {
		_, err = d.c.UpdateQueue(ctx, name, client.QueueUpdate{Tags: map[string]string{pausedTag: "sync"}})
	}
	if err == nil {
		_, err = d.c.UpdateSchedule(ctx, name, client.ScheduleUpdate{Paused: &paused})
	}
	if d.record(err, line) == nil && !paused {
		_, err = d.c.UpdateQueue(ctx, name, client.QueueUpdate{RemoveTags: []string{pausedTag}})
	}
	return err
}
