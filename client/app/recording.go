package app

import (
	"context"
	"errors"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

func init() {
	apphook.Record = func(app any, r apphook.Recorder) (undo func()) {
		a := app.(*App)
		before := a.link.Swap(&link{client: noClientInRecording, recorder: r})
		return func() { a.link.Store(before) }
	}
	apphook.ReadPayload = func(message, payload any) error {
		m := message.(client.Message)
		body, attributes := partsOf(payload)
		for name, value := range attributes {
			*value = m.Attributes[name].StringValue
		}
		return decode(m.Body, body)
	}
}

func noClientInRecording() (*client.Client, error) {
	return nil, errors.New("clienttest.Record only records writes, such as sends and signals: " +
		"for a node, call clienttest.Start(t).Bind")
}

// recorder returns nil unless a test records the App.
func (a *App) recorder() apphook.Recorder { return a.link.Load().recorder }

// recordSends checks all messages as a client does, and then records them.
func (q *queue) recordSends(
	ctx context.Context, r apphook.Recorder, messages ...client.Message,
) ([]client.EntryResult, error) {
	discard := func([]byte) error { return nil }
	for _, m := range messages {
		if err := apphook.SendWith(ctx, (*client.Client)(nil), q.name, m, discard); err != nil {
			return nil, err
		}
	}
	results := make([]client.EntryResult, len(messages))
	for i, m := range messages {
		results[i].MessageID = r.AddSend(q.name, m)
	}
	return results, nil
}

func record(r apphook.Recorder, a apphook.Action) error {
	err := checkAction(a)
	if err == nil {
		r.AddAction(a)
	}
	return err
}

// act records an action in a test, and otherwise makes its request.
func (r Ref[Out]) act(a apphook.Action, request func(*client.Client) error) error {
	if recorder := r.queue.app.recorder(); recorder != nil {
		a.Queue, a.Key, a.ID = r.queue.name, r.key, r.ID
		return record(recorder, a)
	}
	c, err := r.queue.app.Client()
	if err != nil {
		return err
	}
	return request(c)
}
