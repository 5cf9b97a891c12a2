package auth

import (
	"context"
	"encoding/json" // not v2, which rejects key sets with duplicate names or invalid UTF-8
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// The key set of go-oidc asks the issuer for each token with an unknown key, and keeps withdrawn keys until then. So a node has its own.
const (
	fetchPause = 5 * time.Second // between two fetches, so that forged tokens cannot flood the issuer
	keysLife   = 5 * time.Minute // after which the next token starts a fetch in the background. After twice as long, it waits for it
	maxKeys    = 100
)

// fetchPolicy is how a request gets what the node lacks. A fetch continues when its requests stop waiting.
type fetchPolicy struct {
	pause time.Duration // after the start of the last fetch, in which the request starts no other
	wait  time.Duration // counted from the start of the fetch, so that a silent issuer delays few requests
}

var (
	forBearer     = fetchPolicy{fetchPause, 3 * time.Second} // clients have a timeout, and retry
	forLoginStart = fetchPolicy{fetchPause, issuerTimeout}
	forLoginEnd   = fetchPolicy{0, 2 * issuerTimeout} // the token comes from the issuer itself, and its code works only once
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
	all     *remotes
	client  *http.Client
	fetches atomic.Uint64 // how many have begun

	mu       sync.Mutex
	known    fetched
	err      error         // of the last fetch
	began    time.Time     // of the last fetch
	running  time.Time     // began on the clock of this process, for timers
	ended    time.Time     // of the last finished fetch
	fetching chan struct{} // closed at the end of the current fetch; nil: none
}

// fetched is the result of the last successful fetch.
type fetched struct {
	number   uint64 // of the fetch, from 1
	at       time.Time
	provider *oidc.Provider // nil for Kubernetes
	keys     []jose.JSONWebKey
	previous []jose.JSONWebKey // of the fetch before; they verify nothing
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
	if len(all.all) <= 2*limits.MaxIssuers {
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
func (r *remote) get(ctx context.Context, policy fetchPolicy, enough func(fetched) bool) (fetched, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.all.now()
	isDown := r.err != nil && now.Sub(r.ended) < keysLife
	lacking := !enough(r.known) || now.Sub(r.known.at) > 2*keysLife && !isDown // a key may have been withdrawn since
	if (lacking || now.Sub(r.known.at) > keysLife) && r.fetching == nil && now.Sub(r.began).Abs() >= policy.pause {
		r.began, r.running, r.fetching = now, time.Now(), make(chan struct{})
		go r.refresh(r.fetches.Add(1))
	}
	if done := r.fetching; lacking && done != nil {
		ctx, cancel := context.WithDeadline(ctx, r.running.Add(policy.wait))
		defer cancel()
		r.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
		}
		if r.mu.Lock(); r.fetching == done {
			return r.known, fmt.Errorf("the issuer has not responded yet: %w", ctx.Err())
		}
	}
	return r.known, r.err
}

func (r *remote) refresh(number uint64) {
	found, err := r.fetch(context.Background()) // the client limits each request
	if err != nil {
		r.all.logger.Warn("cannot fetch the keys of a trusted issuer; known keys still work", "issuer", r.url, "error", logText(err))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err, r.ended = err, r.all.now(); err == nil {
		found.number, found.previous = number, r.known.keys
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
	return &errcode.Error{Code: CodeIssuerUnavailable, Cause: cause, RetryAfter: fetchPause}
}

// discover returns the endpoints of an issuer.
func (r *remote) discover(ctx context.Context) (*oidc.Provider, error) {
	known, err := r.get(ctx, forLoginStart, func(f fetched) bool { return f.provider != nil })
	if known.provider == nil {
		return nil, unavailable(err)
	}
	return known.provider, nil
}
