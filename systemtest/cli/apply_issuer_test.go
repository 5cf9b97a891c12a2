//go:build long || system

package cli

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestApplyIssuers(t *testing.T) {
	t.Parallel()
	a := newApplier(t)
	url, token := fixture.StartIssuer(t)
	file := `issuers:
  - name: company
    url: "` + url + `"
    audience: queue
    name_claim: email
    login: true
    scopes: [email, groups]
    rules:
      - claims:
          groups: ops
        can: [admin]
      - claims:
          groups: "dev*"
          level: "1"
        can: ["look *", "send a"]
    client_secret_env: CLIENT_SECRET_COMPANY
`
	changed := func(old, text string) string { return strings.Replace(file, old, text, 1) }
	a.rejects(file, harness.ExitUsage, "the variable CLIENT_SECRET_COMPANY is not set")
	a.with("CLIENT_SECRET_COMPANY=hunter2").apply(file, "", "create issuer company")
	if got := a.OK("export"); !strings.HasSuffix(got, file) {
		t.Errorf("export writes\n%s", got)
	}
	a.with("CLIENT_SECRET_COMPANY=hunter2\r\n").apply(file, "", "", "Nothing to change")
	a.with("CLIENT_SECRET_COMPANY=hunter22").apply(file, "", "update issuer company\n  the client secret changes")
	a.rejects(changed("audience: queue", "audience: other"), harness.ExitUsage, "needs its client secret")

	ada := a.with("FASTQUEUE_API_KEY_FILE=" + a.File("token", token+"\n"))
	ada.apply(changed(`"send a"`, "admin"), "", `update issuer company
  rules: remove {"can":["look *", "send a"],"claims":{"groups":"dev*", "level":"1"}}
  rules: add {"can":["look *", "admin"],"claims":{"groups":"dev*", "level":"1"}}`)
	ada.rejects(changed("groups: ops", "groups: other"), harness.ExitUsage, "company:ada is the caller and must keep the right admin")
	ada.apply(changed("groups: ops", "sub: ada"), "", `update issuer company
  rules: remove {"can":["admin"],"claims":{"groups":"ops"}}
  rules: remove {"can":["look *", "admin"],"claims":{"groups":"dev*", "level":"1"}}
  rules: add {"can":["admin"],"claims":{"sub":"ada"}}
  rules: add {"can":["look *", "send a"],"claims":{"groups":"dev*", "level":"1"}}`)
	ada.apply("{issuers: [], users: []}", "--prune", "", "stays, because it admits the caller", "The user admin is not in the file, but stays")
	if got := ada.OK("auth", "issuer", "show", "company"); !strings.Contains(got, `if sub is "ada": admin`) || !strings.Contains(got, "Client secret") {
		t.Errorf("show prints\n%s", got)
	}
	a.Refused(harness.ExitNotFound, "company", "auth", "issuer", "show", "compny")
	a.apply("issuers: [{name: next, url: '"+url+"', audience: next, rules: []}]", "--prune", "create issuer next\ndelete issuer company")
	ada.Refused(harness.ExitDenied, "401", "queue", "list")
	a.OK("auth", "issuer", "delete", "next")
	if got := a.OK("auth", "issuer", "list", "-o", "json"); !strings.Contains(got, "[]") {
		t.Errorf("list prints\n%s", got)
	}
}
