package client

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/url"
)

// Edit retries a job with a corrected body, by its ID or key. It stays the same job, with its key,
// its saved steps and its TurnID, so nothing that it has done happens again. redo names steps that
// do run again, as in Redo. Of the options, only Delay, Queue, Force, KeepSignals and RedoCalls are allowed.
// Without Delay or Queue, a job that is delayed without a failure keeps its time.
//
// Edit fails with CodeWrongState while the job runs or waits, and for a body that a send would not
// accept. The job then stays as it is. It needs the permission manage, also on the source of a dead
// letter.
func (c *Client) Edit(ctx context.Context, queue string, m Ref, body string, redo []string, o ReturnOptions) (State, error) {
	if body == "" {
		return "", errors.New("request: the body is empty")
	}
	e, err := repairEntry("Edit", m, o)
	if err != nil {
		return "", err
	}
	if e, err = e.withText("MessageBody", body); err != nil {
		return "", err
	}
	if len(redo) > 0 {
		if e, err = e.withRedo(redo); err != nil {
			return "", err
		}
	}
	returned := c.named(ctx, m, operation{queue, returnMessage, m.repeatable()}, e)
	return returned.State, returned.Err
}

// Rerun makes a new job of a finished one that its queue still keeps, and returns the new ID. The
// new job has the same body, attributes, group, key and priority, but no steps, parent or set. So its
// handler and all steps run again, even if a send with its key would be a duplicate.
//
// Rerun fails with CodeWrongState for a job that has not finished, already has a rerun, has restarted
// with another body or has collected sends as signals. It fails with CodeKeyTaken if an open
// or newer job has its key. It needs the same permissions as Edit.
func (c *Client) Rerun(ctx context.Context, queue string, m Ref) (id string, err error) {
	if _, err := repairEntry("Rerun", m, ReturnOptions{}); err != nil {
		return "", err
	}
	name, _ := m.peekRequest()
	name.Action = "ReturnMessage"
	in := struct {
		peekRequest
		Rerun   bool   `json:"Rerun"`
		Version string `json:"IfVersion,omitzero"`
	}{name, true, m.version}
	var out struct {
		ID string `json:"MessageId"`
	}
	err = c.do(ctx, call{method: http.MethodPost, path: "/queue/" + url.PathEscape(queue), in: in, out: &out, expect: `"MessageId"`})
	return out.ID, err
}

// RerunAll starts a task that does what Rerun does to the jobs that match a filter and have finished
// by now. The filter needs the State Done, Cancelled or Expired, and of the options only PerSecond and Max apply. The task
// skips the jobs for which Rerun would fail. At a full queue, it pauses until UpdateTask resumes it.
func (c *Client) RerunAll(ctx context.Context, queue string, f Filter, o TaskOptions) (Task, error) {
	return c.startTask(ctx, queue, "rerun", taskRequest{Action: "ReturnMessage", Filter: f, PerSecond: o.PerSecond, Max: o.Max, Rerun: true})
}

func repairEntry(method string, m Ref, o ReturnOptions) (entry, error) {
	if m.field != idField && m.field != keyField {
		return nil, errors.New("request: for " + method + ", use ByID or ByKey")
	}
	return returnEntry(m, o)
}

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
