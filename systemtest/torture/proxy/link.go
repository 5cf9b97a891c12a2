package proxy

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
)

const (
	chunkBytes = 16 << 10
	// maxLateChunks limits the late chunks in one direction of a connection. With more, the proxy
	// stops reading, so the sender's buffer fills up.
	maxLateChunks = 64
)

// link is one connection through the proxy.
type link struct {
	proxy          *Proxy
	client, server *net.TCPConn
	done           chan struct{} // closed by end
	once           sync.Once
}

// run copies both directions until the connection ends.
func (k *link) run() {
	var both sync.WaitGroup
	both.Go(func() { k.copyDirection(k.client, k.server, k.proxy.requests, k.proxy.responses) })
	both.Go(func() { k.copyDirection(k.server, k.client, k.proxy.responses, k.proxy.requests) })
	both.Wait()
	k.end(false)
}

// end closes or resets both sides.
func (k *link) end(reset bool) {
	k.once.Do(func() {
		if reset {
			k.proxy.counters.reset.Add(1)
		}
		close(k.done)
		closeConn(k.client, reset)
		closeConn(k.server, reset)
	})
}

// closeConn closes a connection. It ignores errors, because the other side may have closed it
// first.
func closeConn(c *net.TCPConn, reset bool) {
	if reset {
		_ = c.SetLinger(0)
	}
	_ = c.Close()
}

// copyDirection copies data from src to dst. back is the opposite direction.
func (k *link) copyDirection(src, dst *net.TCPConn, forward, back *direction) {
	late := make(chan chunk, maxLateChunks)
	var reader sync.WaitGroup
	reader.Go(func() { k.read(src, forward, late) })
	k.write(dst, forward, back, late)
	reader.Wait()
}

// read reads chunks from src until the connection ends.
func (k *link) read(src *net.TCPConn, forward *direction, late chan<- chunk) {
	b := make([]byte, chunkBytes)
	for end := goesOn; end == goesOn; {
		n, err := src.Read(b)
		switch {
		case errors.Is(err, io.EOF):
			end = finished
		case err != nil:
			end = broken
		}
		select {
		case late <- forward.newChunk(bytes.Clone(b[:n]), end):
		case <-k.done:
			return
		}
	}
}

// write delivers chunks to dst until the connection ends.
func (k *link) write(dst *net.TCPConn, forward, back *direction, late <-chan chunk) {
	for {
		var c chunk
		select {
		case c = <-late:
		case <-k.done:
			return
		}
		switch forward.decide(c, k.done) {
		case forget:
			return
		case swallow:
			k.swallow(forward, c, late)
			return
		}
		if _, err := dst.Write(c.bytes); err != nil || c.end == broken {
			// The information that dst is closed travels in the opposite direction.
			if c.end == broken || back.opens(k.done) {
				k.end(true)
			}
			return
		}
		forward.flow.bytes.Add(uint64(len(c.bytes)))
		if c.end == finished {
			if err := dst.CloseWrite(); err != nil && back.opens(k.done) {
				k.end(true)
			}
			return
		}
	}
}

// swallow drops all data after a lost chunk. It resets the connection when the rule changes.
func (k *link) swallow(forward *direction, c chunk, late <-chan chunk) {
	forward.flow.cut.Add(1)
	forward.flow.dropped.Add(uint64(len(c.bytes)))
	for {
		rule, changed := forward.current()
		if !rule.Drop || rule.Reset {
			k.end(true)
			return
		}
		select {
		case c := <-late:
			forward.flow.dropped.Add(uint64(len(c.bytes)))
		case <-changed:
		case <-k.done:
			return
		}
	}
}
