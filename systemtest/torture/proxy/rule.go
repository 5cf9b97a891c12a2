package proxy

import (
	"sync/atomic"
	"time"
)

// Rule describes what happens to the data in one direction. By default, it arrives immediately.
type Rule struct {
	// Delay is the additional latency, and Jitter the maximum of another, random one. Data stays in
	// order.
	Delay, Jitter time.Duration
	// BytesPerSecond is the bandwidth of all connections together, or 0 for no limit.
	BytesPerSecond int
	// Hold stops all data, including the end of a connection. The data arrives after Hold ends, as
	// after a short network partition.
	Hold bool
	// Drop discards all data. The connection stays open until the rule changes, and is then reset.
	Drop bool
	// Reset makes Drop reset a connection at its first discarded byte.
	Reset bool
}

// stops reports whether the rule stops all data.
func (r Rule) stops() bool { return r.Hold || r.Drop }

// Lost returns rules that drop all responses. With reset, the client notices it immediately.
func Lost(reset bool) (requests, responses Rule) {
	return Rule{}, Rule{Drop: true, Reset: reset}
}

// HalfOpen returns rules that keep connections open without transferring data.
func HalfOpen() (requests, responses Rule) {
	return Rule{Hold: true}, Rule{Hold: true}
}

// Slow returns rules that limit the bandwidth of both directions.
func Slow(bytesPerSecond int) (requests, responses Rule) {
	r := Rule{BytesPerSecond: bytesPerSecond}
	return r, r
}

// Late returns rules that delay both directions.
func Late(delay, jitter time.Duration) (requests, responses Rule) {
	r := Rule{Delay: delay, Jitter: jitter}
	return r, r
}

// Counters show the effects of faults since the start of the proxy.
type Counters struct {
	Accepted    uint64 // forwarded connections
	Refused     uint64 // connections reset by Refuse, or not accepted
	Unreachable uint64 // connections to an unavailable target
	Reset       uint64 // all connections that the proxy has reset
	Requests    Flow   // from clients to the target
	Responses   Flow   // from the target to clients
}

// Flow counts the data in one direction.
type Flow struct {
	Bytes   uint64 // delivered
	Delayed uint64 // delayed by Delay, Jitter or BytesPerSecond
	Held    uint64 // held back by Hold
	Dropped uint64 // discarded by Drop
	Cut     uint64 // connections that lost data in this direction
}

// Sub returns the difference to an earlier value.
func (c Counters) Sub(earlier Counters) Counters {
	return Counters{
		Accepted: c.Accepted - earlier.Accepted, Refused: c.Refused - earlier.Refused,
		Unreachable: c.Unreachable - earlier.Unreachable, Reset: c.Reset - earlier.Reset,
		Requests: c.Requests.sub(earlier.Requests), Responses: c.Responses.sub(earlier.Responses),
	}
}

func (f Flow) sub(e Flow) Flow {
	return Flow{
		Bytes: f.Bytes - e.Bytes, Delayed: f.Delayed - e.Delayed, Held: f.Held - e.Held,
		Dropped: f.Dropped - e.Dropped, Cut: f.Cut - e.Cut,
	}
}

type counters struct{ accepted, refused, unreachable, reset atomic.Uint64 }

type flow struct{ bytes, delayed, held, dropped, cut atomic.Uint64 }

func (f *flow) read() Flow {
	return Flow{
		Bytes: f.bytes.Load(), Delayed: f.delayed.Load(), Held: f.held.Load(), Dropped: f.dropped.Load(), Cut: f.cut.Load(),
	}
}
