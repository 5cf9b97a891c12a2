package stream

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// The node has closed the old connection. A write on it would be in doubt, and too old to be repeated.
func TestResumedProcessUsesANewLink(t *testing.T) {
	var links atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws, err := websocket.Accept(w, r, nil)
		if err != nil {
			return
		}
		defer ws.CloseNow()
		result := fmt.Sprintf(`{"Time":1,"Results":[{"Number":1,"MessageId":"link %d"}]}`, links.Add(1))
		for frame := `{"Time":1}`; err == nil && ws.Write(t.Context(), websocket.MessageText, []byte(frame)) == nil; frame = result {
			_, _, err = ws.Read(t.Context())
		}
	}))
	t.Cleanup(node.Close)
	s := NewSession(Config{Bases: []string{node.URL}, Current: new(atomic.Uint32), Timeout: time.Minute, Forced: true,
		IsRefusal: func(error) bool { return false },
		Dial: func(ctx context.Context, s *Session, _ string) (*Link, error) {
			ws, _, err := websocket.Dial(ctx, node.URL, nil)
			if err != nil {
				return nil, err
			}
			return s.Open(ctx, ws, Handshake{})
		}})
	l, err := s.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.mu.Lock()
	l.heard = l.heard.Add(-time.Hour)
	s.mu.Unlock()
	w := NewCall()
	w.Action = sendMessage
	if _, err := s.Attempt(t.Context(), w); err != nil || w.Doubt || w.Result.MessageID != "link 2" {
		t.Errorf("%+v, %v", w.Result, err)
	}
}
