package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// The name of an issuer follows these routes. Each issuer has its own callback, so that one cannot get the codes of another.
const (
	beginRoute    = "/login/"
	callbackRoute = "/callback/"
)

const (
	// providerWait is how long a person may stay at the provider.
	providerWait = 15 * time.Minute
	// maxNextBytes limits the encoded page after a login, because browsers drop a cookie of more than 4 KiB.
	maxNextBytes = 3_000
)

// Issuers logs people in with OpenID Connect.
type Issuers interface {
	LoginIssuers(ctx context.Context) (names []string, err error)
	BeginIssuerLogin(ctx context.Context, l auth.IssuerLogin) (address string, err error)
	FinishIssuerLogin(ctx context.Context, r *http.Request, l auth.IssuerLogin) (token string, err error)
}

type loginForm struct {
	Problem, Next string
	Issuers       []string
}

// showLogin shows the ways to log in, and why the last attempt has failed if there is an error.
func (p *page) showLogin(next string, err error) error {
	form := loginForm{Next: next}
	if err != nil {
		p.response.Status, form.Problem = p.explain(err)
	}
	form.Issuers, _ = p.Issuers.LoginIssuers(p.ctx) // a node without a state still offers passwords
	p.Title, p.Data = "Log in", form
	return p.render("login")
}

func (p *page) askForLogin() error {
	return p.redirect(link("/login", "next", p.HTTP.URL.RequestURI()))
}

// awaitLeader loads the page again soon. After a restart, a node lacks its newest logins until a
// leader has confirmed its log, so only the leader can say that a login has ended.
func (p *page) awaitLeader() error {
	p.response.Header.Set("Refresh", "2")
	p.response.Status, p.Title = http.StatusServiceUnavailable, "Waiting for the cluster"
	return p.render("logged_in")
}

// login shows the login form or checks it.
func (p *page) login() error {
	next := localPath(p.Query.Get("next"))
	if p.Form == nil {
		return p.showLogin(next, nil)
	}
	token, err := p.Login(strings.ToValidUTF8(p.Form.Get("username"), "?"), p.Form.Get("password"))
	if err != nil {
		return p.showLogin(next, err)
	}
	p.setCookie(CookieName(p.Cluster.ClusterID), token, limits.RefreshTokenLife)
	return p.redirect(cmp.Or(next, Path))
}

// beginLogin sends the browser to a provider. A link leads here, because the policy lets no form redirect to another site.
func (p *page) beginLogin(issuer string) error {
	p.Address = cmp.Or(ownOrigin(p.HTTP), p.Address)
	next, secret := localPath(p.Query.Get("next")), rand.Text()
	address, err := p.Issuers.BeginIssuerLogin(p.ctx, p.issuerLogin(issuer, secret))
	if err != nil {
		return p.showLogin(next, err)
	}
	if len(url.QueryEscape(next)) > maxNextBytes {
		next = ""
	}
	p.keepLogin(issuer, valuesOf([]string{"secret", secret, "address", p.Address, "next", next}).Encode(), providerWait)
	return p.redirect(address)
}

// finishLogin takes the response of a provider.
func (p *page) finishLogin(issuer string) error {
	p.response.Header.Set("Referrer-Policy", "strict-origin") // the address contains the code
	kept, _ := url.ParseQuery(p.cookie(p.loginCookie()))      // a damaged cookie has no secret
	p.Address = cmp.Or(kept.Get("address"), p.Address)
	next, login := localPath(kept.Get("next")), p.issuerLogin(issuer, kept.Get("secret"))
	if login.HasState(p.Query) { // a forged link must not end a login that is under way
		p.keepLogin(issuer, "", -time.Second)
	}
	token, err := p.Issuers.FinishIssuerLogin(p.ctx, p.HTTP, login)
	if err != nil {
		return p.showLogin(next, err)
	}
	p.setCookie(CookieName(p.Cluster.ClusterID), token, auth.IssuerLoginLife)
	// A redirect would continue the provider's navigation, in which browsers leave out the login cookie. A page begins a new one.
	p.Title, p.Data = "Logged in", cmp.Or(next, Path)
	p.response.Header.Set("Refresh", "0; url="+cmp.Or(next, Path))
	return p.render("logged_in")
}

func (p *page) issuerLogin(issuer, secret string) auth.IssuerLogin {
	return auth.IssuerLogin{Issuer: issuer, Redirect: p.Address + callbackPath(issuer), Secret: secret}
}

func callbackPath(issuer string) string { return Path + callbackRoute + url.PathEscape(issuer) }

func (p *page) loginCookie() string { return CookieName(p.Cluster.ClusterID) + "-login" }

// keepLogin sets the cookie of a login that is under way. It is not Strict, because the browser returns from another site.
func (p *page) keepLogin(issuer, value string, life time.Duration) {
	p.addCookie(http.Cookie{Name: p.loginCookie(), Value: value, Path: callbackPath(issuer), SameSite: http.SameSiteLaxMode}, life)
}

// ownOrigin returns the scheme and host in the browser's address bar if the request comes from a page of the console, or else an
// empty text. It is also right behind a load balancer that changes Host, or that ends TLS without saying so.
func ownOrigin(r *http.Request) string {
	from, err := url.Parse(r.Referer())
	if err != nil || from.Host == "" || r.Header.Get("Sec-Fetch-Site") != "same-origin" {
		return ""
	}
	return from.Scheme + "://" + from.Host
}

// localPath returns the path and query of a link to a page of the console, or an empty text for other links.
func localPath(link string) string {
	u, err := url.Parse(link)
	if err != nil {
		return ""
	}
	if rest, ok := strings.CutPrefix(u.Path, Path); !ok || routes[rest].template == "" {
		return ""
	}
	return u.RequestURI()
}
