package stream

// maxStreamWorkers is how many workers subscribe on one connection. A node allows 1,000.
const maxStreamWorkers = 500

// Join returns the session for the subscriptions of a worker, which must call Leave. All writes use the first one.
func (s *Session) Join() *Session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.workers < maxStreamWorkers {
		s.workers++
		return s
	}
	if s.more == nil {
		s.more = NewSession(s.Config)
	}
	return s.more.Join()
}

// Leave undoes Join.
func (s *Session) Leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workers--
}
