package auth

import (
	"context"
	"crypto/hmac"
	"encoding/base32"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// An access key ID has a prefix, the ID of its API key, and letters that nobody can guess. A signature can only be checked after
// the body has arrived, so without these letters anybody could use up the memory of a key for bodies.
const (
	accessKeyPrefix  = "FQ"
	accessKeyLetters = 10
)

// AccessKey returns the access key ID and the secret with which SQS clients use an API key. Both follow from the hash of the
// key, so every node knows them.
func AccessKey(id uint64, hash []byte) (accessKeyID, secret string) {
	letters := base32.StdEncoding.EncodeToString(hmacOf(hash, "fastqueue sqs id"))[:accessKeyLetters]
	return fmt.Sprintf("%s%08d%s", accessKeyPrefix, id, letters), base64.RawURLEncoding.EncodeToString(hmacOf(hash, "fastqueue sqs v1"))
}

// accessKey is an API key that an SQS client has used.
type accessKey struct {
	hash   []byte
	secret string
	latest atomic.Pointer[scopedKey]
}

// scopedKey signs the requests of one day and region.
type scopedKey struct {
	scope string
	key   []byte
}

func (k *accessKey) forScope(scope string) []byte {
	if latest := k.latest.Load(); latest != nil && latest.scope == scope {
		return latest.key
	}
	key := []byte("AWS4" + k.secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = hmacOf(key, part)
	}
	k.latest.Store(&scopedKey{scope, key})
	return key
}

// accessKeys caches keys by their access key IDs.
type accessKeys struct {
	mu   sync.Mutex
	byID map[string]*accessKey
}

func (k *accessKeys) get(id string) *accessKey {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.byID[id]
}

func (k *accessKeys) put(id string, key *accessKey) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byID == nil || len(k.byID) >= maxCachedAPIKeys {
		k.byID = map[string]*accessKey{}
	}
	k.byID[id] = key
}

func (k *accessKeys) forget(id string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.byID, id)
}

// IdentifySigned returns who seems to have signed a request. Check the signature when the body has arrived. The caches of this
// node can be old, so the state machine decides whether the key still has its SQS credential.
func (a *Authenticator) IdentifySigned(ctx context.Context, r *http.Request) (Caller, *Signature, error) {
	c := a.Anonymous()
	if a.unsignedAs != "" && IsLocal(r) {
		return a.unsignedCaller(ctx)
	}
	s, err := parseSignature(r)
	if err != nil {
		return c, nil, err
	}
	c.Method = ByAPIKey
	if s.key, err = a.accessKey(ctx, s.accessKey); err != nil {
		return c, nil, err
	}
	c.principal, c.accessKeyID = access.SQSPrincipal(s.key.hash), s.accessKey
	if c.ID, err = a.idOfKey(ctx, &c); err != nil {
		return c, nil, c.check(err)
	}
	return c, s, nil
}

// accessKey returns the key with an access key ID.
func (a *Authenticator) accessKey(ctx context.Context, given string) (*accessKey, error) {
	if key := a.accessKeys.get(given); key != nil {
		return key, nil
	}
	digits := strings.TrimPrefix(given[:max(0, len(given)-accessKeyLetters)], accessKeyPrefix)
	id, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return nil, accessKeyUnknown()
	}
	hash, err := a.findAPIKey(ctx, id)
	if err != nil {
		return nil, err
	}
	wanted, secret := AccessKey(id, hash)
	if !hmac.Equal([]byte(given), []byte(wanted)) {
		return nil, accessKeyUnknown()
	}
	key := &accessKey{hash: hash, secret: secret}
	a.accessKeys.put(wanted, key)
	return key, nil
}

func accessKeyUnknown() error {
	return signatureError(CodeAccessKeyUnknown, "The security token included in the request is invalid. "+
		"The access key ID and the secret come from \"fastqueue auth api-key create --sqs\".")
}

// findAPIKey returns the hash of an API key with an SQS credential. This node may not have the newest keys.
func (a *Authenticator) findAPIKey(ctx context.Context, id uint64) ([]byte, error) {
	query := &fsmpb.Query{Op: &fsmpb.Query_FindApiKey{FindApiKey: &fsmpb.FindAPIKey{Id: id}}}
	found, err := a.readStale(query)
	if err != nil {
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		found, err = a.askLeader(ctx, query)
	}
	if errcode.Has(err, errcode.APIKeyNotFound) {
		return nil, accessKeyUnknown()
	}
	return found.GetApiKey().GetHash(), err
}

// unsignedCaller returns the user of Config.UnsignedAs.
func (a *Authenticator) unsignedCaller(ctx context.Context) (Caller, *Signature, error) {
	c := a.Anonymous()
	found, err := a.read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: a.unsignedAs}}})
	if err != nil {
		return c, nil, err
	}
	u := found.GetUser()
	c.ID, c.Method = u.GetId(), ByLocalSecret
	c.principal = &fsmpb.Principal{Name: u.GetName(), User: u.GetId(), Version: u.GetVersion()}
	return c, nil, nil
}
