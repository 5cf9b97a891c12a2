package access

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A principal names the sender of a command or query. The node has checked the signature of an
// access token or hashed an API key. The state machine decides whether the user, the login or the
// key still exists, and what it may do.

// Caller is who sent a command or query: a user, an API key, or the subject of a trusted issuer.
type Caller struct {
	ID   uint64 // of the user or the key
	Name string
	Can  []*fsmpb.Right
	Key  *fsmpb.APIKey // nil: no API key

	Issuer string // of a subject

	Origins QueueOrigins // for rights with the pattern rights.RegisteredQueues

	IsSchedule bool // the cluster sends a message at its planned time
}

// UserCaller returns a user as a caller.
func UserCaller(u *fsmpb.User) Caller { return Caller{ID: u.Id, Name: u.Name, Can: u.Can} }

// KeyCaller returns an API key that belongs to nobody as a caller.
func KeyCaller(k *fsmpb.APIKey) Caller { return Caller{ID: k.Id, Name: k.Name, Can: k.Can, Key: k} }

// KeyCaller returns an API key as a caller, with the rights of its owner if it has one.
func (a *Accounts) KeyCaller(k *fsmpb.APIKey) Caller {
	if k.Owner != "" {
		return OwnedKeyCaller(k, a.Users[k.Owner])
	}
	return KeyCaller(k)
}

// Lacks returns an error that names the right if the caller does not have it.
func (c *Caller) Lacks(verb fsmpb.Verb, name string) *fsmpb.Error {
	if c.May(verb, name) {
		return nil
	}
	return Forbidden(verb, name)
}

// Forbidden returns the rejection that names a missing right.
func Forbidden(verb fsmpb.Verb, name string) *fsmpb.Error {
	return &fsmpb.Error{Code: errcode.Forbidden, Missing: &fsmpb.Right{Verb: verb, Pattern: name}}
}

// LacksTarget returns an error if the caller may not put messages into another queue. An empty name means none.
func (c *Caller) LacksTarget(name string) *fsmpb.Error {
	if name == "" {
		return nil
	}
	return c.Lacks(fsmpb.Verb_SEND, name)
}

// Caller returns who sent a command.
func (a *Accounts) Caller(p *fsmpb.Principal) (Caller, *fsmpb.Error) {
	c, err := a.identify(p)
	c.Origins = a.hooks.Origins
	return c, err
}

func (a *Accounts) identify(p *fsmpb.Principal) (Caller, *fsmpb.Error) {
	if len(p.GetApiKey()) > 0 {
		k := a.APIKeys[string(p.ApiKey)]
		if !Admits(k, p, a.Now) {
			return Caller{}, Unauthenticated(p)
		}
		return a.KeyCaller(k), nil
	}
	if p.GetSubject() != nil {
		if HasLoggedOut(a.Batch.Get, p) {
			return Caller{}, Unauthenticated(p)
		}
		return SubjectCaller(a.Issuers, a.Keys, p)
	}
	if u := a.userOf(p); u != nil {
		return UserCaller(u), nil
	}
	return Caller{}, Unauthenticated(p)
}

// admin returns the user who sent a command, or an error if it was not an admin.
func (a *Accounts) admin(p *fsmpb.Principal) (Caller, *fsmpb.Error) {
	c, err := a.Caller(p)
	if err == nil {
		err = c.Lacks(fsmpb.Verb_ADMIN, "")
	}
	return c, err
}

// userOf returns the user of an access token or a verified password, or nil if it is no longer valid.
func (a *Accounts) userOf(p *fsmpb.Principal) *fsmpb.User {
	u := a.UserIDs[p.GetUser()]
	if u == nil || u.Version != p.GetVersion() || !IsLoggedIn(u, p.GetFamily()) || !IsSigned(a.Keys, p) {
		return nil
	}
	return u
}

// IsSigned returns false if RotateKeys has removed the key of an access token. A node that has not caught up yet still accepts
// such tokens.
func IsSigned(keys *fsmpb.Keys, p *fsmpb.Principal) bool {
	return p.GetSigningKey() == "" || slices.ContainsFunc(keys.GetSigningKeys(), func(k *fsmpb.SigningKey) bool { return k.Id == p.SigningKey })
}

// Unauthenticated returns the rejection of a principal that is not valid.
func Unauthenticated(p *fsmpb.Principal) *fsmpb.Error {
	if len(p.GetApiKey()) > 0 {
		return errcode.Reject(errcode.APIKeyInvalid)
	}
	return errcode.Reject(errcode.Unauthenticated)
}

// LacksSends returns the first job that a caller may not send, and the missing permission.
func (c *Caller) LacksSends(jobs []*fsmpb.QueuedMessage) (int, *fsmpb.Error) {
	for i, f := range jobs {
		if err := c.Lacks(fsmpb.Verb_SEND, f.Queue); err != nil {
			return i, err
		}
	}
	return 0, nil
}

// LacksSet returns an error if the caller may not send to the queue of a set.
func (c *Caller) LacksSet(rec *fsmpb.Set) *fsmpb.Error {
	if !c.MayOn(fsmpb.Verb_SEND, rec.Queue, rec.SelfRegistered) {
		return Forbidden(fsmpb.Verb_SEND, rec.Queue)
	}
	return nil
}
