package netns

import "time"

// Rule describes what happens to packets from one node to another. By default, they arrive
// immediately.
type Rule struct {
	// Cut drops all packets, including late ones.
	Cut bool
	// OnlyFrom limits Cut to packets from this TCP port. 0 means all ports.
	OnlyFrom uint16
	// Reset makes Cut reset each connection whose data it drops.
	Reset bool
	// MTU drops the packets with more bytes, and sends no ICMP message. 0 means no limit.
	MTU int
	// Loss and Double are the probabilities that a packet is lost or duplicated.
	Loss, Double float64
	// Delay is the additional latency, and Jitter the maximum of another, random one. Jitter can
	// reorder packets.
	Delay, Jitter time.Duration
	// BytesPerSecond is the bandwidth, or 0 for no limit. Packets are queued, and lost if the queue
	// exceeds maxQueuedBytes.
	BytesPerSecond int
}

// maxQueuedBytes is the size of the queue of a limited link.
const maxQueuedBytes = 128 << 10

// Flow counts packets from one node to another.
type Flow struct {
	Packets, Bytes uint64 // delivered
	Cut            uint64 // dropped by Cut
	Reset          uint64 // connections reset by Reset
	TooLarge       uint64 // dropped by MTU
	Lost           uint64 // dropped by Loss
	Doubled        uint64 // delivered twice
	Late           uint64 // delayed by Delay, Jitter or BytesPerSecond
	Overtaken      uint64 // delivered after a later packet
	Overflowed     uint64 // dropped because the queue was full
}

// Sub returns the difference to an earlier Flow.
func (f Flow) Sub(e Flow) Flow {
	return Flow{
		Packets: f.Packets - e.Packets, Bytes: f.Bytes - e.Bytes, Cut: f.Cut - e.Cut, Reset: f.Reset - e.Reset,
		Lost: f.Lost - e.Lost, Doubled: f.Doubled - e.Doubled, Late: f.Late - e.Late,
		Overtaken: f.Overtaken - e.Overtaken, Overflowed: f.Overflowed - e.Overflowed, TooLarge: f.TooLarge - e.TooLarge,
	}
}

// Add returns the sum of two flows.
func (f Flow) Add(g Flow) Flow {
	return Flow{
		Packets: f.Packets + g.Packets, Bytes: f.Bytes + g.Bytes, Cut: f.Cut + g.Cut, Reset: f.Reset + g.Reset,
		Lost: f.Lost + g.Lost, Doubled: f.Doubled + g.Doubled, Late: f.Late + g.Late,
		Overtaken: f.Overtaken + g.Overtaken, Overflowed: f.Overflowed + g.Overflowed, TooLarge: f.TooLarge + g.TooLarge,
	}
}
