package load

import (
	"encoding/binary"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
)

// Traffic counts what the streams of the load have carried. It leaves out the clients with the protocol Automatic, which cannot have
// a recorder.
type Traffic struct {
	Sends   int `json:"sends"`
	Deletes int `json:"deletes"`
	Returns int `json:"returns"`
	Changes int `json:"lease_changes"`
	Jobs    int `json:"pushed_jobs"`
	Repeats int `json:"repeats"` // writes that were sent again; the other numbers leave them out
}

// Add adds other numbers to t.
func (t *Traffic) Add(o Traffic) {
	*t = Traffic{t.Sends + o.Sends, t.Deletes + o.Deletes, t.Returns + o.Returns, t.Changes + o.Changes, t.Jobs + o.Jobs, t.Repeats + o.Repeats}
}

// Operations returns the number of writes and pushed jobs.
func (t Traffic) Operations() int { return t.Sends + t.Deletes + t.Returns + t.Changes + t.Jobs }

// Traffic returns what the streams have carried so far.
func (l *Load) Traffic() Traffic {
	l.base.mu.Lock()
	defer l.base.mu.Unlock()
	return l.base.traffic
}

// Wires returns the connections of the streams that are open.
func (l *Load) Wires() []*Wire {
	l.base.mu.Lock()
	defer l.base.mu.Unlock()
	return slices.Collect(maps.Keys(l.base.wires))
}

// Wire is the connection of one stream, between its client and the socket. It counts the frames, and faults disturb it. After Swallow
// or Hold, a fault must call End.
type Wire struct {
	r        *recorder
	node     string // URL
	socket   io.ReadWriteCloser
	reader   *io.PipeReader // for the client
	received *io.PipeWriter
	written  frames // only Write uses it

	mu        sync.Mutex
	deaf      bool // the frames of the node are dropped
	holding   bool // the frames of the client wait in held
	left      bool // the client's side has ended
	held      []byte
	swallowed int // results and jobs
	late      int // writes in held
}

var errCut = errors.New("a fault has cut the stream")

func (r *recorder) newWire(node string, socket io.ReadWriteCloser) *Wire {
	w := &Wire{r: r, node: node, socket: socket}
	w.reader, w.received = io.Pipe()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wires[w] = true
	go w.pump()
	return w
}

// maxBacklog is how many reads pump can be ahead of the client. If it waited for a client that rests, it would notice a break late,
// and the next fault would get the blame.
const maxBacklog = 1_000

// pump passes the frames of the node to the client, until the socket ends. An end without a reason counts as a failed request.
func (w *Wire) pump() {
	var read frames
	backlog := make(chan func(), maxBacklog)
	defer close(backlog)
	go func() {
		for pass := range backlog {
			pass()
		}
	}()
	for b := make([]byte, 32<<10); ; {
		n, err := w.socket.Read(b)
		answers := 0
		read.add(b[:n], func(text []byte) { answers += w.countAnswers(text) })
		w.mu.Lock()
		deaf, left := w.deaf, w.left
		if deaf {
			w.swallowed += answers
		}
		w.mu.Unlock()
		if !deaf && n > 0 {
			chunk := slices.Clone(b[:n])
			backlog <- func() { _, _ = w.received.Write(chunk) } // the client may have left
		}
		if err == nil {
			continue
		}
		if !deaf && !left && !read.closed {
			w.r.count(w.node, "broken streams")
		}
		if !deaf {
			backlog <- func() { w.received.CloseWithError(err) }
		}
		w.r.mu.Lock()
		defer w.r.mu.Unlock()
		delete(w.r.wires, w)
		return
	}
}

// countAnswers records a frame of the node, and returns the number of its results and jobs.
func (w *Wire) countAnswers(text []byte) int {
	var f struct {
		Messages []struct{}
		Results  []struct {
			Error struct {
				Status int `json:"status"`
			}
		}
	}
	_ = json.Unmarshal(text, &f) // the client reports an invalid frame
	for _, result := range f.Results {
		if result.Error.Status >= http.StatusInternalServerError {
			w.r.count(w.node, fmt.Sprint("operations on streams with status ", result.Error.Status))
		}
	}
	w.r.carried(Traffic{Jobs: len(f.Messages)})
	return len(f.Results) + len(f.Messages)
}

// countWrites records a frame of the client, and returns the number of its writes.
func (w *Wire) countWrites(text []byte) int {
	type writes []struct{ Repeat int64 }
	var f struct{ SendMessage, DeleteMessage, ReturnMessage, ChangeMessageVisibility, RenewLease writes }
	_ = json.Unmarshal(text, &f) // the node reports an invalid frame
	var t Traffic
	count := func(first *int, list writes) {
		for _, write := range list {
			if write.Repeat != 0 {
				t.Repeats++
			} else {
				*first++
			}
		}
	}
	count(&t.Sends, f.SendMessage)
	count(&t.Deletes, f.DeleteMessage)
	count(&t.Returns, f.ReturnMessage)
	count(&t.Changes, append(f.ChangeMessageVisibility, f.RenewLease...))
	w.r.carried(t)
	return t.Operations() + t.Repeats
}

// Read implements io.Reader for the client.
func (w *Wire) Read(b []byte) (int, error) { return w.reader.Read(b) }

// Write implements io.Writer for the client.
func (w *Wire) Write(b []byte) (int, error) {
	writes := 0
	w.written.add(b, func(text []byte) { writes += w.countWrites(text) })
	w.mu.Lock()
	left, holding := w.left, w.holding
	if holding && !left {
		w.held, w.late = append(w.held, b...), w.late+writes
	}
	w.mu.Unlock()
	switch {
	case left:
		return 0, errCut
	case holding:
		return len(b), nil
	}
	return w.socket.Write(b)
}

// Close implements io.Closer for the client. After Hold, the node does not notice it.
func (w *Wire) Close() error {
	w.Cut()
	w.mu.Lock()
	holding := w.holding
	w.mu.Unlock()
	if holding {
		return nil
	}
	return w.socket.Close()
}

// Swallow drops all further frames of the node.
func (w *Wire) Swallow() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deaf = true
}

// Hold makes the connection half-open. It drops the frames of the node, and keeps those of the client for Deliver.
func (w *Wire) Hold() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deaf, w.holding = true, true
}

// Cut breaks the connection for the client, but not for the node.
func (w *Wire) Cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.left = true
	w.received.CloseWithError(errCut)
}

// Stranded reports whether frames with writes are held, and whether the client has left.
func (w *Wire) Stranded() (writes, left bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.late > 0, w.left
}

// Deliver gives the node the frames that were held, after Cut. It returns the number of their writes, or 0 if the node has gone.
func (w *Wire) Deliver() (writes int) {
	w.mu.Lock()
	held, writes := w.held, w.late
	w.held = nil
	w.mu.Unlock()
	if _, err := w.socket.Write(held); err != nil {
		return 0
	}
	return writes
}

// End closes both sides, and returns how many results and jobs were dropped.
func (w *Wire) End() (swallowed int) {
	w.Cut()
	_ = w.socket.Close() // it may be closed already
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.swallowed
}

// frames divides one direction of a WebSocket into its frames (RFC 6455, section 5.2).
type frames struct {
	rest   []byte // an incomplete frame
	closed bool   // there was a close frame
}

// add takes more bytes, and calls each for every text frame that they complete.
func (f *frames) add(b []byte, each func(text []byte)) {
	const textFrame, closeFrame = 1, 8
	for f.rest = append(f.rest, b...); len(f.rest) >= 2; {
		start, size, masked := 2, int(f.rest[1]&0x7f), f.rest[1]&0x80 != 0
		if size >= 126 {
			width := 2 + 6*(size-126)
			if start += width; len(f.rest) < start {
				return
			}
			var length [8]byte
			copy(length[8-width:], f.rest[2:start])
			size = int(binary.BigEndian.Uint64(length[:]))
		}
		if masked {
			start += 4
		}
		if len(f.rest) < start+size {
			return
		}
		payload := f.rest[start : start+size]
		for i := 0; masked && i < size; i++ {
			payload[i] ^= f.rest[start-4+i%4]
		}
		switch f.rest[0] & 0x0f {
		case textFrame:
			each(payload)
		case closeFrame:
			f.closed = true
		}
		f.rest = f.rest[start+size:]
	}
}
