package client

// maxStreamWorkers is how many workers subscribe on one connection. A node allows 1,000.
const maxStreamWorkers = 500

// join returns the streams for the subscriptions of a worker, which must call leave. All writes use the first ones.
func (s *streams) join() *streams {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.workers < maxStreamWorkers {
		s.workers++
		return s
	}
	if s.more == nil {
		s.more = newStreams(s.c, s.forced)
	}
	return s.more.join()
}

func (s *streams) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workers--
}
