package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// caller does the same as access.Accounts.Caller with the committed records.
func (v *View) caller(p *fsmpb.Principal) (access.Caller, *fsmpb.Error) {
	if len(p.GetApiKey()) > 0 {
		if k := v.apiKeyByHash(p.ApiKey); access.Admits(k, p, v.reader.Now()) {
			if k.Owner == "" {
				return access.KeyCaller(k), nil
			}
			// A view that is not frozen can see the key, and then its owner deleted, or a later user with the name.
			if u := v.User(k.Owner); u != nil && u.Id < k.Id {
				return access.OwnedKeyCaller(k, u), nil
			}
		}
		return access.Caller{}, access.Unauthenticated(p)
	}
	if p.GetSubject() != nil {
		if access.HasLoggedOut(v.Get, p) {
			return access.Caller{}, access.Unauthenticated(p)
		}
		return access.SubjectCaller(v.reader.published.Issuers.Load(), v.reader.Keys(), p)
	}
	u := v.User(p.GetName())
	if u == nil || u.Id != p.GetUser() || u.Version != p.GetVersion() || !access.IsLoggedIn(u, p.GetFamily()) || !access.IsSigned(v.reader.Keys(), p) {
		return access.Caller{}, access.Unauthenticated(p)
	}
	return access.UserCaller(u), nil
}

// queueFor returns the record of a queue on which the caller has a right, as the writer does for commands.
func (v *View) queueFor(c *access.Caller, verb fsmpb.Verb, name string) (*fsmpb.Queue, *fsmpb.Error) {
	if err := c.Lacks(verb, name); err != nil {
		return nil, err
	}
	if q := Get(v, store.QueueKey(name), &fsmpb.Queue{}); q != nil && c.MayOn(verb, name, q.SelfRegistered) { // it may be newer than the check
		return q, nil
	}
	return nil, errcode.Reject(errcode.QueueNotFound)
}

// checkPrincipal returns who sends a query, and whom to ask for more rights.
func (v *View) checkPrincipal(c *access.Caller, q *fsmpb.CheckPrincipal) *fsmpb.QueryResult {
	if q.Right != nil {
		if err := c.Lacks(q.Right.Verb, q.Right.Pattern); err != nil {
			return &fsmpb.QueryResult{Error: err}
		}
	}
	out := &fsmpb.Caller{Id: c.ID, Name: cmp.Or(c.Key.GetName(), c.Name), IsApiKey: c.Key != nil, Can: c.Can, Issuer: c.Issuer}
	if q.Admins && c.Key == nil && c.Issuer == "" {
		out.Admins = v.admins()
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Caller{Caller: out}}
}

// admins returns the names of the first admins.
func (v *View) admins() (names []string) {
	lower, upper := store.Users()
	for _, u := range Records(v, lower, upper, func() *fsmpb.User { return &fsmpb.User{} }, -1) {
		if rights.IsAdmin(u.Can) && len(names) < maxAdminNames {
			names = append(names, u.Name)
		}
	}
	return names
}

// maxAdminNames is the number of admins whose names users can see.
const maxAdminNames = 100

// IsClosed implements access.QueueOrigins.
func (v *View) IsClosed(name string) bool {
	q := Get(v, store.QueueKey(name), &fsmpb.Queue{})
	return q != nil && !q.SelfRegistered
}

// MayLook reports whether a list of rights lets its owner see a queue, in the state of this node.
func (rd *Reader) MayLook(can []*fsmpb.Right, name string) bool {
	if !rights.IsSelfRegistered(can) {
		return rights.Allows(can, fsmpb.Verb_LOOK, name)
	}
	v := rd.CurrentView()
	defer v.Close()
	return (&access.Caller{Can: can, Origins: v}).May(fsmpb.Verb_LOOK, name)
}

// Users returns up to limit users with names after a given name, sorted by name and without
// password hashes. It also reports whether there are more.
func (v *View) Users(after string, limit int) (users []*fsmpb.User, more bool) {
	lower, upper := store.UsersAfter(after)
	records := Records(v, lower, upper, func() *fsmpb.User { return &fsmpb.User{} }, limit+1)
	if len(records) > limit {
		records, more = records[:limit], true
	}
	showsVersions := v.showsVersions()
	for _, u := range records {
		public := access.PublicUser(u)
		if showsVersions {
			public.SettingsVersion = versions.OfUser(u)
		}
		users = append(users, public)
	}
	return users, more
}

// apiKeyByHash returns a key as of the last batch, or nil. Do not change it.
func (v *View) apiKeyByHash(hash []byte) *fsmpb.APIKey {
	if k, ok := v.reader.published.APIKeys.Load().Load(string(hash)); ok && !v.closed {
		return k.(*fsmpb.APIKey)
	}
	return nil
}

// listAPIKeys returns the keys that match a query, without hashes. owner is the name of a user, or empty for all keys.
func (v *View) listAPIKeys(c *fsmpb.ListAPIKeys, owner string) *fsmpb.QueryResult {
	var keys []*fsmpb.APIKey
	lower, upper := store.APIKeys()
	for _, k := range Records(v, lower, upper, func() *fsmpb.APIKey { return &fsmpb.APIKey{} }, -1) {
		if k.Id > c.After && (c.CreatedBy == "" || k.CreatedBy == c.CreatedBy) && (owner == "" || k.Owner == owner) {
			k.Hash, k.Fingerprint = nil, access.KeyFingerprint(k.Hash)
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b *fsmpb.APIKey) int { return cmp.Compare(a.Id, b.Id) })
	more := len(keys) > int(c.Limit)
	if more {
		keys = keys[:c.Limit]
	}
	if v.showsVersions() {
		for _, k := range keys {
			k.SettingsVersion = versions.OfAPIKey(k)
		}
	}
	v.showRightsOfOwners(keys)
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_ApiKeys{ApiKeys: &fsmpb.APIKeyList{ApiKeys: keys, More: more}}}
}

// apiKey returns an API key with its hash, or nil if there is none with an SQS credential.
func (v *View) apiKey(id uint64) *fsmpb.APIKey {
	lower, upper := store.APIKeys()
	for _, k := range Records(v, lower, upper, func() *fsmpb.APIKey { return &fsmpb.APIKey{} }, -1) {
		if k.Id == id && !k.NoSqs {
			return k
		}
	}
	return nil
}

// listsOwnKeys reports whether a query lists the keys of a caller who is no admin.
func (v *View) listsOwnKeys(by *access.Caller, c *fsmpb.ListAPIKeys) bool {
	owner := by.KeyOwner()
	return c != nil && owner != "" && cmp.Or(c.CreatedBy, owner) == owner
}

// showRightsOfOwners gives the owned keys of a list the rights that they have now.
func (v *View) showRightsOfOwners(keys []*fsmpb.APIKey) {
	for _, k := range keys {
		if k.Owner != "" {
			k.Can = access.RightsOfOwner(v.User(k.Owner))
		}
	}
}

// listAudit returns the records that match a query, from oldest to newest.
func (v *View) listAudit(c *fsmpb.ListAudit) *fsmpb.QueryResult {
	const maxNewestAudit = 1_000 // records that a search for the newest ones examines
	out := &fsmpb.AuditList{}
	lower, upper := store.AuditAfter(c.After)
	scan, left := v.Scan, limits.MaxAuditRecords
	if v.freeze(); c.Newest && !v.closed {
		scan, left = v.frozen.ScanBack, maxNewestAudit
		if lower, _ = store.AuditAfter(0); c.After > 0 {
			upper, _ = store.AuditAfter(c.After - 1)
		}
	}
	scan(lower, upper, func(key, value []byte) bool {
		left--
		r := &fsmpb.AuditRecord{}
		if err := codec.Decode(value, r); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		if c.By != "" && r.By != c.By || c.Queue != "" && (!r.OfQueue || r.Target != c.Queue) {
			return left >= 0
		}
		if out.More = len(out.Records) == int(c.Limit); !out.More {
			out.Records = append(out.Records, r)
		}
		return !out.More
	})
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Audit{Audit: out}}
}
