package client

import (
	"context"
	"runtime"
	"strings"
)

// outbox has the messages that the function of a step sends. The mutex of its flow guards it.
type outbox struct {
	step     string
	messages []FollowUp
	isClosed bool // the function has ended
}

// outboxKey is the key under which the context of a step has its outbox.
type outboxKey struct{ flow *flow }

// SendContext is Send for a goroutine that the function of a step has started. ctx must come from
// the context of that function, which must wait for the goroutine. With any other context,
// SendContext is the same as Send.
func (d *Delivery) SendContext(ctx context.Context, queue string, m Message) {
	if f := d.begunFlow(); f != nil && f.takeSend(ctx, FollowUp{queue, m}) {
		return
	}
	d.write("Send", "give the follow-up messages to Delete", func(o *jobOutput) {
		o.followUps = append(o.followUps, FollowUp{queue, m})
	})
}

// unnamedGoroutine stands for the goroutine of one running step. Only the steps beside that one
// pay for goroutineID, which costs more than the rest of a step.
const unnamedGoroutine = ""

// collectSends calls the function of a step, and returns the messages that it has sent.
func (f *flow) collectSends(ctx context.Context, step string, call func(context.Context)) (sends []FollowUp) {
	box, goroutine := &outbox{step: step}, unnamedGoroutine
	f.mu.Lock()
	if f.outboxes[goroutine] != nil {
		goroutine = goroutineID()
	}
	f.outboxes[goroutine] = box
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.outboxes, goroutine)
		box.isClosed = true
		sends = box.messages
	}()
	call(context.WithValue(ctx, outboxKey{f}, box))
	return nil
}

// takeSend gives a message to the step that sends it, or ends the run if the message could be lost.
// It returns false for an ordinary follow-up message.
func (f *flow) takeSend(ctx context.Context, m FollowUp) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	box, _ := ctx.Value(outboxKey{f}).(*outbox)
	if box == nil {
		if f.running == 0 {
			return false
		}
		if box = f.outboxes[goroutineID()]; box == nil && isCalledByStep() {
			box = f.outboxes[unnamedGoroutine]
		}
	}
	var mistake error
	switch {
	case box == nil:
		mistake = invalidStep("Send is called while a step runs, and a replay would skip it. " +
			"Send after the step, in the step's own goroutine, or with SendContext and the step's context")
	case box.isClosed:
		mistake = invalidStep("SendContext is called after the function of step %q has ended. "+
			"Let that function wait for its goroutines", box.step)
	default:
		box.messages = append(box.messages, m)
		return true
	}
	f.spoiled = true
	_ = f.end(mistake)
	return true
}

// goroutineID returns the number in "goroutine 18 [running]", with which a stack trace begins.
// Send has no context, so only its goroutine tells which of several parallel steps calls it.
func goroutineID() string {
	var trace [40]byte
	text := string(trace[:runtime.Stack(trace[:], false)])
	id, _, _ := strings.Cut(strings.TrimPrefix(text, "goroutine "), " ")
	return id
}

// afterFailurePrefix begins the name of the step that sends what a handler has sent after a failure or stop.
const afterFailurePrefix = "fastqueue:after:"

// noteRaised notes that the handler gets the failure of a step, wait or call.
func (f *flow) noteRaised(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.raised[name] = len(f.output.unsentFollowUps())
}

// sendAfterFailure is for a handler that returns the failure or stop with a name. It sends the messages
// that the handler has added since it got that error. They are saved as a step, so that a retry
// can neither send them again, nor ship what they have refunded. The caller holds the mutex.
func (f *flow) sendAfterFailure(name string) error {
	count, isRaised := f.raised[name]
	if !isRaised || f.check != nil {
		return nil
	}
	sends, step := f.output.takeFollowUps(count), firstBytes(afterFailurePrefix+name, MaxStepNameBytes)
	if len(sends) == 0 || f.names[step] {
		return nil
	}
	if err := f.checkRoom(KindStep, step, 1); err != nil {
		return err
	}
	f.mu.Unlock()
	defer f.mu.Lock()
	return f.save(stepOutcome{StepOutcome: StepOutcome{Name: step, Value: "null"}}, sends)
}
