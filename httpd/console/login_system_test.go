//go:build system

package console

import (
	"errors"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"
	"golang.org/x/oauth2"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const clientSecret = "a secret: 100% +random"

// signOn is a browser that reaches its cluster through a load balancer, and a real OpenID Connect provider.
type signOn struct {
	*browser
	provider *nodes.Process
	issuer   string
	dir      string
	guide    []string // the commands of docs/single-sign-on.md
}

// startBalancer ends TLS without telling the nodes, and changes Host. A login begins, ends and is used on three different nodes.
func (s *signOn) startBalancer() {
	balancer := httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		node := 1
		if strings.HasPrefix(r.In.URL.Path, Path+beginRoute) {
			node = 0
		} else if strings.HasPrefix(r.In.URL.Path, Path+callbackRoute) {
			node = 2
		}
		r.SetURL(&url.URL{Scheme: "http", Host: s.cluster.Nodes[node].HTTP})
	}})
	s.Cleanup(balancer.Close)
	s.address = balancer.URL
	_, err := chromedp.Call(s.tab, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
	s.must(err)
}

func (s *signOn) startProvider() {
	s.must(os.CopyFS(s.dir, os.DirFS("testdata/provider")))
	s.bash("npm ci --no-audit --no-fund --prefer-offline --ignore-scripts")
	address, err := nodes.FreeAddress()
	s.must(err)
	_, port, _ := strings.Cut(address, ":")
	s.issuer = "http://localhost:" + port
	cmd := exec.Command("node", filepath.Join(s.dir, "provider.js"), port, clientSecret,
		s.address+callbackPath("company"), s.address+callbackPath("partner"), s.cluster.Nodes[0].URL()+callbackPath("company"))
	s.provider, err = nodes.StartProcess("provider", cmd, filepath.Join(s.dir, "log"), nil)
	s.must(err)
	s.Cleanup(func() { s.must(s.provider.Kill()) })
	s.must(s.provider.WaitOutput(s.Context(), "listening"))
}

func (s *signOn) bash(commands string, env ...string) string {
	s.Helper()
	cmd := exec.Command("bash", "-euc", commands)
	cmd.Dir = s.dir
	cmd.Env = append(append(os.Environ(), env...), "PATH="+filepath.Dir(s.cluster.Binary)+":"+os.Getenv("PATH"), "FASTQUEUE_URL="+s.cluster.Nodes[0].URL())
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return string(out)
}

// apply runs the first commands of the guide with some texts replaced.
func (s *signOn) apply(replacements ...string) {
	s.Helper()
	s.bash(strings.NewReplacer(append(replacements, "https://login.example.com", s.issuer)...).Replace(s.guide[0]),
		"SSO_SECRET="+clientSecret, "FASTQUEUE_USERNAME=admin", "FASTQUEUE_PASSWORD="+password)
	s.waitForAllNodes()
}

// waitForAllNodes waits until every node has the newest issuers, because a login reads those of its node.
func (s *signOn) waitForAllNodes() {
	s.Helper()
	var newest uint64
	for range 2 { // the first round finds the newest entry
		for _, n := range s.cluster.Nodes {
			s.must(nodes.Until(s.Context(), patience, "the issuer on "+n.Name, func() error {
				view, err := n.View(s.Context())
				for _, m := range view.Members {
					if m.Name == n.Name && m.AppliedIndex >= newest {
						newest = m.AppliedIndex
						return nil
					}
				}
				return errors.Join(errors.New("it lags"), err)
			}))
		}
	}
}

// begin goes from a page to the provider, as a person who is logged in nowhere.
func (s *signOn) begin(issuer, page string) {
	s.Helper()
	s.do(chromedp.Navigate("about:blank")) // a live update without a cookie would navigate, too
	_, err := chromedp.Call(s.tab, network.ClearBrowserCookies, struct{}{})
	s.must(err)
	s.open(page)
	s.click("Log in with " + issuer)
	s.must(nodes.Until(s.Context(), patience, "the page of the provider", func() error {
		_, err := s.try("document.querySelector('[value=nobody]').value")
		return err
	}))
}

func (s *signOn) choose(person string) {
	s.Helper()
	s.eval("document.querySelector('[value=" + person + "]').click()")
}

func (s *signOn) isAnonymous() {
	s.Helper()
	s.open("/queues")
	s.sees("or with a password")
}

// authorize opens an address without a browser, logs in at the provider, and returns the callback without opening it.
func (s *signOn) authorize(address, person string) (c *http.Client, callback *url.URL) {
	s.Helper()
	jar, err := cookiejar.New(nil)
	s.must(err)
	c = &http.Client{Jar: jar, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if strings.HasPrefix(r.URL.Path, Path+callbackRoute) {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	form, err := c.Get(address)
	s.must(err)
	s.must(form.Body.Close())
	response, err := c.PostForm(form.Request.URL.String(), url.Values{"who": {person}})
	s.must(err)
	s.must(response.Body.Close())
	callback, err = response.Location()
	s.must(err)
	return c, callback
}

// TestSystemSingleSignOn follows docs/single-sign-on.md with Chromium, three nodes and the provider oidc-provider.
func TestSystemSingleSignOn(t *testing.T) {
	s := &signOn{browser: startBrowser(t), dir: t.TempDir()}
	guide, err := os.ReadFile("../../docs/single-sign-on.md")
	s.must(err)
	forPeople, _, _ := strings.Cut(string(guide), "\n## Give a pod access") // TestSystemKubernetesServiceAccounts runs the rest
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(forPeople, -1) {
		s.guide = append(s.guide, block[1])
	}
	s.check(len(s.guide) == 2, s.guide)
	s.startBalancer()
	s.startProvider()
	s.queue("orders", 2)
	s.queue("salaries", 1)
	_, err = s.api.CreateSchedule(s.Context(), "orders", client.ScheduleSettings{Cron: "0 0 29 2 *", Queue: "orders", Message: client.Message{Body: "x"}})
	s.must(err)
	s.apply()
	for _, step := range []func(*signOn){groupsDecideTheRights, nobodyElseGetsIn, tokensWorkOnTheCommandLine, adminsManageIssuers, providerFails} {
		step(s)
	}
	for _, n := range s.cluster.Nodes {
		log := n.Process().Output()
		s.check(!strings.Contains(log, "eyJ") && !strings.Contains(log, "code=") && !strings.Contains(log, clientSecret), log)
	}
}

func groupsDecideTheRights(s *signOn) {
	s.begin("company", "/queue?name=orders")
	s.choose("bob")
	s.sees("bob@example.com", "12345678901234567890")
	s.check(s.eval("location.href") == s.address+"/console/queue?name=orders", s.eval("location.href"))
	for path, rt := range routes {
		if rt.template != "" && path != "/access" && path != "/set" && path != "/queue/message" {
			s.open(path + "?name=orders")
			s.until("$('.app') && !$('.problem')")
		}
	}
	s.open("/send?name=orders")
	s.fill("body", "from bob")
	s.eval("$('[name=confirmed]').click()")
	s.has("orders", 3, 0)
	s.click("Follow")
	s.sees("by company:bob@example.com")
	s.open("/queue/settings?name=salaries")
	s.sees(`This needs the right "manage salaries". Ask an admin.`)
	s.open("/access")
	s.sees(`This needs the right "admin".`)
	s.open("/queue/settings?name=orders")
	s.click("More", "Purge 3", "Purge 3")
	s.has("orders", 0, 0)

	s.apply("groups: support", "groups: sales")
	s.sees("or with a password") // after the next live update
	s.isAnonymous()
	s.click("Log in with company") // the provider still knows bob
	s.sees("No rule of the trusted issuer company matches the claims of bob@example.com")
	s.apply()
	s.click("Log in with company")
	s.sees("bob@example.com", "salaries")
	s.click("Log out")
	s.sees("or with a password")
	s.isAnonymous()
}

func nobodyElseGetsIn(s *signOn) {
	for person, text := range map[string]string{"eve": "matches the claims of eve@example.com", "nobody": "<b>Cancelled</b> (access_denied)"} {
		s.begin("company", "")
		s.choose(person)
		s.sees(text)
		s.isAnonymous()
	}

	// The code is valid, but of a login that began elsewhere.
	direct := s.cluster.Nodes[0].URL()
	c, callback := s.authorize(direct+"/console/login/company", "ada")
	for _, state := range []string{callback.Query().Get("state"), "forged", ""} {
		s.begin("company", "")
		s.open("/callback/company?code=" + callback.Query().Get("code") + "&state=" + state)
		s.sees("did not begin in this browser")
		s.isAnonymous()
	}

	plain, cookie := *s.browser, c.Jar.Cookies(callback)[0].String()
	plain.address = direct
	for _, text := range []string{"You are logged in", "was already used"} {
		_, page := plain.request(http.DefaultClient, callback.RequestURI(), "", "Cookie", cookie)
		s.check(strings.Contains(page, text), page)
	}
}

func tokensWorkOnTheCommandLine(s *signOn) {
	tool := oauth2.Config{ClientID: "fastqueue", ClientSecret: clientSecret, RedirectURL: s.address + callbackPath("company"),
		Scopes: []string{"openid", "email"}, Endpoint: oauth2.Endpoint{AuthURL: s.issuer + "/auth", TokenURL: s.issuer + "/token"}}
	verifier := oauth2.GenerateVerifier()
	_, callback := s.authorize(tool.AuthCodeURL("state", oauth2.S256ChallengeOption(verifier)), "bob")
	tokens, err := tool.Exchange(s.Context(), callback.Query().Get("code"), oauth2.VerifierOption(verifier))
	s.must(err)
	s.must(os.WriteFile(filepath.Join(s.dir, "id-token"), []byte(tokens.Extra("id_token").(string)+"\n"), 0o600))
	out := s.bash(s.guide[1] + "! fastqueue --api-key-file id-token send salaries raise")
	s.check(strings.Contains(out, "orders") && strings.Contains(out, "send salaries"), out)
}

func adminsManageIssuers(s *signOn) {
	s.apply("name: company", "name: partner", "audience: fastqueue", "audience: public", "client_secret_env: SSO_SECRET", "")
	axe := s.axe()
	s.open("/login")
	s.examine(axe, "login")
	s.begin("partner", "/access")
	s.choose("ada")
	s.sees("Trusted issuers", "If groups is support: look *, manage orders", "company:bob@example.com purged the queue", "By a rule of: company and partner")
	s.examine(axe, "access")
	s.click("New key")
	s.fill("name", "worker", "can", "receive orders")
	s.click("Create the key")
	s.sees("fqk_")
	s.click("Close", "Delete the issuer partner")
	s.fill("typed", "partner")
	s.click("Delete partner")
	s.sees("or with a password")
	s.waitForAllNodes()
	s.isAnonymous()
	s.until("!document.body.innerText.includes('partner')")
}

func providerFails(s *signOn) {
	s.begin("company", "")
	s.choose("ada")
	s.sees("ada@example.com")

	plain := *s.browser
	plain.address = s.cluster.Nodes[0].URL()
	c, callback := s.authorize(plain.address+"/console/login/company", "ada")
	s.must(s.provider.Signal(syscall.SIGSTOP))
	response, page := plain.request(c, callback.RequestURI(), "")
	s.check(response.StatusCode == http.StatusServiceUnavailable && strings.Contains(page, "company does not respond"), page)

	s.open("/access")
	s.sees("partner:ada@example.com deleted a trusted issuer")
	s.click("Log out")
	s.sees("or with a password")
	s.logIn("admin")
}

func fewerRights(b *browser) {
	b.logIn("ada")
	b.until("!document.body.innerHTML.includes('payments')")
	b.open("/queue/workers?name=payments")
	b.until("!$('.tabs')")
	b.open("/queue/workers?name=orders")
	b.sees("No worker is connected.", "does not show who holds leases")
	b.open("/queue?name=orders")
	b.sees(`This needs the right "manage orders". Ask admin.`, `"receive orders"`)
	b.until("$('[value^=pause]').disabled")
	b.until("$$('a[aria-disabled]:not([href])').map(a => a.textContent.split(' ')[0]).join() == 'Send,Access,Send,Export'")
	b.eval("(e => { e.disabled = false; e.click() })($('[value^=pause]'))")
	b.click("Pause orders")
	b.sees("Nothing was changed.")
	b.check(!b.details("orders").Paused, "paused without the right")
	b.open("/access")
	b.sees(`This needs the right "admin"`)
}
