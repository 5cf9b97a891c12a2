package client

import (
	"context"
	"crypto/rand"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/joboutput"
)

// Message is a message to send.
type Message struct {
	Body       string               // 1 byte to 1 MiB of UTF-8, attributes included
	Attributes map[string]Attribute // at most 10

	// Delay is the time until the message is ready, in whole seconds up to ten years. 0 means the
	// delay of the queue, and a negative one means no delay. It must be shorter than the Retention
	// of the queue, and FIFO queues reject it.
	Delay time.Duration
	// ReadyAt is the time at which the message is ready, instead of Delay. A time in the past means at once.
	// Schedules, sets and FIFO queues reject the message.
	ReadyAt time.Time
	// Priority is -9 to 9. Messages with a higher one are delivered first, and the others wait as
	// long as there are any. FIFO queues take only 0.
	Priority int
	// Group names the customer, order or import that the message belongs to. Groups share the
	// workers fairly. A FIFO queue needs a group, and delivers each one in order. Up to 128 bytes of
	// printable UTF-8.
	Group string
	// Key names a job within its queue. While the key is taken, another message with it is not
	// stored (see Sent.Duplicate). By default, it is taken for 5 minutes after the send, whether or not
	// the job has ended (QueueSettings.DeduplicationWindow). Up to 128 bytes of printable UTF-8.
	Key string
	// IfExists says what happens if a job with the same Key has not ended. The deduplication window then plays no
	// part, and the key is free as soon as its job has ended or is dead. It needs a Key.
	// IfExistsOnce and IfExistsSignal hold the key for longer.
	// The message of a set cannot have it. Empty means that the window decides.
	IfExists IfExists
	// Keep is how long the job stays with its result after its end, in whole seconds up to 30 days. Wait
	// needs it. 0 means KeepFinished of the queue, and a negative one that the job is not kept.
	Keep time.Duration
	// Set names the set that counts the job. It must exist, and after its seal only follow-up jobs of
	// its members can join. Schedules and sets reject a message that has one.
	Set string
}

// IfExists says what a send does if a job with its Key is ready, delayed or leased.
//
// With IfExistsReplace and IfExistsUpdate, the newest body runs last: if the older job is leased, the new one waits
// until that lease has ended. FIFO queues reject these two values.
type IfExists string

// The values of Message.IfExists.
const (
	IfExistsIgnore  IfExists = "ignore"  // nothing is stored, and Sent.Duplicate is true
	IfExistsReplace IfExists = "replace" // the older job is cancelled, and the new one has its own delay: a debounce
	IfExistsUpdate  IfExists = "update"  // the same, but the new job is ready when the older one would have been

	// IfExistsOnce is IfExistsIgnore, but a dead or kept job also counts, and so does the
	// deduplication window. Cancelled and expired jobs do not, unless they were sent with
	// IfExistsOnce and stopped.
	IfExistsOnce IfExists = "once"
	// IfExistsSignal gives the body to the open or dead job as its signal MessageSignal, and
	// Sent.Duplicate is true. If that job is done without reading the signal, a new job gets it.
	// The message can have MaxStepBytes and no attributes.
	IfExistsSignal IfExists = "signal"
)

// MessageSignal is the name of the signals that IfExistsSignal sends.
const MessageSignal = "message"

// Sent is the result of a send.
type Sent struct {
	MessageID string `json:"MessageId"`
	Duplicate bool   `json:"Duplicate,omitzero"` // nothing was stored, because this earlier message has the same Key
}

// Send sends a message. It returns no error only if a majority of the nodes has written the message
// to disk. Retries have the same idempotency key, so they do not send it twice.
//
// Concurrent calls for one queue share requests, except those with an IdempotencyKey. Each call has
// its own result. If ctx ends during the request, the outcome is unknown. Messages that are sent one
// after the other keep this order.
func (c *Client) Send(ctx context.Context, queue string, m Message, options ...SendOption) (Sent, error) {
	o, key, err := sendOperation(queue, options)
	if err != nil {
		return Sent{}, err
	}
	if c.tracer != nil {
		return c.sendTraced(ctx, o, key, m)
	}
	return c.send(ctx, o, key, m)
}

func (c *Client) send(ctx context.Context, o operation, key string, m Message) (Sent, error) {
	body := cutBody(&m)
	e, err := newSendEntry(m)
	if err != nil {
		return Sent{}, err
	}
	r := c.oneWithBody(ctx, o, key, e, body)
	return Sent{r.MessageID, r.Duplicate}, r.Err
}

// MaxFanOut is the largest number of messages that a delete can send. They can have 1 MiB in all.
const MaxFanOut = 500

// FollowUp is a message that is sent when another one is deleted.
type FollowUp struct {
	Queue   string  // gets the message. If it is full or missing, the delete fails
	Message Message // joins a set only if it names it
}

// Delete deletes a received message. It fails with status 404 if the message was deleted before, or
// if another consumer has received it since. Concurrent calls for one queue share requests.
//
// If a response is lost and the retry finds no message, the error has CodeMessageNotFound and the
// outcome Unknown: the first attempt has deleted the message, unless it has moved to another queue.
//
// With follow-up messages, at most MaxFanOut, the cluster deletes the message and sends the others
// in one step. If it cannot send one of them, it changes nothing. Retries have the same idempotency key.
func (c *Client) Delete(ctx context.Context, queue, receiptHandle string, followUps ...FollowUp) error {
	return c.DeleteWithResult(ctx, queue, receiptHandle, "", followUps...)
}

// MaxResultBytes limits the result of a job, and MaxProgressBytes its progress.
const (
	MaxResultBytes   = 256 << 10
	MaxProgressBytes = 1 << 10
)

// DeleteWithResult is Delete, and stores a result if the job is kept.
func (c *Client) DeleteWithResult(ctx context.Context, queue, receiptHandle, result string, followUps ...FollowUp) error {
	return c.delete(ctx, queue, receiptHandle, &ending{result: result, followUps: followUps})
}

func (c *Client) delete(ctx context.Context, queue, receiptHandle string, with *ending) error {
	e, err := deleteEntry(receiptHandle, with.result)
	if err != nil {
		return err
	}
	e = e.withUnread(with.unread).withOutput(with.output)
	if len(with.followUps) == 0 && (with.unread != nil || with.output.Text != "") {
		return c.unbatched(ctx, operation{queue, deleteMessage, true}, e)
	}
	if len(with.followUps) == 0 {
		return c.named(ctx, ByReceipt(receiptHandle), operation{queue, deleteMessage, true}, e).Err
	}
	if e, err = e.withFollowUps(with.followUps); err != nil {
		return err
	}
	if with.overflow {
		e = append(e, `,"Overflow":true`...)
	}
	deleted := c.one(ctx, operation{queue, deleteMessage, true}, rand.Text(), e)
	return c.warnings.report(ctx, queue, ByReceipt(receiptHandle), deleted).Err
}

func deleteEntry(receiptHandle, result string) (entry, error) {
	e, err := newEntry("ReceiptHandle", receiptHandle)
	if err != nil {
		return nil, err
	}
	return e.withText("Result", result)
}

// Cancel deletes a message. By its ID or key, this works in every state, and a worker that holds the
// message loses its lease. It fails with status 404 if the message was deleted before. Concurrent calls
// for one queue share requests.
func (c *Client) Cancel(ctx context.Context, queue string, m Ref) error {
	return c.CancelWith(ctx, queue, m, CancelOptions{})
}

// CancelOptions need an ID or a key.
type CancelOptions struct {
	Force       bool // drop held compensations, instead of failing with CodeCompensationsHeld
	KeepSignals bool // start a new job for the unread messages from IfExistsSignal
	Ended       bool // erase the job if it is finished already; needs the right manage
}

// CancelWith is Cancel with options.
func (c *Client) CancelWith(ctx context.Context, queue string, m Ref, o CancelOptions) error {
	m.ended = m.ended || o.Ended
	e, err := m.entry()
	if err != nil {
		return err
	}
	cancel := operation{queue, deleteMessage, m.repeatable()}
	if o == (CancelOptions{}) {
		return c.named(ctx, m, cancel, e).Err
	}
	if m == ByReceipt(m.value) {
		return entryError(CodeInvalid, "Force and KeepSignals have no effect with a receipt handle. Use an ID or a key.")
	}
	e = e.withFlag("Force", o.Force).withFlag("KeepSignals", o.KeepSignals)
	return c.warnings.report(ctx, queue, m, c.single(ctx, cancel, "", e)).Err
}

// deleted sets the outcome of a delete that failed after retries. If the queue does not have the
// message, an earlier attempt has deleted it, or it has moved. With an idempotency key, the cluster
// would have returned the result of that attempt. If another consumer has it, no attempt can delete it.
func (r *call) deleted(err error) error {
	e, ok := errors.AsType[*Error](err)
	switch {
	case !ok || r.doubt.IsZero():
	case e.Code == CodeMessageNotFound && r.key == "":
		e.Outcome = Unknown
	case e.Code == CodeMessageNotFound, e.Code == CodeReceiptSuperseded:
		e.Outcome = NotApplied
	}
	return err
}

// ChangeVisibility sets the remaining time of a lease, in whole seconds up to 12 hours. With 0, the
// attempt fails at once. It fails with status 409 if the message was returned or is dead, and with
// 404 if another consumer has it. Concurrent calls for one queue share requests.
func (c *Client) ChangeVisibility(ctx context.Context, queue, receiptHandle string, visibility time.Duration) error {
	return c.changeLease(ctx, operation{queue, changeVisibility, true}, receiptHandle, visibility, nil, joboutput.Part{})
}

// ReportProgress is ChangeVisibility, and stores a text that PeekOne and Wait show while the message is leased. In a job of Work, use
// Delivery.SetProgress.
func (c *Client) ReportProgress(ctx context.Context, queue, receiptHandle string, visibility time.Duration, progress string) error {
	return c.changeLease(ctx, operation{queue, changeVisibility, true}, receiptHandle, visibility, &progress, joboutput.Part{})
}

func (c *Client) changeLease(
	ctx context.Context, o operation, receiptHandle string, visibility time.Duration, progress *string, output joboutput.Part,
) error {
	e, err := newEntry("ReceiptHandle", receiptHandle)
	if err != nil {
		return err
	}
	if e = e.withNumber("VisibilityTimeout", seconds(visibility)); progress != nil {
		field, err := newEntry("Progress", *progress)
		if err != nil {
			return err
		}
		e = append(append(e, ','), field...)
	}
	return c.one(ctx, o, "", e.withOutput(output)).Err
}

// single carries out an operation for one message with a request of its own.
func (c *Client) single(ctx context.Context, o operation, key string, e entry) EntryResult {
	var response struct {
		MessageID string `json:"MessageId"`
		Duplicate bool   `json:"Duplicate"`
		State     State  `json:"State"`

		Warnings *[]Warning `json:"Warnings"`
	}
	r := o.call(key, slices.Concat([]byte(`{"Action":"`+o.action+`",`), e, []byte("}")), &response)
	if o.action == sendMessage {
		r.expect = `"MessageId"`
	}
	err := c.carryOut(ctx, &r)
	if o.action == deleteMessage {
		err = r.deleted(err)
	}
	return EntryResult{MessageID: response.MessageID, Duplicate: response.Duplicate, State: response.State,
		Warnings: response.Warnings, Err: err}
}

// seconds rounds up, so that a short wait does not become 0.
func seconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

func newSendEntry(m Message) (entry, error) {
	e, err := newEntry("MessageBody", m.Body)
	if err != nil {
		return nil, err
	}
	if m.Set != "" {
		set, err := newEntry("Set", m.Set)
		if err != nil {
			return nil, err
		}
		e = append(append(set, ','), e...)
	}
	if m.Keep != 0 {
		e = append(entry(`"KeepSeconds":`+strconv.FormatInt(max(0, seconds(m.Keep)), 10)+","), e...)
	}
	if !m.ReadyAt.IsZero() {
		e = append(entry(`"ReadyAt":"`+m.ReadyAt.UTC().Format(time.RFC3339Nano)+`",`), e...)
	}
	if m.IfExists != "" {
		field, err := newEntry("IfExists", string(m.IfExists))
		if err != nil {
			return nil, err
		}
		e = append(append(field, ','), e...)
	}
	if m.Delay != 0 {
		e = e.withNumber("DelaySeconds", max(0, seconds(m.Delay)))
	}
	if m.Priority != 0 {
		e = e.withNumber("Priority", int64(m.Priority))
	}
	if e, err = e.withText("MessageGroupId", m.Group); err != nil {
		return nil, err
	}
	if e, err = e.withText("MessageDeduplicationId", m.Key); err != nil {
		return nil, err
	}
	if len(m.Attributes) == 0 {
		return e, nil
	}
	attributes, err := json.Marshal(m.Attributes)
	if err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	return append(append(e, `,"MessageAttributes":`...), attributes...), nil
}

// messageFields is the JSON of a message in a schedule, as in SendMessage.
type messageFields struct {
	Body       string               `json:"MessageBody"`
	Attributes map[string]Attribute `json:"MessageAttributes"`
	Delay      *int64               `json:"DelaySeconds"`
	ReadyAt    time.Time            `json:"ReadyAt"`
	Priority   int                  `json:"Priority"`
	Group      string               `json:"MessageGroupId"`
	Key        string               `json:"MessageDeduplicationId"`
	Keep       *int64               `json:"KeepSeconds"`
	Set        string               `json:"Set"`
	IfExists   IfExists             `json:"IfExists"`
}

// MarshalJSON writes the fields of SendMessage.
func (m Message) MarshalJSON() ([]byte, error) {
	e, err := newSendEntry(m)
	if err != nil {
		return nil, err
	}
	return append(append([]byte("{"), e...), '}'), nil
}

// UnmarshalJSON reads the fields of SendMessage.
func (m *Message) UnmarshalJSON(b []byte) error {
	var f messageFields
	if err := json.Unmarshal(b, &f); err != nil {
		return fmt.Errorf("message: %w", err)
	}
	*m = Message{Body: f.Body, Attributes: f.Attributes, ReadyAt: f.ReadyAt, Priority: f.Priority, Group: f.Group, Key: f.Key, Set: f.Set}
	m.Delay, m.Keep, m.IfExists = ownDuration(f.Delay), ownDuration(f.Keep), f.IfExists
	return nil
}

// ownDuration converts the seconds of a message. 0 becomes negative, because it does not mean the setting of the queue.
func ownDuration(seconds *int64) time.Duration {
	switch {
	case seconds == nil:
		return 0
	case *seconds == 0:
		return -1
	}
	return time.Duration(*seconds) * time.Second
}
