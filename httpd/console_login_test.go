package httpd

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/hashicorp/go-hclog"
	"golang.org/x/oauth2"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// loginProvider is a small OpenID Connect provider, and a server that trusts it as the issuer sso.
type loginProvider struct {
	*testAPI
	http      *httptest.Server
	log       bytes.Buffer
	grants    sync.Map // from a code to the http.HandlerFunc that exchanges it once
	exchanges atomic.Int32
	key       ed25519.PrivateKey
}

const loginSecret = "secret-of-the-client"

func newLoginProvider(t *testing.T) *loginProvider {
	p := &loginProvider{key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	logger := hclog.New(&hclog.LoggerOptions{Output: &p.log, Level: hclog.Debug})
	p.testAPI = newStateAPIWith(t, Config{Logger: logger})
	setAuth(p.server, auth.New(auth.Config{Logger: logger}, p.server.node.(*stateNode)))
	p.http = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/.well-known/openid-configuration":
			fmt.Fprintf(w, `{"issuer":"%s","authorization_endpoint":"%[1]s/auth","token_endpoint":"%[1]s/token","jwks_uri":"%[1]s/keys"}`, "http://"+r.Host)
		case "/keys":
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(p.key.Public().(ed25519.PublicKey)))
		case "/token":
			p.exchanges.Add(1)
			if grant, ok := p.grants.LoadAndDelete(r.FormValue("code")); ok {
				grant.(http.HandlerFunc)(w, r)
			} else {
				failsWith(http.StatusBadRequest, `{"error":"invalid_grant"}`)(w, r)
			}
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(p.http.Close)
	p.trust("sso", p.http.URL, true, "ops")
	return p
}

func failsWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func (p *loginProvider) trust(name, address string, login bool, group string) {
	p.token = p.adminToken()
	p.must("PUT", "/v1/auth/issuers/"+name, fmt.Sprintf(`{"url":%q,"audience":"console","login":%t,"scopes":["groups","openid"],"client_secret":%q,`+
		`"rules":[{"claims":{"groups":%q},"can":["look *"]},{"claims":{"groups":"root"},"can":["admin"]}]}`, address, login, loginSecret, group))
}

// visitor is a browser with its own address.
type visitor struct {
	*loginProvider
	jar     *cookiejar.Jar
	address string
}

var visitors atomic.Uint32

func (p *loginProvider) visitor() *visitor {
	jar, _ := cookiejar.New(nil) // never fails
	return &visitor{p, jar, fmt.Sprintf("192.0.2.%d:1", byte(visitors.Add(1)))}
}

// open gets a page, or posts a form if there is one. It checks the status and a text of the page or of its Location.
func (v *visitor) open(path, form string, status int, text string) *httptest.ResponseRecorder {
	v.t.Helper()
	r, w := httptest.NewRequest("GET", "https://queue.example"+path, strings.NewReader(form)), httptest.NewRecorder()
	if r.RemoteAddr = v.address; form != "" {
		r.Method = "POST"
	}
	for _, c := range v.jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	v.server.Handler().ServeHTTP(w, r)
	v.jar.SetCookies(r.URL, w.Result().Cookies())
	if got := w.Header().Get("Location") + w.Body.String(); w.Code != status || !strings.Contains(got, text) || strings.Contains(got, loginSecret) {
		_, main, _ := strings.Cut(got, "<main")
		v.t.Fatalf("%s: want %d with %q, got %d %s %s", path, status, text, w.Code, w.Header().Get("Location"), main)
	}
	return w
}

func (v *visitor) isAnonymous() {
	v.t.Helper()
	v.open("/console", "", 303, "/console/login")
}

// begin starts a login, and returns the provider's response for a person with these claims.
func (v *visitor) begin(next string, claims jwt.MapClaims) url.Values {
	v.t.Helper()
	to, err := v.open("/console/login/sso?next="+url.QueryEscape(next), "", 303, v.http.URL+"/auth?").Result().Location()
	if err != nil {
		v.t.Fatal(err)
	}
	asked, code := to.Query(), "code-"+rand.Text()
	if asked.Get("scope") != "openid groups" || asked.Get("redirect_uri") != "https://queue.example/console/callback/sso" {
		v.t.Fatalf("the provider is asked for %v", asked)
	}
	all := jwt.MapClaims{"iss": v.http.URL, "aud": "console", "sub": "ada", "groups": []string{"ops"}, "nonce": asked.Get("nonce"),
		"exp": v.node.Now().Add(time.Minute).Unix()}
	maps.Copy(all, claims)
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, all).SignedString(v.key)
	if err != nil {
		v.t.Fatal(err)
	}
	v.grants.Store(code, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		verifier := r.FormValue("code_verifier")
		if _, secret, _ := r.BasicAuth(); secret != loginSecret || oauth2.S256ChallengeFromVerifier(verifier) != asked.Get("code_challenge") ||
			r.FormValue("redirect_uri") != asked.Get("redirect_uri") || strings.Contains(to.RawQuery, verifier) {
			v.t.Errorf("the exchange %v does not fit the login %v", r.Form, asked)
		}
		fmt.Fprintf(w, `{"access_token":"a","id_token":%q}`, token)
	}))
	return url.Values{"code": {code}, "state": {asked.Get("state")}}
}

func (v *visitor) finish(response url.Values, status int, text string) *httptest.ResponseRecorder {
	v.t.Helper()
	return v.open("/console/callback/sso?"+response.Encode(), "", status, text)
}

func (p *loginProvider) loggedIn(group string) *visitor {
	p.t.Helper()
	v := p.visitor()
	v.finish(v.begin("", jwt.MapClaims{"groups": group}), 200, "You are logged in")
	return v
}

func TestLoginThroughAnIssuerEnds(t *testing.T) {
	p := newLoginProvider(t)
	for _, end := range []func(*visitor){
		func(v *visitor) {
			if to := v.open("/console", "do=logout", 303, "").Header().Get("Location"); to != "/console/login" {
				t.Errorf("the logout leads to %s", to)
			}
		},
		func(v *visitor) {
			p.node.advance(auth.IssuerLoginLife - time.Second)
			v.open("/console/queues", "", 200, "sso:ada")
			p.node.advance(2 * time.Second)
		},
		func(*visitor) { p.trust("sso", p.http.URL, true, "others") },
	} {
		v := p.loggedIn("ops")
		v.open("/console/access", "", 403, "Ask an admin.")
		end(v)
		v.isAnonymous()
	}
	admin := p.loggedIn("root")
	admin.open("/console/access", "", 200, "If groups is <b>others</b>: look")
	admin.open("/console/access", "do=delete-issuer&name=sso&confirmed=yes", 400, "Type sso to confirm")
	admin.open("/console/access", "do=delete-issuer&name=sso&confirmed=yes&typed=sso", 303, "")
	admin.isAnonymous()
}

func TestLogoutRevokesALoginThroughAnIssuer(t *testing.T) {
	p := newLoginProvider(t)
	leaves, stays, copied := p.loggedIn("root"), p.loggedIn("root"), p.visitor()
	site := &url.URL{Scheme: "https", Host: "queue.example", Path: "/console"}
	cookies := leaves.jar.Cookies(site)
	copied.jar.SetCookies(site, cookies)
	copied.open("/console/queues", "", 200, "sso:ada")

	leaves.open("/console", "do=logout", 303, "/console/login")
	copied.isAnonymous()
	i := slices.IndexFunc(cookies, func(c *http.Cookie) bool { return strings.HasPrefix(c.Value, "ey") })
	p.as(cookies[i].Value, func() {
		p.expectError(p.do("POST", "/v1/auth/api-keys", `{"name":"k","can":["manage *"]}`), 401, errcode.Unauthenticated)
	})
	stays.open("/console/queues", "", 200, "sso:ada")
	p.loggedIn("root").open("/console/queues", "", 200, "sso:ada")
}

func TestLoginThroughAnIssuerLeadsOnlyToTheConsole(t *testing.T) {
	v := newLoginProvider(t).visitor()
	for next, want := range map[string]string{
		"/console/queue?name=a": "/console/queue?name=a", "https://evil.example/": "/console", "//evil.example/console/sets": "/console/sets",
		"/console/login/sso": "/console", "/console?q=" + strings.Repeat("%20", 1_000): "/console",
	} {
		got := v.finish(v.begin(next, nil), 200, `href="`+want+`"`).Result()
		cookie := got.Cookies()[1]
		if got.Header.Get("Refresh") != "0; url="+want || !cookie.Secure || !cookie.HttpOnly || cookie.SameSite != http.SameSiteStrictMode || cookie.MaxAge != 8*3600 {
			t.Errorf("%.40s: %v", next, got.Header)
		}
	}
}

func TestForgedStatesReachNoProvider(t *testing.T) {
	p := newLoginProvider(t)
	p.trust("other", p.http.URL, true, "ops")
	v, stranger := p.visitor(), p.visitor()
	own, foreign := v.begin("", nil), stranger.begin("", nil)
	const forged = "did not begin in this browser"
	for _, response := range []url.Values{foreign, {}, {"code": own["code"]}, {"code": own["code"], "state": {"x"}}, {"error": {"call 555-0100"}}} {
		v.finish(response, 401, forged)
		p.visitor().finish(response, 401, forged)
	}
	v.open("/console/callback/other?"+own.Encode(), "", 401, forged)
	if v.isAnonymous(); p.exchanges.Load() != 0 {
		t.Errorf("%d codes reached the provider", p.exchanges.Load())
	}
	v.finish(own, 200, "You are logged in")
	v.finish(own, 401, "already finished")
}

func TestFailedLoginsThroughAnIssuer(t *testing.T) {
	p := newLoginProvider(t)
	p.trust("workers", p.http.URL, false, "ops")
	p.trust("typo", p.http.URL+"/missing", true, "ops")
	if page := p.visitor().open("/console/login", "", 200, "Log in with sso"); strings.Contains(page.Body.String(), "with workers") {
		t.Error("the login page offers an issuer without login")
	}
	p.visitor().open("/console/login/workers", "", 404, "offers no login")
	p.visitor().open("/console/login/typo", "", 503, "typo does not respond")

	exchangeWith := func(status int, body string) func(url.Values) {
		return func(r url.Values) {
			p.grants.Store(r.Get("code"), failsWith(status, strings.ReplaceAll(body, "CODE", r.Get("code"))))
		}
	}
	for _, c := range []struct {
		claims jwt.MapClaims
		change func(response url.Values)
		status int
		text   string
	}{
		{jwt.MapClaims{"groups": "guests"}, nil, 401, "No rule of the trusted issuer sso matches"},
		{jwt.MapClaims{"nonce": "old"}, nil, 401, "ID token of another login"},
		{jwt.MapClaims{"nonce": nil}, nil, 401, "ID token of another login"},
		{jwt.MapClaims{"aud": "wiki"}, nil, 401, "token is not valid"},
		{jwt.MapClaims{"exp": 1}, nil, 401, "has expired"},
		{nil, func(r url.Values) { r.Set("error", "<denied>") }, 401, "sso did not log you in: &lt;denied&gt;"},
		{nil, func(r url.Values) { r.Del("code") }, 401, "no authorization code"},
		{nil, exchangeWith(200, `{"access_token":"a"}`), 401, "no ID token"},
		{nil, func(r url.Values) { p.grants.Delete(r.Get("code")) }, 401, "was already used"},
		{nil, exchangeWith(401, `{"error":"invalid_client","error_description":"CODE `+loginSecret+`"}`), 401, "check audience and client_secret"},
		{nil, exchangeWith(502, "no upstream for CODE"), 503, "sso does not respond"},
		{nil, func(url.Values) { p.http.Close() }, 503, "sso does not respond"},
	} {
		v := p.visitor()
		response := v.begin("/console/sets", c.claims)
		if c.change != nil {
			c.change(response)
		}
		if page := v.finish(response, c.status, c.text); !strings.Contains(page.Body.String(), `action="/console/login?next=%2Fconsole%2Fsets"`) {
			t.Errorf("%s: the password form does not lead to the wanted page", c.text)
		}
		v.isAnonymous()
	}
	if log := p.log.String(); !strings.Contains(log, "invalid_client") || strings.Contains(log, "code-") || strings.Contains(log, "eyJ") || strings.Contains(log, loginSecret) {
		t.Errorf("the log has secrets, or lacks the reason:\n%s", log)
	}
}
