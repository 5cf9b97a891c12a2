//go:build system

package compatibility

import (
	"context"
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Each worker of the release begins workflows before a rolling upgrade. After the level has risen,
// it finishes half of them, and a worker with today's library finishes the others.

// workflowWaits has the operation of systemtest/contract at which each kind of workflow waits.
var workflowWaits = map[client.StepKind]string{
	client.KindSleep:  `{"op": "wait", "name": "pause", "seconds": 3600}`,
	client.KindSignal: `{"op": "wait_for", "name": "pause"}`,
	client.KindCall:   `{"op": "call_many", "name": "pause", "queue": "CHILDREN", "items": ["1"]}`,
}

type workflow struct {
	name         string
	kind         client.StepKind
	ref          client.Ref
	isHandedOver bool // to today's library
}

// childQueue has no worker, so that the children stay until the test ends them.
func (w *worker) childQueue() string { return w.queue + "-children" }

// beginWorkflows lets the worker run two workflows of each kind up to their wait.
func (w *worker) beginWorkflows() {
	t, ctx := w.t, w.t.Context()
	get(w.api.CreateQueue(ctx, w.childQueue(), client.QueueSettings{}))(t)
	for kind, wait := range workflowWaits {
		for _, isHandedOver := range []bool{false, true} {
			name := fmt.Sprintf("flow-%s-%s-%t", w.queue, kind, isHandedOver)
			body := name + ` flow [{"op": "step", "name": "before", "value": [1, "a"]}, ` +
				strings.Replace(wait, "CHILDREN", w.childQueue(), 1) + `, {"op": "step", "name": "after"}]`
			sent := get(w.api.Send(ctx, w.queue, client.Message{Body: body}))(t)
			w.workflows = append(w.workflows, workflow{name, kind, client.ByID(sent.MessageID), isHandedOver})
		}
	}
	for _, flow := range w.workflows {
		must(t, nodes.Until(ctx, nodes.Timeout, flow.name+" waits", func() error {
			job, err := w.api.PeekOne(ctx, w.queue, flow.ref)
			if err == nil && (job.Waiting == nil || job.Waiting.Kind != flow.kind) {
				err = fmt.Errorf("it is %s after the failures %v", job.State, job.Failures)
			}
			return err
		}))
	}
}

// finishWorkflows ends the waits, and moves half of the workflows to a worker of today.
func (w *worker) finishWorkflows() {
	t := w.t
	ctx, cancel := context.WithTimeout(t.Context(), nodes.Timeout)
	defer cancel()
	todaysQueue := w.queue + "-today"
	today := w.work(todaysQueue, w.programs.todaysWorker)
	get(w.api.UpdateQueue(ctx, w.queue, client.QueueUpdate{Paused: new(true)}))(t)
	for _, child := range get(w.api.Receive(ctx, w.childQueue(), client.ReceiveOptions{Max: 2}))(t) {
		must(t, w.api.DeleteWithResult(ctx, w.childQueue(), child.ReceiptHandle, "8"))
	}
	for _, flow := range w.workflows {
		switch flow.kind {
		case client.KindSleep:
			get(w.api.Return(ctx, w.queue, flow.ref, client.ReturnOptions{}))(t)
		case client.KindSignal:
			get(w.api.Signal(ctx, w.queue, flow.ref, "pause", "7"))(t)
		}
		if flow.isHandedOver {
			get(w.api.Return(ctx, w.queue, flow.ref, client.ReturnOptions{Queue: todaysQueue}))(t)
		}
	}
	get(w.api.UpdateQueue(ctx, w.queue, client.QueueUpdate{Paused: new(false)}))(t)
	for _, flow := range w.workflows {
		queue, finisher := w.queue, w.process
		if flow.isHandedOver {
			queue, finisher = todaysQueue, today
		}
		job := get(w.api.Wait(ctx, queue, flow.ref, client.WaitOptions{}))(t)
		must(t, job.Err())
		for _, step := range []string{"before", "after"} {
			line := "run " + flow.name + " " + step
			equal(t, "lines "+line, w.count(line)+today.count(line), 1)
		}
		flow.checkValues(finisher)
	}
}

// checkValues checks that the last run of a workflow has got the saved values.
func (flow workflow) checkValues(finisher *process) {
	prints := func(rest string, times int) {
		line := "got " + flow.name + " " + rest
		equal(finisher.t, "lines "+line, finisher.count(line), times)
	}
	runs := 2
	if flow.isHandedOver {
		runs = 1
	}
	prints(`before [1,"a"]`, runs)
	switch flow.kind {
	case client.KindSignal:
		prints("pause 7", 1)
	case client.KindCall:
		prints("pause [8]", 1)
	}
}
