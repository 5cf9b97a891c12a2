package access

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

const (
	maxIssuerNameBytes = 64
	maxIssuerTextBytes = 1024
	maxRuleClaims      = 20
	maxScopes          = 20
)

// issuerFields are the fields of a trusted issuer in requests and responses.
type issuerFields struct {
	Name       string       `json:"name"` // optional in a request
	URL        string       `json:"url"`
	Audience   string       `json:"audience"`
	Rules      []IssuerRule `json:"rules"`
	NameClaim  string       `json:"name_claim"`
	Kubernetes bool         `json:"kubernetes"`
	CA         string       `json:"ca,omitempty"`
	Login      bool         `json:"login"`
	Scopes     []string     `json:"scopes"`
}

// IssuerRule is the JSON of a rule that gives rights to the tokens with some claims.
type IssuerRule struct {
	Claims map[string]string `json:"claims"`
	Can    rightList         `json:"can"`
}

// NewIssuer is the JSON of PUT /v1/auth/issuers/{name}.
type NewIssuer struct {
	issuerFields
	ClientSecret *string `json:"client_secret"` // nil: unchanged
	IfVersion    string  `json:"if_version"`
}

// IssuerView is the JSON of a trusted issuer without its secret.
type IssuerView struct {
	issuerFields
	Fingerprint string `json:"client_secret_fingerprint,omitempty"`
	Version     string `json:"version,omitempty"` // only in a list
}

// IssuerList is the response to GET /v1/auth/issuers.
type IssuerList struct {
	Issuers []IssuerView `json:"issuers"`
}

func viewOfIssuer(i *fsmpb.Issuer) IssuerView {
	out := IssuerView{issuerFields: issuerFields{
		Name: i.GetName(), URL: i.GetUrl(), Audience: i.GetAudience(), NameClaim: i.GetNameClaim(), Kubernetes: i.GetKubernetes(), CA: i.GetCa(),
		Login: i.GetLogin(), Scopes: i.GetScopes(),
	}, Version: i.GetSettingsVersion()}
	for _, r := range i.GetRules() {
		rule := IssuerRule{Claims: map[string]string{}, Can: r.Can}
		for _, c := range r.Claims {
			rule.Claims[c.Name] = c.Value
		}
		out.Rules = append(out.Rules, rule)
	}
	if i.GetClientSecret() != "" {
		hash := sha256.Sum256([]byte(i.GetClientSecret()))
		out.Fingerprint = access.KeyFingerprint(hash[:])
	}
	return out
}

func isIssuerName(name string) bool {
	return name != "" && len(name) <= maxIssuerNameBytes && decode.IsWord(name, "-_")
}

func isIssuerText(text string) bool { return text != "" && len(text) <= maxIssuerTextBytes }

func (in *NewIssuer) check() error {
	u, err := url.Parse(in.URL)
	isScope := func(scope string) bool { return isIssuerText(scope) && !strings.ContainsAny(scope, " \"\\") }
	switch {
	case in.Name != "" && !isIssuerName(in.Name):
		return apierror.Invalid("name", "be 1 to %d characters of A-Z, a-z, 0-9, _ and -", maxIssuerNameBytes)
	case !isIssuerText(in.URL) || !in.Kubernetes && (err != nil || !auth.IsIssuerURL(u) || u.RawQuery != "" || u.Fragment != ""):
		return apierror.Invalid("url", "be the claim iss of the tokens: an address with https, and without a password or a query")
	case !isIssuerText(in.Audience):
		return apierror.Invalid("audience", "be the claim aud of the tokens, of at most %d bytes. Without it, the tokens for any other service would work", maxIssuerTextBytes)
	case len(in.NameClaim) > maxIssuerTextBytes:
		return apierror.Invalid("name_claim", "be at most %d bytes", maxIssuerTextBytes)
	case in.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(in.CA)) || strings.Contains(in.CA, "PRIVATE KEY"):
		return apierror.Invalid("ca", "be certificates in PEM format, without a private key")
	case in.Kubernetes && (in.Login || in.CA != ""):
		return apierror.Invalid("kubernetes", "not be combined with login or ca")
	case len(in.Scopes) > maxScopes || slices.ContainsFunc(in.Scopes, func(s string) bool { return !isScope(s) }):
		return apierror.Invalid("scopes", "be an array of at most %d words", maxScopes)
	case in.ClientSecret != nil && len(*in.ClientSecret) > maxIssuerTextBytes:
		return apierror.Invalid("client_secret", "be at most %d bytes", maxIssuerTextBytes)
	case in.Rules == nil || len(in.Rules) > limits.MaxIssuerRules:
		return apierror.Invalid("rules", "be an array of at most %d objects with claims and can", limits.MaxIssuerRules)
	}
	return api.CheckVersion(in.IfVersion)
}

func (in *IssuerRule) encode(index int) (*fsmpb.IssuerRule, error) {
	rule, field := &fsmpb.IssuerRule{Can: in.Can}, fmt.Sprintf("rules[%d].", index)
	if len(in.Claims) == 0 || len(in.Claims) > maxRuleClaims {
		return nil, apierror.Invalid(field+"claims", `have 1 to %d claims. {"sub": "*"} matches every token of the issuer`, maxRuleClaims)
	}
	for _, name := range slices.Sorted(maps.Keys(in.Claims)) {
		pattern := in.Claims[name]
		if !isIssuerText(name) || !isIssuerText(pattern) || strings.Count(pattern, "*") > 1 {
			return nil, apierror.Invalid(field+"claims", "have names and patterns of 1 to %d bytes, with at most one * in a pattern", maxIssuerTextBytes)
		}
		rule.Claims = append(rule.Claims, &fsmpb.Tag{Name: name, Value: pattern})
	}
	if len(in.Can) == 0 {
		return nil, apierror.Invalid(field+"can", "have at least one right")
	}
	return rule, nil
}

// ParseIssuer returns the issuer of a request. name is that of the path, or empty if there is none.
func ParseIssuer(body []byte, name string) (*fsmpb.Issuer, error) {
	var in NewIssuer
	if err := decode.Strict(body, &in); err != nil {
		return nil, err
	}
	if in.Name = cmp.Or(in.Name, name); name != "" && in.Name != name {
		return nil, apierror.Invalid("name", "be the name in the path")
	}
	if err := in.check(); err != nil {
		return nil, err
	}
	issuer := &fsmpb.Issuer{
		Name: in.Name, Url: in.URL, Audience: in.Audience, NameClaim: cmp.Or(in.NameClaim, "sub"), Kubernetes: in.Kubernetes, Ca: in.CA,
		Login: in.Login, Scopes: in.Scopes, ClientSecret: in.ClientSecret, IfVersion: in.IfVersion,
	}
	for i := range in.Rules {
		rule, err := in.Rules[i].encode(i)
		if err != nil {
			return nil, err
		}
		issuer.Rules = append(issuer.Rules, rule)
	}
	return issuer, nil
}

// PutIssuer answers PUT /v1/auth/issuers/{name}.
func (h *Handlers) PutIssuer(ctx context.Context, r *api.Request) (any, error) {
	issuer, err := ParseIssuer(r.Body, r.Param("name"))
	if err != nil {
		return nil, err
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_PutIssuer{PutIssuer: issuer}})
	return viewOfIssuer(result.GetIssuer()), err
}

// DeleteIssuer answers DELETE /v1/auth/issuers/{name}.
func (h *Handlers) DeleteIssuer(ctx context.Context, r *api.Request) (any, error) {
	name := r.Param("name")
	if !isIssuerName(name) {
		return nil, &errcode.Error{Code: errcode.IssuerNotFound}
	}
	_, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteIssuer{DeleteIssuer: &fsmpb.DeleteIssuer{Name: name}}})
	return nil, err
}

// ListIssuers answers GET /v1/auth/issuers.
func (h *Handlers) ListIssuers(ctx context.Context, r *api.Request) (any, error) {
	if err := r.Caller.Verify(ctx, api.AdminRight); err != nil {
		return IssuerList{}, err
	}
	result, err := r.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListIssuers{ListIssuers: &fsmpb.ListIssuers{}}})
	var out IssuerList
	for _, issuer := range result.GetIssuers().GetIssuers() {
		out.Issuers = append(out.Issuers, viewOfIssuer(issuer))
	}
	return out, err
}
