package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The logins of a user are part of the user record. Each one has a family of refresh tokens, and each refresh creates the next
// generation. If a client uses an old generation after RefreshGrace, the token was probably stolen, and the login is revoked
// (RFC 9700, section 4.14.2). An access token is valid only while its login exists.

// maxRecentRotations limits the generations that remain valid when a client refreshes very often.
const maxRecentRotations = 20

// loginIndex returns the position of a login, or -1. The newest logins are the most active ones.
func loginIndex(u *fsmpb.User, id uint64) int {
	for i, f := range slices.Backward(u.GetLogins()) {
		if f.Id == id {
			return i
		}
	}
	return -1
}

// isLoggedIn reports whether the login of an access token still exists. A user whose password was just checked needs none.
func isLoggedIn(u *fsmpb.User, login uint64) bool { return login == 0 || loginIndex(u, login) >= 0 }

func (s *accounts) loginExpired(f *fsmpb.TokenFamily) bool {
	return f.RotatedMs+RefreshTokenLife.Milliseconds() <= s.now
}

func (s *accounts) applyLogin(c *fsmpb.Login) *fsmpb.Result {
	u := s.userOf(c.User)
	if u == nil {
		return rejected(CodeUserChanged)
	}
	u.Logins = slices.DeleteFunc(u.Logins, s.loginExpired)
	// A script logs in for each command, so the console's logins have a limit of their own.
	isOtherKind := func(f *fsmpb.TokenFamily) bool { return f.Browser != c.Browser }
	if same := slices.DeleteFunc(slices.Clone(u.Logins), isOtherKind); len(same) >= MaxLoginsPerUser {
		s.endLogin(u, loginIndex(u, same[0].Id))
	}
	f := &fsmpb.TokenFamily{Id: s.newID(), Generation: 1, RotatedMs: s.now, Browser: c.Browser}
	u.Logins = append(u.Logins, f)
	s.saveUser(u)
	return loginResult(u, f.Id, f.Generation, f.RotatedMs)
}

func (s *accounts) applyRefreshToken(c *fsmpb.RefreshToken) *fsmpb.Result {
	u := s.userIDs[c.User]
	i := loginIndex(u, c.Family)
	if i < 0 || s.loginExpired(u.Logins[i]) {
		return rejected(CodeRefreshInvalid)
	}
	f := u.Logins[i]
	if c.Generation == f.Generation {
		s.rotate(f)
		s.saveUser(u)
		return loginResult(u, f.Id, f.Generation, f.RotatedMs)
	}
	for _, r := range f.Recent {
		if r.Generation == c.Generation+1 && s.now-r.RotatedMs <= RefreshGrace.Milliseconds() {
			return loginResult(u, f.Id, r.Generation, r.RotatedMs) // the first response may have been lost, so return the same tokens again
		}
	}
	s.endLogin(u, i)
	return rejected(CodeRefreshReused)
}

// applyLogout revokes a login by any of its refresh tokens. It succeeds if the login is already
// revoked.
func (s *accounts) applyLogout(c *fsmpb.Logout) *fsmpb.Result {
	u := s.userIDs[c.User]
	if i := loginIndex(u, c.Family); i >= 0 {
		s.endLogin(u, i)
	}
	return &fsmpb.Result{}
}

// endLogin revokes a login with its refresh and access tokens.
func (s *accounts) endLogin(u *fsmpb.User, i int) {
	u.Logins = slices.Delete(u.Logins, i, i+1)
	s.saveUser(u)
}

// rotate creates the next generation. The previous one remains valid for RefreshGrace.
func (s *accounts) rotate(f *fsmpb.TokenFamily) {
	f.Generation++
	f.RotatedMs = s.now
	f.Recent = slices.DeleteFunc(f.Recent, func(r *fsmpb.Rotation) bool { return s.now-r.RotatedMs > RefreshGrace.Milliseconds() })
	if len(f.Recent) == maxRecentRotations {
		f.Recent = slices.Delete(f.Recent, 0, 1)
	}
	f.Recent = append(f.Recent, &fsmpb.Rotation{Generation: f.Generation, RotatedMs: s.now})
}

// loginResult has what the tokens of a login contain.
func loginResult(u *fsmpb.User, id, generation uint64, rotatedMS int64) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_Family{Family: &fsmpb.TokenFamily{
		Id: id, Generation: generation, RotatedMs: rotatedMS, User: u.Id, UserVersion: u.Version, UserName: u.Name,
	}}}
}
