package httpd

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// testIssuer publishes one key, and signs tokens with it.
type testIssuer struct {
	t *testing.T
	*httptest.Server

	mu      sync.Mutex
	id      string
	key     ed25519.PrivateKey
	fetches int
	broken  http.HandlerFunc // responds in place of the key set
}

func newTestIssuer(t *testing.T) *testIssuer {
	i := &testIssuer{t: t}
	i.rotate()
	i.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/keys" {
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":"%s/keys"}`, i.URL, i.URL)
			return
		}
		i.mu.Lock()
		i.fetches++
		broken, set := i.broken, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: i.key.Public(), KeyID: i.id}}}
		i.mu.Unlock()
		if broken != nil {
			broken(w, r)
		} else {
			_ = json.NewEncoder(w).Encode(set)
		}
	}))
	t.Cleanup(i.Close)
	return i
}

func (i *testIssuer) rotate() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.id = rand.Text()
	_, i.key, _ = ed25519.GenerateKey(nil)
}

func (i *testIssuer) breakWith(f http.HandlerFunc) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.broken = f
}

func (i *testIssuer) fetched() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.fetches
}

// trusting returns the JSON of an issuer with one rule for the group ops.
func (i *testIssuer) trusting(can ...string) string {
	return fmt.Sprintf(`{"url":%q,"audience":"fastqueue","rules":[{"claims":{"groups":"ops"},"can":["%s"]}]}`, i.URL, strings.Join(can, `","`))
}

// token returns a valid token with some changed claims.
func (i *testIssuer) token(now time.Time, changes map[string]any) string {
	return i.signed(jwt.SigningMethodEdDSA, i.key, i.id, now, changes)
}

func (i *testIssuer) signed(method jwt.SigningMethod, key any, id string, now time.Time, changes map[string]any) string {
	claims := jwt.MapClaims{"iss": i.URL, "aud": "fastqueue", "sub": "ada", "groups": []string{"staff", "ops"}, "exp": now.Add(time.Hour).Unix()}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	token := jwt.NewWithClaims(method, claims)
	token.Header["kid"] = id
	text, err := token.SignedString(key)
	noError(i.t, err)
	return text
}

// wrongTokens returns tokens that must let nobody in.
func (i *testIssuer) wrongTokens(now time.Time) map[string]string {
	_, other, _ := ed25519.GenerateKey(nil)
	valid := strings.Split(i.token(now, nil), ".")
	valid[1] = strings.Split(i.token(now, map[string]any{"sub": "eve"}), ".")[1]
	return map[string]string{
		"another issuer":            i.token(now, map[string]any{"iss": i.URL + "/"}),
		"no issuer":                 i.token(now, map[string]any{"iss": nil}),
		"another audience":          i.token(now, map[string]any{"aud": []string{"fastqueue2"}}),
		"no audience":               i.token(now, map[string]any{"aud": nil}),
		"an expired token":          i.token(now, map[string]any{"exp": now.Unix() - 2}),
		"no expiry":                 i.token(now, map[string]any{"exp": nil}),
		"a token for tomorrow":      i.token(now, map[string]any{"nbf": now.Add(24 * time.Hour).Unix()}),
		"no subject":                i.token(now, map[string]any{"sub": nil}),
		"a subject with a new line": i.token(now, map[string]any{"sub": "ada\nadmin"}),
		"no matching rule":          i.token(now, map[string]any{"groups": []string{"ops2"}}),
		"another key":               i.signed(jwt.SigningMethodEdDSA, other, i.id, now, nil),
		"the algorithm none":        i.signed(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, i.id, now, nil),
		"HMAC with the public key":  i.signed(jwt.SigningMethodHS256, []byte(i.key.Public().(ed25519.PublicKey)), i.id, now, nil),
		"changed claims":            strings.Join(valid, "."),
	}
}

// newIssuerAPI returns a node that trusts an issuer, and a function that returns the status of a token.
func newIssuerAPI(t *testing.T, can string) (*testAPI, *testIssuer, func(token string) int) {
	a, issuer := newStateAPI(t), newTestIssuer(t)
	a.must("PUT", "/v1/auth/issuers/company", issuer.trusting(can))
	return a, issuer, func(token string) int {
		defer func(admin string) { a.token = admin }(a.token)
		a.token = token
		return a.do("GET", "/v1/queues", "").status
	}
}

func TestWrongTokensOfAnIssuerLetNobodyIn(t *testing.T) {
	a, issuer, status := newIssuerAPI(t, "admin")
	valid := issuer.token(a.node.Now(), nil)
	if got := status(valid); got != 200 {
		t.Fatalf("the valid token gets %d", got)
	}
	for name, token := range issuer.wrongTokens(a.node.Now()) {
		if got := status(token); got != 401 {
			t.Errorf("%s gets %d", name, got)
		}
	}
	a.must("DELETE", "/v1/auth/issuers/company", "")
	if got := status(valid); got != 401 {
		t.Errorf("the token of a deleted issuer gets %d", got)
	}
}

func TestSubjectIsInTheAuditTrailAndOwnsNoKeys(t *testing.T) {
	a, issuer, _ := newIssuerAPI(t, "manage *")
	admin := a.token
	a.token = issuer.token(a.node.Now(), nil)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	if got := a.do("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"outlives the rule"}`); got.status != 403 {
		t.Errorf("a subject that creates its own key gets %d %s", got.status, got.body)
	}
	if me := a.must("GET", "/v1/auth/me", ""); me.text("username") != "company:ada" || me.text("issuer") != "company" {
		t.Errorf("the subject is %s", me.body)
	}
	a.token = admin
	if trail := a.must("GET", "/v1/audit?by=company:ada", ""); !strings.Contains(string(trail.body), "create_queue") {
		t.Errorf("the audit trail has %s", trail.body)
	}
}

func TestKeysOfAnIssuerRotate(t *testing.T) {
	a, issuer, status := newIssuerAPI(t, "look *")
	old := issuer.token(a.node.Now(), nil)
	status(old)
	issuer.rotate()
	a.node.advance(5 * time.Second)
	if fresh, withdrawn := status(issuer.token(a.node.Now(), nil)), status(old); fresh != 200 || withdrawn != 401 {
		t.Errorf("the new key gets %d, and the withdrawn one %d", fresh, withdrawn)
	}
	for range 50 {
		status(issuer.signed(jwt.SigningMethodEdDSA, issuer.key, rand.Text(), a.node.Now(), nil))
	}
	if n := issuer.fetched(); n != 2 {
		t.Errorf("the issuer got %d requests for its keys, want 2", n)
	}
	leaked := issuer.token(a.node.Now(), nil)
	issuer.rotate()
	a.node.advance(30 * time.Minute)
	if got := status(leaked); got != 401 {
		t.Errorf("the first token after a long pause has a withdrawn key, and gets %d", got)
	}
}

func TestKnownKeysOutliveTheirIssuer(t *testing.T) {
	t.Parallel()
	a, issuer, status := newIssuerAPI(t, "look *")
	known := issuer.token(a.node.Now(), nil)
	status(known)
	issuer.rotate()
	defer issuer.CloseClientConnections()
	faults := map[string]http.HandlerFunc{
		"fails":        func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) },
		"has no keys":  func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"keys":[]}`) },
		"redirects":    func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/elsewhere", http.StatusFound) },
		"stays silent": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"never ends": func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 64<<10))
			}
		},
	}
	for _, name := range slices.Sorted(maps.Keys(faults)) { // silence comes last, because its fetch outlives the request
		issuer.breakWith(faults[name])
		a.node.advance(6 * time.Minute)
		if old, fresh, admin := status(known), status(issuer.token(a.node.Now(), nil)), status(a.adminToken()); old != 200 || fresh != 503 || admin != 200 {
			t.Errorf("if the issuer %s, a known key gets %d, a new one %d and a user %d", name, old, fresh, admin)
		}
	}
}

func TestIssuerIsValidatedAndHidesItsSecret(t *testing.T) {
	a := newStateAPI(t)
	const url, rules = `"url":"https://a.invalid","audience":"a"`, `"rules":[{"claims":{"sub":"*"},"can":["look *"]}]`
	for body, want := range map[string]string{
		`"url":"http://a.invalid","audience":"a",` + rules: "url must",
		`"url":"https://a.invalid",` + rules:               "audience must",
		url:                                                "rules must",
		url + `,"rules":[{"claims":{},"can":["look *"]}]`:            "rules[0].claims must",
		url + `,"rules":[{"claims":{"a":"*b*"},"can":["look *"]}]`:   "one *",
		url + `,"rules":[{"claims":{"a":"b"},"can":[]}]`:             "rules[0].can must",
		url + `,"rules":[{"claims":{"a":"b"},"can":["everything"]}]`: "array of rights",
		url + `,"ca":"no",` + rules:                                  "ca must",
		url + `,"audiance":"b",` + rules:                             "audiance",
	} {
		if got := a.do("PUT", "/v1/auth/issuers/a", "{"+body+"}"); got.status != 400 || !strings.Contains(got.text("detail"), want) {
			t.Errorf("%s gets %d %s", body, got.status, got.body)
		}
	}
	put := func(fields string) string {
		return a.must("PUT", "/v1/auth/issuers/a", "{"+fields+","+rules+"}").text("client_secret_fingerprint")
	}
	first := put(url + `,"client_secret":"hidden"`)
	if list := string(a.must("GET", "/v1/auth/issuers", "").body); strings.Contains(list, "hidden") || first == "" || !strings.Contains(list, first) {
		t.Errorf("the list is %s", list)
	}
	if kept, moved := put(url), put(`"url":"https://b.invalid","audience":"a"`); kept != first || moved != "" {
		t.Errorf("the secret has the fingerprint %q, and with another URL %q", kept, moved)
	}
}

func (r *rig) tokensOfAnIssuer() {
	t, issuer := r.t, newTestIssuer(r.t)
	trust := func(body string) { r.must("PUT", "/v1/auth/issuers/company", body) }
	trust(issuer.trusting("send *"))
	for name, token := range issuer.wrongTokens(time.Now()) {
		_, response, err := websocket.Dial(t.Context(), fmt.Sprintf("http://%s/v1/stream?session=%s", r.server.Addr(), rand.Text()),
			&websocket.DialOptions{Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"Authorization": {"Bearer " + token}}})
		if err == nil || response.StatusCode != 401 {
			t.Errorf("%s opens a stream: %v", name, err)
		}
	}
	p := r.dialAs(issuer.token(time.Now(), nil), rand.Text())
	for i, step := range []struct {
		issuer string
		status int
	}{{issuer.trusting("send *"), 0}, {issuer.trusting("look *"), 403}, {strings.Replace(issuer.trusting("send *"), "ops", "others", 1), 401}} {
		trust(step.issuer)
		p.sendMessages(i+1, 1)
		if got := p.result(i + 1).Error.Status; got != step.status {
			t.Errorf("with %s, a send has the error %d, want %d", step.issuer, got, step.status)
		}
	}
}

// A node that has just started may not know the rule yet, and a 401 would end a worker.
func TestTokenWithoutKnownRuleNeedsTheLeader(t *testing.T) {
	a, issuer, status := newIssuerAPI(t, "look *")
	a.node.err = &errcode.Error{Code: cluster.CodeNoLeader}
	if got := status(issuer.token(a.node.Now(), map[string]any{"groups": "new"})); got != 503 {
		t.Errorf("without a leader, the token gets %d", got)
	}
}
