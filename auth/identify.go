package auth

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// lookupTimeout is how long the leader may take to look up an unknown credential.
	lookupTimeout = 4 * time.Second
	// shortLookupTimeout applies to requests that must also work without a leader.
	shortLookupTimeout = time.Second

	// maxLookups and lookupPause limit the lookups of unknown credentials at the leader: 4 at once,
	// and 100 a second.
	maxLookups  = 4
	lookupPause = 40 * time.Millisecond
	// maxWaitingLookups limits how many requests wait for a lookup, because each one occupies a
	// connection.
	maxWaitingLookups = 100
	lookupWait        = time.Second
)

// Config is the configuration of an Authenticator.
type Config struct {
	Hasher         *Hasher        // nil: a new one; use one for each process, because it limits CPU usage
	TrustedProxies []netip.Prefix // whose X-Forwarded-For names the client
	LocalSecret    LocalSecret    // nil: no secret is accepted
	Logger         hclog.Logger   // for records of the audit trail; nil: none
	Kubernetes     Kubernetes

	// UnsignedAs is for development only. SQS clients on this machine then need no valid signature, and have the rights of this
	// user. Empty: they need one.
	UnsignedAs string
}

// Authenticator finds out who sends a request. It is safe for concurrent use.
type Authenticator struct {
	cluster        Cluster
	hasher         *Hasher
	throttle       *Throttle
	trustedProxies []netip.Prefix
	localSecret    LocalSecret
	logger         hclog.Logger

	unsignedAs string

	tokens     *tokenCache
	apiKeys    apiKeyCache
	accessKeys accessKeys
	lookups    gate // for lookups at the leader
	remotes    remotes
	failures   failureLimit
}

// New returns an Authenticator for the users of a cluster.
func New(cfg Config, cluster Cluster) *Authenticator {
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	return &Authenticator{
		cluster: cluster, hasher: cmp.Or(cfg.Hasher, NewHasher()), throttle: NewThrottle(cluster.Now),
		trustedProxies: cfg.TrustedProxies, localSecret: cfg.LocalSecret, logger: cfg.Logger, unsignedAs: cfg.UnsignedAs,
		tokens: newTokenCache(maxCachedTokens), lookups: gate{running: make(chan struct{}, maxLookups)},
		remotes: remotes{kubernetes: cfg.Kubernetes, logger: cfg.Logger, now: cluster.Now},
	}
}

// Anonymous returns a caller without a credential.
func (a *Authenticator) Anonymous() Caller { return Caller{auth: a} }

// Identify returns who sent a request. The leader looks up unknown API keys, because a write or a
// long poll with a forged one must not reach the Raft log. If the credential is invalid, the Caller
// has only its Method.
func (a *Authenticator) Identify(ctx context.Context, r *http.Request) (Caller, error) {
	c, err := a.readCredential(ctx, r)
	if err == nil && c.Method == ByAPIKey {
		c.ID, err = a.idOfKey(ctx, &c)
	}
	return c, err
}

// IdentifyWithoutLeader is Identify for requests that must also work without a leader. It asks the
// leader only about callers that this node does not know, because the state of this node may be
// older than an API key. The caller must have the right; nil means none.
func (a *Authenticator) IdentifyWithoutLeader(ctx context.Context, r *http.Request, right *fsmpb.Right) (Caller, error) {
	c, err := a.readCredential(ctx, r)
	if err != nil {
		return c, err
	}
	found, err := a.readStale(lookup(c.principal, right))
	if errcode.Has(err, errcode.Unauthenticated) {
		ctx, cancel := context.WithTimeout(ctx, shortLookupTimeout)
		defer cancel()
		// Without a leader, this node's state decides. But if a leader is only slow, or this node has
		// no state yet, nobody has found the credential invalid.
		newer, leaderErr := a.askLeader(ctx, lookup(c.principal, right))
		_, noState := a.cluster.Keys(ctx)
		if leaderErr == nil || errcode.Has(leaderErr, CodeTimeout) || noState != nil {
			found, err = newer, leaderErr
		}
	} else if err != nil && c.Method != ByAPIKey && right == nil { // this node has no state yet, but the signature is valid
		return c, nil
	}
	if err != nil {
		return c, err
	}
	if c.ID = found.GetCaller().GetId(); c.Method == ByAPIKey {
		a.useKey(c.principal.ApiKey, c.ID)
	}
	return c, nil
}

// readCredential checks the signature and the time of a token, or the format of an API key.
func (a *Authenticator) readCredential(ctx context.Context, r *http.Request) (Caller, error) {
	c := a.Anonymous()
	text, err := credential(r.Header)
	if err != nil {
		return c, err
	}
	if strings.HasPrefix(text, APIKeyPrefix) {
		c.Method = ByAPIKey
		hash, ok := HashAPIKey(text)
		if !ok {
			return c, &errcode.Error{Code: errcode.Unauthenticated,
				Detail: "This API key is mistyped or incomplete. An API key is " + APIKeyPrefix + " followed by 43 characters."}
		}
		c.principal = &fsmpb.Principal{ApiKey: hash}
		return c, nil
	}
	c.Method = ByToken
	claims, cached := a.cachedClaims(ctx, text)
	if !cached {
		if url := issuerOf(text); url != "" {
			c.Method = ByIssuer
			claims, err = a.subjectClaims(ctx, url, text)
			a.logFailure(r, tokenRejected, err)
		} else {
			claims, err = a.claims(ctx, text)
		}
	}
	if err != nil {
		return c, err
	}
	if claims.Subject != nil {
		c.Method, c.ID, c.Expires = ByIssuer, access.SubjectID(claims.Subject), claims.Expires
		c.principal = &fsmpb.Principal{Subject: claims.Subject, Family: claims.Family, SigningKey: claims.Key}
		return c, nil
	}
	c.ID, c.Expires = claims.User, claims.Expires
	c.principal = &fsmpb.Principal{Name: claims.Name, User: claims.User, Version: claims.Version, Family: claims.Family, SigningKey: claims.Key}
	return c, nil
}

// HasCredential reports whether a request has a token or an API key, valid or not.
func HasCredential(h http.Header) bool {
	return len(h.Values("Authorization")) > 0 || len(h.Values("X-Api-Key")) > 0
}

// credential returns the token or the API key in the headers. Two different ones are an error.
func credential(h http.Header) (string, error) {
	var found []string
	for _, value := range h.Values("Authorization") {
		scheme, text, _ := strings.Cut(value, " ")
		if text = strings.TrimSpace(text); text == "" || !strings.EqualFold(scheme, "Bearer") {
			return "", missingCredential()
		}
		found = append(found, text)
	}
	for _, value := range h.Values("X-Api-Key") {
		if value = strings.TrimSpace(value); !strings.HasPrefix(value, APIKeyPrefix) {
			return "", &errcode.Error{Code: errcode.Unauthenticated,
				Detail: "X-API-Key must be an API key, which begins with " + APIKeyPrefix + ". Send an access token as \"Authorization: Bearer <token>\"."}
		}
		found = append(found, value)
	}
	if len(found) == 0 {
		return "", missingCredential()
	}
	for _, other := range found[1:] {
		if other != found[0] {
			return "", &errcode.Error{Code: errcode.Unauthenticated, Detail: "The request has two different credentials. Send only one, in Authorization or in X-API-Key."}
		}
	}
	return found[0], nil
}

func missingCredential() error {
	return &errcode.Error{Code: errcode.Unauthenticated, Detail: "Authentication required. Send an access token or an API key as " +
		"\"Authorization: Bearer <token or key>\", or the key as \"X-API-Key: <key>\"."}
}

func (a *Authenticator) cachedClaims(ctx context.Context, text string) (Claims, bool) {
	keys, err := a.cluster.Keys(ctx)
	if err != nil {
		return Claims{}, false
	}
	return a.tokens.get(keys, text, a.cluster.Now())
}

// claims returns the content of an access token.
func (a *Authenticator) claims(ctx context.Context, text string) (Claims, error) {
	now := a.cluster.Now()
	c, err := a.withKeys(ctx, func(keys *fsmpb.Keys) (Claims, error) {
		c, err := ParseAccess(signingKeys(keys), text, now)
		if err == nil {
			a.tokens.put(keys, text, c)
		}
		return c, err
	})
	switch {
	case errors.Is(err, ErrTokenExpired):
		return c, &errcode.Error{Code: CodeTokenExpired, Cause: err}
	case errors.Is(err, ErrTokenInvalid), errors.Is(err, ErrTokenKey):
		return c, &errcode.Error{Code: errcode.Unauthenticated, Cause: err,
			Detail: "This cluster did not issue the access token. Log in and send the token from the response."}
	}
	return c, err
}

// idOfKey returns the ID of a caller's API key.
func (a *Authenticator) idOfKey(ctx context.Context, c *Caller) (uint64, error) {
	p := c.principal
	id := a.apiKeys.id(p.ApiKey)
	if id == 0 {
		found, err := a.readStale(lookup(p, nil))
		if err != nil { // this node may not have the newest keys
			ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
			defer cancel()
			found, err = a.askLeader(ctx, lookup(p, nil))
		}
		if errcode.Has(err, CodeOverloaded) { // this node may have caught up in the meantime
			if late, lateErr := a.readStale(lookup(p, nil)); lateErr == nil {
				found, err = late, nil
			}
		}
		if err != nil {
			return 0, err
		}
		id, c.keyName = found.GetCaller().GetId(), found.GetCaller().GetName()
	}
	a.useKey(p.ApiKey, id)
	return id, nil
}

// useKey records once an hour that an API key is in use. Nobody waits for that. If it fails, the next request tries again.
func (a *Authenticator) useKey(hash []byte, id uint64) {
	if !a.apiKeys.use(hash, id, a.cluster.Now()) {
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		anyone := a.Anonymous()
		if _, err := anyone.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_RecordKeyUse{RecordKeyUse: &fsmpb.RecordKeyUse{Id: id}}}); err != nil {
			a.apiKeys.forget(hash)
		}
	}()
}

// lookup asks whether the state has a caller with a right. nil means no right.
func lookup(p *fsmpb.Principal, right *fsmpb.Right) *fsmpb.Query {
	return &fsmpb.Query{Principal: p, Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{Right: right}}}
}

// askLeader reads what the state of this node may be too old for. Clients with forged credentials
// can cause that, so the number of lookups is limited.
func (a *Authenticator) askLeader(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	if !a.lookups.enter(ctx, maxWaitingLookups, lookupWait) {
		return nil, &errcode.Error{Code: CodeOverloaded,
			Detail: "This node is checking too many credentials that it does not know. Retry later or use another node."}
	}
	defer a.lookups.leave(lookupPause)
	return a.read(ctx, q)
}

// gate limits how many requests to another server run at once, and how many wait for that.
type gate struct {
	running chan struct{} // holds an element for each
	waiting atomic.Int32
}

// enter waits for a free place. It returns false after the timeout, or at once if too many requests wait.
func (g *gate) enter(ctx context.Context, maxWaiting int32, timeout time.Duration) bool {
	defer g.waiting.Add(-1)
	if g.waiting.Add(1) > maxWaiting {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case g.running <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// leave frees the place after a pause, which limits the rate.
func (g *gate) leave(pause time.Duration) { time.AfterFunc(pause, func() { <-g.running }) }
