package fsm

import (
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// applyTick keeps logins and the sessions of clients alive through the time that a test node is
// about to skip, as if they were used at its end. The node repeats that before each jump.
func (s *state) applyTick(c *fsmpb.Tick) *fsmpb.Result {
	if c.GetSkipMs() <= 0 {
		return &fsmpb.Result{}
	}
	end := s.Now + min(c.SkipMs, limits.MaxDelay.Milliseconds())
	for _, id := range slices.Sorted(maps.Keys(s.accounts.UserIDs)) {
		for _, login := range s.accounts.UserIDs[id].Logins {
			if !s.accounts.LoginExpired(login) {
				login.RotatedMs = max(login.RotatedMs, end)
			}
		}
		s.accounts.SaveUser(s.accounts.UserIDs[id])
	}
	for _, id := range slices.Sorted(maps.Keys(s.clients.byID)) {
		session := s.clients.byID[id]
		session.rec.UntilMs = max(session.rec.UntilMs, end+limits.ResultLifetime.Milliseconds())
		s.expectClientDue(session)
	}
	return &fsmpb.Result{}
}
