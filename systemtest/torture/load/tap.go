package load

import (
	"bytes"
	"encoding/json/v2"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// One of stallEvery responses or frames with jobs is held up until their leases have expired.
const stallEvery = 100

// tap is the transport of one call of client.Work. It records each job just before the worker can read it.
type tap struct {
	base    http.RoundTripper
	history *history.History
	worker  string

	mu        sync.Mutex
	handovers map[string]*history.Handover // by receipt handle
}

func newTap(base http.RoundTripper, h *history.History, worker string) *tap {
	return &tap{base: base, history: h, worker: worker, handovers: map[string]*history.Handover{}}
}

func (t *tap) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.base.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusSwitchingProtocols {
		response.Body = &tappedStream{ReadWriteCloser: response.Body.(io.ReadWriteCloser), tap: t}
		return response, nil
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	t.pass(text)
	response.Body = io.NopCloser(bytes.NewReader(text))
	return response, nil
}

// pass records the jobs of a response or frame.
func (t *tap) pass(text []byte) {
	var in struct{ Messages []client.Delivery }
	if json.Unmarshal(text, &in) != nil || len(in.Messages) == 0 {
		return
	}
	if rand.IntN(stallEvery) == 0 {
		time.Sleep(overdue)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, d := range in.Messages {
		o := &history.Handover{At: time.Now(), MessageID: d.MessageID, Count: d.ReceiveCount(), Worker: t.worker}
		t.handovers[d.ReceiptHandle] = o
		t.history.AddHandover(o)
	}
}

// handover returns the record of a delivery, or nil.
func (t *tap) handover(receiptHandle string) *history.Handover {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.handovers[receiptHandle]
}

type tappedStream struct {
	io.ReadWriteCloser
	tap  *tap
	read frames
}

func (s *tappedStream) Read(b []byte) (int, error) {
	n, err := s.ReadWriteCloser.Read(b)
	s.read.add(b[:n], s.tap.pass)
	return n, err
}
