package auth

import (
	"context"
	"crypto"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The key set of go-oidc asks the issuer for each token with an unknown key, and keeps withdrawn keys until then. So a node has its own.
const (
	fetchPause = 5 * time.Second // between two fetches, so that forged tokens cannot flood the issuer
	keysLife   = 5 * time.Minute // after which the next token starts a fetch in the background. After twice as long, it waits for it
	maxKeys    = 100
)

// remotes has what this node has fetched from each issuer.
type remotes struct {
	kubernetes Kubernetes
	logger     hclog.Logger
	now        func() time.Time

	mu  sync.Mutex
	all map[remoteKey]*remote
}

// remoteKey has the fields of an issuer that decide where its keys come from.
type remoteKey struct {
	url, ca    string
	kubernetes bool
}

func keyOfRemote(i *fsmpb.Issuer) remoteKey { return remoteKey{i.Url, i.Ca, i.Kubernetes} }

// remote is the server of an issuer.
type remote struct {
	remoteKey
	all    *remotes
	client *http.Client

	mu       sync.Mutex
	known    fetched
	err      error         // of the last fetch
	began    time.Time     // of the last fetch
	ended    time.Time     // of the last finished fetch
	fetching chan struct{} // closed at the end of the current fetch; nil: none
}

// fetched is the result of the last successful fetch.
type fetched struct {
	at       time.Time
	provider *oidc.Provider // nil for Kubernetes
	keys     []jose.JSONWebKey
}

func (all *remotes) of(issuer *fsmpb.Issuer) *remote {
	all.mu.Lock()
	defer all.mu.Unlock()
	key := keyOfRemote(issuer)
	if all.all == nil {
		all.all = map[remoteKey]*remote{}
	}
	if all.all[key] == nil {
		all.all[key] = &remote{remoteKey: key, all: all, client: issuerClient(issuer.Ca)}
	}
	return all.all[key]
}

// keepOnly forgets deleted issuers once there are many.
func (all *remotes) keepOnly(issuers []*fsmpb.Issuer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.all) <= 2*fsm.MaxIssuers {
		return
	}
	for key := range all.all {
		if !slices.ContainsFunc(issuers, func(i *fsmpb.Issuer) bool { return keyOfRemote(i) == key }) {
			delete(all.all, key)
		}
	}
}

// get returns what is known, with the error of the last fetch. If it is not enough, get first waits for a fetch, unless there has just
// been one.
func (r *remote) get(ctx context.Context, enough func(fetched) bool) (fetched, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.all.now()
	isDown := r.err != nil && now.Sub(r.ended) < keysLife
	lacking := !enough(r.known) || now.Sub(r.known.at) > 2*keysLife && !isDown // a key may have been withdrawn since
	if (lacking || now.Sub(r.known.at) > keysLife) && r.fetching == nil && now.Sub(r.began).Abs() >= fetchPause {
		r.began, r.fetching = now, make(chan struct{})
		go r.refresh()
	}
	if done := r.fetching; lacking && done != nil {
		r.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
		}
		if r.mu.Lock(); r.fetching == done {
			return r.known, ctx.Err()
		}
	}
	return r.known, r.err
}

func (r *remote) refresh() {
	ctx, cancel := context.WithTimeout(context.Background(), issuerTimeout)
	defer cancel()
	found, err := r.fetch(ctx)
	if err != nil {
		r.all.logger.Warn("cannot fetch the keys of a trusted issuer; known keys still work", "issuer", r.url, "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err, r.ended = err, r.all.now(); err == nil {
		r.known = found
	}
	close(r.fetching)
	r.fetching = nil
}

func (r *remote) fetch(ctx context.Context) (found fetched, err error) {
	var body []byte
	if r.kubernetes {
		body, err = r.all.kubernetes.keys(ctx)
	} else if found.provider, err = oidc.NewProvider(oidc.ClientContext(ctx, r.client), r.url); err == nil {
		var document struct {
			Keys string `json:"jwks_uri"`
		}
		if err = found.provider.Claims(&document); err == nil {
			body, err = download(ctx, r.client, document.Keys, "")
		}
	}
	if err != nil {
		return found, err
	}
	found.at = r.all.now()
	found.keys, err = parseKeys(body)
	return found, err
}

// parseKeys returns the public signing keys of a JSON Web Key Set. It skips keys of other types.
func parseKeys(body []byte) (keys []jose.JSONWebKey, err error) {
	var set struct{ Keys []json.RawMessage }
	if err := json.Unmarshal(body, &set); err != nil {
		return nil, fmt.Errorf("the response is no key set: %w", err)
	}
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) == nil && key.IsPublic() && key.Use != "enc" && len(keys) < maxKeys {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("the key set has no public key for signatures")
	}
	return keys, nil
}

// unavailable returns the error for a client. The log has the reason, which can name internal addresses.
func unavailable(cause error) error {
	return &fsm.Error{Code: CodeIssuerUnavailable, Cause: cause, RetryAfter: fetchPause}
}

// discover returns the endpoints of an issuer.
func (r *remote) discover(ctx context.Context) (*oidc.Provider, error) {
	known, err := r.get(ctx, func(f fetched) bool { return f.provider != nil })
	if known.provider == nil {
		return nil, unavailable(err)
	}
	return known.provider, nil
}

// keyCheck is the oidc.KeySet for one token.
type keyCheck struct {
	remote      *remote
	unavailable error // the token may be valid, but its key is unknown and the issuer does not respond
}

// VerifySignature implements oidc.KeySet.
func (c *keyCheck) VerifySignature(ctx context.Context, text string) ([]byte, error) {
	algorithms := make([]jose.SignatureAlgorithm, len(issuerAlgorithms))
	for i, name := range issuerAlgorithms {
		algorithms[i] = jose.SignatureAlgorithm(name)
	}
	token, err := jose.ParseSignedCompact(text, algorithms)
	if err != nil {
		return nil, err
	}
	id := token.Signatures[0].Header.KeyID
	known, err := c.remote.get(ctx, func(f fetched) bool { return len(f.keysWith(id)) > 0 })
	keys := known.keysWith(id)
	if len(keys) == 0 && err != nil {
		c.unavailable = unavailable(err)
	}
	return (&oidc.StaticKeySet{PublicKeys: keys}).VerifySignature(ctx, text)
}

// keysWith returns the keys with an ID. A token without one can have any key.
func (f fetched) keysWith(id string) (keys []crypto.PublicKey) {
	for _, k := range f.keys {
		if id == "" || k.KeyID == id {
			keys = append(keys, k.Key)
		}
	}
	return keys
}
