package fsm

import (
	"bytes"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// ownsKeys reports whether a caller is no admin, but may delete the keys of one user.
func (m *model) ownsKeys(by *modelCaller) bool {
	return !isModelAdmin(by.can) && !by.isSubject && (!by.isKey || by.owner != "")
}

func (m *model) createsOwnKey(by *modelCaller, c *fsmpb.CreateAPIKey) bool {
	return m.ownsKeys(by) && !by.isKey && len(c.Can) == 0
}

func (m *model) rightsOfKey(k *fsmpb.APIKey) []*fsmpb.Right {
	if k.Owner == "" {
		return k.Can
	}
	can := m.users[k.Owner].Can
	if !isModelAdmin(can) {
		return can
	}
	limited := []*fsmpb.Right{{Verb: fsmpb.Verb_MANAGE, Pattern: "*"}}
	if i := slices.IndexFunc(can, func(r *fsmpb.Right) bool { return r.Verb == fsmpb.Verb_BACKUP }); i >= 0 {
		limited = append(limited, can[i])
	}
	return limited
}

func (m *model) createKey(by *modelCaller, c *fsmpb.CreateAPIKey) *fsmpb.Result {
	owner := ""
	if m.createsOwnKey(by, c) {
		owner = by.name
	} else if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return err
	}
	if isModelAdmin(c.Can) || slices.ContainsFunc(m.keys, func(k *fsmpb.APIKey) bool { return bytes.Equal(k.Hash, c.Hash) }) {
		return coded(errcode.Invalid)
	}
	k := &fsmpb.APIKey{Id: m.newID(), CreatedBy: by.name, Can: c.Can, Name: c.Name, Hash: c.Hash, CreatedMs: m.now, Owner: owner, NoSqs: c.NoSqs}
	m.keys = append(m.keys, k)
	m.expireKey(k, c.ExpiresInDays)
	return m.showKey(k)
}

func (m *model) updateKey(by *modelCaller, c *fsmpb.UpdateAPIKey) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return err
	}
	k := m.key(c.Id)
	switch {
	case k == nil:
		return coded(errcode.APIKeyNotFound)
	case isOutdated(c.IfVersion, versions.OfAPIKey(k)):
		return coded(errcode.SettingsChanged)
	case isModelAdmin(c.Can), k.Owner != "" && len(c.Can) > 0:
		return coded(errcode.Invalid)
	case len(c.Can) > 0:
		k.Can = c.Can
	}
	if c.NoSqs {
		k.NoSqs = true
	}
	if c.ExpiresInDays != nil {
		m.expireKey(k, *c.ExpiresInDays)
	}
	return m.showKey(k)
}

func (m *model) deleteKey(by *modelCaller, c *fsmpb.DeleteAPIKey) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil && !m.ownsKeys(by) {
		return err
	}
	k := m.key(c.Id)
	if k == nil || m.ownsKeys(by) && k.Owner != by.name {
		return coded(errcode.APIKeyNotFound)
	}
	m.removeKey(k)
	return &fsmpb.Result{}
}

func (m *model) removeKey(k *fsmpb.APIKey) {
	delete(m.due, access.ExpiryDue(k))
	m.keys = slices.DeleteFunc(m.keys, func(o *fsmpb.APIKey) bool { return o == k })
	m.forget(func(l *modelList) bool { return l.id == k.Id })
}

func (m *model) key(id uint64) *fsmpb.APIKey {
	for _, k := range m.keys {
		if k.Id == id {
			return k
		}
	}
	return nil
}

func (m *model) expireKey(k *fsmpb.APIKey, days uint32) {
	delete(m.due, access.ExpiryDue(k))
	k.ExpiresMs = 0
	if days > 0 {
		k.ExpiresMs = m.now + int64(days)*24*time.Hour.Milliseconds()
		m.due[access.ExpiryDue(k)] = true
	}
}

func (m *model) showKey(k *fsmpb.APIKey) *fsmpb.Result {
	public := proto.CloneOf(k)
	public.Hash, public.Can = nil, m.rightsOfKey(k)
	return &fsmpb.Result{Value: &fsmpb.Result_ApiKey{ApiKey: public}}
}
