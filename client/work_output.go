package client

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client/internal/joboutput"
)

// jobOutput is what a job of Work has produced so far.
type jobOutput struct {
	mu        sync.Mutex
	followUps []FollowUp
	result    string
	progress  *string   // nil: the cluster has the latest one
	own       *string   // the latest progress of the handler; nil: none in this run
	history   *[]string // gets every progress; nil unless it is a dry run

	host stepHost                         // nil: a test has created the delivery
	flow atomic.Pointer[flow]             // nil: the job has not used steps
	live atomic.Pointer[joboutput.Buffer] // nil: the job has not asked for Delivery.Output

	wantsRetry atomic.Bool // the middleware's latest call of next has returned a RetryAfter
	isInBatch  bool

	ofMiddleware int // the followUps from before the handler; guarded by mu
}

// write changes the output of a job. method is the name of the caller.
func (d *Delivery) write(method, otherwise string, change func(*jobOutput)) {
	if d.output == nil {
		if d.ReceiptHandle != "" {
			panic("client: Delivery." + method + " works only in a job of Work. After Receive, " + otherwise)
		}
		d.output = &jobOutput{} // a test has created d
	}
	d.output.mu.Lock()
	defer d.output.mu.Unlock()
	change(d.output)
}

// Send adds a follow-up message to a job of Work, at most MaxFanOut. If the job returns nil, the
// cluster sends it in the same step in which it deletes the message of the job. So both happen, or
// neither. If the job returns the failure or stop of a step, wait or call, it sends the messages that it has added since
// it got that error, such as a refund, and drops the others.
//
// Follow-up messages may fill a queue to twice its MaxLength. Beyond that, the worker keeps the lease and waits for
// room, so the job does not run again unless the worker stops. If the cluster rejects one for another reason, or its queue
// is missing for 15 seconds, the job is dead.
//
// In the function of a Step, the message is sent with the save of that step instead, by the same rules, and is
// dropped if the step fails. While a step runs, a Send in a goroutine
// without a step makes the job dead, because a replay might skip it. See SendContext.
//
// Send panics for a message of Receive. Give the follow-up messages to Delete instead.
func (d *Delivery) Send(queue string, m Message) {
	d.SendContext(context.Background(), queue, m)
}

// SetResult sets the result of a job of Work. It is stored if the job returns nil and is kept. If it is not UTF-8 or has more than
// MaxResultBytes, a kept job is dead at once, because another attempt would do the work again for nothing.
//
// SetResult panics for a message of Receive. Use DeleteWithResult instead.
func (d *Delivery) SetResult(result string) {
	d.write("SetResult", "use DeleteWithResult", func(o *jobOutput) { o.result = result })
}

// SetProgress sets the text that PeekOne and Wait show while a job of Work runs. It does not block, and the worker stores the latest text
// at most once a second. Of a longer text, it keeps the last MaxProgressBytes. It returns an error if the text is not UTF-8.
//
// SetProgress panics for a message of Receive. Use ReportProgress instead.
func (d *Delivery) SetProgress(progress string) error {
	if err := checkText("progress", progress, len(progress)); err != nil {
		return err
	}
	progress = strings.ToValidUTF8(progress[max(0, len(progress)-MaxProgressBytes):], "")
	d.write("SetProgress", "use ReportProgress", func(o *jobOutput) {
		o.progress, o.own = &progress, &progress
		if o.history != nil {
			*o.history = append(*o.history, progress)
		}
	})
	return nil
}

func checkText(what, text string, most int) error {
	switch {
	case len(text) > most:
		return fmt.Errorf("%s too large: it has %d bytes, and the limit is %d", what, len(text), most)
	case !utf8.ValidString(text):
		return fmt.Errorf("%s not valid: it must be text in UTF-8, so encode binary data in base64", what)
	}
	return nil
}

// final returns what a job has produced by its end. Only a kept job has a result.
func (j *job) final() (followUps []FollowUp, result string, err error) {
	j.made.mu.Lock()
	defer j.made.mu.Unlock()
	if j.made.result == "" || !j.IsKept() {
		return j.made.followUps, "", nil
	}
	if err := checkText("result", j.made.result, MaxResultBytes); err != nil {
		return nil, "", fatal(err)
	}
	return j.made.followUps, j.made.result, nil
}

// ownProgress returns the latest progress that the handler has set in this run.
func (o *jobOutput) ownProgress() (text string, isSet bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.own == nil {
		return "", false
	}
	return *o.own, true
}

// showStatus sets a progress that comes from the worker.
func (o *jobOutput) showStatus(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.progress = &text
}

// clearStatus replaces the text of showStatus with the handler's own progress, or with none.
func (o *jobOutput) clearStatus() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.own == nil {
		o.own = new("") // a wait then replaces the stored text, too
	}
	o.progress = new(*o.own)
}

// unsentFollowUps returns the messages that the job has sent outside its steps.
func (o *jobOutput) unsentFollowUps() []FollowUp {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.followUps
}

// hasOwnFollowUps reports whether the handler has sent messages outside its steps.
func (o *jobOutput) hasOwnFollowUps() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.followUps) > o.ofMiddleware
}

// takeFollowUps removes and returns the follow-up messages after the first count.
func (o *jobOutput) takeFollowUps(count int) []FollowUp {
	o.mu.Lock()
	defer o.mu.Unlock()
	count = min(count, len(o.followUps))
	taken := o.followUps[count:]
	o.followUps = o.followUps[:count:count]
	return taken
}

// unsent returns the progress that the cluster does not have, or nil.
func (o *jobOutput) unsent() *string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.progress
}

// sent records that a progress needs no more attempts.
func (o *jobOutput) sent(progress *string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.progress == progress {
		o.progress = nil
	}
}
