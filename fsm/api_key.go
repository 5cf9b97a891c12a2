package fsm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// API keys are for programs. They belong to nobody, so they outlive the admins who create them (but see api_key_owner.go).
// FastQueue stores only the SHA-256 hash of a key. A slow hash is unnecessary because the key has 256
// random bits.

const maxHintBytes = 16

// KeyFingerprint identifies the API key with this hash. It does not reveal the hash, from which the SQS credential follows.
func KeyFingerprint(hash []byte) string {
	sum := sha256.Sum256(hash)
	return fmt.Sprintf("%x", sum[:16])
}

// hourOf returns the start of the hour that contains ms. The last use of an API key is recorded by
// the hour.
func hourOf(ms int64) int64 { return ms - ms%time.Hour.Milliseconds() }

func keyHasExpired(k *fsmpb.APIKey, now int64) bool { return k.ExpiresMs != 0 && k.ExpiresMs <= now }

// signedForSQS is the signing key of a principal whose request was signed with the SQS credential of an API key.
const signedForSQS = "sqs"

// SQSPrincipal returns the principal of a request that was signed with the SQS credential of the API key with this hash.
func SQSPrincipal(hash []byte) *fsmpb.Principal {
	return &fsmpb.Principal{ApiKey: hash, SigningKey: signedForSQS}
}

// admits reports whether a principal can use the key k, which may be nil.
func admits(k *fsmpb.APIKey, p *fsmpb.Principal, now int64) bool {
	return k != nil && !keyHasExpired(k, now) && !(k.NoSqs && p.SigningKey == signedForSQS)
}

func expiryDue(k *fsmpb.APIKey) store.Due {
	return store.Due{At: k.ExpiresMs, Kind: store.DueClock, Owner: k.Id}
}

func (s *accounts) cacheAPIKey(k *fsmpb.APIKey) { s.apiKeys[string(k.Hash)], s.keyIDs[k.Id] = k, k }

func (s *accounts) saveAPIKey(k *fsmpb.APIKey) {
	s.batch.Set(store.APIKey(k.Hash), s.encode(k))
	s.changedKeys = append(s.changedKeys, string(k.Hash))
}

// publishAPIKeys returns copies of the API keys by hash for other goroutines, because each long poll needs its key.
// Call it after each batch.
func (s *accounts) publishAPIKeys() *sync.Map {
	for _, hash := range s.changedKeys {
		if k := s.apiKeys[hash]; k != nil {
			s.publishedKeys.Store(hash, proto.CloneOf(k))
		} else {
			s.publishedKeys.Delete(hash)
		}
	}
	s.changedKeys = nil
	return s.publishedKeys
}

// apiKeyByHash returns a key as of the last batch, or nil. Do not change it.
func (v *View) apiKeyByHash(hash []byte) *fsmpb.APIKey {
	if k, ok := v.f.shared.apiKeys.Load().Load(string(hash)); ok && !v.closed {
		return k.(*fsmpb.APIKey)
	}
	return nil
}

func (s *accounts) loadAPIKeys(r scanner) (err error) {
	lower, upper := store.APIKeys()
	r.Scan(lower, upper, func(key, value []byte) bool {
		k := &fsmpb.APIKey{}
		if err = decode(value, k); err != nil {
			err = fmt.Errorf("API key record %x: %w", key, err)
			return false
		}
		s.cacheAPIKey(k)
		s.changedKeys = append(s.changedKeys, string(k.Hash))
		return true
	})
	return err
}

// applyRecordKeyUse records the hour in which an API key is used. The key may have been deleted or have expired.
func (s *accounts) applyRecordKeyUse(c *fsmpb.RecordKeyUse) *fsmpb.Result {
	if k := s.keyIDs[c.Id]; k != nil && k.LastUsedMs < hourOf(s.now) && !keyHasExpired(k, s.now) {
		k.LastUsedMs = hourOf(s.now)
		s.saveAPIKey(k)
	}
	return &fsmpb.Result{}
}

func (s *accounts) applyCreateAPIKey(by *caller, c *fsmpb.CreateAPIKey, owner string) *fsmpb.Result {
	if c.Name == "" || len(c.Name) > MaxAPIKeyNameBytes || len(c.Hash) != sha256.Size || len(c.Hint) > maxHintBytes ||
		c.ExpiresInDays > MaxAPIKeyDays || s.apiKeys[string(c.Hash)] != nil || !areRights(c.Can, true) {
		return rejected(CodeInvalid)
	}
	if rejection := s.checkKeyLimits(owner); rejection != nil {
		return rejection
	}
	k := &fsmpb.APIKey{Id: s.newID(), CreatedBy: by.name, Can: c.Can, Name: c.Name, Hash: c.Hash, Hint: c.Hint, CreatedMs: s.now, Owner: owner}
	k.NoSqs = c.NoSqs
	s.cacheAPIKey(k)
	s.expireIn(k, c.ExpiresInDays)
	s.saveAPIKey(k)
	return s.apiKeyResult(k)
}

func (s *accounts) applyUpdateAPIKey(c *fsmpb.UpdateAPIKey) *fsmpb.Result {
	k := s.keyIDs[c.Id]
	if k == nil {
		return rejected(CodeAPIKeyNotFound)
	}
	if k.Owner != "" && len(c.Can) > 0 {
		return rejected(CodeKeyHasOwner)
	}
	if !areRights(c.Can, true) || c.GetExpiresInDays() > MaxAPIKeyDays {
		return rejected(CodeInvalid)
	}
	if len(c.Can) > 0 {
		k.Can = c.Can
	}
	k.NoSqs = k.NoSqs || c.NoSqs
	if c.ExpiresInDays != nil {
		s.expireIn(k, *c.ExpiresInDays)
	}
	s.saveAPIKey(k)
	return s.apiKeyResult(k)
}

// expireIn sets when k expires, counted from now; 0: never.
func (s *accounts) expireIn(k *fsmpb.APIKey, days uint32) {
	if k.ExpiresMs != 0 {
		s.hooks.removeDue(expiryDue(k))
	}
	k.ExpiresMs = 0
	if days > 0 {
		k.ExpiresMs = s.now + int64(days)*24*time.Hour.Milliseconds()
		s.hooks.addDue(expiryDue(k))
	}
}

func (s *accounts) applyDeleteAPIKey(c *fsmpb.DeleteAPIKey) *fsmpb.Result {
	k := s.keyIDs[c.Id]
	if k == nil {
		return rejected(CodeAPIKeyNotFound)
	}
	s.expireIn(k, 0)
	s.hooks.dropResults(k.Id)
	s.batch.Delete(store.APIKey(k.Hash))
	delete(s.apiKeys, string(k.Hash))
	delete(s.keyIDs, k.Id)
	s.changedKeys = append(s.changedKeys, string(k.Hash))
	return &fsmpb.Result{}
}

// apiKeyResult returns a copy without the hash, and with the rights that the key has now.
func (s *accounts) apiKeyResult(k *fsmpb.APIKey) *fsmpb.Result {
	public := proto.CloneOf(k)
	public.Hash, public.Can = nil, s.keyCaller(k).can
	return &fsmpb.Result{Value: &fsmpb.Result_ApiKey{ApiKey: public}}
}

// listAPIKeys returns the keys that match a query, without hashes. owner is the name of a user, or empty for all keys.
func (v *View) listAPIKeys(c *fsmpb.ListAPIKeys, owner string) *fsmpb.QueryResult {
	var keys []*fsmpb.APIKey
	lower, upper := store.APIKeys()
	for _, k := range list(v, lower, upper, func() *fsmpb.APIKey { return &fsmpb.APIKey{} }, -1) {
		if k.Id > c.After && (c.CreatedBy == "" || k.CreatedBy == c.CreatedBy) && (owner == "" || k.Owner == owner) {
			k.Hash, k.Fingerprint = nil, KeyFingerprint(k.Hash)
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b *fsmpb.APIKey) int { return cmp.Compare(a.Id, b.Id) })
	more := len(keys) > int(c.Limit)
	if more {
		keys = keys[:c.Limit]
	}
	v.showRightsOfOwners(keys)
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_ApiKeys{ApiKeys: &fsmpb.APIKeyList{ApiKeys: keys, More: more}}}
}

// apiKey returns an API key with its hash, or nil if there is none with an SQS credential.
func (v *View) apiKey(id uint64) *fsmpb.APIKey {
	lower, upper := store.APIKeys()
	for _, k := range list(v, lower, upper, func() *fsmpb.APIKey { return &fsmpb.APIKey{} }, -1) {
		if k.Id == id && !k.NoSqs {
			return k
		}
	}
	return nil
}
