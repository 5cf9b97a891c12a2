package client

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
)

// MaxRedo is the largest number of names in Redo and RedoAll.
const MaxRedo = 100

// Redo retries a dead job or a dead letter, by its ID or key, and lets it run the named steps again
// even if later steps have succeeded. A name can also be that of a call, whose failed children then
// run again. For a child whose parent has finished, give the name in Parent.Call. Of the options,
// only Delay, Queue, Force, KeepSignals and RedoCalls are allowed.
//
// Redo fails with CodeJobNotDead for any other job, and with CodeInvalidStep if the job has nothing
// to repeat under one of the names. The job then stays as it is.
func (c *Client) Redo(ctx context.Context, queue string, m Ref, names []string, o ReturnOptions) (State, error) {
	if m.field != idField && m.field != keyField {
		return "", errors.New("request: to redo steps of a job, use ByID or ByKey")
	}
	e, err := returnEntry(m.OrEnded(), o) // a dead job may have given up its key
	if err != nil {
		return "", err
	}
	if e, err = e.withRedo(names); err != nil {
		return "", err
	}
	if err := checkRedo(names); err != nil {
		return "", err
	}
	returned := c.named(ctx, m, operation{queue, returnMessage, m.repeatable()}, e)
	return returned.State, returned.Err
}

func (e entry) withRedo(names []string) (entry, error) {
	list, err := json.Marshal(names)
	if err != nil {
		return nil, fmt.Errorf("request: Redo: %w", err)
	}
	return append(append(e, `,"Redo":`...), list...), nil
}

// RedoAll starts a task that does what Redo does to all jobs that match a filter. The task skips
// the jobs for which Redo would fail.
func (c *Client) RedoAll(ctx context.Context, queue string, f Filter, names []string, o TaskOptions) (Task, error) {
	if err := checkRedo(names); err != nil {
		return Task{}, err
	}
	request := returnTask(f, o)
	request.Redo = names
	return c.startTask(ctx, queue, "return", request)
}

// checkRedo rejects an empty list, because the request would then be a plain retry.
func checkRedo(names []string) error {
	if len(names) == 0 || len(names) > MaxRedo {
		return fmt.Errorf("request: Redo has %d names: give 1 to %d", len(names), MaxRedo)
	}
	return nil
}
