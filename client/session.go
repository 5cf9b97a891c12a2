package client

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

// Tokens are the result of a login. The access token is valid for minutes. The refresh token is
// valid for days, but works only once.
type Tokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

// TokenStore stores the tokens of one login. Several clients can share it, also in different
// processes.
type TokenStore interface {
	// Update calls renew with the stored tokens, and stores those that it returns. Only one client
	// at a time may be in renew, because a refresh token works only once.
	Update(ctx context.Context, renew func(Tokens) (Tokens, error)) error
}

// memoryStore stores tokens for one client. alone is a lock that can time out.
type memoryStore struct {
	alone  chan struct{}
	tokens Tokens
}

func newMemoryStore(t Tokens) *memoryStore {
	return &memoryStore{alone: make(chan struct{}, 1), tokens: t}
}

// Update implements TokenStore.
func (s *memoryStore) Update(ctx context.Context, renew func(Tokens) (Tokens, error)) error {
	select {
	case s.alone <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-s.alone }()
	tokens, err := renew(s.tokens)
	if err == nil {
		s.tokens = tokens
	}
	return err
}

// session holds the credentials of a client.
type session struct {
	username, password string
	fixed              bool   // an API key, or a token that cannot be renewed
	file               string // has the current API key or token; empty: none
	store              TokenStore

	mu     sync.Mutex
	access string // copy of the access token in the store
}

func newSession(c *Config) *session {
	s := &session{username: c.Username, password: c.Password, store: c.Tokens}
	switch {
	case c.APIKeyFile != "":
		s.access, s.file = c.APIKey, c.APIKeyFile
	case c.APIKey != "":
		s.access, s.fixed = c.APIKey, true
	case c.Username == "" && c.Tokens == nil:
		s.access, s.fixed = c.Token, true
	case c.Tokens == nil:
		s.access, s.store = c.Token, newMemoryStore(Tokens{Access: c.Token})
	}
	return s
}

// hasCredentials reports whether there are credentials, or tokens that may exist in the store.
func (s *session) hasCredentials() bool {
	return s.token() != "" || s.username != "" || s.store != nil && !s.fixed
}

func (s *session) token() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.access
}

func (s *session) keep(access string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.access = access
}

// Token returns the API key or an access token. It logs in if necessary.
func (c *Client) Token(ctx context.Context) (string, error) {
	if c.sessions.file != "" {
		c.sessions.reload()
	}
	if token := c.sessions.token(); token != "" {
		return token, nil
	}
	return c.Renew(ctx, "")
}

// Renew returns another access token than stale, which was rejected. It reads APIKeyFile, uses the
// refresh token, or logs in. Concurrent callers share one renewal.
func (c *Client) Renew(ctx context.Context, stale string) (string, error) {
	s := c.sessions
	if s.fixed {
		return "", errors.New("no credentials: set APIKey, Username and Password, or Token")
	}
	if s.file != "" {
		if s.reload(); s.token() == stale {
			return "", errSameKey
		}
		return s.token(), nil
	}
	var access string
	err := s.store.Update(ctx, func(t Tokens) (Tokens, error) {
		if t.Access != "" && t.Access != stale {
			access = t.Access // another client has renewed it
			return t, nil
		}
		renewed, err := c.renew(ctx, t.Refresh)
		access = renewed.Access
		return renewed, err
	})
	if err != nil {
		return "", err
	}
	s.keep(access)
	return access, nil
}

// renew uses the refresh token, and logs in only if the cluster rejects it.
func (c *Client) renew(ctx context.Context, refresh string) (Tokens, error) {
	if refresh != "" {
		t, err := c.refresh(ctx, refresh)
		if !isUnauthorized(err) || c.sessions.username == "" {
			return t, err
		}
	}
	if c.sessions.username == "" {
		return Tokens{}, errors.New("not logged in: there are no tokens, user name and password")
	}
	return c.logIn(ctx)
}

// After the first use of a refresh token, the cluster returns the same tokens again for ten
// seconds. A later use ends the login. A node may take 4 s for a request, so these limits end all
// attempts after 9 s.
const (
	refreshAttempt = 4 * time.Second
	refreshRetries = 5 * time.Second
)

// refresh renews the tokens. It limits the time for retries.
func (c *Client) refresh(ctx context.Context, refresh string) (t Tokens, err error) {
	in := struct {
		Refresh string `json:"refresh_token"`
	}{refresh}
	err = c.do(ctx, call{method: http.MethodPost, path: "/auth/refresh", in: in, out: &t, repeatable: true, anonymous: true,
		attempt: refreshAttempt, lastTry: time.Now().Add(refreshRetries)})
	return t, err
}

func (c *Client) logIn(ctx context.Context) (t Tokens, err error) {
	in := struct {
		Username string `json:"username"`
		Password string `json:"password"`
	}{c.sessions.username, c.sessions.password}
	err = c.do(ctx, call{method: http.MethodPost, path: "/auth/login", in: in, out: &t, repeatable: true, anonymous: true})
	return t, err
}

// Login logs in with the configured user name and password, and stores the tokens. Other calls also
// log in if necessary.
func (c *Client) Login(ctx context.Context) error {
	if c.sessions.username == "" {
		return errors.New("no credentials: set Username and Password")
	}
	var access string
	err := c.sessions.store.Update(ctx, func(Tokens) (Tokens, error) {
		t, err := c.logIn(ctx)
		access = t.Access
		return t, err
	})
	if err == nil {
		c.sessions.keep(access)
	}
	return err
}

// Logout ends the login at the cluster and deletes the stored tokens. Without a login it does
// nothing.
func (c *Client) Logout(ctx context.Context) error {
	s := c.sessions
	if s.fixed || s.file != "" {
		return errors.New("not logged in: an API key or access token has no login to end")
	}
	err := s.store.Update(ctx, func(t Tokens) (Tokens, error) {
		if t.Refresh == "" {
			return Tokens{}, nil
		}
		in := struct {
			Refresh string `json:"refresh_token"`
		}{t.Refresh}
		err := c.do(ctx, call{method: http.MethodPost, path: "/auth/logout", in: in, repeatable: true, anonymous: true})
		if isUnauthorized(err) {
			err = nil // it has ended already
		}
		return Tokens{}, err
	})
	if err == nil {
		s.keep("")
	}
	return err
}
