//go:build system

package compatibility

import (
	"context"
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Each worker begins workflows before a rolling upgrade. Afterwards, the worker with the other
// version of the same library finishes them.

// workflowWaits has the operation of systemtest/contract at which each kind of workflow waits.
var workflowWaits = map[client.StepKind]string{
	client.KindSleep:  `{"op": "wait", "name": "pause", "seconds": 3600}`,
	client.KindSignal: `{"op": "wait_for", "name": "pause"}`,
	client.KindCall:   `{"op": "call_many", "name": "pause", "queue": "CHILDREN", "items": ["1"]}`,
}

// childQueue has no worker, so that the children stay until the test ends them.
func (w *worker) childQueue() string { return w.queue + "-children" }

func (w *worker) workflowName(kind client.StepKind) string {
	return fmt.Sprintf("flow-%s-%s", w.queue, kind)
}

// beginWorkflows lets the worker run a workflow of each kind up to its wait.
func (w *worker) beginWorkflows() {
	t, ctx := w.t, w.t.Context()
	get(w.api.CreateQueue(ctx, w.childQueue(), client.QueueSettings{}))(t)
	w.workflows = map[client.StepKind]client.Ref{}
	for kind, wait := range workflowWaits {
		body := w.workflowName(kind) + ` flow [{"op": "step", "name": "before", "value": [1, "a"]}, ` +
			strings.Replace(wait, "CHILDREN", w.childQueue(), 1) + `, {"op": "step", "name": "after"}]`
		sent := get(w.api.Send(ctx, w.queue, client.Message{Body: body}))(t)
		w.workflows[kind] = client.ByID(sent.MessageID)
	}
	for kind, ref := range w.workflows {
		must(t, nodes.Until(ctx, nodes.Timeout, w.workflowName(kind)+" waits", func() error {
			job, err := w.api.PeekOne(ctx, w.queue, ref)
			if err == nil && (job.Waiting == nil || job.Waiting.Kind != kind) {
				err = fmt.Errorf("it is %s after the failures %v", job.State, job.Failures)
			}
			return err
		}))
	}
}

// handOverWorkflows ends the waits, and moves the workflows to the queue of another worker.
func (w *worker) handOverWorkflows(next *worker) {
	t := w.t
	ctx, cancel := context.WithTimeout(t.Context(), nodes.Timeout)
	defer cancel()
	get(w.api.UpdateQueue(ctx, w.queue, client.QueueUpdate{Paused: new(true)}))(t)
	get(w.api.Return(ctx, w.queue, w.workflows[client.KindSleep], client.ReturnOptions{}))(t)
	get(w.api.Signal(ctx, w.queue, w.workflows[client.KindSignal], "pause", "7"))(t)
	for _, child := range get(w.api.Receive(ctx, w.childQueue(), client.ReceiveOptions{}))(t) {
		must(t, w.api.DeleteWithResult(ctx, w.childQueue(), child.ReceiptHandle, "8"))
	}
	for kind, ref := range w.workflows {
		get(w.api.Return(ctx, w.queue, ref, client.ReturnOptions{Queue: next.queue}))(t)
		job := get(w.api.Wait(ctx, next.queue, ref, client.WaitOptions{}))(t)
		must(t, job.Err())
		w.checkWorkflowOutput(kind, next)
	}
	get(w.api.UpdateQueue(ctx, w.queue, client.QueueUpdate{Paused: new(false)}))(t)
}

// checkWorkflowOutput checks that each step has run once, and that next has got the saved values.
func (w *worker) checkWorkflowOutput(kind client.StepKind, next *worker) {
	prints := func(by *worker, times int, verb, rest string) {
		line := verb + " " + w.workflowName(kind) + " " + rest
		count := strings.Count(readFile(w.t, by.dir, "log"), line)
		equal(w.t, fmt.Sprintf("lines %q of %s", line, by.queue), count, times)
	}
	prints(w, 1, "run", "before")
	prints(w, 0, "run", "after")
	prints(next, 0, "run", "before")
	prints(next, 1, "run", "after")
	prints(next, 1, "got", `before [1,"a"]`)
	switch kind {
	case client.KindSignal:
		prints(next, 1, "got", "pause 7")
	case client.KindCall:
		prints(next, 1, "got", "pause [8]")
	}
}
