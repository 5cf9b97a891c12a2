package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// In release 0.1, each API key belongs to a user. Such keys still work, like those that users who are no admins
// have created up to 0.7. No request creates another one, but the command remains, because it is valid at level 7.
// An owned key has no rights of its own. It can do what its owner can do now, except what only
// admins can. It is deleted with its owner, so a new user with the same name has no keys.

// maxOwnedKeys is the number of keys that one user can own, including expired ones.
const maxOwnedKeys = 100

// rightsOfOwner returns the rights of the keys of a user. In place of admin they have manage *.
func rightsOfOwner(u *fsmpb.User) []*fsmpb.Right {
	if !isAdmin(u.GetCan()) {
		return u.GetCan()
	}
	can := []*fsmpb.Right{{Verb: fsmpb.Verb_MANAGE, Pattern: AnyQueue}}
	if slices.ContainsFunc(u.Can, func(r *fsmpb.Right) bool { return r.Verb == fsmpb.Verb_BACKUP }) {
		can = append(can, &fsmpb.Right{Verb: fsmpb.Verb_BACKUP})
	}
	return can
}

// ownedKeyCaller has the name of the owner, because users choose the names of their keys and could pose as someone else.
func ownedKeyCaller(k *fsmpb.APIKey, owner *fsmpb.User) caller {
	return caller{id: k.Id, name: k.Owner, can: rightsOfOwner(owner), key: k}
}

// keyOwner returns the user whose keys are the only ones that the caller may list and delete. It is empty for admins, subjects and
// keys that belong to nobody.
func (c *caller) keyOwner() string {
	switch {
	case c.key != nil:
		return c.key.Owner
	case isAdmin(c.can), c.issuer != "":
		return ""
	}
	return c.name
}

// ownKeyCommand returns the owner if a command creates or deletes a key of a caller who is no admin. A key cannot create
// another one, which would survive its deletion.
func (s *accounts) ownKeyCommand(by *caller, c *fsmpb.Command) (owner string) {
	create := c.GetCreateApiKey()
	if c.GetDeleteApiKey() != nil || create != nil && len(create.Can) == 0 && by.key == nil {
		return by.keyOwner()
	}
	return ""
}

// applyOfOwner applies a command for which ownKeyCommand has returned an owner.
func (s *accounts) applyOfOwner(by *caller, owner string, c *fsmpb.Command) *fsmpb.Result {
	if create := c.GetCreateApiKey(); create != nil {
		return s.applyCreateAPIKey(by, create, owner)
	}
	if s.keyIDs[c.GetDeleteApiKey().Id].GetOwner() != owner {
		return rejected(CodeAPIKeyNotFound)
	}
	return s.applyDeleteAPIKey(c.GetDeleteApiKey())
}

// auditOwnKeys makes the owner the target of a record about own keys. Repeats then share a record, so users without rights cannot
// fill the trail with the names of keys.
func (s *accounts) auditOwnKeys(r *fsmpb.AuditRecord, c *fsmpb.Command) {
	if by, err := s.caller(c.Principal); err == nil {
		r.Target = cmp.Or(s.ownKeyCommand(&by, c), r.Target)
	}
}

// checkKeyLimits returns a rejection if there can be no other key of an owner, or of nobody. The two kinds are counted apart, so
// that users cannot keep admins from creating keys.
func (s *accounts) checkKeyLimits(owner string) *fsmpb.Result {
	sameKind, sameOwner := 0, 0
	for _, k := range s.apiKeys { // the order does not change the sums
		if (k.GetOwner() == "") == (owner == "") {
			sameKind++
		}
		if k.GetOwner() == owner {
			sameOwner++
		}
	}
	switch {
	case owner != "" && sameOwner >= maxOwnedKeys:
		return limitReached(CodeTooManyOwnKeys, sameOwner, maxOwnedKeys)
	case sameKind >= MaxAPIKeys:
		return limitReached(CodeTooManyAPIKeys, sameKind, MaxAPIKeys)
	}
	return nil
}

// deleteKeysOf deletes the keys that a user owns.
func (s *accounts) deleteKeysOf(u *fsmpb.User) {
	var owned []uint64
	for id, k := range s.keyIDs {
		if k.Owner == u.Name {
			owned = append(owned, id)
		}
	}
	slices.Sort(owned)
	for _, id := range owned {
		s.applyDeleteAPIKey(&fsmpb.DeleteAPIKey{Id: id})
	}
}

// listsOwnKeys reports whether a query lists the keys of a caller who is no admin.
func (v *View) listsOwnKeys(by *caller, c *fsmpb.ListAPIKeys) bool {
	owner := by.keyOwner()
	return c != nil && owner != "" && cmp.Or(c.CreatedBy, owner) == owner
}

// showRightsOfOwners gives the owned keys of a list the rights that they have now.
func (v *View) showRightsOfOwners(keys []*fsmpb.APIKey) {
	for _, k := range keys {
		if k.Owner != "" {
			k.Can = rightsOfOwner(v.User(k.Owner))
		}
	}
}
