package manifest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd"
)

func issuerKind() *kind {
	return &kind{
		section: "issuers", noun: "issuer", adminOnly: true, parallel: 4,
		fields: append([]field{
			{name: "name", required: true, help: "The name of the trusted issuer."},
			{name: "url", required: true, help: "The claim iss of its tokens."},
			{name: "audience", required: true, help: "What the claim aud must contain. For the console, it is also the OAuth client ID."},
			{name: "kubernetes", form: toggle, initial: false, help: "Whether each node gets the keys from its own Kubernetes API server."},
			{name: "ca", free: true, initial: "", help: "The certificate authorities of url, in PEM format. By default, those of the nodes' system."},
			{name: "name_claim", initial: "sub", help: "The claim that names a caller in the audit trail."},
			{name: "login", form: toggle, initial: false, help: "Whether the console offers a login with this issuer."},
			{name: "scopes", form: words, help: "What the console asks for, in addition to openid."},
			{name: "rules", form: nestedList, required: true, help: "Which tokens get which rights.", fields: []field{
				{name: "claims", form: labels, required: true, help: "Patterns by the name of a claim. All must match, and each can have one *."},
				{name: "can", form: rightList, required: true, help: `The rights, such as "receive orders-*" or "admin".`},
			}},
		}, secretFields("client_secret", "the OAuth client secret of the console")...),
		list: listIssuers, check: checkIssuer, plan: planIssuer, prune: pruneIssuer, export: exportIssuer,
	}
}

func listIssuers(ctx context.Context, api *client.Client) ([]object, error) {
	all, err := admin.New(api).Issuers(ctx)
	if err != nil {
		return nil, err
	}
	return objectsOf(all)
}

func checkIssuer(e *entry) error {
	if err := checkSecretFields(e, "client_secret"); err != nil {
		return err
	}
	var names []string
	for _, f := range issuers.fields {
		if !f.ownRule {
			names = append(names, f.name)
		}
	}
	if e.name == "" {
		return errors.New("name must not be empty")
	}
	if e.text("name_claim") == "" { // as the API does
		delete(e.object, "name_claim")
	}
	return httpd.CheckIssuer(e.only(names...).json())
}

// isSameIssuer reports whether a change keeps the subjects of an issuer, and its stored client secret.
func isSameIssuer(have, want object) bool {
	return have.text("url") == want.text("url") && have.text("audience") == want.text("audience") && have.on("kubernetes") == want.on("kubernetes")
}

func planIssuer(p *planner, e *entry) {
	have := p.find(issuers, e.name)
	_, lines := differences(issuers.fields, have, e.object)
	secret, change := p.clientSecret(e, have)
	action := "update"
	switch lines = append(lines, change...); {
	case have == nil:
		action, lines = "create", nil
		if count := p.issuersBeforePruning(); count > limits.MaxIssuers {
			p.problems.add(p.starts[issuers], "the cluster would have %d issuers, and the limit is %d: delete others first", count, limits.MaxIssuers)
		}
	case len(lines) == 0:
		return
	case e.name == p.caller.Issuer && !p.staysAdmin(have, e.object):
		p.problems.add(e.start, "%s is the caller and must keep the right admin from the issuer %s: apply the file as another admin", p.caller.Username, e.name)
	}
	p.add(action, e.name, lines, 0, func(ctx context.Context) (err error) {
		settings := admin.IssuerSettings{ClientSecret: secret, IfVersion: p.versionOf(have)}
		if err = e.copyTo(&settings); err == nil {
			_, err = admin.New(p.api).SetIssuer(ctx, e.name, settings)
		}
		return err
	})
}

// issuersBeforePruning returns the number of issuers in the cluster and in the file.
func (p *planner) issuersBeforePruning() int {
	count := len(p.lists[issuers])
	for name := range p.byName[issuers] {
		if p.find(issuers, name) == nil {
			count++
		}
	}
	return count
}

// clientSecret returns the value for admin.IssuerSettings, and a line if the secret changes.
func (p *planner) clientSecret(e *entry, have object) (secret *string, lines []string) {
	stored := have.text("client_secret_fingerprint")
	if len(e.only("client_secret_env", "client_secret_file")) == 0 {
		if stored != "" {
			lines = []string{"the client secret is removed"}
		}
		return new(""), lines
	}
	given, at, err := p.secret(e, "client_secret")
	if _, absent := errors.AsType[absentError](err); absent && stored != "" && isSameIssuer(have, e.object) {
		return nil, nil
	}
	if given = strings.TrimSpace(given); err == nil {
		if err = httpd.CheckIssuer(object{"url": "https://a", "audience": "a", "rules": []object{}, "client_secret": given}.json()); err != nil {
			err = fmt.Errorf("the %w", err)
		}
	}
	if err != nil {
		p.problems.add(at, "the issuer %s needs its client secret, but %v", e.name, err)
	}
	if hash := sha256.Sum256([]byte(given)); access.KeyFingerprint(hash[:]) != stored {
		lines = []string{"the client secret changes"}
	}
	return &given, lines
}

// staysAdmin reports whether the caller is still an admin after a change of its own issuer.
func (p *planner) staysAdmin(have, want object) bool {
	return isSameIssuer(have, want) && slices.ContainsFunc(want.inners("rules"), func(rule object) bool {
		var patterns map[string]string
		return isAdmin(rule) && rule.inner("claims").copyTo(&patterns) == nil &&
			auth.TokenMatches(p.token, want.text("audience"), want.on("login"), patterns)
	})
}

func pruneIssuer(p *planner, issuer object) {
	name := issuer.text("name")
	if name == p.caller.Issuer {
		p.note(name, "is not in the file, but stays, because it admits the caller")
		return
	}
	p.remove(name, client.CodeIssuerNotFound, nil, func(ctx context.Context) error { return admin.New(p.api).DeleteIssuer(ctx, name) })
}

func exportIssuer(x *exporter, issuer object) object {
	if issuer.text("client_secret_fingerprint") != "" {
		issuer["client_secret_env"] = x.variable("CLIENT_SECRET", issuer.text("name"))
	}
	return issuer
}
