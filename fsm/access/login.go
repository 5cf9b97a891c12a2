package access

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The logins of a user are part of the user record. Each one has a family of refresh tokens, and each refresh creates the next
// generation. If a client uses an old generation after limits.RefreshGrace, the token was probably stolen, and the login is revoked
// (RFC 9700, section 4.14.2). An access token is valid only while its login exists.

// MaxRecentRotations limits the generations that remain valid when a client refreshes very often.
const MaxRecentRotations = 20

// loginIndex returns the position of a login, or -1. The newest logins are the most active ones.
func loginIndex(u *fsmpb.User, id uint64) int {
	for i, f := range slices.Backward(u.GetLogins()) {
		if f.Id == id {
			return i
		}
	}
	return -1
}

// IsLoggedIn reports whether the login of an access token still exists. A user whose password was just checked needs none.
func IsLoggedIn(u *fsmpb.User, login uint64) bool { return login == 0 || loginIndex(u, login) >= 0 }

// LoginExpired reports whether the refresh token of a login is too old to be used.
func (a *Accounts) LoginExpired(f *fsmpb.TokenFamily) bool {
	return f.RotatedMs+limits.RefreshTokenLife.Milliseconds() <= a.Now
}

// ApplyLogin creates a login. At the limit, it revokes the oldest one of the same kind.
func (a *Accounts) ApplyLogin(c *fsmpb.Login) *fsmpb.Result {
	u := a.userOf(c.User)
	if u == nil {
		return errcode.Rejected(errcode.UserChanged)
	}
	u.Logins = slices.DeleteFunc(u.Logins, a.LoginExpired)
	// A script logs in for each command, so the console's logins have a limit of their own.
	isOtherKind := func(f *fsmpb.TokenFamily) bool { return f.Browser != c.Browser }
	if same := slices.DeleteFunc(slices.Clone(u.Logins), isOtherKind); len(same) >= limits.MaxLoginsPerUser {
		a.endLogin(u, loginIndex(u, same[0].Id))
	}
	f := &fsmpb.TokenFamily{Id: a.NewID(), Generation: 1, RotatedMs: a.Now, Browser: c.Browser}
	u.Logins = append(u.Logins, f)
	a.SaveUser(u)
	return loginResult(u, f.Id, f.Generation, f.RotatedMs)
}

// ApplyRefreshToken creates the next generation of a login, or revokes the login if an old one is
// reused.
func (a *Accounts) ApplyRefreshToken(c *fsmpb.RefreshToken) *fsmpb.Result {
	u := a.UserIDs[c.User]
	i := loginIndex(u, c.Family)
	if i < 0 || a.LoginExpired(u.Logins[i]) {
		return errcode.Rejected(errcode.RefreshInvalid)
	}
	f := u.Logins[i]
	if c.Generation == f.Generation {
		a.rotate(f)
		a.SaveUser(u)
		return loginResult(u, f.Id, f.Generation, f.RotatedMs)
	}
	for _, r := range f.Recent {
		if r.Generation == c.Generation+1 && a.Now-r.RotatedMs <= limits.RefreshGrace.Milliseconds() {
			return loginResult(u, f.Id, r.Generation, r.RotatedMs) // the first response may have been lost, so return the same tokens again
		}
	}
	a.endLogin(u, i)
	return errcode.Rejected(errcode.RefreshReused)
}

// ApplyLogout revokes a login by any of its refresh tokens. It succeeds if the login is already
// revoked.
func (a *Accounts) ApplyLogout(p *fsmpb.Principal, c *fsmpb.Logout) *fsmpb.Result {
	if c.OfSubject {
		return a.logOutSubject(p.GetSubject(), c.Family)
	}
	u := a.UserIDs[c.User]
	if i := loginIndex(u, c.Family); i >= 0 {
		a.endLogin(u, i)
	}
	return &fsmpb.Result{}
}

// endLogin revokes a login with its refresh and access tokens.
func (a *Accounts) endLogin(u *fsmpb.User, i int) {
	u.Logins = slices.Delete(u.Logins, i, i+1)
	a.SaveUser(u)
}

// rotate creates the next generation. The previous one remains valid for limits.RefreshGrace.
func (a *Accounts) rotate(f *fsmpb.TokenFamily) {
	f.Generation++
	f.RotatedMs = a.Now
	f.Recent = slices.DeleteFunc(f.Recent, func(r *fsmpb.Rotation) bool { return a.Now-r.RotatedMs > limits.RefreshGrace.Milliseconds() })
	if len(f.Recent) == MaxRecentRotations {
		f.Recent = slices.Delete(f.Recent, 0, 1)
	}
	f.Recent = append(f.Recent, &fsmpb.Rotation{Generation: f.Generation, RotatedMs: a.Now})
}

// loginResult has what the tokens of a login contain.
func loginResult(u *fsmpb.User, id, generation uint64, rotatedMS int64) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_Family{Family: &fsmpb.TokenFamily{
		Id: id, Generation: generation, RotatedMs: rotatedMS, User: u.Id, UserVersion: u.Version, UserName: u.Name,
	}}}
}

// RevokeLogins ends the logins of all users, and forgets the logouts of subjects. Call it when all signing keys are new.
func (a *Accounts) RevokeLogins() {
	a.Batch.DeleteRange(store.Logouts())
	for _, u := range a.Users {
		u.Logins = nil
		a.SaveUser(u)
	}
}
