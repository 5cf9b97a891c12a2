package access

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A join key proves that a node has a join token. A new cluster has one join key. Admins can create
// and revoke others.

// ApplyPutJoinKey adds a join key, and deletes those that have expired.
func (a *Accounts) ApplyPutJoinKey(c *fsmpb.PutJoinKey) *fsmpb.Result {
	if a.Keys == nil || c.JoinKey.GetId() == "" || len(c.JoinKey.GetKey()) == 0 {
		return errcode.Rejected(errcode.Invalid)
	}
	k := &fsmpb.JoinKey{Id: c.JoinKey.Id, Key: c.JoinKey.Key, CreatedMs: a.Now}
	if c.ExpiresInS > 0 {
		k.ExpiresMs = a.Now + int64(c.ExpiresInS)*1000
	}
	keys := proto.CloneOf(a.Keys)
	keys.JoinKeys = ValidJoinKeys(keys, a.Now)
	i := slices.IndexFunc(keys.JoinKeys, func(o *fsmpb.JoinKey) bool { return o.Id == k.Id })
	switch present := len(keys.JoinKeys); {
	case i >= 0: // a retry
		k = keys.JoinKeys[i]
	case present >= limits.MaxJoinKeys:
		return errcode.RejectedAtLimit(errcode.TooManyJoinTokens, present, limits.MaxJoinKeys)
	default:
		keys.JoinKeys = append(keys.JoinKeys, k)
	}
	a.SetKeys(keys)
	return &fsmpb.Result{Value: &fsmpb.Result_JoinKey{JoinKey: PublicJoinKey(k)}}
}

// ApplyRemoveJoinKey revokes a join key.
func (a *Accounts) ApplyRemoveJoinKey(c *fsmpb.RemoveJoinKey) *fsmpb.Result {
	keys := proto.CloneOf(a.Keys)
	i := slices.IndexFunc(keys.GetJoinKeys(), func(k *fsmpb.JoinKey) bool { return k.Id == c.Id })
	if i < 0 {
		return errcode.Rejected(errcode.JoinTokenNotFound)
	}
	keys.JoinKeys = slices.Delete(keys.JoinKeys, i, i+1)
	a.SetKeys(keys)
	return &fsmpb.Result{}
}

// ApplyRotateKeys revokes all tokens of users and nodes. API keys stay valid.
func (a *Accounts) ApplyRotateKeys(c *fsmpb.RotateKeys) *fsmpb.Result {
	if a.Keys == nil || len(c.SigningKey.GetSecret()) == 0 || len(c.JoinKey.GetKey()) == 0 {
		return errcode.Rejected(errcode.Invalid)
	}
	k := &fsmpb.JoinKey{Id: c.JoinKey.Id, Key: c.JoinKey.Key, CreatedMs: a.Now}
	a.SetKeys(&fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{c.SigningKey}, ReceiptKey: a.Keys.ReceiptKey, JoinKeys: []*fsmpb.JoinKey{k}})
	return &fsmpb.Result{Value: &fsmpb.Result_JoinKey{JoinKey: PublicJoinKey(k)}}
}

// SetKeys replaces the keys. Other goroutines read the old ones, so callers change a copy.
func (a *Accounts) SetKeys(keys *fsmpb.Keys) {
	a.Keys = keys
	a.Batch.Set(store.KeysKey(), a.Encode(keys))
}

// PublicJoinKey returns a copy without the key itself.
func PublicJoinKey(k *fsmpb.JoinKey) *fsmpb.JoinKey {
	return &fsmpb.JoinKey{Id: k.Id, CreatedMs: k.CreatedMs, ExpiresMs: k.ExpiresMs}
}

// ValidJoinKeys returns the join keys that have not expired.
func ValidJoinKeys(keys *fsmpb.Keys, now int64) (valid []*fsmpb.JoinKey) {
	for _, k := range keys.GetJoinKeys() {
		if k.ExpiresMs == 0 || now < k.ExpiresMs {
			valid = append(valid, k)
		}
	}
	return valid
}
