package cluster

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Under load, a lane has one command in flight, so commands grow with the load. While a lane has
// only a few small operations, the next command does not wait for a commit.
//
// A retry could then reorder the operations of a stream. So a part names the operations of its
// session that are in flight, and the state machine puts the part off if it arrives before them.
// The lane then waits for all its commands, and repeats what they have left in one command.
// Between near nodes that gains too little, and only the sends of different sessions overlap.

const (
	// Commands overlap while all parts of their lane have at most this weight.
	nearOverlap, distantOverlap = 5, 24
	// bytesPerWeight is how many bytes weigh as much as an operation.
	bytesPerWeight = 16 << 10
)

func (p *part) weight() int { return len(p.Operations) + p.bytes/bytesPerWeight }

// laneParts are the parts of a lane that have no results yet. The mutex of the merger guards them.
type laneParts struct {
	flights  []*flight
	waiting  []part
	weight   int  // of the parts that wait or are in flight
	putOff   int  // flights with returned parts
	starting bool // a new goroutine is about to take the waiting parts
}

// flight is a command with all its retries. Its operations do not change after start.
type flight struct {
	weight     int
	operations []operationID // only if another command can overlap this one
	returned   []part        // put off. The flight has ended, and only keeps their place in the lane
}

type operationID struct {
	session string
	number  uint64
}

// IsDistant reports whether commits wait noticeably for the network, as they do across zones.
func (n *Node) IsDistant() bool {
	r := n.replica.Load()
	return r != nil && r.IsDistant()
}

func (m *merger) add(by *fsmpb.Principal, l lane, p part) {
	m.mu.Lock()
	defer m.mu.Unlock()
	own := m.lanes[l]
	if own == nil {
		own = &laneParts{}
		m.lanes[l] = own
	}
	own.waiting = append(own.waiting, p)
	own.weight += p.weight()
	if own.starting || !m.mayStart(l, own) {
		return
	}
	own.starting = true
	go func() {
		for f, parts := m.next(l, nil, nil); f != nil; {
			f, parts = m.next(l, f, m.proposeParts(by, l, parts))
		}
	}()
}

// mayStart reports whether the waiting parts get a command now.
func (m *merger) mayStart(l lane, own *laneParts) bool {
	switch {
	case len(own.waiting) == 0:
		return false
	case len(own.flights) == 0:
		return true
	case l.patient || own.weight > distantOverlap || own.putOff > 0:
		return false
	case m.isDistant():
		return true
	}
	mustFollow := func(p part) bool { return own.flightsOf(p.Session) != nil }
	return l.sends && !l.numbered && own.weight <= nearOverlap && !slices.ContainsFunc(own.waiting, mustFollow)
}

// next ends the last command of a goroutine, and returns its next one, or nil. last is nil for a
// new goroutine.
func (m *merger) next(l lane, last *flight, returned []part) (*flight, []part) {
	m.mu.Lock()
	defer m.mu.Unlock()
	own := m.lanes[l]
	if last == nil {
		own.starting = false
	} else {
		own.end(last, returned)
	}
	if m.mayStart(l, own) {
		parts := m.take(l)
		return own.start(parts), parts
	}
	if len(own.flights) == 0 && !own.starting {
		delete(m.lanes, l)
	}
	return nil, nil
}

// end removes a flight. After the last one, all returned parts wait again, in their order.
func (own *laneParts) end(ended *flight, returned []part) {
	own.weight -= ended.weight
	if len(returned) > 0 {
		ended.returned = returned
		own.putOff++
	} else {
		own.flights = slices.DeleteFunc(own.flights, func(f *flight) bool { return f == ended })
	}
	if own.putOff == 0 || own.putOff < len(own.flights) {
		return
	}
	var first []part
	for _, f := range own.flights {
		for _, p := range f.returned {
			p.follows = nil
			own.weight += p.weight()
			first = append(first, p)
		}
	}
	own.waiting, own.flights, own.putOff = append(first, own.waiting...), nil, 0
}

// take removes the parts of the next command from a lane. The caller holds the mutex.
func (m *merger) take(l lane) []part {
	own := m.lanes[l]
	parts := own.waiting
	count, operations, bytes := 0, 0, 0
	for _, p := range parts {
		operations, bytes = operations+len(p.Operations), bytes+p.bytes
		isFull := operations > maxMergedOperations || bytes > maxMergedBytes
		if count > 0 && (isFull || p.alone || parts[0].alone) {
			break
		}
		count++
	}
	own.waiting = nil
	if all := parts; count < len(all) {
		parts, own.waiting = slices.Clone(all[:count]), all[count:]
		clear(all[:count]) // sends can be large
	}
	return parts
}

// start adds a flight with some parts, and tells each part which flights it follows.
func (own *laneParts) start(parts []part) *flight {
	f := &flight{}
	for i := range parts {
		f.weight += parts[i].weight()
	}
	for i, p := range parts {
		if f.weight > distantOverlap || p.Session == "" {
			break
		}
		parts[i].follows = own.flightsOf(p.Session)
		for _, o := range p.Operations {
			f.operations = append(f.operations, operationID{p.Session, o.Number})
		}
	}
	own.flights = append(own.flights, f)
	return f
}

// flightsOf returns the commands in flight that have operations of a session.
func (own *laneParts) flightsOf(session string) (found []*flight) {
	for _, f := range own.flights {
		if slices.ContainsFunc(f.operations, func(o operationID) bool { return o.session == session }) {
			found = append(found, f)
		}
	}
	return found
}

// withAfter returns a part that names its session's operations in some flights. It leaves p unchanged.
func withAfter(p *fsmpb.Part, flights []*flight) *fsmpb.Part {
	if len(flights) == 0 {
		return p
	}
	named := &fsmpb.Part{Session: p.Session, LowestOpen: p.LowestOpen, Operations: p.Operations, Queue: p.Queue}
	for _, f := range flights {
		for _, o := range f.operations {
			if o.session == p.Session {
				named.After = append(named.After, o.number)
			}
		}
	}
	return named
}
