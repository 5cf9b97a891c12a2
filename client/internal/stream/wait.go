package stream

import (
	"context"
	"encoding/json/jsontext"
	"net/http"
	"os"
	"time"
)

// Peek sends a PeekMessage that the node holds for a number of seconds, and returns the messages of its result.
func (l *Link) Peek(ctx context.Context, queue string, fields []byte, wait int64) (jsontext.Value, error) {
	done := make(chan struct{})
	r := &Request{Queue: queue, Action: peekMessage, Fields: fields, Done: func(*Request) { close(done) }}
	l.s.mu.Lock()
	if l.retired {
		l.s.mu.Unlock()
		return nil, endedBefore("the wait began")
	}
	r.number = l.s.nextNumber(false)
	l.add(r)
	l.s.mu.Unlock()
	silence := time.AfterFunc(time.Duration(wait)*time.Second+l.s.Timeout, func() { l.end(os.ErrDeadlineExceeded) })
	defer silence.Stop()
	select {
	case <-done:
	case <-ctx.Done():
		l.s.mu.Lock()
		defer l.s.mu.Unlock()
		if l.pending[r.number] == r && r.sent && !l.abandoned && len(l.s.Bases) > 1 {
			if l.suspect(); !l.retired {
				l.probe() // a healthy node holds the wait, so it is silent, too
			}
		}
		delete(l.pending, r.number)
		l.signal() // it may be retired
		return nil, ctx.Err()
	}
	if r.Err == nil {
		return r.Result.Messages, nil
	}
	if r.Err.Status == http.StatusUnauthorized { // the node is closing the stream
		l.s.mu.Lock()
		defer l.s.mu.Unlock()
		l.retire()
	}
	return nil, r.Err
}

// owesResult reports whether the node must respond soon. Waits have their own time limits. The caller holds the mutex.
func (l *Link) owesResult() bool {
	for _, r := range l.pending {
		if r.Action != peekMessage {
			return true
		}
	}
	return false
}
