package client_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestOnlyPeeksAndRetriesFindTheOutermostError(t *testing.T) {
	queue := rand.Text()
	ctx, c, done := connect(queue, client.QueueSettings{MaxAttempts: 1})
	defer done()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(c.SendBatch(ctx, queue, []client.Message{
		{Body: "Declined: no money"},
		{Body: "KeyError: 'card'\n  File\nraised as LookupError\nraised as Declined: no card"},
		{Body: "OSError: it was raised as Declined"},
		{Body: "timeout\nand refused\nin AggregateError: all failed"},
	}))
	options := client.WorkerOptions{UntilEmpty: true, OnError: func(error) {}}
	check(nil, c.Work(ctx, queue, options, func(_ context.Context, d client.Delivery) error {
		return errors.New(d.Body)
	}))
	for text, want := range map[string]int{"Declined": 2, "Declined: no c": 1, "LookupError": 0, "Aggregate": 1} {
		found := 0
		for m, err := range c.Peek(ctx, queue, client.Filter{Error: text}) {
			check(m, err)
			found++
		}
		if found != want {
			t.Errorf("%q finds %d messages, want %d", text, found, want)
		}
	}
	handlesOne := func(task client.Task, err error) {
		t.Helper()
		for check(task, err); task.Status == client.TaskRunning; time.Sleep(10 * time.Millisecond) {
			for listed, err := range c.Tasks(ctx, queue) {
				if check(listed, err); listed.ID == task.ID {
					task = listed
				}
			}
		}
		if task.Done != 1 {
			t.Errorf("the %s has handled %d messages, want 1", task.Action, task.Done)
		}
	}
	declined := client.Filter{State: client.Dead, Error: "Declined"}
	handlesOne(c.DeleteAll(ctx, queue, declined, client.TaskOptions{}))
	handlesOne(c.ReturnAll(ctx, queue, declined, client.TaskOptions{}))
}

func TestPeeksFindTheErrorOfAStepOrChild(t *testing.T) {
	queue := rand.Text()
	ctx, c, done := connect(queue, client.QueueSettings{MaxAttempts: 1})
	defer done()
	reasons := []client.Message{
		{Body: `StepFailed: step "issue" has failed: no_address: empty`},
		{Body: `StepFailedError: step_failed: Step "issue" has failed: Error: no_address: empty`},
		{Body: `child 2 of call "all" has failed: step "a \"b\"" has failed: no_address`},
		{Body: `ChildFailed: child 0 of call "no_address" has failed: timeout: no_address`},
		{Body: `refused, because step "issue" has failed: no_address`},
	}
	if _, err := c.SendBatch(ctx, queue, reasons); err != nil {
		t.Fatal(err)
	}
	options := client.WorkerOptions{UntilEmpty: true, OnError: func(error) {}}
	fail := func(_ context.Context, d client.Delivery) error { return errors.New(d.Body) }
	if err := c.Work(ctx, queue, options, fail); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"no_address": 3, "timeout": 1, "StepFailed": 2, `step "a`: 1} {
		found := 0
		for _, err := range c.Peek(ctx, queue, client.Filter{Error: text}) {
			if err != nil {
				t.Fatal(err)
			}
			found++
		}
		if found != want {
			t.Errorf("%q finds %d messages, want %d", text, found, want)
		}
	}
}
