package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func (m *model) login(c *fsmpb.Login) *fsmpb.Result {
	u := m.user(c.User)
	if u == nil {
		return coded(errcode.UserChanged)
	}
	var current []*fsmpb.TokenFamily
	var sameKind []int
	for _, f := range u.Logins {
		if m.now < f.RotatedMs+limits.RefreshTokenLife.Milliseconds() {
			if f.Browser == c.Browser {
				sameKind = append(sameKind, len(current))
			}
			current = append(current, f)
		}
	}
	if len(sameKind) == limits.MaxLoginsPerUser {
		current = slices.Delete(current, sameKind[0], sameKind[0]+1)
	}
	f := &fsmpb.TokenFamily{Id: m.newID(), Generation: 1, RotatedMs: m.now, Browser: c.Browser}
	u.Logins = append(current, f)
	return showLogin(u, f.Id, 1, m.now)
}

func showLogin(u *fsmpb.User, id, generation uint64, rotatedMS int64) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_Family{Family: &fsmpb.TokenFamily{
		Id: id, Generation: generation, RotatedMs: rotatedMS, User: u.Id, UserName: u.Name, UserVersion: u.Version,
	}}}
}

func (m *model) refresh(c *fsmpb.RefreshToken) *fsmpb.Result {
	u := m.byID(c.User)
	for _, f := range u.GetLogins() {
		if f.Id != c.Family || m.now >= f.RotatedMs+limits.RefreshTokenLife.Milliseconds() {
			continue
		}
		recent := slices.DeleteFunc(slices.Clone(f.Recent), func(r *fsmpb.Rotation) bool {
			return m.now-r.RotatedMs > limits.RefreshGrace.Milliseconds()
		})
		if c.Generation == f.Generation {
			f.Generation++
			f.RotatedMs = m.now
			if len(recent) == access.MaxRecentRotations {
				recent = recent[1:]
			}
			f.Recent = append(recent, &fsmpb.Rotation{Generation: f.Generation, RotatedMs: m.now})
			return showLogin(u, f.Id, f.Generation, f.RotatedMs)
		}
		for _, r := range recent {
			if r.Generation == c.Generation+1 { // a retry, which gets the same response
				return showLogin(u, f.Id, r.Generation, r.RotatedMs)
			}
		}
		m.logout(c.User, c.Family)
		return coded(errcode.RefreshReused)
	}
	return coded(errcode.RefreshInvalid)
}

// logout revokes a login with all of its tokens.
func (m *model) logout(user, login uint64) {
	if u := m.byID(user); u != nil {
		u.Logins = slices.DeleteFunc(u.Logins, func(f *fsmpb.TokenFamily) bool { return f.Id == login })
	}
}
