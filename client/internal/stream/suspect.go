package stream

// A call that ends before its result may have met a frozen node, so the next calls use HTTP at the next address. The link stays, because
// workers and other waits share it. Its next frame brings the calls back, and without one, the watchdog ends it.

// suspect records that a call has ended before its result. The caller holds the mutex.
func (l *Link) suspect() {
	l.abandoned = true
	if l.leaveNode(); l.s.Forced && len(l.s.Bases) > 1 && len(l.subscriptions) == 0 {
		l.retire()
	}
}

// hasDetour reports whether calls can use HTTP at another address.
func (s *Session) hasDetour() bool { return !s.Forced && len(s.Bases) > 1 }

// avoids reports whether a write should use HTTP. Those of a worker stay with its subscription. The caller holds the mutex.
func (r *Request) avoids(l *Link) bool {
	return l.abandoned && l.s.hasDetour() && !r.Doubt && (r.Action == sendMessage || len(l.subscriptions) == 0)
}

// IsSuspect reports whether a wait should use HTTP.
func (s *Session) IsSuspect() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hasDetour() && (s.link != nil && s.link.abandoned || s.dialing != nil && s.dialing.abandoned)
}
