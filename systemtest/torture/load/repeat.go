package load

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

type keyedRequest func(ctx context.Context, idempotencyKey client.SendOption) error

// repeatWithKey sends a request that gives a value to a job. It repeats the request after an unknown
// outcome, and sometimes after a success.
func (w *worker) repeatWithKey(ctx context.Context, what, value string, do keyedRequest) history.Signal {
	s := history.Signal{Span: history.Span{Start: time.Now()}, Value: value, Outcome: history.Rejected}
	key := client.IdempotencyKey(fmt.Sprint("signal-", w.bodies.Add(1)))
	for range 3 {
		span, err := w.request(ctx, func(ctx context.Context) error { return do(ctx, key) })
		outcome, _ := w.outcomeOf(what, err, expected{client.CodeMessageNotFound: true})
		if s.Outcome != history.OK && outcome != history.Rejected {
			s.Outcome, s.End = outcome, span.End
		}
		if outcome != history.Unknown && w.random.IntN(4) > 0 || ctx.Err() != nil {
			break
		}
	}
	return s
}

// saveRepeater sends the save of a step with sends twice, as a worker does after a lost response.
// Faults alone rarely hit that request.
type saveRepeater struct{ base *recorder }

func (r saveRepeater) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.ContentLength <= 0 {
		return r.base.RoundTrip(request)
	}
	body, err := io.ReadAll(request.Body)
	if err := errors.Join(err, request.Body.Close()); err != nil {
		return nil, err
	}
	send := func() (*http.Response, error) {
		clone := request.Clone(request.Context())
		clone.Body = io.NopCloser(bytes.NewReader(body))
		return r.base.RoundTrip(clone)
	}
	first, err := send()
	isSave := bytes.Contains(body, []byte(`"Step":`)) && bytes.Contains(body, []byte(`"Send":`))
	if err != nil || !isSave || first.StatusCode >= http.StatusMultipleChoices {
		return first, err
	}
	if second, err := send(); err == nil {
		defer second.Body.Close()
		if second.StatusCode == first.StatusCode {
			r.base.history.AddRepeatedSave()
		}
	}
	return first, nil
}
