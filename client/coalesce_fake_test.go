package client

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

const requestTime = 10 * time.Millisecond

// bodyRequest is one request that a bodyStore received.
type bodyRequest struct {
	action, key string
	bodies      []string // or what names the messages
	names       []string // keys of the messages
	bytes       int
}

// bodyStore is a cluster that stores the bodies of messages. Like a real one, it rejects a request
// with an empty body and stores a request with the same key only once.
type bodyStore struct {
	mu       sync.Mutex
	requests []bodyRequest
	stored   []string
	names    map[string]string   // from keys of messages to their bodies
	keys     map[string][]string // from idempotency keys to results
	fate     func(n int) fate    // of the n-th request; nil: fine
	slow     time.Duration       // instead of requestTime
}

func newBodyStore(t *testing.T, c Config) (*bodyStore, *Client) {
	t.Helper()
	s := &bodyStore{names: map[string]string{}, keys: map[string][]string{}, slow: requestTime}
	c.URLs, c.Ordered, c.APIKey, c.Transport = []string{"http://a:1", "http://b:1"}, true, "key", s
	api, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return s, api
}

// RoundTrip implements http.RoundTripper.
func (s *bodyStore) RoundTrip(r *http.Request) (*http.Response, error) {
	b, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	var m message
	if err := json.Unmarshal(b, &m); err != nil {
		return nil, err
	}
	in := bodyRequest{action: m.Action, bytes: len(b)}
	for name, values := range r.Header {
		if strings.EqualFold(name, "Idempotency-Key") {
			in.key = values[0]
		}
	}
	if m.Entries == nil {
		m.Entries = []messageEntry{{MessageBody: m.MessageBody, ReceiptHandle: m.ReceiptHandle, MessageDeduplicationID: m.MessageDeduplicationID}}
	}
	for _, e := range m.Entries {
		in.bodies, in.names = append(in.bodies, cmp.Or(e.MessageBody+e.ReceiptHandle, e.MessageDeduplicationID)), append(in.names, e.MessageDeduplicationID)
	}
	s.mu.Lock()
	s.requests = append(s.requests, in)
	number := len(s.requests)
	s.mu.Unlock()
	if !retry.Sleep(r.Context(), s.slow) {
		return nil, r.Context().Err()
	}
	return s.respond(number, &in)
}

func (s *bodyStore) respond(number int, in *bodyRequest) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	does := fine
	if s.fate != nil {
		does = s.fate(number)
	}
	answer := func(status int, body string) (*http.Response, error) {
		return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
	switch {
	case does == held:
		return nil, io.ErrUnexpectedEOF
	case does == refused:
		return answer(503, `{"code":"no_leader","outcome":"not_applied"}`)
	case slices.Contains(in.bodies, ""):
		return answer(400, fmt.Sprintf(`{"code":"invalid","detail":"empty message in a request with %d","outcome":"not_applied"}`, len(in.bodies)))
	}
	results := s.keys[in.key]
	if results == nil {
		results = s.store(in)
	}
	if in.key != "" {
		s.keys[in.key] = results
	}
	if does == lost {
		return nil, io.ErrUnexpectedEOF
	}
	if !strings.HasSuffix(in.action, "Batch") {
		return answer(200, results[0])
	}
	return answer(200, `{"Successful":[`+strings.Join(results, ",")+`]}`)
}

// store returns the result for each message. One with the key of an earlier message is not stored.
func (s *bodyStore) store(in *bodyRequest) (results []string) {
	for i, b := range in.bodies {
		first, taken := s.names[in.names[i]]
		if taken {
			b = first
		} else {
			s.stored = append(s.stored, b)
		}
		if name := in.names[i]; name != "" {
			s.names[name] = b
		}
		results = append(results, fmt.Sprintf(`{"Id":"%d","MessageId":%q,"Duplicate":%t}`, i, idOf(b), taken))
	}
	return results
}

func idOf(body string) string { return "id of " + body[:min(len(body), 9)] }

// sendAll sends messages at the same time and returns the errors. It checks that each successful
// send got its own ID, and that the message was stored once.
func (s *bodyStore) sendAll(t *testing.T, c *Client, bodies []string) map[string]error {
	t.Helper()
	errs := make([]error, len(bodies))
	var calls sync.WaitGroup
	for i, b := range bodies {
		calls.Go(func() {
			var sent Sent
			if sent, errs[i] = c.Send(t.Context(), "q", Message{Body: b}); errs[i] == nil && sent.MessageID != idOf(b) {
				t.Errorf("the message %.20s got %.20s", b, sent.MessageID)
			}
		})
	}
	calls.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	times := map[string]int{}
	for _, b := range s.stored {
		times[b]++
	}
	failed := map[string]error{}
	for i, b := range bodies {
		n := times[b]
		if errs[i] == nil && n != 1 || n > 1 || OutcomeOf(errs[i]) == NotApplied && errs[i] != nil && n > 0 {
			t.Errorf("%.20s was stored %d times, with the error %v", b, n, errs[i])
		}
		if errs[i] != nil {
			failed[b] = errs[i]
		}
	}
	return failed
}

func numbered(n int) []string {
	bodies := make([]string, n)
	for i := range bodies {
		bodies[i] = fmt.Sprint("m", i)
	}
	return bodies
}
