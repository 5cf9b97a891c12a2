// Package joboutput holds the live output of a job until the cluster has confirmed it.
//
// Each request begins at the oldest unconfirmed byte and names its offset. So requests can repeat
// and overtake each other, and the cluster sees a gap only where the buffer has dropped text.
package joboutput

import (
	"bytes"
	"slices"
	"sync"
	"time"
	"unicode/utf8"
)

const (
	maxBytes       = 256 << 10 // A buffer drops its oldest text beyond this size.
	bytesPerSecond = 64 << 10  // Renewals carry at most this much.
	// delay lets lines share a renewal. The next check of the worker adds up to 100 ms.
	delay = 100 * time.Millisecond
)

// Part is the text that one request carries. Offset counts all earlier bytes of the run.
type Part struct {
	Offset int64
	Text   string
}

// Buffer is the output of one run. A nil one is empty, and its mutex guards all fields.
type Buffer struct {
	mu       sync.Mutex
	text     []byte // valid UTF-8
	offset   int64
	partial  []byte    // the beginning of a character that the next write may complete
	due      time.Time // when a renewal may take text
	isClosed bool
}

// Add appends bytes, and replaces those that are not UTF-8.
func (b *Buffer) Add(p []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isClosed {
		return
	}
	if due := time.Now().Add(delay); len(b.text) == 0 && due.After(b.due) {
		b.due = due
	}
	for piece := range slices.Chunk(p, maxBytes) {
		piece = append(b.partial, piece...)
		whole := len(piece)
		if last := runeStart(piece, whole-1); !utf8.FullRune(piece[last:]) {
			whole = last
		}
		b.append(piece[:whole])
		b.partial = append(piece[:0], piece[whole:]...)
	}
}

// Close ends the run, after which Add drops its bytes.
func (b *Buffer) Close() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.append(b.partial)
	b.partial, b.isClosed = nil, true
}

func (b *Buffer) append(p []byte) {
	b.text = append(b.text, bytes.ToValidUTF8(p, []byte("\uFFFD"))...)
	if excess := len(b.text) - maxBytes; excess > 0 {
		for !utf8.RuneStart(b.text[excess]) {
			excess++
		}
		b.text, b.offset = b.text[excess:], b.offset+int64(excess)
	}
}

// runeStart returns where the character with the byte at index i begins.
func runeStart(p []byte, i int) int {
	for i > 0 && i < len(p) && !utf8.RuneStart(p[i]) {
		i--
	}
	return i
}

// IsDue reports whether Next has text.
func (b *Buffer) IsDue(now time.Time) bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.text) > 0 && !now.Before(b.due)
}

// Next returns the part for a renewal, which is empty if none is due.
func (b *Buffer) Next(now time.Time) Part {
	if !b.IsDue(now) {
		return Part{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	size := runeStart(b.text, min(len(b.text), bytesPerSecond))
	b.due = now.Add(max(delay, time.Duration(size)*time.Second/bytesPerSecond))
	return Part{b.offset, string(b.text[:size])}
}

// All returns the part for a save, delete or return.
func (b *Buffer) All() Part {
	if b == nil {
		return Part{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return Part{b.offset, string(b.text)}
}

// Confirm drops a part that the cluster has.
func (b *Buffer) Confirm(p Part) {
	if p.Text == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if size := p.Offset + int64(len(p.Text)) - b.offset; size > 0 {
		b.text, b.offset = b.text[size:], b.offset+size
	}
}
