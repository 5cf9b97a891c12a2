package port

import "container/list"

// spareConnections can be open in addition to Server.Connections. They are for health checks.
const spareConnections = 100

// pool limits how many connections are open. Server.mu guards it.
type pool struct {
	limit   int
	open    map[*conn]bool
	waiting list.List // connections that wait for their clients to read or send, the longest wait first
}

// makeRoom reports whether one more connection can be open. If necessary, it closes the one that
// has waited longest.
func (p *pool) makeRoom() bool {
	if len(p.open) < p.limit {
		return true
	}
	longest := p.waiting.Front()
	if longest == nil {
		return false
	}
	c := longest.Value.(*conn)
	p.remove(c)
	c.abort()
	return true
}

func (p *pool) add(c *conn) {
	c.pool = p
	p.open[c] = true
	c.waiting = p.waiting.PushBack(c)
}

func (p *pool) remove(c *conn) {
	delete(p.open, c)
	if c.waiting != nil {
		p.waiting.Remove(c.waiting)
		c.waiting = nil
	}
}

// add counts a new connection. It closes the connection if neither pool has room.
func (s *Server) add(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.regular
	if !p.makeRoom() {
		p = &s.spare
	}
	if !p.makeRoom() {
		c.abort()
	}
	p.add(c)
	s.Opened(1)
}

func (s *Server) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.pool.remove(c)
	s.Opened(-1)
}

// wait allows new connections to close c until the client has read the response and sent its next
// request.
func (s *Server) wait(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.waiting == nil && c.pool.open[c] { // neither new nor closed
		c.waiting = c.pool.waiting.PushBack(c)
	}
}

// offer makes c the first connection that a new one closes, because it has had its last response.
func (s *Server) offer(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.waiting != nil {
		c.pool.waiting.MoveToFront(c.waiting)
	} else if c.pool.open[c] {
		c.waiting = c.pool.waiting.PushFront(c)
	}
}

// keep prevents new connections from closing c.
func (s *Server) keep(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.waiting != nil {
		c.pool.waiting.Remove(c.waiting)
		c.waiting = nil
	}
}

// received records that the client has sent a request, with or without its body. It returns false
// if c was closed to make room for a new connection.
func (s *Server) received(c *conn, body bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.waiting == nil {
		return false
	}
	if !body {
		c.pool.waiting.MoveToBack(c.waiting)
		return true
	}
	c.pool.waiting.Remove(c.waiting)
	c.waiting = nil
	return true
}
