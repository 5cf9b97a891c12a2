package console

import (
	"net/http"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// trustedIssuers returns the issuers with their rules. The query checks no right, so users who are not admins get none.
func (p *page) trustedIssuers() ([]*fsmpb.Issuer, error) {
	if p.Lacks("admin", "") != "" {
		return nil, nil
	}
	found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListIssuers{ListIssuers: &fsmpb.ListIssuers{}}})
	return found.GetIssuers().GetIssuers(), err
}

// ableIssuers returns the names of the issuers that have a rule with a right.
func ableIssuers(issuers []*fsmpb.Issuer, verb, queue string) (names []string) {
	for _, issuer := range issuers {
		if slices.ContainsFunc(issuer.Rules, func(r *fsmpb.IssuerRule) bool { return rights.Allows(r.Can, verbOf(verb), queue) }) {
			names = append(names, issuer.Name)
		}
	}
	return names
}

// ShortName returns the name of the user without that of an issuer.
func (p *page) ShortName() string {
	return strings.TrimPrefix(p.User.GetName(), p.User.GetIssuer()+":")
}

func deleteIssuer(a *action) error {
	name := a.in.Get("name")
	a.Title, a.Text = "Delete the issuer "+name+"?", "Its tokens stop working at once, and so do the logins through it."
	if name == a.page.User.GetIssuer() {
		a.Text += " That includes your own, so you then need the password of an admin."
		a.Confirm = name
	}
	a.Button, a.Cancel, a.Danger, a.done.Text = "Delete "+name, "Keep it", true, name+" is deleted"
	a.sends(http.MethodDelete, apiPath("auth/issuers", name), nil, "auth", "issuer", "delete", name)
	return nil
}
