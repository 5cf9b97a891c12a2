package netns

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const maxNodes = 250

// Network connects nodes, which are numbered from 0. All methods are safe for concurrent use.
type Network struct {
	// Distance delays all packets of the nodes that are added later, also without a fault.
	Distance time.Duration

	seed    uint64
	failed  atomic.Uint64
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.RWMutex // write lock in Add
	spaces []*Namespace
	pipes  map[pair]*pipe
}

// pair is a direction between two nodes.
type pair struct{ from, to int }

// Open creates a network without faults. The seed determines random losses and delays.
func Open(nodes int, seed uint64) (*Network, error) {
	n := &Network{seed: seed, pipes: map[pair]*pipe{}}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	for range nodes {
		if _, err := n.Add(); err != nil {
			return nil, errors.Join(err, n.Close())
		}
	}
	return n, nil
}

// Add adds a node and returns its number.
func (n *Network) Add() (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	added := len(n.spaces)
	if added >= maxNodes {
		return 0, fmt.Errorf("a network can have at most %d nodes", maxNodes)
	}
	ns, err := newNamespace(netip.AddrFrom4([4]byte{10, 99, 0, byte(added + 1)}))
	if err != nil {
		return 0, fmt.Errorf("create network namespace: %w", err)
	}
	n.spaces = append(n.spaces, ns)
	for other := range added {
		n.lay(pair{added, other})
		n.lay(pair{other, added})
	}
	n.running.Go(func() { n.read(added, ns.device) })
	return added, nil
}

// lay creates the pipe of a pair. The caller must hold n.mu.
func (n *Network) lay(k pair) {
	p := newPipe(n.writer(k.to), n.writer(k.from), n.seed, uint64(k.from*maxNodes+k.to))
	p.distance = n.Distance
	n.pipes[k] = p
	n.running.Go(func() { p.run(n.ctx) })
}

// Close stops the network. Each namespace exists until its last process exits.
func (n *Network) Close() error {
	n.cancel()
	n.mu.RLock()
	var errs []error
	for _, ns := range n.spaces {
		errs = append(errs, ns.close())
	}
	n.mu.RUnlock() // the readers need the lock before they notice the closed device
	n.running.Wait()
	return errors.Join(errs...)
}

// Namespace returns the namespace of node i.
func (n *Network) Namespace(i int) *Namespace {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.spaces[i]
}

// Nodes returns the number of nodes.
func (n *Network) Nodes() int {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return len(n.spaces)
}

// Set sets the rule for packets from one node to another.
func (n *Network) Set(from, to int, r Rule) { n.pipe(from, to).set(r) }

func (n *Network) pipe(from, to int) *pipe {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.pipes[pair{from, to}]
}

// SetBetween sets the rule for both directions between two nodes.
func (n *Network) SetBetween(a, b int, r Rule) {
	n.Set(a, b, r)
	n.Set(b, a, r)
}

// SetAround sets the rules for all packets that node i sends and receives.
func (n *Network) SetAround(i int, sends, isSent Rule) {
	for other := range n.Nodes() {
		if other != i {
			n.Set(i, other, sends)
			n.Set(other, i, isSent)
		}
	}
}

// SetAll sets all rules.
func (n *Network) SetAll(r Rule) {
	for i := range n.Nodes() {
		n.SetAround(i, r, r)
	}
}

// Flow returns the counters for packets from one node to another.
func (n *Network) Flow(from, to int) Flow { return n.pipe(from, to).counters() }

// Total returns the counters for all packets.
func (n *Network) Total() (f Flow) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	for _, p := range n.pipes {
		f = f.Add(p.counters())
	}
	return f
}

// Failed returns the number of packets and devices that failed without a Rule.
func (n *Network) Failed() uint64 { return n.failed.Load() }

// writer returns a function that sends packets to node i.
func (n *Network) writer(i int) func([]byte) {
	device := n.spaces[i].device
	return func(packet []byte) {
		if _, err := device.Write(packet); err != nil && !errors.Is(err, os.ErrClosed) {
			n.failed.Add(1)
		}
	}
}

// read forwards the packets of a node until its device is closed.
func (n *Network) read(from int, device *os.File) {
	buffer := make([]byte, 1<<16)
	for {
		size, err := device.Read(buffer)
		if err != nil {
			if !errors.Is(err, os.ErrClosed) { // the node is disconnected without a Rule
				n.failed.Add(1)
			}
			return
		}
		if to, ok := destination(buffer[:size]); ok {
			if p := n.pipe(from, int(to.As4()[3])-1); p != nil {
				p.send(buffer[:size])
			}
		}
	}
}
