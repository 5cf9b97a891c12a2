package httpd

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
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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
	Rules      []issuerRule `json:"rules"`
	NameClaim  string       `json:"name_claim"`
	Kubernetes bool         `json:"kubernetes"`
	CA         string       `json:"ca,omitempty"`
	Login      bool         `json:"login"`
	Scopes     []string     `json:"scopes"`
}

type issuerRule struct {
	Claims map[string]string `json:"claims"`
	Can    rights            `json:"can"`
}

// newIssuer is the JSON of PUT /v1/auth/issuers/{name}.
type newIssuer struct {
	issuerFields
	ClientSecret *string `json:"client_secret"` // nil: unchanged
}

type issuerView struct {
	issuerFields
	Fingerprint string `json:"client_secret_fingerprint,omitempty"`
}

type issuerList struct {
	Issuers []issuerView `json:"issuers"`
}

func viewOfIssuer(i *fsmpb.Issuer) issuerView {
	out := issuerView{issuerFields: issuerFields{
		Name: i.GetName(), URL: i.GetUrl(), Audience: i.GetAudience(), NameClaim: i.GetNameClaim(), Kubernetes: i.GetKubernetes(), CA: i.GetCa(),
		Login: i.GetLogin(), Scopes: i.GetScopes(),
	}}
	for _, r := range i.GetRules() {
		rule := issuerRule{Claims: map[string]string{}, Can: r.Can}
		for _, c := range r.Claims {
			rule.Claims[c.Name] = c.Value
		}
		out.Rules = append(out.Rules, rule)
	}
	if i.GetClientSecret() != "" {
		hash := sha256.Sum256([]byte(i.GetClientSecret()))
		out.Fingerprint = fsm.KeyFingerprint(hash[:])
	}
	return out
}

func isIssuerName(name string) bool {
	return name != "" && len(name) <= maxIssuerNameBytes && decode.IsWord(name, "-_")
}

func isIssuerText(text string) bool { return text != "" && len(text) <= maxIssuerTextBytes }

func (in *newIssuer) check() error {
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
	case in.Rules == nil || len(in.Rules) > fsm.MaxIssuerRules:
		return apierror.Invalid("rules", "be an array of at most %d objects with claims and can", fsm.MaxIssuerRules)
	}
	return nil
}

func (in *issuerRule) encode(index int) (*fsmpb.IssuerRule, error) {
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

// issuerIn returns the issuer of a request. name is that of the path, or empty if there is none.
func issuerIn(body []byte, name string) (*fsmpb.Issuer, error) {
	var in newIssuer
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
		Login: in.Login, Scopes: in.Scopes, ClientSecret: in.ClientSecret,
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

func (s *Server) putIssuer(ctx context.Context, r *request) (any, error) {
	issuer, err := issuerIn(r.body, r.param("name"))
	if err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_PutIssuer{PutIssuer: issuer}})
	return viewOfIssuer(result.GetIssuer()), err
}

func (s *Server) deleteIssuer(ctx context.Context, r *request) (any, error) {
	name := r.param("name")
	if !isIssuerName(name) {
		return nil, &fsm.Error{Code: fsm.CodeIssuerNotFound}
	}
	_, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteIssuer{DeleteIssuer: &fsmpb.DeleteIssuer{Name: name}}})
	return nil, err
}

func (s *Server) listIssuers(ctx context.Context, r *request) (any, error) {
	if err := r.caller.Verify(ctx, adminRight); err != nil {
		return issuerList{}, err
	}
	result, err := r.caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListIssuers{ListIssuers: &fsmpb.ListIssuers{}}})
	var out issuerList
	for _, issuer := range result.GetIssuers().GetIssuers() {
		out.Issuers = append(out.Issuers, viewOfIssuer(issuer))
	}
	return out, err
}
