package client

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// freeMoves is how often a node can close the stream during a call, before that counts as a failed attempt.
const freeMoves = 3

// renewLease is the stream's form of changeVisibility.
const renewLease = "RenewLease"

// one carries out an operation for one message: on the stream if possible, and otherwise with a request.
func (c *Client) one(ctx context.Context, o operation, key string, e entry) EntryResult {
	return c.oneWithBody(ctx, o, key, e, "")
}

// oneWithBody is one for an entry and a result of cutBody.
func (c *Client) oneWithBody(ctx context.Context, o operation, key string, e entry, body string) EntryResult {
	if c.mustNotWrite(ctx) {
		return EntryResult{Err: errReadOnly}
	}
	if c.streams != nil && o.queue != "" && len(e)+len(body) <= maxBatchBytes {
		if result, ok := c.callOnStream(ctx, o, key, e, body); ok {
			return result
		}
	}
	if body != "" {
		e = stream.AppendWithBody(make([]byte, 0, len(e)+len(body)*5/4), e, body, nil)
	}
	if o.action == renewLease {
		o.action = changeVisibility
	}
	if key != "" {
		return c.single(ctx, o, key, e)
	}
	return c.combine(ctx, o, e)
}

// unbatched is like one, for an entry that a batch cannot have. It reports the node's warnings.
func (c *Client) unbatched(ctx context.Context, o operation, e entry) error {
	result, ok := EntryResult{}, false
	if c.streams != nil && len(e) <= maxBatchBytes {
		result, ok = c.callOnStream(ctx, o, "", e, "")
	}
	if !ok {
		if o.action == renewLease {
			o.action = changeVisibility
		}
		result = c.single(ctx, o, "", e)
	}
	return c.warnings.report(ctx, o.queue, Ref{}, result).Err
}

// callOnStream carries out a write on the stream. It returns false if the write has had no effect and must use HTTP.
func (c *Client) callOnStream(ctx context.Context, o operation, key string, e entry, body string) (result EntryResult, ok bool) {
	w := stream.NewCall()
	w.Queue, w.Action, w.Fields, w.Body = o.queue, o.action, e, body
	if key != "" {
		w.Fields, _ = e.withText("IdempotencyKey", key) // sendOperation has checked the UTF-8
	}
	ok, err := c.retryOnStream(ctx, w)
	c.streams.CloseWrite(&w.Request)
	if e, known := errors.AsType[*Error](err); known && w.Doubt {
		e.Outcome = Unknown
	} else if !known && err != nil && w.Doubt {
		err = &Error{Detail: err.Error(), Outcome: Unknown, Err: err}
	}
	result = EntryResult{MessageID: w.Result.MessageID, Duplicate: w.Result.Duplicate, State: State(w.Result.State),
		Warnings: warningsOf(&w.Result), Err: err}
	if err == nil && ok {
		w.Recycle()
	}
	return result, ok
}

// warningsOf returns nil for a result without warnings. Unreadable ones do not fail a write that has succeeded.
func warningsOf(r *stream.Result) *[]Warning {
	if r.Warnings == nil {
		return nil
	}
	warnings := new([]Warning)
	_ = json.Unmarshal(r.Warnings, warnings)
	return warnings
}

// retryOnStream makes attempts until one has a result, or until all nodes were tried and the retry timeout is over.
func (c *Client) retryOnStream(ctx context.Context, w *stream.Call) (ok bool, err error) {
	s := c.streams
	var end time.Time
	for attempts, moves, pause := 0, 0, retry.FirstPause; ; {
		if ok, err = s.Attempt(ctx, w); !ok || err == nil {
			return ok, err
		}
		if w.Doubt && err == ctx.Err() {
			return true, endedDuringRequest(ctx)
		}
		err = streamError(ctx, err)
		e, known := errors.AsType[*Error](err)
		isMove := errors.Is(err, stream.ErrClosedByNode) && !isOverloaded(err) ||
			isUnauthorized(err) && w.IsOpen() && !c.sessions.fixed
		switch {
		case !known:
			return true, err
		case !w.Doubt && !s.Forced && (e.Code == codeSessionExpired || e.Code == CodeLimitReached):
			return false, nil
		case e.Code == codeOutOfOrder && !w.Doubt: // no failed attempt: the node has just stored another send of this client
			s.Renumber(w)
			continue
		case (isMove || e.Code == codeSessionExpired && !w.Doubt) && moves < freeMoves:
			moves++
			s.Renumber(w)
			continue
		case ctx.Err() != nil, !isUnavailable(e) && !(w.Doubt && isRefusal(err) && w.Err == nil):
			return true, err
		case end.IsZero():
			end = time.Now().Add(c.retryFor)
		}
		if w.Doubt && w.Action == sendMessage && time.Until(end) > keyLife {
			end = time.Now().Add(keyLife) // as over HTTP
		}
		s.Renumber(w)
		if attempts++; attempts < len(c.bases) && e.Asked == 0 && !isOverloaded(err) {
			continue
		}
		again, early := s.Pause(ctx, &w.Request, max(pause, e.RetryAfter), end)
		if early { // attempts stays, or calls could end each other's pauses without end
			continue
		}
		if !again {
			return true, err
		}
		attempts, pause = 0, min(2*pause, retry.LongestPause)
	}
}

// Codes that only the stream has.
const (
	codeSessionExpired = "session_expired" // the first attempt of a write is too long ago
	codeOutOfOrder     = "out_of_order"    // a later send to the FIFO group was faster. Concurrent calls have no order

	codeWebSocketRequired = "websocket_required" // a proxy has removed the header Upgrade
)

// cutBody takes a large body out of a message, so that it stays unescaped until the connection is known.
// It returns "" for others. The entry of the message then has an empty one in its place.
func cutBody(m *Message) (body string) {
	if len(m.Body) >= rawframe.MinBodyBytes && utf8.ValidString(m.Body) {
		body, m.Body = m.Body, ""
	}
	return body
}

// peekOnStream waits for a message on the stream. It returns false if the wait must use HTTP.
func (c *Client) peekOnStream(ctx context.Context, queue string, in peekRequest) (messages []peekedJob, ok bool, err error) {
	s := c.streams
	text, err := json.Marshal(in)
	if err != nil {
		return nil, true, fmt.Errorf("request: %w", err)
	}
	retries, cancel := context.WithTimeout(ctx, c.retryFor)
	defer cancel()
	for moves := 0; moves < freeMoves && s.MayConnect() && !s.IsSuspect(); {
		var l *stream.Link
		if l, err = s.Connect(ctx); err != nil {
			err = streamError(ctx, err)
			if e, known := errors.AsType[*Error](err); s.Forced && known && isUnavailable(e) && pauseAfter(retries, err, retry.LongestPause/2) {
				continue
			}
			break
		}
		moves++
		var found jsontext.Value
		if found, err = l.Peek(ctx, queue, text[1:len(text)-1], in.Wait); found != nil {
			err = json.Unmarshal(found, &messages)
		}
		err = streamError(ctx, err)
		if e, known := errors.AsType[*Error](err); !known || ctx.Err() != nil || e.Status != http.StatusUnauthorized && (!isUnavailable(e) || isOverloaded(err)) {
			return messages, true, err
		}
	}
	return nil, s.Forced, err
}
