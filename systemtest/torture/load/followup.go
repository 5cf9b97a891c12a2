package load

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

const maxFollowUps = 3 // of one delete

// deleteAndSend deletes a message and sends follow-up jobs with the same request.
func (w *worker) deleteAndSend(ctx context.Context, d *history.Delivery) {
	record := &history.Delete{Of: d, Key: w.key}
	var followUps []client.FollowUp
	for range 1 + w.random.IntN(maxFollowUps) {
		s := w.newFollowUp(d.Of.Queue)
		s.Job = "" // the client would not learn that it is a duplicate
		record.Jobs = append(record.Jobs, s)
		followUps = append(followUps, client.FollowUp{Queue: s.Queue, Message: messageOf(s)})
	}
	if w.random.IntN(2) == 0 {
		ctx = withOverflow(ctx)
	}
	var err error
	record.Span, err = w.request(ctx, func(ctx context.Context) error {
		return w.api.Delete(ctx, d.Of.Queue, d.Handle, followUps...)
	})
	record.Outcome, record.Code = w.outcomeOf("delete with follow-up jobs", err, messageCodes())
	for _, s := range record.Jobs {
		s.Span, s.Outcome = record.Span, record.Outcome
		w.history.AddSend(s)
	}
	w.history.AddDelete(record)
}

// newFollowUp names a group if the sender may have one. The job would otherwise inherit it, and the checks of the
// order would not know that.
func (w *worker) newFollowUp(from string) *history.Send {
	queue, _ := w.chooseQueue()
	if from != fairQueue && from != fifoQueue && from != backlogQueue || queue == fifoQueue {
		return w.newSend(queue, 0)
	}
	s := w.newSend(fairQueue, 0)
	s.Group = w.group()
	return s
}

// overflowing is the context key of deletes with the field Overflow.
type overflowing struct{}

// withOverflow lets the recorder add Overflow to a delete over HTTP. The client sets it only inside Work.
func withOverflow(ctx context.Context) context.Context {
	return context.WithValue(ctx, overflowing{}, true)
}

// addOverflow changes the body of a request if its context is from withOverflow.
func addOverflow(r *http.Request) error {
	if r.Context().Value(overflowing{}) == nil || r.Body == nil || r.ContentLength <= 0 {
		return nil
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	body = bytes.Replace(body, []byte(`,"Send":[`), []byte(`,"Overflow":true,"Send":[`), 1)
	r.Body, r.GetBody, r.ContentLength = io.NopCloser(bytes.NewReader(body)), nil, int64(len(body))
	return err
}
