package auth

import (
	"bytes"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	maxCachedTokens  = 4096 // at most 16 MiB, even with the longest tokens
	maxCachedAPIKeys = 4096
)

// tokenCache stores the claims of valid access tokens, so that each signature is checked only once.
// It is emptied when the signing keys change. mu guards all fields.
type tokenCache struct {
	mu     sync.Mutex
	keys   []Key                          // the signing keys of the cached tokens
	recent *simplelru.LRU[string, Claims] // by the token's text
}

// newTokenCache returns an empty cache. size must be positive.
func newTokenCache(size int) *tokenCache {
	recent, err := simplelru.NewLRU[string, Claims](size, nil)
	if err != nil {
		panic(err)
	}
	return &tokenCache{recent: recent}
}

// get returns the claims of a token that is valid with these keys and has not expired.
func (c *tokenCache) get(keys *fsmpb.Keys, text string, now time.Time) (Claims, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !sameKeys(c.keys, keys) {
		return Claims{}, false
	}
	// Unlike Get, Peek does not count as a use, so retries do not keep an expired token in the cache.
	if claims, ok := c.recent.Peek(text); !ok || !now.Before(claims.Expires) {
		return Claims{}, false
	}
	return c.recent.Get(text)
}

// put adds a token that is valid with these keys.
func (c *tokenCache) put(keys *fsmpb.Keys, text string, claims Claims) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !sameKeys(c.keys, keys) {
		c.keys = signingKeys(keys)
		c.recent.Purge()
	}
	if !c.recent.Contains(text) {
		c.recent.Add(strings.Clone(text), claims)
	}
}

func sameKeys(have []Key, keys *fsmpb.Keys) bool {
	if len(have) != len(keys.GetSigningKeys()) {
		return false
	}
	for i, k := range keys.GetSigningKeys() {
		if have[i].ID != k.GetId() || !bytes.Equal(have[i].Secret, k.GetSecret()) {
			return false
		}
	}
	return true
}

// apiKeyCache stores the IDs of valid API keys. When it is full, it is emptied, which costs one lookup
// for each key. The zero value is ready to use.
type apiKeyCache struct {
	mu    sync.Mutex
	known map[string]cachedAPIKey // by the hash of the key
}

type cachedAPIKey struct {
	id   uint64
	hour int64 // of the last use, counted from 1970
}

// id returns 0 if the key is not in the cache.
func (k *apiKeyCache) id(hash []byte) uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.known[string(hash)].id
}

// use adds a valid key. It reports whether this is the first use in an hour.
func (k *apiKeyCache) use(hash []byte, id uint64, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	hour := now.Unix() / 3600
	if c, ok := k.known[string(hash)]; ok && c.hour == hour {
		return false
	}
	if k.known == nil || len(k.known) >= maxCachedAPIKeys {
		k.known = map[string]cachedAPIKey{}
	}
	k.known[string(hash)] = cachedAPIKey{id, hour}
	return true
}

func (k *apiKeyCache) forget(hash []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.known, string(hash))
}
