package fsm

import (
	"sync"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// accounts is the working copy of users, API keys, trusted issuers and the secrets of the cluster.
// Only Raft's FSM goroutine uses it.
type accounts struct {
	*txn
	hooks accountHooks

	keys    *fsmpb.Keys       // nil before InitCluster; never changed, only replaced
	issuers *fsmpb.IssuerList // never changed, only replaced
	users   map[string]*fsmpb.User
	userIDs map[uint64]*fsmpb.User
	admins  int
	apiKeys map[string]*fsmpb.APIKey // by hash
	keyIDs  map[uint64]*fsmpb.APIKey

	publishedKeys *sync.Map // hash -> copy of the API key after the last batch
	changedKeys   []string  // hashes of the API keys that have changed since
}

// accountHooks are all that accounts need of the rest of the state.
type accountHooks struct {
	addDue, removeDue func(store.Due)     // set and remove the timer for the expiry of an API key
	dropResults       func(caller uint64) // deletes the stored results of a user or an API key
	origins           queueOrigins
}

// newAccounts returns a working copy without any record.
func newAccounts(t *txn, hooks accountHooks) *accounts {
	return &accounts{
		txn: t, hooks: hooks,
		users: map[string]*fsmpb.User{}, userIDs: map[uint64]*fsmpb.User{},
		apiKeys: map[string]*fsmpb.APIKey{}, keyIDs: map[uint64]*fsmpb.APIKey{},
		publishedKeys: &sync.Map{},
	}
}

// revokeLogins ends the logins of all users.
func (s *accounts) revokeLogins() {
	for _, u := range s.users {
		u.Logins = nil
		s.saveUser(u)
	}
}

func (s *accounts) cacheUser(u *fsmpb.User) {
	s.users[u.Name], s.userIDs[u.Id] = u, u
	if isAdmin(u.Can) {
		s.admins++
	}
}

func (s *accounts) saveUser(u *fsmpb.User) { s.batch.Set(store.UserKey(u.Name), s.encode(u)) }

func (s *accounts) addUser(name, passwordHash string, can []*fsmpb.Right) *fsmpb.User {
	u := &fsmpb.User{Id: s.newID(), Name: name, PasswordHash: passwordHash, Version: 1, Can: can, CreatedMs: s.now}
	s.cacheUser(u)
	s.saveUser(u)
	return u
}

// applyRegisterUser creates a user. Only admins can appoint another one.
func (s *accounts) applyRegisterUser(p *fsmpb.Principal, c *fsmpb.RegisterUser) *fsmpb.Result {
	if c.ByAdmin || isAdmin(c.Can) {
		if _, err := s.admin(p); err != nil {
			return &fsmpb.Result{Error: err}
		}
	}
	if !areRights(c.Can, false) {
		return rejected(CodeInvalid)
	}
	if s.users[c.Name] != nil {
		return rejected(CodeUserExists)
	}
	if len(s.users) >= MaxUsers {
		return limitReached(CodeTooManyUsers, len(s.users), MaxUsers)
	}
	return userResult(s.addUser(c.Name, c.PasswordHash, c.Can))
}

func (s *accounts) applyChangePassword(c *fsmpb.ChangePassword) *fsmpb.Result {
	u := s.userOf(c.User)
	if u == nil {
		return rejected(CodeUserChanged)
	}
	s.setPassword(u, c.PasswordHash)
	return userResult(u)
}

// applyResetPassword sets a password without the old one. The caller must be an admin or have
// access to the data directory of a node.
func (s *accounts) applyResetPassword(p *fsmpb.Principal, c *fsmpb.ResetPassword) *fsmpb.Result {
	if !c.Local {
		if _, err := s.admin(p); err != nil {
			return &fsmpb.Result{Error: err}
		}
	}
	u := s.users[c.Name]
	if u == nil {
		return &fsmpb.Result{Error: reject(CodeUserNotFound)}
	}
	s.setPassword(u, c.PasswordHash)
	return userResult(u)
}

// setPassword revokes all logins of the user.
func (s *accounts) setPassword(u *fsmpb.User, hash string) {
	u.PasswordHash = hash
	u.Version++
	u.Logins = nil
	s.saveUser(u)
}

// applySetRights replaces the rights of a user. They apply to the next command, also with existing
// access tokens.
func (s *accounts) applySetRights(c *fsmpb.SetRights) *fsmpb.Result {
	u := s.users[c.Name]
	switch {
	case !areRights(c.Can, false):
		return rejected(CodeInvalid)
	case u == nil:
		return &fsmpb.Result{Error: reject(CodeUserNotFound)}
	case s.isLastAdmin(u) && !isAdmin(c.Can):
		return rejected(CodeLastAdmin)
	case isAdmin(u.Can):
		s.admins--
	}
	if u.Can = c.Can; isAdmin(u.Can) {
		s.admins++
	}
	s.saveUser(u)
	return userResult(u)
}

func (s *accounts) isLastAdmin(u *fsmpb.User) bool { return s.admins == 1 && isAdmin(u.Can) }

// applyDeleteUser deletes a user who has confirmed it with the password, or any user for an admin. The
// API keys that the user created stay, because programs use them, unless the user owns them.
func (s *accounts) applyDeleteUser(p *fsmpb.Principal, c *fsmpb.DeleteUser) *fsmpb.Result {
	u, missing := s.userOf(c.User), reject(CodeUserChanged)
	if c.User == nil {
		if _, err := s.admin(p); err != nil {
			return &fsmpb.Result{Error: err}
		}
		u, missing = s.users[c.Name], reject(CodeUserNotFound)
	}
	if u == nil {
		return &fsmpb.Result{Error: missing}
	}
	if s.isLastAdmin(u) {
		return rejected(CodeLastAdmin)
	}
	s.deleteKeysOf(u)
	s.hooks.dropResults(u.Id)
	s.batch.Delete(store.UserKey(u.Name))
	delete(s.users, u.Name)
	delete(s.userIDs, u.Id)
	if isAdmin(u.Can) {
		s.admins--
	}
	return userResult(u)
}

// publicUser returns a copy without the password hash. Other goroutines read results, so they must
// not share the record.
func publicUser(u *fsmpb.User) *fsmpb.User {
	return &fsmpb.User{Id: u.Id, Name: u.Name, Version: u.Version, Can: u.Can, CreatedMs: u.CreatedMs}
}

func userResult(u *fsmpb.User) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_User{User: publicUser(u)}}
}

// Users returns up to limit users with names after a given name, sorted by name and without
// password hashes. It also reports whether there are more.
func (v *View) Users(after string, limit int) (users []*fsmpb.User, more bool) {
	lower, upper := store.UsersAfter(after)
	records := list(v, lower, upper, func() *fsmpb.User { return &fsmpb.User{} }, limit+1)
	if len(records) > limit {
		records, more = records[:limit], true
	}
	for _, u := range records {
		users = append(users, publicUser(u))
	}
	return users, more
}
