package client

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"
	"time"
)

// State is the state of a message.
type State string

// The states of a message.
const (
	Ready   State = "ready"   // consumers can receive it
	Delayed State = "delayed" // it is ready after a delay
	Leased  State = "leased"  // a consumer has received it
	Dead    State = "dead"    // it has failed and gets no more attempts

	// A job that is kept stays in one of these states after its end.
	Done      State = "done"      // its worker has deleted it
	Cancelled State = "cancelled" // it was deleted by its ID or key, or by a task
	Expired   State = "expired"   // it has reached the retention of its queue
	Finished  State = "finished"  // only in a Filter: any of these three

	// AnyState is only for a Filter. In Jobs and Count, it includes finished jobs.
	AnyState State = "any"
	// Open is only for the Filter of Jobs and Count, and selects the jobs that are not finished.
	Open State = "open"
)

// Ref names a message of a queue.
type Ref struct {
	field, value, group, version string
	ended                        bool
}

// ByReceipt names a received message by its receipt handle. Workers use it.
func ByReceipt(handle string) Ref { return Ref{field: "ReceiptHandle", value: handle} }

// ByID names a message by its ID, which works in every state. Operators use it.
func ByID(id string) Ref { return Ref{field: idField, value: id} }

// ByKey names the newest ready, delayed or leased job that has a Key, and any other one as long as the key is taken.
// Producers can cancel a job with it.
func ByKey(key string) Ref { return Ref{field: keyField, value: key} }

// The fields of requests that name a message.
const (
	idField    = "MessageId"
	keyField   = "MessageDeduplicationId"
	endedField = "Ended"
)

// InGroup adds the group to a key. Queues with DeduplicatePerGroup need it.
func (m Ref) InGroup(group string) Ref {
	m.group = group
	return m
}

// OrEnded lets a key also find its job if that is dead, or kept after its end. To Cancel such a job removes it, and
// needs the right manage. It changes nothing for an ID or a receipt handle.
func (m Ref) OrEnded() Ref {
	m.ended = m.field == keyField
	return m
}

// IfVersion lets an action fail with CodeJobChanged unless the job is still as a peek has shown it.
// It takes Peeked.Version, and an empty one is no condition. Stops and signals ignore new steps of
// the same attempt, unless one is a commit.
func (m Ref) IfVersion(version string) Ref {
	m.version = version
	return m
}

func (m Ref) entry() (entry, error) {
	if m.field == "" {
		return nil, errors.New("request: the message has no name: use ByReceipt, ByID or ByKey")
	}
	e, err := newEntry(m.field, m.value)
	if err != nil {
		return nil, err
	}
	if e, err = e.withText("IfVersion", m.version); err != nil {
		return nil, err
	}
	return e.withFlag(endedField, m.ended).withText("MessageGroupId", m.group)
}

// repeatable reports whether a second attempt does no harm. A key may name a newer message by then.
func (m Ref) repeatable() bool { return m.field != keyField }

// named carries out an operation for the message m. The stream takes only receipt handles.
func (c *Client) named(ctx context.Context, m Ref, o operation, e entry) EntryResult {
	if m == ByReceipt(m.value) {
		return c.warnings.report(ctx, o.queue, m, c.one(ctx, o, "", e))
	}
	if c.mustNotWrite(ctx) {
		return EntryResult{Err: errReadOnly}
	}
	return c.warnings.report(ctx, o.queue, m, c.combine(ctx, o, e))
}

// ReturnOptions are the options of Return. With the zero value, the message is ready at once and
// the attempt does not count.
type ReturnOptions struct {
	Error string         // why the attempt failed, at most MaxErrorBytes. Empty: it did not fail
	Delay *time.Duration // time until the message is ready, in whole seconds; nil: 0, or the retry delay of the queue after an Error
	Dead  bool           // the message is dead at once, even if it has attempts left
	Queue string         // move the message to this queue; empty: it stays, or leaves its dead-letter queue (see Return)

	// Wait lets the job wait, without using an attempt. It needs ByReceipt, and no Error,
	// Dead or Queue. nil means no wait. In a job of Work, use Delivery.Wait, WaitFor and Call.
	Wait *JobWait
	// FailedStep names the failed step, timeout or call of which a job dies. A retry of the job then repeats it, unless
	// a later step has succeeded. It needs ByReceipt and Dead. Empty means none.
	FailedStep string
	// FailedSignal says that FailedStep names a signal, and is its position in Delivery.Steps, counted from 1. After a
	// retry, workers skip that signal, whatever steps follow it. 0 means none.
	FailedSignal int
	// NotBegun says that the job has not begun, so that its delivery no longer counts for the rates of its queue and
	// group. It needs ByReceipt, and no other option but Delay. Work sets it by itself.
	NotBegun bool

	// OnlyFailed makes the return a retry. It fails with CodeWrongState unless the job is dead, an idle
	// dead letter, or in its retry delay. It needs an ID or a key.
	OnlyFailed bool
	// Force retries a dead job although that may repeat or undo work, as after CodeKeyTaken.
	Force bool
	// KeepSignals lets the retry of a dead job keep the signal of which it has died, even if a newer one has its name.
	KeepSignals bool
	// RedoCalls names calls of a dead job whose children all run again, also the successful ones. The
	// pointer keeps the options comparable. Both options need an ID or a key.
	RedoCalls *[]string

	// Pause needs ByReceipt. In a job of Work, use PauseQueue.
	Pause Pause
}

// MaxErrorBytes limits ReturnOptions.Error.
const MaxErrorBytes = 4 << 10

// Return ends an attempt whose work is not done, and returns the new state of the message. The
// message is Dead if it has failed too often. With ByReceipt, it is safe to repeat the call. Concurrent calls for
// one queue share requests.
//
// By its ID or key, a message returns from every state and gets all its attempts again. If a worker holds
// it, the worker loses its lease. Only the worker itself can give an Error. A message in a dead-letter
// queue goes back to the queue in which it died. If another job with its Key is open or has done its work,
// the error has CodeKeyTaken and the message stays as it is.
//
// If a job waits for a time or a signal, a return by its ID or key ends the wait now, or after Delay. A job that waits for
// children has CodeJobWaits, and a dead child whose parent exists has CodeHasParent. A failed step stays failed if a later step
// has succeeded. The node then gives a warning (see WithWarnings), and Redo repeats the step.
func (c *Client) Return(ctx context.Context, queue string, m Ref, o ReturnOptions) (State, error) {
	if o.Pause != (Pause{}) && o.Pause.Scope != ScopeQueue && o.Pause.Scope != ScopeGroup {
		return "", fmt.Errorf("request: Pause.Scope is %q: use ScopeQueue or ScopeGroup", o.Pause.Scope)
	}
	if o.RedoCalls != nil {
		m = m.OrEnded() // as in Redo
	}
	return c.returnMessage(ctx, queue, m, o)
}

func (c *Client) returnMessage(ctx context.Context, queue string, m Ref, o ReturnOptions) (State, error) {
	e, err := returnEntry(m, o)
	if err != nil {
		return "", err
	}
	returned := c.named(ctx, m, operation{queue, returnMessage, m.repeatable()}, e)
	return returned.State, returned.Err
}

func returnEntry(m Ref, o ReturnOptions) (entry, error) {
	e, err := m.entry()
	if err != nil {
		return nil, err
	}
	if e, err = e.withText("Error", strings.ToValidUTF8(o.Error, "\uFFFD")); err != nil {
		return nil, err
	}
	if o.Delay != nil {
		e = e.withNumber("DelaySeconds", seconds(*o.Delay))
	}
	e = e.withFlag("Dead", o.Dead).withFlag("NotBegun", o.NotBegun).withFlag("KeepSignals", o.KeepSignals).withFlag("OnlyFailed", o.OnlyFailed)
	e = e.withFlag("Force", o.Force)
	if o.RedoCalls != nil {
		names, err := json.Marshal(o.RedoCalls)
		if err != nil {
			return nil, fmt.Errorf("request: RedoCalls: %w", err)
		}
		e = append(append(e, `,"RedoCalls":`...), names...)
	}
	if e, err = e.withText("Queue", o.Queue); err != nil {
		return nil, err
	}
	if e, err = e.withText("FailedStep", o.FailedStep); err != nil {
		return nil, err
	}
	if o.FailedSignal != 0 {
		e = e.withNumber("FailedSignal", int64(o.FailedSignal))
	}
	return e.withPause(o.Pause).withWait(o.Wait)
}

// PauseScope says which jobs a Pause holds back.
type PauseScope string

// The scopes of a Pause.
const (
	ScopeQueue PauseScope = "queue"
	ScopeGroup PauseScope = "group" // of the job that asks for the pause
)

// Pause stops deliveries to all consumers, for example after a 429. The zero value means none.
type Pause struct {
	Scope PauseScope
	For   time.Duration // in whole seconds. The cluster shortens it to a day
}

func (e entry) withPause(p Pause) entry {
	if p == (Pause{}) {
		return e
	}
	const year = 365 * 24 * time.Hour // the cluster rejects much more, instead of shortening it
	return fmt.Appendf(e, `,"Pause":{"Scope":%q,"Seconds":%d}`, p.Scope, seconds(min(max(p.For, 0), year)))
}
