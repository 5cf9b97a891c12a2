package client

import (
	"context"
	"maps"
	"slices"
)

// Tracer records sends and jobs as spans. The module sdk/go/otelfastqueue has one for OpenTelemetry. Several goroutines may call it at
// the same time.
//
// Both methods return the trace context of the new span as message attributes, such as traceparent. A message gets all of them, or none if
// it lacks the room or has one of them already. A send with an IdempotencyKey gets none, because its repetition must be the same request.
type Tracer interface {
	// StartSend is called before Send with the batchSize 0, and before SendBatch. end gets the ID from Send, and the first error of a batch.
	StartSend(ctx context.Context, queue string, batchSize int) (trace map[string]string, end func(messageID string, err error))
	// StartJob is called before a job of Work, which then runs with jobCtx. trace is for its follow-up messages. end gets nil if the
	// attempt has not failed.
	StartJob(ctx context.Context, queue string, d Delivery) (jobCtx context.Context, trace map[string]string, end func(err error))
}

// StepTracer is a Tracer that also records steps.
type StepTracer interface {
	Tracer
	// StartStep is called before the function of a step, which then runs with stepCtx. A step that returns its saved
	// value has no span. end gets the error of the function.
	StartStep(ctx context.Context, queue string, d Delivery, name string) (stepCtx context.Context, end func(err error))
}

const (
	maxAttributes = 10      // of a message
	leastMaxBytes = 1 << 10 // the lowest MaxMessageBytes that a queue can have
)

// withTrace returns the message with a trace context if it then has at most maxBytes. It does not change the caller's attributes.
func (m Message) withTrace(trace map[string]string, maxBytes int) (Message, bool) {
	if len(trace) == 0 || len(m.Attributes)+len(trace) > maxAttributes {
		return m, false
	}
	traced := m
	traced.Attributes = make(map[string]Attribute, len(m.Attributes)+len(trace))
	maps.Copy(traced.Attributes, m.Attributes)
	for name, value := range trace {
		if _, taken := m.Attributes[name]; taken {
			return m, false
		}
		traced.Attributes[name] = StringAttribute(value)
	}
	if traced.size() > maxBytes {
		return m, false
	}
	return traced, true
}

// size returns the bytes that count for the limits of the cluster.
func (m Message) size() int {
	n := len(m.Body)
	for name, a := range m.Attributes {
		n += len(name) + len(a.DataType) + len(a.StringValue) + len(a.BinaryValue)
	}
	return n
}

// sendTraced is Send in a span. Only the cluster knows the size limit of the queue, so a rejected message is sent again without its
// trace context.
func (c *Client) sendTraced(ctx context.Context, o operation, key string, m Message) (sent Sent, err error) {
	trace, end := c.tracer.StartSend(ctx, o.queue, 0)
	defer func() { end(sent.MessageID, err) }()
	if traced, ok := m.withTrace(trace, maxBatchBytes); ok && key == "" {
		if sent, err = c.send(ctx, o, key, traced); !isInvalid(err) {
			return sent, err
		}
	}
	return c.send(ctx, o, key, m)
}

// sendBatchTraced is SendBatch in a span.
func (c *Client) sendBatchTraced(ctx context.Context, o operation, key string, messages []Message) ([]EntryResult, error) {
	trace, end := c.tracer.StartSend(ctx, o.queue, len(messages))
	if key == "" && len(trace) > 0 {
		messages = c.batchWithTrace(ctx, o.queue, messages, trace)
	}
	results, err := c.sendBatch(ctx, o, key, messages)
	end("", err)
	return results, err
}

// batchWithTrace returns a copy of a batch, with a trace context in the messages that have room for it. A second attempt would change
// their order, so it reads the size limit of the queue if a message may exceed it.
func (c *Client) batchWithTrace(ctx context.Context, queue string, messages []Message, trace map[string]string) []Message {
	extra, largest, room, limit := 0, 0, maxBatchBytes, leastMaxBytes
	for name, value := range trace {
		extra += len(name) + len(value)
	}
	for _, m := range messages {
		largest, room = max(largest, m.size()), room-m.size()
	}
	if largest+extra > limit {
		ctx, cancel := context.WithTimeout(ctx, c.timeout) // an outage must not take the RetryTimeout twice
		defer cancel()
		if q, err := c.Queue(ctx, queue); err == nil {
			limit = int(q.MaxMessageBytes)
		}
	}
	traced := slices.Clone(messages)
	for i, m := range messages {
		var ok bool
		if traced[i], ok = m.withTrace(trace, min(limit, m.size()+room)); ok {
			room -= extra
		}
	}
	return traced
}

// deleteTraced is requestEnd. The follow-up messages or children of the job get its trace context, unless the cluster then rejects them.
func (w *consumer) deleteTraced(j *job, e *ending) error {
	if len(j.trace) > 0 && len(e.followUps) > 0 {
		traced := *e
		traced.followUps = slices.Clone(e.followUps)
		for i, f := range e.followUps {
			traced.followUps[i].Message, _ = f.Message.withTrace(j.trace, maxBatchBytes)
		}
		if err := w.requestEnd(j, &traced); !isInvalid(err) {
			return err
		}
	}
	return w.requestEnd(j, e)
}

// endSpan ends the span of a job that has returned err, if it has one.
func (j *job) endSpan(err error) {
	switch {
	case j.endTrace == nil:
	case err != nil && returnAfter(err).Error == "": // RetryAfter without an error
		j.endTrace(nil)
	default:
		j.endTrace(err)
	}
}
