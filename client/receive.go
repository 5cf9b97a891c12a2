package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Delivery is a received message. It is leased for the visibility timeout.
type Delivery struct {
	MessageID     string               `json:"MessageId"`
	Body          string               `json:"Body"`
	Attributes    map[string]Attribute `json:"Attributes"`
	ReceiptHandle string               `json:"ReceiptHandle"` // needed to delete the message or extend its lease

	SystemAttributes map[string]string `json:"SystemAttributes,omitempty"` // only with ReceiveOptions.SystemAttributes

	// Topic is the topic from which the message is a copy. It is empty if the message was sent to its queue.
	Topic string `json:"Topic,omitempty"`

	// Planned is the time for which a schedule has sent the job, in the schedule's offset from UTC, so
	// its date is the customer's. It stays the same in retries, and is zero for other jobs.
	Planned time.Time `json:"Planned,omitzero"`

	// Compensates says what the job undoes. It is nil unless the job comes from OnRollback.
	Compensates *Compensated `json:"Compensates,omitempty"`

	// LastAttempt is true if the job is dead when this attempt fails, and Failures has its last 10 failed attempts,
	// from oldest to newest. A job of Work has both, and Receive needs ReceiveOptions.History.
	// After a Step, use IsLastAttempt.
	LastAttempt bool      `json:"LastAttempt,omitzero"`
	Failures    []Failure `json:"Failures,omitempty"`

	// Steps has the entries of the job, from oldest to newest. In a job of Work, Step, WaitFor and Call read them.
	Steps []StepEntry `json:"Steps,omitempty"`
	// MaxAttempts is that of the queue, where 0 means no limit. It is nil after a Receive without
	// ReceiveOptions.History.
	MaxAttempts *int `json:"-"`

	output *jobOutput // nil: the message is not part of a job of Work
}

// ReceiveCount returns how often the message was received, including this time. It needs
// ReceiveOptions.SystemAttributes. In a job with steps, it begins again at 1 with each saved step and each wait.
func (d *Delivery) ReceiveCount() int {
	if f := d.begunFlow(); f != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.attempt
	}
	n, err := strconv.Atoi(d.SystemAttributes["ApproximateReceiveCount"])
	if err != nil {
		return 0
	}
	return n
}

// IsLastAttempt is LastAttempt, but also knows that a step of this run has given the job all its attempts again.
func (d *Delivery) IsLastAttempt() bool {
	f := d.begunFlow()
	if f == nil {
		return d.LastAttempt
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.isLastAttempt()
}

// Sent returns when the message was sent. It needs ReceiveOptions.SystemAttributes.
func (d *Delivery) Sent() time.Time { return d.timestamp("SentTimestamp") }

// FirstReceived returns when the message was received for the first time. It needs
// ReceiveOptions.SystemAttributes.
func (d *Delivery) FirstReceived() time.Time { return d.timestamp("ApproximateFirstReceiveTimestamp") }

// Group returns the group of the message, or an empty text. It needs ReceiveOptions.SystemAttributes.
func (d *Delivery) Group() string { return d.SystemAttributes["MessageGroupId"] }

// Key returns the key of the message, or an empty text. It needs ReceiveOptions.SystemAttributes.
func (d *Delivery) Key() string { return d.SystemAttributes[keyField] }

// Priority returns the priority of the message. It needs ReceiveOptions.SystemAttributes.
func (d *Delivery) Priority() int {
	n, err := strconv.Atoi(d.SystemAttributes["Priority"])
	if err != nil {
		return 0
	}
	return n
}

// Set returns the name of the message's set, or an empty string. It needs ReceiveOptions.SystemAttributes.
func (d *Delivery) Set() string { return d.SystemAttributes["Set"] }

// DiedIn returns the queue in which the message died before it moved to this dead-letter queue, or an empty string. It
// needs ReceiveOptions.SystemAttributes.
func (d *Delivery) DiedIn() string { return d.SystemAttributes["DeadLetterQueueSource"] }

// IsKept reports whether the job stays with its result after its end. It needs ReceiveOptions.SystemAttributes.
func (d *Delivery) IsKept() bool { return d.SystemAttributes["KeepSeconds"] != "" }

func (d *Delivery) timestamp(name string) time.Time {
	ms, err := strconv.ParseInt(d.SystemAttributes[name], 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// longestWait is the largest wait time that a queue can have.
const longestWait = 20 * time.Second

// MaxWorkerBytes limits ReceiveOptions.Worker.
const MaxWorkerBytes = 128

// ReceiveOptions are the options of a receive. The zero value receives one message.
type ReceiveOptions struct {
	Max               int            // 1 to MaxBatch; 0 means 1
	Wait              time.Duration  // how long to wait for a message; whole seconds, at most 20. 0 means the setting of the queue, and a negative one no wait
	VisibilityTimeout *time.Duration // whole seconds, at most 12 hours; nil means the setting of the queue
	SystemAttributes  bool           // fill Delivery.SystemAttributes
	Worker            string         // name of the program that receives the messages, which failures show; at most MaxWorkerBytes
	History           bool           // fill Delivery.LastAttempt, Failures and MaxAttempts
}

// receiveRequest is the JSON of ReceiveMessage.
type receiveRequest struct {
	Action               string   `json:"Action"`
	MaxNumberOfMessages  int      `json:"MaxNumberOfMessages"`
	WaitTimeSeconds      *int64   `json:"WaitTimeSeconds,omitempty"`
	VisibilityTimeout    *int64   `json:"VisibilityTimeout,omitempty"`
	Worker               string   `json:"Worker,omitzero"`
	SystemAttributeNames []string `json:"SystemAttributeNames,omitempty"`
	DeleteReceiptHandles []string `json:"DeleteReceiptHandles,omitempty"`
	History              bool     `json:"History,omitzero"`
}

func (o *ReceiveOptions) request() receiveRequest {
	in := receiveRequest{Action: "ReceiveMessage", MaxNumberOfMessages: max(o.Max, 1), Worker: strings.ToValidUTF8(o.Worker, "\uFFFD")}
	if o.Wait != 0 {
		in.WaitTimeSeconds = new(max(0, seconds(o.Wait)))
	}
	if o.VisibilityTimeout != nil {
		in.VisibilityTimeout = new(seconds(*o.VisibilityTimeout))
	}
	if o.SystemAttributes {
		in.SystemAttributeNames = []string{"All"}
	}
	return in
}

// Receive receives messages from a queue. An empty result is not an error. If the outcome is
// unknown, messages may be leased that no consumer has. They are ready again when their lease
// expires.
func (c *Client) Receive(ctx context.Context, queue string, o ReceiveOptions) ([]Delivery, error) {
	deliveries, _, err := c.DeleteAndReceive(ctx, queue, nil, o)
	return deliveries, err
}

// DeleteAndReceive deletes up to MaxBatch received messages and receives the next ones, in one
// request. It deletes them before it waits for messages, and returns the results in the order of
// the handles. After an error, it is safe to delete them again.
func (c *Client) DeleteAndReceive(ctx context.Context, queue string, receiptHandles []string, o ReceiveOptions) ([]Delivery, []EntryResult, error) {
	var out struct {
		Messages      []Delivery     `json:"Messages"`
		DeleteResults []deleteResult `json:"DeleteResults"`
		MaxAttempts   *int           `json:"MaxAttempts"`
	}
	if err := c.do(ctx, o.call(queue, receiptHandles, &out)); err != nil {
		return nil, nil, err
	}
	for i := range out.Messages {
		out.Messages[i].MaxAttempts = out.MaxAttempts
	}
	return out.Messages, deleteResults(receiptHandles, out.DeleteResults), nil
}

func (o *ReceiveOptions) call(queue string, receiptHandles []string, out any) call {
	in := o.request()
	in.DeleteReceiptHandles, in.History = receiptHandles, o.History
	wait := max(0, o.Wait)
	if o.Wait == 0 {
		wait = longestWait
	}
	return call{method: http.MethodPost, path: "/queue/" + url.PathEscape(queue), in: in, out: out, wait: wait}
}

type deleteResult struct {
	ReceiptHandle string `json:"ReceiptHandle"`
	Deleted       bool   `json:"Deleted"`
	Code          string `json:"Code"`
	Message       string `json:"Message"`
}

// deleteResults returns the results in the order of the handles. If a handle is missing in the
// response, its outcome is unknown.
func deleteResults(handles []string, received []deleteResult) []EntryResult {
	results := make([]EntryResult, len(handles))
	for i := range results {
		switch {
		case i >= len(received) || received[i].ReceiptHandle != handles[i]:
			results[i].Err = &Error{Code: "bad_response", Detail: "the response does not contain this handle", Outcome: Unknown}
		case !received[i].Deleted:
			results[i].Err = entryError(received[i].Code, received[i].Message)
		}
	}
	return results
}
