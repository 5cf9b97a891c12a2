package netns

import (
	"bytes"
	"container/heap"
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// pipe transports the packets from one node to another.
type pipe struct {
	distance time.Duration // see Network.Distance

	deliver func(packet []byte) // to the receiver; must not keep packet
	back    func(packet []byte) // to the sender
	wake    chan struct{}       // signals that the first late packet has changed

	mu        sync.Mutex // also held during delivery, which preserves the order
	rule      Rule
	flow      Flow
	random    *rand.Rand
	busyUntil time.Time // when the limited link is free again
	late      schedule
	sent      uint64 // number of packets so far
	newest    uint64 // highest delivered number
}

func newPipe(deliver, back func([]byte), seed, stream uint64) *pipe {
	return &pipe{
		deliver: deliver, back: back, wake: make(chan struct{}, 1), random: rand.New(rand.NewPCG(seed, stream)),
	}
}

// set replaces the rule. Late packets keep their delivery time, unless the new rule drops
// everything.
func (p *pipe) set(r Rule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rule, p.busyUntil = r, time.Time{}
	if r.Cut && r.OnlyFrom == 0 {
		p.flow.Cut += uint64(len(p.late))
		p.late = nil
	}
}

func (p *pipe) counters() Flow {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.flow
}

// send transports a packet. It does not keep packet.
func (p *pipe) send(packet []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := &p.rule
	if r.Cut && p.cut(packet) {
		return
	}
	if r.MTU > 0 && len(packet) > r.MTU {
		p.flow.TooLarge++
		return
	}
	if r.Loss > 0 && p.random.Float64() < r.Loss {
		p.flow.Lost++
		return
	}
	due := time.Now()
	if r.BytesPerSecond > 0 {
		var ok bool
		if due, ok = p.reserve(due, len(packet)); !ok {
			p.flow.Overflowed++
			return
		}
	}
	p.push(due, packet)
	if r.Double > 0 && p.random.Float64() < r.Double {
		p.flow.Doubled++
		p.push(due, packet)
	}
}

// cut drops a packet and reports whether it did so.
func (p *pipe) cut(packet []byte) bool {
	s, ok := parseSegment(packet)
	if p.rule.OnlyFrom != 0 && (!ok || s.srcPort != p.rule.OnlyFrom) {
		return false
	}
	p.flow.Cut++
	if p.rule.Reset && ok && s.payload > 0 && !s.reset {
		p.flow.Reset++
		toSender, toReceiver := s.resets()
		p.back(toSender)
		p.deliver(toReceiver)
	}
	return true
}

// reserve reserves the limited link for n bytes and returns when they arrive. ok is false if the
// queue is full.
func (p *pipe) reserve(now time.Time, n int) (through time.Time, ok bool) {
	if p.busyUntil.Before(now) {
		p.busyUntil = now
	}
	waiting := p.busyUntil.Sub(now).Seconds() * float64(p.rule.BytesPerSecond)
	if waiting > maxQueuedBytes {
		return now, false
	}
	seconds := float64(n) / float64(p.rule.BytesPerSecond)
	p.busyUntil = p.busyUntil.Add(time.Duration(seconds * float64(time.Second)))
	return p.busyUntil, true
}

// push delivers a packet immediately if it is due and no other is late. Otherwise run delivers it.
func (p *pipe) push(due time.Time, packet []byte) {
	p.sent++
	due = due.Add(p.rule.Delay)
	if p.rule.Jitter > 0 {
		due = due.Add(time.Duration(p.random.Float64() * float64(p.rule.Jitter)))
	}
	isLate := time.Now().Before(due) || len(p.late) > 0 && p.distance == 0
	if isLate {
		p.flow.Late++
	} else if p.distance == 0 {
		p.deliverNow(p.sent, packet)
		return
	}
	due = due.Add(p.distance)
	heap.Push(&p.late, latePacket{due: due, number: p.sent, packet: bytes.Clone(packet)})
	if p.late[0].number == p.sent {
		select {
		case p.wake <- struct{}{}:
		default: // already signaled
		}
	}
}

func (p *pipe) deliverNow(number uint64, packet []byte) {
	if number < p.newest {
		p.flow.Overtaken++
	}
	p.newest = max(p.newest, number)
	p.flow.Packets++
	p.flow.Bytes += uint64(len(packet))
	p.deliver(packet)
}

// run delivers late packets until ctx ends.
func (p *pipe) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-p.wake:
		case <-ctx.Done():
			return
		}
		if next, ok := p.deliverDue(); ok {
			timer.Reset(time.Until(next))
		}
	}
}

// deliverDue delivers all due packets and returns the time of the next one.
func (p *pipe) deliverDue() (next time.Time, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.late) > 0 {
		if first := p.late[0]; time.Now().Before(first.due) {
			return first.due, true
		}
		first := heap.Pop(&p.late).(latePacket)
		p.deliverNow(first.number, first.packet)
	}
	return next, false
}

// latePacket is a packet that waits for its delivery.
type latePacket struct {
	due    time.Time
	number uint64 // orders packets with the same time
	packet []byte
}

// schedule is a heap of late packets, sorted by time.
type schedule []latePacket

func (s schedule) Len() int      { return len(s) }
func (s schedule) Swap(i, j int) { s[i], s[j] = s[j], s[i] }

func (s schedule) Less(i, j int) bool {
	if !s[i].due.Equal(s[j].due) {
		return s[i].due.Before(s[j].due)
	}
	return s[i].number < s[j].number
}

func (s *schedule) Push(x any) { *s = append(*s, x.(latePacket)) }

func (s *schedule) Pop() any {
	last := (*s)[len(*s)-1]
	*s = (*s)[:len(*s)-1]
	return last
}
