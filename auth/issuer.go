package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/golang-jwt/jwt/v5"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// issuerAlgorithms are those with public keys. With any other, a client could sign its own tokens.
var issuerAlgorithms = []string{
	oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA,
}

// issuerOf returns the claim iss of a token without checking anything. The tokens of a cluster have none.
func issuerOf(text string) string {
	var claims jwt.RegisteredClaims
	_, _, _ = jwt.NewParser().ParseUnverified(text, &claims) // a damaged token fails its check later
	return claims.Issuer
}

func listIssuers() *fsmpb.Query {
	return &fsmpb.Query{Op: &fsmpb.Query_ListIssuers{ListIssuers: &fsmpb.ListIssuers{}}}
}

// issuers returns the trusted issuers that this node knows. Callers must not change them.
func (a *Authenticator) issuers(context.Context) ([]*fsmpb.Issuer, error) {
	result, err := a.readStale(listIssuers())
	return result.GetIssuers().GetIssuers(), err
}

// subjectClaims checks a token that names an issuer. This node may not have the newest issuers and rules, so it asks the leader
// before it rejects a token for that reason.
func (a *Authenticator) subjectClaims(ctx context.Context, url, text string) (c Claims, err error) {
	own, _ := a.issuers(ctx) // without a state, the leader has them
	a.remotes.keepOnly(own)
	if c, err = a.firstAdmitting(ctx, own, url, text); !errors.Is(err, errNotConfigured) {
		return c, err
	}
	short, cancel := context.WithTimeout(ctx, shortLookupTimeout)
	defer cancel()
	newest, leaderErr := a.askLeader(short, listIssuers())
	switch {
	case errcode.Has(leaderErr, errcode.Unauthenticated):
		return c, err
	case leaderErr != nil: // a rejection would end a worker whose token may be valid
		return c, leaderErr
	}
	return a.firstAdmitting(ctx, newest.GetIssuers().GetIssuers(), url, text)
}

// errNotConfigured marks the rejections that another issuer or rule would prevent.
var errNotConfigured = errors.New("no issuer or rule for the token")

// rejectToken returns an error whose detail is for the caller, and whose cause is for the log.
func rejectToken(cause error, detail string) error {
	return &errcode.Error{Code: errcode.Unauthenticated, Cause: fmt.Errorf("%w: %w", ErrTokenInvalid, cause), Detail: detail}
}

// firstAdmitting checks a token with the issuers that have its URL and one of its audiences.
func (a *Authenticator) firstAdmitting(ctx context.Context, all []*fsmpb.Issuer, url, text string) (Claims, error) {
	var unchecked jwt.RegisteredClaims
	_, _, _ = jwt.NewParser().ParseUnverified(text, &unchecked) // as in issuerOf
	var first error
	for _, issuer := range all {
		if issuer.Url != url || !slices.Contains(unchecked.Audience, issuer.Audience) {
			continue
		}
		token, subject, err := a.verify(ctx, issuer, text, forBearer)
		if err == nil {
			return Claims{Subject: subject, Expires: token.Expiry}, nil
		}
		first = cmp.Or(first, err)
	}
	cause := fmt.Errorf("%w: iss is %.200s, aud is %v", errNotConfigured, url, unchecked.Audience)
	return Claims{}, cmp.Or(first, rejectToken(cause,
		"No trusted issuer has the issuer (iss) and the audience (aud) of this token. GET /v1/auth/issuers lists them for admins."))
}

// verify checks a token of an issuer, and returns its subject with the rules that it matches.
func (a *Authenticator) verify(ctx context.Context, issuer *fsmpb.Issuer, text string, policy fetchPolicy) (*oidc.IDToken, *fsmpb.Subject, error) {
	keys := &keyCheck{remote: a.remotes.of(issuer), policy: policy}
	config := &oidc.Config{ClientID: issuer.Audience, SupportedSigningAlgs: issuerAlgorithms, Now: a.cluster.Now}
	token, err := oidc.NewVerifier(issuer.Url, keys, config).Verify(ctx, text)
	var claims map[string]any
	if err == nil {
		err = token.Claims(&claims)
	}
	var subject *fsmpb.Subject
	switch {
	case keys.unavailable != nil:
		return nil, nil, keys.unavailable
	case !keys.signed:
		return nil, nil, rejectToken(err, "The token has no valid signature of its issuer with RSA, ECDSA or EdDSA.")
	case errors.As(err, new(*oidc.TokenExpiredError)):
		err = &errcode.Error{Code: CodeTokenExpired, Cause: err, Detail: "The token has expired. Get a new one from its issuer."}
	case err != nil:
		err = rejectToken(err, "The token is not valid yet, or has a wrong claim such as iss or aud. The log of this node has the reason.")
	default:
		subject, err = subjectOf(issuer, claims)
	}
	if err != nil {
		return nil, nil, signedError{err, issuer.Name}
	}
	return token, subject, nil
}

// signSubject returns an access token of this cluster for a subject, because a token of its issuer can be too large or too
// short-lived for a cookie.
func (a *Authenticator) signSubject(ctx context.Context, subject *fsmpb.Subject, life time.Duration) (string, error) {
	keys, err := a.Keys(ctx)
	if err != nil {
		return "", err
	}
	all := signingKeys(keys)
	if len(all) == 0 {
		return "", &errcode.Error{Code: CodeInternal, Cause: errors.New("the cluster has no signing key")}
	}
	now := a.cluster.Now()
	login := access.SubjectLogin(now.Add(life).UnixMilli(), rand.Uint64())
	return SignAccess(all[len(all)-1], Claims{Name: subject.Name, Subject: subject, Family: login}, now.UnixMilli(), life)
}
