package client

import "context"

// identity is the credential with which a link was opened.
type identity struct {
	token, caller string
	again         *dialing // the latest connection of repeatAsBefore. The mutex of streams guards it
}

// changesCaller reports whether a write may have had an effect whose result the caller of l cannot get.
func (r *request) changesCaller(l *link) bool { return r.doubt && r.as.caller != l.as.caller }

// canUse reports whether an attempt on l is safe. All writes but sends have a receipt handle, which prevents a second effect.
func (r *request) canUse(l *link) bool { return !r.changesCaller(l) || r.action != sendMessage }

// repeatAsBefore queues a send on a connection with the credential of its earlier attempt. Such sends share that connection, which
// closes when it is idle. It returns nil if the connection has ended at once.
func (s *streams) repeatAsBefore(ctx context.Context, r *request) (*link, error) {
	s.mu.Lock()
	s.stopAwaiting(r)
	s.mu.Unlock()
	d := s.dialAs(r.as)
	select {
	case <-d.done:
	case <-ctx.Done():
		return nil, endedEarly(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.err != nil || d.link.retired {
		return nil, copyOf(d.err)
	}
	d.link.add(r)
	return d.link, nil
}

// dialAs begins to connect with an earlier credential, unless such a connection exists or is under way.
func (s *streams) dialAs(as *identity) *dialing {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := as.again; d != nil && d.err == nil && (d.link == nil || !d.link.retired) {
		return d
	}
	d := &dialing{done: make(chan struct{})}
	as.again = d
	go func() {
		defer close(d.done)
		l, err := s.dialNodes(context.Background(), as.token)
		s.mu.Lock()
		defer s.mu.Unlock()
		if d.link, d.err = l, err; err == nil {
			l.start()
		}
	}()
	return d
}
