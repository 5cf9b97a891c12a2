package stream

import "context"

// identity is the credential with which a link was opened.
type identity struct {
	token, caller string
	again         *dialing // the latest connection of repeatAsBefore. The mutex of the session guards it
}

// changesCaller reports whether a write may have had an effect whose result the caller of l cannot get.
func (r *Request) changesCaller(l *Link) bool { return r.Doubt && r.as.caller != l.as.caller }

// canUse reports whether an attempt on l is safe. All writes but sends have a receipt handle, which prevents a second effect.
func (r *Request) canUse(l *Link) bool { return !r.changesCaller(l) || r.Action != sendMessage }

// repeatAsBefore queues a send on a connection with the credential of its earlier attempt. Such sends share that connection, which
// closes when it is idle. It returns nil if the connection has ended at once.
func (s *Session) repeatAsBefore(ctx context.Context, r *Request) (*Link, error) {
	s.mu.Lock()
	s.stopAwaiting(r)
	s.mu.Unlock()
	d := s.dialAs(r.as)
	select {
	case <-d.done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.err != nil || d.link.retired {
		return nil, d.err
	}
	d.link.add(r)
	return d.link, nil
}

// dialAs begins to connect with an earlier credential, unless such a connection exists or is under way.
func (s *Session) dialAs(as *identity) *dialing {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := as.again; d != nil && d.err == nil && (d.link == nil || !d.link.retired) {
		return d
	}
	d := &dialing{done: make(chan struct{})}
	as.again = d
	go func() {
		defer close(d.done)
		l, err := s.Dial(context.Background(), s, as.token)
		s.mu.Lock()
		defer s.mu.Unlock()
		if d.link, d.err = l, err; err == nil {
			l.start()
		}
	}()
	return d
}
