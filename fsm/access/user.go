package access

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

func (a *Accounts) cacheUser(u *fsmpb.User) {
	a.Users[u.Name], a.UserIDs[u.Id] = u, u
	if rights.IsAdmin(u.Can) {
		a.Admins++
	}
}

// SaveUser writes the record of a user.
func (a *Accounts) SaveUser(u *fsmpb.User) { a.Batch.Set(store.UserKey(u.Name), a.Encode(u)) }

// AddUser creates a user without any check.
func (a *Accounts) AddUser(name, passwordHash string, can []*fsmpb.Right) *fsmpb.User {
	u := &fsmpb.User{Id: a.NewID(), Name: name, PasswordHash: passwordHash, Version: 1, Can: can, CreatedMs: a.Now}
	a.cacheUser(u)
	a.SaveUser(u)
	return u
}

// ApplyRegisterUser creates a user. Only admins can appoint another one.
func (a *Accounts) ApplyRegisterUser(p *fsmpb.Principal, c *fsmpb.RegisterUser) *fsmpb.Result {
	if c.ByAdmin || rights.IsAdmin(c.Can) {
		if _, err := a.admin(p); err != nil {
			return &fsmpb.Result{Error: err}
		}
	}
	if !rights.AreValid(c.Can, false) {
		return errcode.Rejected(errcode.Invalid)
	}
	if a.Users[c.Name] != nil {
		return errcode.Rejected(errcode.UserExists)
	}
	if len(a.Users) >= limits.MaxUsers {
		return errcode.RejectedAtLimit(errcode.TooManyUsers, len(a.Users), limits.MaxUsers)
	}
	return userResult(a.AddUser(c.Name, c.PasswordHash, c.Can))
}

// ApplyChangePassword sets the password of a user who has given the old one.
func (a *Accounts) ApplyChangePassword(c *fsmpb.ChangePassword) *fsmpb.Result {
	u := a.userOf(c.User)
	if u == nil {
		return errcode.Rejected(errcode.UserChanged)
	}
	a.setPassword(u, c.PasswordHash)
	return userResult(u)
}

// ApplyResetPassword sets a password without the old one. The caller must be an admin or have
// access to the data directory of a node.
func (a *Accounts) ApplyResetPassword(p *fsmpb.Principal, c *fsmpb.ResetPassword) *fsmpb.Result {
	if !c.Local {
		if _, err := a.admin(p); err != nil {
			return &fsmpb.Result{Error: err}
		}
	}
	u := a.Users[c.Name]
	if u == nil {
		return &fsmpb.Result{Error: errcode.Reject(errcode.UserNotFound)}
	}
	a.setPassword(u, c.PasswordHash)
	return userResult(u)
}

// setPassword revokes all logins of the user.
func (a *Accounts) setPassword(u *fsmpb.User, hash string) {
	u.PasswordHash = hash
	u.Version++
	u.Logins = nil
	a.SaveUser(u)
}

// ApplySetRights replaces the rights of a user. They apply to the next command, also with existing
// access tokens.
func (a *Accounts) ApplySetRights(c *fsmpb.SetRights) *fsmpb.Result {
	u := a.Users[c.Name]
	switch {
	case !rights.AreValid(c.Can, false):
		return errcode.Rejected(errcode.Invalid)
	case u == nil:
		return &fsmpb.Result{Error: errcode.Reject(errcode.UserNotFound)}
	}
	if err := versions.Check(c.IfVersion, versions.OfUser(u)); err != nil {
		return &fsmpb.Result{Error: err}
	}
	switch {
	case a.isLastAdmin(u) && !rights.IsAdmin(c.Can):
		return errcode.Rejected(errcode.LastAdmin)
	case rights.IsAdmin(u.Can):
		a.Admins--
	}
	if u.Can = c.Can; rights.IsAdmin(u.Can) {
		a.Admins++
	}
	a.SaveUser(u)
	return userResult(u)
}

func (a *Accounts) isLastAdmin(u *fsmpb.User) bool { return a.Admins == 1 && rights.IsAdmin(u.Can) }

// ApplyDeleteUser deletes a user who has confirmed it with the password, or any user for an admin. The
// API keys that the user created stay, because programs use them, unless the user owns them.
func (a *Accounts) ApplyDeleteUser(p *fsmpb.Principal, c *fsmpb.DeleteUser) *fsmpb.Result {
	u, missing := a.userOf(c.User), errcode.Reject(errcode.UserChanged)
	if c.User == nil {
		if _, err := a.admin(p); err != nil {
			return &fsmpb.Result{Error: err}
		}
		u, missing = a.Users[c.Name], errcode.Reject(errcode.UserNotFound)
	}
	if u == nil {
		return &fsmpb.Result{Error: missing}
	}
	if a.isLastAdmin(u) {
		return errcode.Rejected(errcode.LastAdmin)
	}
	a.deleteKeysOf(u)
	a.hooks.DropResults(u.Id)
	a.Batch.Delete(store.UserKey(u.Name))
	delete(a.Users, u.Name)
	delete(a.UserIDs, u.Id)
	if rights.IsAdmin(u.Can) {
		a.Admins--
	}
	return userResult(u)
}

// PublicUser returns a copy without the password hash. Other goroutines read results, so they must
// not share the record.
func PublicUser(u *fsmpb.User) *fsmpb.User {
	return &fsmpb.User{Id: u.Id, Name: u.Name, Version: u.Version, Can: u.Can, CreatedMs: u.CreatedMs}
}

func userResult(u *fsmpb.User) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_User{User: PublicUser(u)}}
}

// LoadUsers reads all users from the store.
func (a *Accounts) LoadUsers(r txn.Scanner) (err error) {
	lower, upper := store.Users()
	r.Scan(lower, upper, func(key, value []byte) bool {
		u := &fsmpb.User{}
		if err = codec.Decode(value, u); err != nil {
			err = fmt.Errorf("user record %q: %w", key[1:], err)
			return false
		}
		a.cacheUser(u)
		return true
	})
	return err
}
