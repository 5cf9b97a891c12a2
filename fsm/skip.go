package fsm

import (
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// BusyQueues returns the queues that have leased messages or can deliver one, in no order.
func (f *reader) BusyQueues() (names []string) {
	for name, value := range f.shared.queues.Load().Range {
		if q := value.(*published); q.leases.Load() || q.ready.Load() > 0 {
			names = append(names, name.(string))
		}
	}
	return names
}

// applyTick keeps logins and the sessions of clients alive through the time that a test node is
// about to skip, as if they were used at its end. The node repeats that before each jump.
func (s *state) applyTick(c *fsmpb.Tick) *fsmpb.Result {
	if c.GetSkipMs() <= 0 {
		return &fsmpb.Result{}
	}
	end := s.now + min(c.SkipMs, MaxDelay.Milliseconds())
	for _, id := range slices.Sorted(maps.Keys(s.accounts.userIDs)) {
		for _, login := range s.accounts.userIDs[id].Logins {
			if !s.accounts.loginExpired(login) {
				login.RotatedMs = max(login.RotatedMs, end)
			}
		}
		s.accounts.saveUser(s.accounts.userIDs[id])
	}
	for _, id := range slices.Sorted(maps.Keys(s.clients.byID)) {
		session := s.clients.byID[id]
		session.rec.UntilMs = max(session.rec.UntilMs, end+ResultLifetime.Milliseconds())
		s.expectClientDue(session)
	}
	return &fsmpb.Result{}
}
