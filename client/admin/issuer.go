package admin

import (
	"context"
	"net/http"
	"net/url"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// Issuer is a trusted issuer of tokens: a Kubernetes cluster or an OpenID Connect provider.
type Issuer struct {
	Name string `json:"name"`
	IssuerSettings

	// ClientSecretFingerprint identifies the client secret without revealing it. It is empty if there is none.
	ClientSecretFingerprint string `json:"client_secret_fingerprint,omitempty"`

	// Version is for IssuerSettings.IfVersion. Only Issuers sets it.
	Version string `json:"version,omitzero"`
}

// IssuerSettings say which tokens a cluster accepts, and what they allow.
type IssuerSettings struct {
	URL        string       `json:"url"`                  // the claim iss
	Audience   string       `json:"audience"`             // must be in the claim aud; for the console also the OAuth client ID
	Rules      []IssuerRule `json:"rules"`                // a token gets the rights of the rules that its claims match
	NameClaim  string       `json:"name_claim,omitempty"` // names the caller; empty: sub
	Kubernetes bool         `json:"kubernetes,omitzero"`  // each node gets the keys from its own API server
	CA         string       `json:"ca,omitempty"`         // certificate authorities of URL, in PEM format; empty: those of the nodes' system
	Login      bool         `json:"login,omitzero"`       // the console offers it
	Scopes     []string     `json:"scopes,omitempty"`     // that the console asks for, in addition to openid

	// ClientSecret is the OAuth client secret of the console, and is never returned. nil keeps the stored one if URL and Audience
	// stay the same. An empty one removes it.
	ClientSecret *string `json:"client_secret,omitzero"`

	// IfVersion is the Version that you have read. If another request has changed the issuer since, nothing changes,
	// and the update fails with client.CodeSettingsChanged. With NoVersion, it must not exist yet.
	// Empty means any version.
	IfVersion string `json:"if_version,omitzero"`
}

// IssuerRule gives rights to the tokens that have all of its claims. The rights of all matching rules add up.
type IssuerRule struct {
	Claims map[string]string `json:"claims"` // patterns with at most one *, by the name of the claim
	Can    []string          `json:"can"`    // rights, such as "receive orders-*"
}

// SetIssuer creates or replaces a trusted issuer (admins only).
func (c *Client) SetIssuer(ctx context.Context, name string, s IssuerSettings) (issuer Issuer, err error) {
	err = c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPut, Path: "/auth/issuers/" + url.PathEscape(name), In: s, Out: &issuer, Repeatable: true,
	})
	return issuer, err
}

// Issuers returns all trusted issuers, sorted by name (admins only).
func (c *Client) Issuers(ctx context.Context) ([]Issuer, error) {
	var list struct {
		Issuers []Issuer `json:"issuers"`
	}
	err := c.sender.Do(ctx, apicall.Request{
		Method: http.MethodGet, Path: "/auth/issuers", Out: &list, Repeatable: true,
	})
	return list.Issuers, err
}

// DeleteIssuer deletes a trusted issuer, whose tokens stop working at once (admins only).
func (c *Client) DeleteIssuer(ctx context.Context, name string) error {
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodDelete, Path: "/auth/issuers/" + url.PathEscape(name),
	})
}
