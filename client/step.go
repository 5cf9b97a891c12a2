package client

import (
	"context"
	"crypto/rand"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// The limits of a job with steps.
const (
	MaxSteps         = 1000      // entries for its steps, waits, calls and children; signals do not count
	MaxStepBytes     = 256 << 10 // of the value of a step or a signal. All entries without signals can have 1 MiB
	MaxStepNameBytes = 128       // of the name of a step, wait, signal or call
	MaxChildren      = 500       // of a call. They can have 1 MiB in all
	MaxWaitNames     = 16        // of the signals for which a job waits at once
)

// StepKind says what an entry of a job records.
type StepKind string

// The kinds of entries. A job can wait for KindSleep, KindSignal and KindCall.
const (
	KindStep    StepKind = "step"    // the value or failure of a step
	KindSleep   StepKind = "sleep"   // a wait for a time has ended
	KindSignal  StepKind = "signal"  // a signal has arrived, whether or not a wait has taken it
	KindTimeout StepKind = "timeout" // a wait for a signal has ended without one
	KindCall    StepKind = "call"    // the job has sent children
	KindChild   StepKind = "child"   // the result or failure of a child
	KindStop    StepKind = "stop"    // a stop has ended a wait, call or restart. Value is its reason
	KindRestart StepKind = "restart" // only in StepEntry.Ends

	KindCompensation StepKind = "compensation" // the OnRollback of a step or call. Value is its body
	KindCommit       StepKind = "commit"       // a step or call with Commit has begun
)

// StepEntry is an entry of a job. The list of entries only grows, and ends with the job or its restart.
type StepEntry struct {
	Kind   StepKind   `json:"Kind"`
	Name   string     `json:"Name"`
	Time   time.Time  `json:"Time"`
	Value  string     `json:"Value,omitempty"`  // a peek has it only with the right receive
	Error  string     `json:"Error,omitempty"`  // why a step or a child has failed
	Voided *time.Time `json:"Voided,omitempty"` // when a retry of the dead job made workers skip this entry
	Began  *time.Time `json:"Began,omitempty"`  // when the wait of a sleep or a timeout began
	By     string     `json:"By,omitempty"`     // the worker, or the sender of a signal

	// Technical is true if a step or child has failed without a decision to give up, for example
	// because it has used up its attempts. Such a failure rolls nothing back.
	Technical bool `json:"Technical,omitzero"`
	// SavedIn is the queue in which the entry was saved. It is empty unless the job has moved.
	SavedIn string `json:"SavedIn,omitempty"`
	// Hashes identify the items of a call: the first 8 bytes of the SHA-256 of each body, in hex.
	// A stored call can lack them.
	Hashes []string `json:"Hashes,omitempty"`
	// RepeatedAfter is the number of entries that the job had when a call was repeated, or 0. The
	// call keeps its position, although it is newer than those entries.
	RepeatedAfter int `json:"RepeatedAfter,omitzero"`
	// ReplayMs is how long the handler had run when it asked for the step, wait or call. It is 0
	// below a second. A replay gets twice that time to reach the entry.
	ReplayMs int64 `json:"ReplayMs,omitzero"`
	// Parallel says that the entry belongs to a parallel branch. Until a replay reaches it,
	// it holds anything new that the handler has asked for before it got a newer entry.
	Parallel bool `json:"Parallel,omitzero"`
	// Awaited says that a wait has got this signal. Until a replay gets it, it holds a new wait for a
	// signal. A newer entry ends that, unless the job can still roll back a step before the signal.
	Awaited bool `json:"Awaited,omitzero"`
	// Meta is what the library knows of a step's value or a call's items beyond their JSON.
	Meta string `json:"Meta,omitempty"`
	// Sent counts the messages that a step has sent. It is 1 for a signal from IfExistsSignal.
	Sent int `json:"Sent,omitzero"`
	// Ends is what a stop has ended: KindSleep, KindSignal, KindCall or KindRestart.
	Ends StepKind `json:"Ends,omitempty"`
	// OtherNames are the further names of the WaitAny that a timeout or stop has ended.
	OtherNames []string `json:"OtherNames,omitempty"`

	Queue     string   `json:"Queue,omitempty"`     // of the children of a call, or of a compensation
	Children  []string `json:"Children,omitempty"`  // the IDs of the children of a call, one for each item
	Index     *int     `json:"Index,omitzero"`      // of a child among the items of its call
	MessageID string   `json:"MessageId,omitempty"` // of a child, or of a compensation that was sent
}

// Waiting is what a delayed job waits for.
type Waiting struct {
	Kind     StepKind `json:"Kind"`
	Name     string   `json:"Name"`
	Children int      `json:"Children,omitzero"` // of a call
	Open     int      `json:"Open,omitzero"`     // children that have not ended

	// OtherNames are more signals that end the wait. The pointer keeps Waiting comparable.
	OtherNames *[]string `json:"OtherNames,omitempty"`
}

// Names returns Name and OtherNames.
func (w Waiting) Names() []string {
	if w.OtherNames == nil {
		return []string{w.Name}
	}
	return append([]string{w.Name}, *w.OtherNames...)
}

// Parent is the job that has sent a child.
type Parent struct {
	Queue     string `json:"Queue"`
	MessageID string `json:"MessageId"`
	Index     int    `json:"Index"` // of the child among the items of the call

	// Call is the name of the call, unless the child was stored without it. Redo takes it.
	Call string `json:"Call,omitempty"`
}

// Signal stores a signal in the job with an ID or key, and returns the ID of that job. If the job waits for this name,
// it is ready. Otherwise the signal stays until a wait takes it. WaitFor decodes the value, so it must be JSON or empty.
//
// Signal fails with CodeMessageNotFound if the job is finished or was not sent yet, and with CodeLimitReached after
// 1,000 signals or 512 KiB. Retries have the same idempotency key.
func (c *Client) Signal(ctx context.Context, queue string, m Ref, name, value string, options ...SendOption) (string, error) {
	o, key, err := sendOperation(queue, options)
	if err != nil {
		return "", err
	}
	e, err := m.recipient("signal")
	if err != nil {
		return "", err
	}
	if e, err = e.withText("Name", name); err != nil {
		return "", err
	}
	if e, err = e.withText("Value", value); err != nil {
		return "", err
	}
	return c.tellJob(ctx, "SignalMessage", o, key, e)
}

// recipient returns the entry that names the job of a signal or a stop. verb is for the error.
func (m Ref) recipient(verb string) (entry, error) {
	if m.field != idField && m.field != keyField {
		return nil, fmt.Errorf("request: to %s a job, use ByID or ByKey", verb)
	}
	m.ended = false // the node finds a dead job by itself
	return m.entry()
}

// tellJob sends a signal or a stop, and returns the ID of the job that has got it.
func (c *Client) tellJob(ctx context.Context, action string, o operation, key string, e entry) (string, error) {
	if o.repeatable && key == "" {
		key = rand.Text()
	}
	var out struct {
		MessageID string     `json:"MessageId"`
		Warnings  *[]Warning `json:"Warnings"`
	}
	err := c.do(ctx, call{
		method: http.MethodPost, path: "/queue/" + url.PathEscape(o.queue), out: &out, expect: `"MessageId"`,
		body: slices.Concat([]byte(`{"Action":"`+action+`",`), e, []byte("}")), repeatable: o.repeatable, key: key, isSend: true,
	})
	c.warnings.report(ctx, o.queue, ByID(out.MessageID), EntryResult{Warnings: out.Warnings})
	return out.MessageID, err
}

// StepOutcome is the value or the failure of a step.
type StepOutcome struct {
	Name  string // 1 to MaxStepNameBytes
	Value string // UTF-8, at most MaxStepBytes
	Error string // at most MaxErrorBytes. Empty: the step has succeeded
}

// SaveStep is ChangeVisibility, and adds the outcome of a step to the job, which then has all its attempts again. If
// the job has a step with this name, that one stays. In a job of Work, use Step.
func (c *Client) SaveStep(ctx context.Context, queue, receiptHandle string, visibility time.Duration, s StepOutcome) error {
	return c.saveStep(ctx, operation{queue, changeVisibility, true}, receiptHandle, visibility, stepOutcome{StepOutcome: s})
}

func (c *Client) saveStep(ctx context.Context, o operation, receiptHandle string, visibility time.Duration, s stepOutcome, sends ...FollowUp) error {
	e := make(entry, 0, len(receiptHandle)+len(s.Name)+len(s.Value)+len(s.Error)+100)
	e, err := e.appendField("ReceiptHandle", receiptHandle)
	if err != nil {
		return err
	}
	e = append(e.withNumber("VisibilityTimeout", seconds(visibility)), `,"Step":{`...)
	if e, err = e.appendField("Name", s.Name); err != nil {
		return err
	}
	if e, err = e.withText("Value", s.Value); err != nil {
		return err
	}
	e, _ = e.withText("Error", strings.ToValidUTF8(s.Error, "\uFFFD")) // it is UTF-8
	e = e.withFlag("NoEffect", s.hadNoEffect).withFlag("Technical", s.isTechnical).withFlag("Parallel", s.isParallel)
	e = append(e.withReplayMs(s.replayMs), '}').withOutput(s.output)
	if len(sends) == 0 {
		return c.named(ctx, ByReceipt(receiptHandle), o, e).Err
	}
	if e, err = e.withFollowUps(sends); err != nil {
		return err
	}
	return c.unbatched(ctx, o, e)
}

func (c *Client) saveTry(ctx context.Context, o operation, receiptHandle string, visibility time.Duration, t stepTry, options rollbackOptions) error {
	e, err := newEntry("ReceiptHandle", receiptHandle)
	if err != nil {
		return err
	}
	try, err := newEntry("Name", t.Name)
	if err != nil {
		return err
	}
	if t.Count > 0 || !options.isSet() {
		try = try.withNumber("Count", int64(t.Count))
	}
	if t.limit > 0 {
		try = try.withNumber("Attempts", int64(t.limit))
	}
	if try, err = try.withText("Error", t.Error); err != nil {
		return err
	}
	if try, err = try.withRollback(options); err != nil {
		return err
	}
	if try = try.withFlag("Cancelled", t.Cancelled); options.isSet() {
		try = try.withReplayMs(t.replayMs)
	}
	e = append(e.withNumber("VisibilityTimeout", seconds(visibility)), `,"Try":{`...)
	e = append(append(e, try...), '}')
	if options.isSet() {
		return c.unbatched(ctx, o, e)
	}
	return c.named(ctx, ByReceipt(receiptHandle), o, e).Err
}

// JobWait is what a returned job waits for.
type JobWait struct {
	// Kind is KindSleep, which needs ReturnOptions.Delay, or KindSignal or KindCall, for which that is
	// the timeout.
	Kind StepKind
	// Name is that of the entry, or of the signal. It has 1 to MaxStepNameBytes.
	Name string
	// Queue gets the children of a call. They may fill it to twice its MaxLength, or the job's own queue to 1,000 times.
	Queue string
	// Children are 1 to MaxChildren messages without a Key. The cluster sends all or none. After a retry of the job,
	// give all of them again: it sends only those that have failed.
	Children []Message
	// OtherNames are more signals that end a wait of KindSignal, up to MaxWaitNames with Name.
	OtherNames []string

	meta string // see StepEntry.Meta
}

// withWait adds the wait of a return. w can be nil.
func (e entry) withWait(w *JobWait) (entry, error) {
	if w == nil {
		return e, nil
	}
	return e.withWaitAnd(w, nil)
}

// withWaitAnd adds a wait with more fields, each of which begins with a comma.
func (e entry) withWaitAnd(w *JobWait, more entry) (entry, error) {
	wait, err := newEntry("Kind", string(w.Kind))
	if err != nil {
		return nil, err
	}
	if wait, err = wait.withText("Name", w.Name); err != nil {
		return nil, err
	}
	if wait, err = wait.withText("Queue", w.Queue); err != nil {
		return nil, err
	}
	if len(w.OtherNames) > 0 {
		names, err := json.Marshal(w.OtherNames)
		if err != nil {
			return nil, fmt.Errorf("request: OtherNames: %w", err)
		}
		wait = append(append(wait, `,"OtherNames":`...), names...)
	}
	e = append(append(append(e, `,"Wait":{`...), wait...), more...)
	if len(w.Children) == 0 {
		return append(e, '}'), nil
	}
	e = append(e, `,"Children":[`...)
	for i, m := range w.Children {
		child, err := newSendEntry(m)
		if err != nil {
			return nil, fmt.Errorf("child %d: %w", i, err)
		}
		if i > 0 {
			e = append(e, ',')
		}
		e = append(append(append(e, '{'), child...), '}')
	}
	return append(e, "]}"...), nil
}
