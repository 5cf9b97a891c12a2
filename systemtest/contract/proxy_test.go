//go:build system

package contract

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// proxy forwards each connection to the first node that takes it.
type proxy struct {
	t         *testing.T
	address   string
	nodes     []string
	noUpgrade bool   // remove the header Upgrade
	stop      func() // closes the port and all connections

	silent   atomic.Bool // drop all bytes
	streams  atomic.Int64
	receives atomic.Int64 // requests

	connections atomic.Int64
	silentUpTo  atomic.Int64 // drop the bytes of the first so many connections
	delay       atomic.Int64 // of all that a node sends
	pause       atomic.Int64 // before each piece of up to 32 KiB that a node sends
	usedStreams atomic.Int64 // on which a worker has sent a frame
}

func newProxy(t *testing.T, to []*nodes.Node, noUpgrade bool) *proxy {
	address, err := nodes.FreeAddress()
	must(t, err)
	p := &proxy{t: t, address: address, noUpgrade: noUpgrade}
	for _, n := range to {
		p.nodes = append(p.nodes, n.HTTP)
	}
	p.start()
	t.Cleanup(func() { p.stop() })
	return p
}

// listen waits for the port. A process that another test is starting has a copy of the closed listener until its exec.
func (p *proxy) listen() (l net.Listener) {
	must(p.t, nodes.Until(p.t.Context(), nodes.Timeout, "the port of the proxy is free", func() (err error) {
		l, err = net.Listen("tcp", p.address)
		return err
	}))
	return l
}

func (p *proxy) start() {
	l := p.listen()
	ctx, cancel := context.WithCancel(context.Background())
	p.stop = func() { l.Close(); cancel() }
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go p.forward(ctx, c)
		}
	}()
}

func (p *proxy) forward(ctx context.Context, c net.Conn) {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	for _, address := range p.nodes {
		if node, err := net.Dial("tcp", address); err == nil {
			number := p.connections.Add(1)
			go p.copy(newLateConn(c, &p.delay), node, number, true)
			p.copy(node, c, number, false)
			return
		}
	}
}

// copy relies on the head of a request or response arriving in one piece, as it does on this machine.
func (p *proxy) copy(to, from net.Conn, number int64, fromNode bool) {
	defer to.Close()
	const textFrame = 0x81
	isUsed := false
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		b := buffer[:n]
		if fromNode {
			time.Sleep(time.Duration(p.pause.Load()))
		} else if !isUsed && n > 0 && b[0] == textFrame {
			isUsed = true
			p.usedStreams.Add(1)
		}
		switch {
		case p.silent.Load(), number <= p.silentUpTo.Load():
			b = nil
		case bytes.HasPrefix(b, []byte("HTTP/1.1 101")):
			p.streams.Add(1)
		case bytes.Contains(b, []byte(`"Action":"ReceiveMessage"`)):
			p.receives.Add(1)
		case p.noUpgrade:
			b = bytes.Replace(b, []byte("Upgrade: websocket\r\n"), nil, 1)
		}
		if _, writeErr := to.Write(b); err != nil || writeErr != nil {
			return
		}
	}
}

// lateConn writes and closes after a delay, which does not add up.
type lateConn struct {
	net.Conn
	delay *atomic.Int64
	steps chan func()
}

func newLateConn(c net.Conn, delay *atomic.Int64) *lateConn {
	l := &lateConn{c, delay, make(chan func(), 32)}
	go func() {
		defer c.Close()
		for step := range l.steps {
			step()
		}
	}()
	return l
}

func (l *lateConn) Write(b []byte) (int, error) {
	due, b := time.Now().Add(time.Duration(l.delay.Load())), bytes.Clone(b)
	l.steps <- func() {
		time.Sleep(time.Until(due))
		_, _ = l.Conn.Write(b) // the reader of the connection notices its end
	}
	return len(b), nil
}

func (l *lateConn) Close() error {
	close(l.steps)
	return nil
}
