package stream

import (
	"context"
	"encoding/json/jsontext"
	"runtime"
	"strconv"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// write writes all that has gathered during its last write, until the link ends.
func (l *Link) write() {
	var frame []byte
	for range l.wake {
		runtime.Gosched() // calls often come in bursts, and the rest of this one can join the frame
		l.s.mu.Lock()
		frame = l.nextFrame(frame[:0])
		ended, isOver := l.ended, l.retired && l.isIdle()
		l.s.mu.Unlock()
		switch {
		case ended:
			return
		case isOver:
			_ = l.ws.Close(websocket.StatusNormalClosure, "") // nothing is left to lose
			return
		case len(frame) > 0 && l.writeFrame(frame) != nil:
			return // read finds the reason, after the results that have arrived
		case cap(frame) > 2*maxFrameBytes:
			frame = nil
		}
	}
}

func (l *Link) writeFrame(frame []byte) error {
	kind, message := rawframe.Message(frame)
	return l.ws.Write(context.Background(), kind, message)
}

// nextFrame appends a frame with the first unsent operations, or nothing if there are none. The caller holds the mutex.
func (l *Link) nextFrame(b []byte) []byte {
	if !l.orderRepeats() {
		return b
	}
	count, size := 0, 0
	for ; count < min(len(l.unsent), maxFrameOperations) && (count == 0 || size+l.unsent[count].size() < maxFrameBytes); count++ {
		size += l.unsent[count].size() + 50
	}
	b = strconv.AppendInt(append(l.raw.Begin(b), `{"Time":`...), l.time, 10)
	b = strconv.AppendUint(append(b, `,"LowestOpen":`...), l.s.lowest, 10)
	empty := len(b)
	for _, action := range frameOrder {
		list := listOf{name: action}
		for _, r := range l.unsent[:count] {
			if r.Action == action && (r.Done == nil || l.pending[r.number] == r) { // its call may have ended
				b = l.appendRequest(list.next(b, r.number), r)
			}
		}
		b = list.end(b)
	}
	rest := copy(l.unsent, l.unsent[count:])
	clear(l.unsent[rest:])
	if l.unsent = l.unsent[:rest]; rest > 0 {
		l.signal()
	}
	if b = l.appendCredits(b); len(b) == empty {
		return b[:0]
	}
	return l.raw.End(append(b, '}'))
}

func (r *Request) size() int { return len(r.Fields) + len(r.Body) }

// appendRequest appends the fields after Number.
func (l *Link) appendRequest(b []byte, r *Request) []byte {
	if r.sent = true; r.Doubt {
		b = strconv.AppendInt(append(b, `,"Repeat":`...), r.time, 10)
	} else {
		r.time = l.time
	}
	if r.Queue != "" {
		b, _ = jsontext.AppendQuote(append(b, `,"QueueName":`...), r.Queue) // no queue has a name with invalid UTF-8
	}
	if len(r.Fields) > 0 {
		b = AppendWithBody(append(b, ','), r.Fields, r.Body, l.raw)
	}
	return append(b, '}')
}

// listOf writes a list of operations, if it gets any.
type listOf struct {
	name  string
	count int
}

// next appends the beginning of an operation.
func (l *listOf) next(b []byte, number uint64) []byte {
	if b = append(b, ','); l.count == 0 {
		b = append(append(append(b, '"'), l.name...), `":[`...)
	}
	l.count++
	return strconv.AppendUint(append(b, `{"Number":`...), number, 10)
}

func (l *listOf) end(b []byte) []byte {
	if l.count == 0 {
		return b
	}
	return append(b, ']')
}
