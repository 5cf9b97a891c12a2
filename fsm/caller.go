package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A principal names the sender of a command or query. The node has checked the signature of an
// access token or hashed an API key. The state machine decides whether the user, the login or the
// key still exists, and what it may do.

// caller is who sent a command or query: a user, an API key, or the subject of a trusted issuer.
type caller struct {
	id   uint64 // of the user or the key
	name string
	can  []*fsmpb.Right
	key  *fsmpb.APIKey // nil: no API key

	issuer string // of a subject

	origins queueOrigins // for rights with the pattern RegisteredQueues

	isSchedule bool // the cluster sends a message at its planned time
}

func userCaller(u *fsmpb.User) caller { return caller{id: u.Id, name: u.Name, can: u.Can} }

func keyCaller(k *fsmpb.APIKey) caller { return caller{id: k.Id, name: k.Name, can: k.Can, key: k} }

func (s *accounts) keyCaller(k *fsmpb.APIKey) caller {
	if k.Owner != "" {
		return ownedKeyCaller(k, s.users[k.Owner])
	}
	return keyCaller(k)
}

// lacks returns an error that names the right if the caller does not have it.
func (c *caller) lacks(verb fsmpb.Verb, name string) *fsmpb.Error {
	if c.may(verb, name) {
		return nil
	}
	return forbidden(verb, name)
}

func forbidden(verb fsmpb.Verb, name string) *fsmpb.Error {
	return &fsmpb.Error{Code: CodeForbidden, Missing: &fsmpb.Right{Verb: verb, Pattern: name}}
}

// lacksTarget returns an error if the caller may not put messages into another queue. An empty name means none.
func (c *caller) lacksTarget(name string) *fsmpb.Error {
	if name == "" {
		return nil
	}
	return c.lacks(fsmpb.Verb_SEND, name)
}

// caller returns who sent a command.
func (s *accounts) caller(p *fsmpb.Principal) (caller, *fsmpb.Error) {
	c, err := s.identify(p)
	c.origins = s.hooks.origins
	return c, err
}

func (s *accounts) identify(p *fsmpb.Principal) (caller, *fsmpb.Error) {
	if len(p.GetApiKey()) > 0 {
		k := s.apiKeys[string(p.ApiKey)]
		if !admits(k, p, s.now) {
			return caller{}, unauthenticated(p)
		}
		return s.keyCaller(k), nil
	}
	if p.GetSubject() != nil {
		return subjectCaller(s.issuers, s.keys, p)
	}
	if u := s.userOf(p); u != nil {
		return userCaller(u), nil
	}
	return caller{}, unauthenticated(p)
}

// admin returns the user who sent a command, or an error if it was not an admin.
func (s *accounts) admin(p *fsmpb.Principal) (caller, *fsmpb.Error) {
	c, err := s.caller(p)
	if err == nil {
		err = c.lacks(fsmpb.Verb_ADMIN, "")
	}
	return c, err
}

// userOf returns the user of an access token or a verified password, or nil if it is no longer valid.
func (s *accounts) userOf(p *fsmpb.Principal) *fsmpb.User {
	u := s.userIDs[p.GetUser()]
	if u == nil || u.Version != p.GetVersion() || !isLoggedIn(u, p.GetFamily()) || !isSigned(s.keys, p) {
		return nil
	}
	return u
}

// isSigned returns false if RotateKeys has removed the key of an access token. A node that has not caught up yet still accepts
// such tokens.
func isSigned(keys *fsmpb.Keys, p *fsmpb.Principal) bool {
	return p.GetSigningKey() == "" || slices.ContainsFunc(keys.GetSigningKeys(), func(k *fsmpb.SigningKey) bool { return k.Id == p.SigningKey })
}

// queueFor returns the queue that a command names. Commands find queues only through it. It checks the name before it looks for
// the queue, so callers without the right do not learn whether the queue exists.
func (s *state) queueFor(c *caller, verb fsmpb.Verb, name string) (*queue, *fsmpb.Error) {
	if err := c.lacks(verb, name); err != nil {
		return nil, err
	}
	if q := s.queues[name]; q != nil {
		return q, nil
	}
	return nil, reject(CodeQueueNotFound)
}

// caller does the same as accounts.caller with the committed records.
func (v *View) caller(p *fsmpb.Principal) (caller, *fsmpb.Error) {
	if len(p.GetApiKey()) > 0 {
		if k := v.apiKeyByHash(p.ApiKey); admits(k, p, v.f.Now()) {
			if k.Owner == "" {
				return keyCaller(k), nil
			}
			// A view that is not frozen can see the key, and then its owner deleted, or a later user with the name.
			if u := v.User(k.Owner); u != nil && u.Id < k.Id {
				return ownedKeyCaller(k, u), nil
			}
		}
		return caller{}, unauthenticated(p)
	}
	if p.GetSubject() != nil {
		return subjectCaller(v.f.shared.issuers.Load(), v.f.Keys(), p)
	}
	u := v.User(p.GetName())
	if u == nil || u.Id != p.GetUser() || u.Version != p.GetVersion() || !isLoggedIn(u, p.GetFamily()) || !isSigned(v.f.Keys(), p) {
		return caller{}, unauthenticated(p)
	}
	return userCaller(u), nil
}

// queueFor does the same as state.queueFor for queries.
func (v *View) queueFor(c *caller, verb fsmpb.Verb, name string) (*fsmpb.Queue, *fsmpb.Error) {
	if err := c.lacks(verb, name); err != nil {
		return nil, err
	}
	if q := get(v, store.QueueKey(name), &fsmpb.Queue{}); q != nil && c.mayOn(verb, name, q.SelfRegistered) { // it may be newer than the check
		return q, nil
	}
	return nil, reject(CodeQueueNotFound)
}

func unauthenticated(p *fsmpb.Principal) *fsmpb.Error {
	if len(p.GetApiKey()) > 0 {
		return reject(CodeAPIKeyInvalid)
	}
	return reject(CodeUnauthenticated)
}

// maxAdminNames is the number of admins whose names users can see.
const maxAdminNames = 100

// checkPrincipal returns who sends a query, and whom to ask for more rights.
func (v *View) checkPrincipal(c *caller, q *fsmpb.CheckPrincipal) *fsmpb.QueryResult {
	if q.Right != nil {
		if err := c.lacks(q.Right.Verb, q.Right.Pattern); err != nil {
			return &fsmpb.QueryResult{Error: err}
		}
	}
	out := &fsmpb.Caller{Id: c.id, Name: cmp.Or(c.key.GetName(), c.name), IsApiKey: c.key != nil, Can: c.can, Issuer: c.issuer}
	if q.Admins && c.key == nil && c.issuer == "" {
		out.Admins = v.admins()
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Caller{Caller: out}}
}

// admins returns the names of the first admins.
func (v *View) admins() (names []string) {
	lower, upper := store.Users()
	for _, u := range list(v, lower, upper, func() *fsmpb.User { return &fsmpb.User{} }, -1) {
		if isAdmin(u.Can) && len(names) < maxAdminNames {
			names = append(names, u.Name)
		}
	}
	return names
}
