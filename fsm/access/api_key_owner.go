package access

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// In release 0.1, each API key belongs to a user. Such keys still work, like those that users who are no admins
// have created up to 0.7. No request creates another one, but the command remains, because it is valid at level 7.
// An owned key has no rights of its own. It can do what its owner can do now, except what only
// admins can. It is deleted with its owner, so a new user with the same name has no keys.

// maxOwnedKeys is the number of keys that one user can own, including expired ones.
const maxOwnedKeys = 100

// RightsOfOwner returns the rights of the keys of a user. In place of admin they have manage *.
func RightsOfOwner(u *fsmpb.User) []*fsmpb.Right {
	if !rights.IsAdmin(u.GetCan()) {
		return u.GetCan()
	}
	can := []*fsmpb.Right{{Verb: fsmpb.Verb_MANAGE, Pattern: rights.AnyQueue}}
	if slices.ContainsFunc(u.Can, func(r *fsmpb.Right) bool { return r.Verb == fsmpb.Verb_BACKUP }) {
		can = append(can, &fsmpb.Right{Verb: fsmpb.Verb_BACKUP})
	}
	return can
}

// OwnedKeyCaller has the name of the owner, because users choose the names of their keys and could pose as someone else.
func OwnedKeyCaller(k *fsmpb.APIKey, owner *fsmpb.User) Caller {
	return Caller{ID: k.Id, Name: k.Owner, Can: RightsOfOwner(owner), Key: k}
}

// KeyOwner returns the user whose keys are the only ones that the caller may list and delete. It is empty for admins, subjects and
// keys that belong to nobody.
func (c *Caller) KeyOwner() string {
	switch {
	case c.Key != nil:
		return c.Key.Owner
	case rights.IsAdmin(c.Can), c.Issuer != "":
		return ""
	}
	return c.Name
}

// OwnKeyCommand returns the owner if a command creates or deletes a key of a caller who is no admin. A key cannot create
// another one, which would survive its deletion.
func (a *Accounts) OwnKeyCommand(by *Caller, c *fsmpb.Command) (owner string) {
	create := c.GetCreateApiKey()
	if c.GetDeleteApiKey() != nil || create != nil && len(create.Can) == 0 && by.Key == nil {
		return by.KeyOwner()
	}
	return ""
}

// ApplyOfOwner applies a command for which OwnKeyCommand has returned an owner.
func (a *Accounts) ApplyOfOwner(by *Caller, owner string, c *fsmpb.Command) *fsmpb.Result {
	if create := c.GetCreateApiKey(); create != nil {
		return a.ApplyCreateAPIKey(by, create, owner)
	}
	if a.KeyIDs[c.GetDeleteApiKey().Id].GetOwner() != owner {
		return errcode.Rejected(errcode.APIKeyNotFound)
	}
	return a.ApplyDeleteAPIKey(c.GetDeleteApiKey())
}

// AuditOwnKeys makes the owner the target of a record about own keys. Repeats then share a record, so users without rights cannot
// fill the trail with the names of keys.
func (a *Accounts) AuditOwnKeys(r *fsmpb.AuditRecord, c *fsmpb.Command) {
	if by, err := a.Caller(c.Principal); err == nil {
		r.Target = cmp.Or(a.OwnKeyCommand(&by, c), r.Target)
	}
}

// checkKeyLimits returns a rejection if there can be no other key of an owner, or of nobody. The two kinds are counted apart, so
// that users cannot keep admins from creating keys.
func (a *Accounts) checkKeyLimits(owner string) *fsmpb.Result {
	sameKind, sameOwner := 0, 0
	for _, k := range a.APIKeys { // the order does not change the sums
		if (k.GetOwner() == "") == (owner == "") {
			sameKind++
		}
		if k.GetOwner() == owner {
			sameOwner++
		}
	}
	switch {
	case owner != "" && sameOwner >= maxOwnedKeys:
		return errcode.RejectedAtLimit(errcode.TooManyOwnKeys, sameOwner, maxOwnedKeys)
	case sameKind >= limits.MaxAPIKeys:
		return errcode.RejectedAtLimit(errcode.TooManyAPIKeys, sameKind, limits.MaxAPIKeys)
	}
	return nil
}

// deleteKeysOf deletes the keys that a user owns.
func (a *Accounts) deleteKeysOf(u *fsmpb.User) {
	var owned []uint64
	for id, k := range a.KeyIDs {
		if k.Owner == u.Name {
			owned = append(owned, id)
		}
	}
	slices.Sort(owned)
	for _, id := range owned {
		a.ApplyDeleteAPIKey(&fsmpb.DeleteAPIKey{Id: id})
	}
}
