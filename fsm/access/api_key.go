package access

import (
	"crypto/sha256"
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/versions"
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

// Admits reports whether a principal can use the key k, which may be nil.
func Admits(k *fsmpb.APIKey, p *fsmpb.Principal, now int64) bool {
	return k != nil && !keyHasExpired(k, now) && !(k.NoSqs && p.SigningKey == signedForSQS)
}

// ExpiryDue returns the timer at which an API key expires.
func ExpiryDue(k *fsmpb.APIKey) store.Due {
	return store.Due{At: k.ExpiresMs, Kind: store.DueClock, Owner: k.Id}
}

func (a *Accounts) cacheAPIKey(k *fsmpb.APIKey) { a.APIKeys[string(k.Hash)], a.KeyIDs[k.Id] = k, k }

func (a *Accounts) saveAPIKey(k *fsmpb.APIKey) {
	a.Batch.Set(store.APIKey(k.Hash), a.Encode(k))
	a.changedKeys = append(a.changedKeys, string(k.Hash))
}

// PublishAPIKeys returns copies of the API keys by hash for other goroutines, because each long poll needs its key.
// Call it after each batch.
func (a *Accounts) PublishAPIKeys() *sync.Map {
	for _, hash := range a.changedKeys {
		if k := a.APIKeys[hash]; k != nil {
			a.publishedKeys.Store(hash, proto.CloneOf(k))
		} else {
			a.publishedKeys.Delete(hash)
		}
	}
	a.changedKeys = nil
	return a.publishedKeys
}

// LoadAPIKeys reads all API keys from the store.
func (a *Accounts) LoadAPIKeys(r txn.Scanner) (err error) {
	lower, upper := store.APIKeys()
	r.Scan(lower, upper, func(key, value []byte) bool {
		k := &fsmpb.APIKey{}
		if err = codec.Decode(value, k); err != nil {
			err = fmt.Errorf("API key record %x: %w", key, err)
			return false
		}
		a.cacheAPIKey(k)
		a.changedKeys = append(a.changedKeys, string(k.Hash))
		return true
	})
	return err
}

// ApplyRecordKeyUse records the hour in which an API key is used. The key may have been deleted or have expired.
func (a *Accounts) ApplyRecordKeyUse(c *fsmpb.RecordKeyUse) *fsmpb.Result {
	if k := a.KeyIDs[c.Id]; k != nil && k.LastUsedMs < hourOf(a.Now) && !keyHasExpired(k, a.Now) {
		k.LastUsedMs = hourOf(a.Now)
		a.saveAPIKey(k)
	}
	return &fsmpb.Result{}
}

// ApplyCreateAPIKey stores a new API key. owner is the name of a user, or empty.
func (a *Accounts) ApplyCreateAPIKey(by *Caller, c *fsmpb.CreateAPIKey, owner string) *fsmpb.Result {
	if c.Name == "" || len(c.Name) > limits.MaxAPIKeyNameBytes || len(c.Hash) != sha256.Size || len(c.Hint) > maxHintBytes ||
		c.ExpiresInDays > limits.MaxAPIKeyDays || a.APIKeys[string(c.Hash)] != nil || !rights.AreValid(c.Can, true) {
		return errcode.Rejected(errcode.Invalid)
	}
	if rejection := a.checkKeyLimits(owner); rejection != nil {
		return rejection
	}
	k := &fsmpb.APIKey{Id: a.NewID(), CreatedBy: by.Name, Can: c.Can, Name: c.Name, Hash: c.Hash, Hint: c.Hint, CreatedMs: a.Now, Owner: owner}
	k.NoSqs = c.NoSqs
	a.cacheAPIKey(k)
	a.expireIn(k, c.ExpiresInDays)
	a.saveAPIKey(k)
	return a.apiKeyResult(k)
}

// ApplyUpdateAPIKey changes the rights or the expiry of an API key, or ends its SQS credential.
func (a *Accounts) ApplyUpdateAPIKey(c *fsmpb.UpdateAPIKey) *fsmpb.Result {
	k := a.KeyIDs[c.Id]
	if k == nil {
		return errcode.Rejected(errcode.APIKeyNotFound)
	}
	if err := versions.Check(c.IfVersion, versions.OfAPIKey(k)); err != nil {
		return &fsmpb.Result{Error: err}
	}
	if k.Owner != "" && len(c.Can) > 0 {
		return errcode.Rejected(errcode.KeyHasOwner)
	}
	if !rights.AreValid(c.Can, true) || c.GetExpiresInDays() > limits.MaxAPIKeyDays {
		return errcode.Rejected(errcode.Invalid)
	}
	if len(c.Can) > 0 {
		k.Can = c.Can
	}
	k.NoSqs = k.NoSqs || c.NoSqs
	if c.ExpiresInDays != nil {
		a.expireIn(k, *c.ExpiresInDays)
	}
	a.saveAPIKey(k)
	return a.apiKeyResult(k)
}

// expireIn sets when k expires, counted from now; 0: never.
func (a *Accounts) expireIn(k *fsmpb.APIKey, days uint32) {
	if k.ExpiresMs != 0 {
		a.hooks.RemoveDue(ExpiryDue(k))
	}
	k.ExpiresMs = 0
	if days > 0 {
		k.ExpiresMs = a.Now + int64(days)*24*time.Hour.Milliseconds()
		a.hooks.AddDue(ExpiryDue(k))
	}
}

// ApplyDeleteAPIKey deletes an API key with its timer and its stored results.
func (a *Accounts) ApplyDeleteAPIKey(c *fsmpb.DeleteAPIKey) *fsmpb.Result {
	k := a.KeyIDs[c.Id]
	if k == nil {
		return errcode.Rejected(errcode.APIKeyNotFound)
	}
	a.expireIn(k, 0)
	a.hooks.DropResults(k.Id)
	a.Batch.Delete(store.APIKey(k.Hash))
	delete(a.APIKeys, string(k.Hash))
	delete(a.KeyIDs, k.Id)
	a.changedKeys = append(a.changedKeys, string(k.Hash))
	return &fsmpb.Result{}
}

// apiKeyResult returns a copy without the hash, and with the rights that the key has now.
func (a *Accounts) apiKeyResult(k *fsmpb.APIKey) *fsmpb.Result {
	public := proto.CloneOf(k)
	public.Hash, public.Can = nil, a.KeyCaller(k).Can
	return &fsmpb.Result{Value: &fsmpb.Result_ApiKey{ApiKey: public}}
}
