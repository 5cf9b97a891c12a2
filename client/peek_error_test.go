package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestOnlyPeeksAndRetriesFindTheOutermostError(t *testing.T) {
	t.Parallel()
	c, ctx := clienttest.StartNode(t).Client, t.Context()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(c.CreateQueue(ctx, "q", client.QueueSettings{MaxAttempts: 1}))
	check(c.SendBatch(ctx, "q", []client.Message{
		{Body: "Declined: no money"},
		{Body: "KeyError: 'card'\n  File\nraised as LookupError\nraised as Declined: no card"},
		{Body: "OSError: it was raised as Declined"},
		{Body: "timeout\nand refused\nin AggregateError: all failed"},
	}))
	options := client.WorkerOptions{UntilEmpty: true, OnError: func(error) {}}
	check(nil, c.Work(ctx, "q", options, func(_ context.Context, d client.Delivery) error {
		return errors.New(d.Body)
	}))
	for text, want := range map[string]int{"Declined": 2, "Declined: no c": 1, "LookupError": 0, "Aggregate": 1} {
		found := 0
		for m, err := range c.Peek(ctx, "q", client.Filter{Error: text}) {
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
			for listed, err := range c.Tasks(ctx, "q") {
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
	handlesOne(c.DeleteAll(ctx, "q", declined, client.TaskOptions{}))
	handlesOne(c.ReturnAll(ctx, "q", declined, client.TaskOptions{}))
}
