package auth

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/maphash"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// IssuerLoginLife is how long a login through an issuer lasts. The issuer is not asked again in that time.
const IssuerLoginLife = 8 * time.Hour

// IssuerLogin is a login with OpenID Connect that has begun. Only the browser keeps it, so any node can finish it.
type IssuerLogin struct {
	Issuer   string // its name
	Redirect string // the address to which the provider sends the browser back
	Secret   string // random, and in no address
}

// derive returns the state, the nonce or the PKCE verifier. None of them reveals the secret or another one.
func (l IssuerLogin) derive(purpose string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", purpose, l.Issuer, l.Redirect, l.Secret))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// HasState reports whether a response of the provider belongs to this login.
func (l IssuerLogin) HasState(response url.Values) bool {
	return l.Secret != "" && subtle.ConstantTimeCompare([]byte(response.Get("state")), []byte(l.derive("state"))) == 1
}

// LoginIssuers returns the names of the issuers that people can log in with. It needs no leader.
func (a *Authenticator) LoginIssuers(ctx context.Context) (names []string, err error) {
	all, err := a.issuers(ctx)
	for _, issuer := range all {
		if issuer.Login {
			names = append(names, issuer.Name)
		}
	}
	return names, err
}

// BeginIssuerLogin returns the address of the provider's login page.
func (a *Authenticator) BeginIssuerLogin(ctx context.Context, l IssuerLogin) (string, error) {
	_, config, err := a.oauthClient(ctx, l)
	if err != nil {
		return "", err
	}
	return config.AuthCodeURL(l.derive("state"), oidc.Nonce(l.derive("nonce")), oauth2.S256ChallengeOption(l.derive("verifier"))), nil
}

// FinishIssuerLogin checks the response of the provider, which is the query of r, and returns the access token for a login cookie.
func (a *Authenticator) FinishIssuerLogin(ctx context.Context, r *http.Request, l IssuerLogin) (_ string, err error) {
	defer func() { a.logFailure(r, loginFailed, err) }()
	response := r.URL.Query()
	switch {
	case !l.HasState(response):
		return "", loginRejected("This login has expired, is already finished, or did not begin in this browser. Log in again.")
	case response.Has("error"):
		return "", loginRejected("%s did not log you in: %s", l.Issuer, providerError(response.Get("error"), response.Get("error_description")))
	case response.Get("code") == "":
		return "", loginRejected("%s sent no authorization code. Log in again.", l.Issuer)
	}
	issuer, config, err := a.oauthClient(ctx, l)
	if err != nil {
		return "", err
	}
	var tokens *oauth2.Token
	if err := exchanges.run(ctx, l.Issuer, ClientAddress(r, a.trustedProxies), func() (err error) {
		ctx := oidc.ClientContext(ctx, a.remotes.of(issuer).client)
		tokens, err = config.Exchange(ctx, response.Get("code"), oauth2.VerifierOption(l.derive("verifier")))
		return exchangeError(l.Issuer, err)
	}); err != nil {
		return "", err
	}
	text, _ := tokens.Extra("id_token").(string)
	if text == "" {
		return "", loginRejected("%s sent no ID token. An admin must turn on OpenID Connect for this client at the provider.", l.Issuer)
	}
	token, subject, err := a.verify(ctx, issuer, text, forLoginEnd)
	if err != nil {
		return "", err
	}
	if token.Nonce != l.derive("nonce") {
		return "", loginRejected("%s sent the ID token of another login. Log in again.", l.Issuer)
	}
	return a.signSubject(ctx, subject, IssuerLoginLife)
}

// oauthClient returns the issuer of a login, and the settings of this cluster as its client.
func (a *Authenticator) oauthClient(ctx context.Context, l IssuerLogin) (*fsmpb.Issuer, *oauth2.Config, error) {
	all, err := a.issuers(ctx)
	if err != nil {
		return nil, nil, err
	}
	i := slices.IndexFunc(all, func(issuer *fsmpb.Issuer) bool { return issuer.Name == l.Issuer && issuer.Login })
	if i < 0 {
		return nil, nil, &errcode.Error{Code: errcode.IssuerNotFound, Detail: "This cluster offers no login with that provider."}
	}
	issuer := all[i]
	provider, err := a.remotes.of(issuer).discover(ctx)
	if err != nil {
		return nil, nil, providerDown(l.Issuer, err)
	}
	endpoint := provider.Endpoint()
	var offers struct {
		Methods []string `json:"token_endpoint_auth_methods_supported"`
	}
	if provider.Claims(&offers) != nil || endpoint.AuthURL == "" || endpoint.TokenURL == "" {
		return nil, nil, loginRejected("%s has no login for browsers. An admin must check the url of this issuer.", l.Issuer)
	}
	// Without a style, the library would send each rejected code a second time.
	endpoint.AuthStyle = oauth2.AuthStyleInParams
	if issuer.GetClientSecret() != "" && (len(offers.Methods) == 0 || slices.Contains(offers.Methods, "client_secret_basic")) {
		endpoint.AuthStyle = oauth2.AuthStyleInHeader
	}
	scopes := slices.DeleteFunc(slices.Clone(issuer.Scopes), func(scope string) bool { return scope == oidc.ScopeOpenID })
	return issuer, &oauth2.Config{ClientID: issuer.Audience, ClientSecret: issuer.GetClientSecret(), Endpoint: endpoint, RedirectURL: l.Redirect,
		Scopes: append([]string{oidc.ScopeOpenID}, scopes...)}, nil
}

// exchangeError explains why the provider gave no tokens. The body of its response can repeat the code or the client secret, so
// pages and logs get only the name of the error.
func exchangeError(issuer string, err error) error {
	rejection, responded := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case err == nil:
		return nil
	case !responded:
		return providerDown(issuer, err)
	case rejection.ErrorCode == "invalid_grant":
		return loginRejected("%s rejected the code of this login, which has expired or was already used. Log in again.", issuer)
	}
	name, status := providerError(rejection.ErrorCode, ""), rejection.Response.StatusCode
	err = loginRejected("%s rejected this cluster with the error %s. An admin must check audience and client_secret of this issuer.", issuer, name)
	if name == "" || status >= http.StatusInternalServerError {
		err = providerDown(issuer, fmt.Errorf("the token endpoint responds with status %d and the error %q", status, name))
	}
	return err
}

func providerError(name, description string) string {
	if description == "" {
		return fmt.Sprintf("%.60s", name)
	}
	return fmt.Sprintf("%.300s (%.60s)", description, name)
}

func providerDown(issuer string, cause error) error {
	return &errcode.Error{Code: CodeIssuerUnavailable, Cause: cause,
		Detail: issuer + " does not respond as it should. Try again later, or log in with a password. The log of this node has the reason."}
}

func loginRejected(format string, args ...any) error {
	return &errcode.Error{Code: errcode.Unauthenticated, Detail: fmt.Sprintf(format, args...)}
}

const (
	// exchangeLanes and exchangePause limit the wrong codes that reach providers: 16 a second, and one from each address.
	exchangeLanes = 16
	exchangePause = time.Second
	// maxWaitingExchanges limits the requests in a lane, because each one occupies a connection.
	maxWaitingExchanges = 16
	exchangeWait        = issuerTimeout // the people of an office share a lane, also at a slow provider
)

// exchanges is the limit of this process.
var exchanges = newExchangeLimit()

// exchangeLimit limits the requests that exchange a code for tokens, because anybody can begin a login and invent a code. An
// address always gets the same lane for an issuer, so a flood from it leaves the other lanes free.
type exchangeLimit struct {
	seed  maphash.Seed
	lanes [exchangeLanes]gate
}

func newExchangeLimit() *exchangeLimit {
	e := &exchangeLimit{seed: maphash.MakeSeed()}
	for i := range e.lanes {
		e.lanes[i].running = make(chan struct{}, 1)
	}
	return e
}

func (e *exchangeLimit) laneOf(issuer string, client netip.Addr) *gate {
	return &e.lanes[maphash.String(e.seed, issuer+" "+client.String())%exchangeLanes]
}

// run calls exchange when the lane of the client is free. A failure keeps the lane closed for a while.
func (e *exchangeLimit) run(ctx context.Context, issuer string, client netip.Addr, exchange func() error) error {
	lane := e.laneOf(issuer, client)
	if !lane.enter(ctx, maxWaitingExchanges, exchangeWait) {
		return &errcode.Error{Code: CodeBusy, Detail: "This node is checking too many logins. Try again in a moment."}
	}
	pause := exchangePause
	defer func() { lane.leave(pause) }()
	err := exchange()
	if err == nil {
		pause = 0
	}
	return err
}
