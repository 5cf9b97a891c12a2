package auth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Tokens are the two tokens of a login.
type Tokens struct{ Access, Refresh string }

// VerifyPassword returns the user with this name and password. The state machine rejects commands
// for it if the user changes in the meantime.
func (a *Authenticator) VerifyPassword(ctx context.Context, r *http.Request, name, password string) (*fsmpb.Principal, error) {
	client := ClientAddress(r, a.trustedProxies)
	var u *fsmpb.User
	right, err := a.throttle.Check(client, name, func() (right bool, err error) {
		if u, err = a.userNamed(ctx, name); err != nil {
			return false, err
		}
		if u == nil { // as slow as a real check, so that the time does not tell who exists
			return false, a.hasher.VerifyUnknown(ctx, client, password)
		}
		return a.hasher.Verify(ctx, client, password, u.GetPasswordHash())
	})
	var throttled *ThrottledError
	switch {
	case errors.As(err, &throttled):
		return nil, &errcode.Error{Code: CodeTooManyAttempts, RetryAfter: throttled.Wait,
			Detail: fmt.Sprintf("Too many wrong passwords came from this address. Retry in %s.", throttled.Wait.Round(time.Second))}
	case err != nil:
		return nil, hashError(err)
	case !right:
		return nil, &errcode.Error{Code: CodeInvalidCredentials}
	}
	return &fsmpb.Principal{Name: u.GetName(), User: u.GetId(), Version: u.GetVersion()}, nil
}

// HashPassword returns the hash of a new password.
func (a *Authenticator) HashPassword(ctx context.Context, r *http.Request, password string) (string, error) {
	hash, err := a.hasher.Hash(ctx, ClientAddress(r, a.trustedProxies), password)
	if err != nil {
		return "", hashError(err)
	}
	return hash, nil
}

// userNamed returns nil if there is no such user. A new cluster gets its first user together with its keys, so a node without
// keys cannot know this.
func (a *Authenticator) userNamed(ctx context.Context, name string) (*fsmpb.User, error) {
	_, unready := a.cluster.Keys(ctx)
	result, err := a.read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: name}}})
	if errcode.Has(err, errcode.UserNotFound) {
		return nil, unready
	}
	return result.GetUser(), err
}

// hashError translates an error of the hasher. Nothing was proposed yet.
func hashError(err error) error {
	switch {
	case errors.As(err, new(*errcode.Error)):
		return err
	case errors.Is(err, ErrBusy):
		return &errcode.Error{Code: CodeBusy, Detail: "Too many passwords are being checked at the moment. Retry in a second.", Cause: err}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return &errcode.Error{Code: CodeTimeout, Detail: "The password could not be checked in time. Retry later.", Cause: err}
	}
	return &errcode.Error{Code: CodeInternal, Cause: err}
}

// Login creates tokens for a user whose password VerifyPassword has checked.
func (a *Authenticator) Login(ctx context.Context, user *fsmpb.Principal) (Tokens, error) {
	return a.login(ctx, &fsmpb.Login{User: user}, limits.AccessTokenLife)
}

// login signs with the leader's key, because that of this node may have just been revoked. The password was correct, so this read
// does not wait behind the lookups of unknown credentials.
func (a *Authenticator) login(ctx context.Context, login *fsmpb.Login, accessLife time.Duration) (Tokens, error) {
	result, err := a.read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetKeys{GetKeys: &fsmpb.GetKeys{}}})
	if err != nil {
		return Tokens{}, err
	}
	return a.createTokens(ctx, result.GetKeys(), &fsmpb.Command{Op: &fsmpb.Command_Login{Login: login}}, accessLife)
}

// LoginBrowser returns the access token for a login cookie. It lasts as long as its login, because a refresh would need a leader,
// and people need the console most when there is none.
func (a *Authenticator) LoginBrowser(ctx context.Context, user *fsmpb.Principal) (string, error) {
	tokens, err := a.login(ctx, &fsmpb.Login{User: user, Browser: true}, limits.RefreshTokenLife)
	return tokens.Access, err
}

// Logout revokes the login of the caller's access token.
func (c *Caller) Logout(ctx context.Context) error {
	logout := &fsmpb.Logout{User: c.principal.GetUser(), Family: c.principal.GetFamily(), OfSubject: c.principal.GetSubject() != nil}
	_, err := c.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_Logout{Logout: logout}})
	return err
}

// Refresh replaces the tokens of a login. A retry within a few seconds returns the same ones.
// It signs with the keys that accepted the old token, so a revoked login never gets the key that has replaced them.
func (a *Authenticator) Refresh(ctx context.Context, refreshToken string) (Tokens, error) {
	c, keys, err := a.refreshClaims(ctx, refreshToken)
	if err != nil {
		return Tokens{}, err
	}
	return a.createTokens(ctx, keys, &fsmpb.Command{Op: &fsmpb.Command_RefreshToken{
		RefreshToken: &fsmpb.RefreshToken{User: c.User, Family: c.Family, Generation: c.Generation},
	}}, limits.AccessTokenLife)
}

// Logout revokes the login that a refresh token belongs to, with all of its tokens. Any refresh
// token of the login will do, even an old one. An expired one has nothing left to revoke.
func (a *Authenticator) Logout(ctx context.Context, refreshToken string) error {
	c, _, err := a.refreshClaims(ctx, refreshToken)
	if errors.Is(err, ErrTokenExpired) {
		return nil
	}
	if err != nil {
		return err
	}
	anyone := a.Anonymous()
	_, err = anyone.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_Logout{Logout: &fsmpb.Logout{User: c.User, Family: c.Family}}})
	return err
}

// createTokens proposes a login or a refresh and signs its tokens. They depend only on the result
// and the key, so every node returns the same tokens for a retried refresh.
func (a *Authenticator) createTokens(ctx context.Context, keys *fsmpb.Keys, command *fsmpb.Command, accessLife time.Duration) (Tokens, error) {
	all := signingKeys(keys)
	if len(all) == 0 { // before the command, which would be useless without a key
		return Tokens{}, &errcode.Error{Code: CodeInternal, Cause: errors.New("the cluster has no signing key")}
	}
	key, anyone := all[len(all)-1], a.Anonymous()
	result, err := anyone.Propose(ctx, command)
	if err != nil {
		return Tokens{}, err
	}
	f := result.GetFamily()
	c := Claims{Name: f.GetUserName(), User: f.GetUser(), Version: f.GetUserVersion(),
		Family: f.GetId(), Generation: f.GetGeneration()}
	access, err := SignAccess(key, c, f.GetRotatedMs(), accessLife)
	if err != nil {
		return Tokens{}, err
	}
	refresh, err := SignRefresh(key, c, f.GetRotatedMs(), limits.RefreshTokenLife)
	return Tokens{access, refresh}, err
}

// refreshClaims returns the content of a refresh token, and the keys that accepted it. The state machine decides whether it may
// still be used.
func (a *Authenticator) refreshClaims(ctx context.Context, text string) (c Claims, used *fsmpb.Keys, err error) {
	c, err = a.withKeys(ctx, func(keys *fsmpb.Keys) (Claims, error) {
		used = keys
		return ParseRefresh(signingKeys(keys), text, a.cluster.Now())
	})
	switch {
	case errors.Is(err, ErrTokenExpired):
		return c, nil, &errcode.Error{Code: errcode.RefreshInvalid, Detail: "The refresh token has expired. Log in again.", Cause: err}
	case errors.Is(err, ErrTokenInvalid), errors.Is(err, ErrTokenKey):
		return c, nil, &errcode.Error{Code: errcode.RefreshInvalid, Detail: "This cluster did not issue the refresh token. Log in again.", Cause: err}
	}
	return c, used, err
}

// withKeys parses a token with the keys of this node. If they do not include the token's key, it
// asks the leader.
func (a *Authenticator) withKeys(ctx context.Context, parse func(*fsmpb.Keys) (Claims, error)) (Claims, error) {
	if keys, err := a.cluster.Keys(ctx); err == nil {
		if c, err := parse(keys); !errors.Is(err, ErrTokenKey) {
			return c, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	keys, err := a.LeaderKeys(ctx)
	if err != nil {
		return Claims{}, err
	}
	return parse(keys)
}

// Keys returns this node's copy of the cluster's keys, or the leader's if there is none yet.
func (a *Authenticator) Keys(ctx context.Context) (*fsmpb.Keys, error) {
	if keys, err := a.cluster.Keys(ctx); err == nil {
		return keys, nil
	}
	return a.LeaderKeys(ctx)
}

// LeaderKeys returns the current keys, for a token or receipt handle that does not fit this node's
// copy.
func (a *Authenticator) LeaderKeys(ctx context.Context) (*fsmpb.Keys, error) {
	result, err := a.askLeader(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetKeys{GetKeys: &fsmpb.GetKeys{}}})
	return result.GetKeys(), err
}

// signingKeys returns the keys for tokens, the newest last.
func signingKeys(keys *fsmpb.Keys) []Key {
	out := make([]Key, 0, len(keys.GetSigningKeys()))
	for _, k := range keys.GetSigningKeys() {
		out = append(out, Key{ID: k.GetId(), Secret: k.GetSecret()})
	}
	return out
}
