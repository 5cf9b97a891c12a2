package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const acceptPause = 10 * time.Millisecond

// Dial connects to the target of a proxy.
type Dial func(ctx context.Context) (*net.TCPConn, error)

// To returns a Dial for a fixed address.
func To(address string) Dial {
	return func(ctx context.Context) (*net.TCPConn, error) {
		var d net.Dialer
		c, err := d.DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		return c.(*net.TCPConn), nil
	}
}

// Proxy forwards the connections of one address to one target. All methods are safe for concurrent
// use.
type Proxy struct {
	listener            net.Listener
	dial                Dial
	requests, responses *direction
	counters            counters
	refusing            atomic.Bool
	ctx                 context.Context // ends with Close
	cancel              context.CancelFunc
	running             sync.WaitGroup

	mu    sync.Mutex
	links map[*link]struct{}
}

// Listen starts a proxy for the target of dial. Port 0 selects a free port. The seed determines
// random delays.
func Listen(address string, dial Dial, seed uint64) (*Proxy, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("start proxy: %w", err)
	}
	p := &Proxy{
		listener: l, dial: dial,
		requests: newDirection(seed, 1), responses: newDirection(seed, 2), links: make(map[*link]struct{}),
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.running.Go(p.accept)
	return p, nil
}

// Addr returns the address of the proxy as host:port.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Set sets the rules of both directions, also for open connections and late data.
func (p *Proxy) Set(requests, responses Rule) {
	p.requests.set(requests)
	p.responses.set(responses)
}

// Pass ends all faults.
func (p *Proxy) Pass() {
	p.Refuse(false)
	p.Set(Rule{}, Rule{})
}

// Refuse makes the proxy reset new connections. It does not affect open ones.
func (p *Proxy) Refuse(on bool) { p.refusing.Store(on) }

// Cut resets all open connections and returns their number.
func (p *Proxy) Cut() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	for k := range p.links {
		k.end(true)
	}
	return len(p.links)
}

// Open returns the number of connections.
func (p *Proxy) Open() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.links)
}

// Counters returns the current counters.
func (p *Proxy) Counters() Counters {
	return Counters{
		Accepted: p.counters.accepted.Load(), Refused: p.counters.refused.Load(),
		Unreachable: p.counters.unreachable.Load(), Reset: p.counters.reset.Load(),
		Requests: p.requests.flow.read(), Responses: p.responses.flow.read(),
	}
}

// Close closes all connections and waits until the proxy has stopped.
func (p *Proxy) Close() error {
	p.cancel()
	err := p.listener.Close()
	p.Cut()
	p.running.Wait()
	return err
}

func (p *Proxy) accept() {
	for {
		c, err := p.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // too many open files; try again soon
			p.counters.refused.Add(1)
			wait(time.Now().Add(acceptPause), nil, p.ctx.Done())
			continue
		}
		client := c.(*net.TCPConn)
		if p.refusing.Load() {
			p.counters.refused.Add(1)
			closeConn(client, true)
			continue
		}
		p.running.Go(func() { p.connect(client) })
	}
}

// connect connects a client to the target.
func (p *Proxy) connect(client *net.TCPConn) {
	server, err := p.dial(p.ctx)
	if err != nil {
		p.counters.unreachable.Add(1)
		closeConn(client, true)
		return
	}
	k := &link{proxy: p, client: client, server: server, done: make(chan struct{})}
	p.mu.Lock()
	p.links[k] = struct{}{}
	p.counters.accepted.Add(1)
	if p.ctx.Err() != nil { // Close has already reset the other connections
		k.end(true)
	}
	p.mu.Unlock()
	k.run()
	p.mu.Lock()
	delete(p.links, k)
	p.mu.Unlock()
}
