package httpd

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"io"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// leavesNothing checks that do leaves no goroutines and no memory behind, and that the server still
// works.
func leavesNothing(t *testing.T, a *testAPI, do func()) {
	t.Helper()
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	goroutines, used := runtime.NumGoroutine(), heap()
	do()
	deadline := time.Now().Add(20 * time.Second)
	for {
		moreGoroutines, more := runtime.NumGoroutine()-goroutines, int64(heap())-int64(used)
		if moreGoroutines <= 3 && more < 4<<20 {
			break
		}
		if time.Now().After(deadline) {
			t.Errorf("left over: %d goroutines, %d bytes", moreGoroutines, more)
			break
		}
	}
	if status, text := a.sendAll("GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close", ""); status != 200 {
		t.Errorf("afterwards: %d %s", status, text)
	}
}

func TestPipelinedRequests(t *testing.T) {
	a := listening(t, Limits{})
	conn := a.dial()
	var all strings.Builder
	for i := range 200 {
		fmt.Fprintf(&all, "GET /livez HTTP/1.1\r\nHost: x\r\nX-Request-Id: r%d\r\n\r\n", i)
	}
	all.WriteString("GET /livez HTTP/1.1\r\nHost: x\r\nX-Request-Id: last\r\nConnection: close\r\n\r\n")
	if _, err := io.WriteString(conn, all.String()); err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(string(text), "HTTP/1.1 200 OK")
	if len(parts) != 202 {
		t.Fatalf("%d responses", len(parts)-1)
	}
	for i := range 200 {
		if !strings.Contains(parts[i+1], fmt.Sprintf("X-Request-Id: r%d\r\n", i)) {
			t.Fatalf("response %d is %q", i, parts[i+1])
		}
	}
}

// New connections replace those without a complete request.
func TestManyConnections(t *testing.T) {
	const limit, flood = 20, 300
	a := listening(t, Limits{Connections: limit})
	leavesNothing(t, a, func() {
		before := runtime.NumGoroutine()
		for range flood {
			conn := a.dial()
			defer conn.Close()
			// An error only means that the server has already closed the connection.
			_, _ = io.WriteString(conn, "GET /livez HTTP/1.1\r\n")
		}
		if status, _ := a.sendAll("GET /v1/queues HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer "+a.token, ""); status != 200 {
			t.Errorf("during the flood: %d", status)
		}
		for deadline := time.Now().Add(20 * time.Second); runtime.NumGoroutine() > before+2*limit; time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%d goroutines for %d connections, %d are allowed", runtime.NumGoroutine()-before, flood, limit)
			}
		}
	})
}

// Only valid tokens that this cluster signed are accepted.
func TestForgedAccessTokens(t *testing.T) {
	a := newAPI(t)
	keys := signingKeys(a.node.leader)
	key, now := keys[len(keys)-1], a.node.now
	u := a.node.users[testUser]
	claims := jwt.MapClaims{"use": "access", "sub": u.Name, "uid": u.Id, "ver": u.Version, "fam": 99, "gen": 1,
		"iat": now.Unix(), "exp": now.Unix() + 900}
	with := func(name string, value any) jwt.MapClaims {
		changed := jwt.MapClaims{}
		for k, v := range claims {
			changed[k] = v
		}
		changed[name] = value
		return changed
	}
	sign := func(method jwt.SigningMethod, secret any, kid any, c jwt.MapClaims) string {
		token := jwt.NewWithClaims(method, c)
		if kid != nil {
			token.Header["kid"] = kid
		}
		text, err := token.SignedString(secret)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	ours := func(c jwt.MapClaims) string { return sign(jwt.SigningMethodHS256, key.Secret, key.ID, c) }
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	valid := ours(claims)
	parts := strings.Split(valid, ".")
	segment := func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }
	header := func(h string) string { return segment(h) + "." + parts[1] + "." + parts[2] }
	refresh, err := auth.SignRefresh(key, auth.Claims{Name: u.Name, User: u.Id, Version: u.Version, Family: 99, Generation: 1}, now.UnixMilli(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	try := func(text string) reply {
		r := httptest.NewRequest("GET", "/v1/queues", bytes.NewReader(nil))
		r.Header["Authorization"] = []string{"Bearer " + text}
		return a.send(r)
	}
	if r := try(valid); r.status != 200 {
		t.Fatalf("the token that the others are made of: %d %s", r.status, r.body)
	}
	for name, text := range map[string]string{
		"alg none":                sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, key.ID, claims),
		"alg None":                header(`{"alg":"None","kid":"` + key.ID + `"}`),
		"alg none, our signature": header(`{"alg":"none","kid":"` + key.ID + `"}`),
		"no alg":                  header(`{"kid":"` + key.ID + `"}`),
		"alg a number":            header(`{"alg":256,"kid":"` + key.ID + `"}`),
		"HS512 with our key":      sign(jwt.SigningMethodHS512, key.Secret, key.ID, claims),
		"HS384 with our key":      sign(jwt.SigningMethodHS384, key.Secret, key.ID, claims),
		"RS256":                   sign(jwt.SigningMethodRS256, private, key.ID, claims),
		"RS256, our signature":    header(`{"alg":"RS256","kid":"` + key.ID + `"}`),
		"another cluster's key":   sign(jwt.SigningMethodHS256, []byte("another cluster's secret"), key.ID, claims),
		"an empty secret":         sign(jwt.SigningMethodHS256, []byte{}, key.ID, claims),
		"the older key's kid":     sign(jwt.SigningMethodHS256, key.Secret, keys[0].ID, claims),
		"an unknown kid":          sign(jwt.SigningMethodHS256, key.Secret, "k9", claims),
		"no kid":                  sign(jwt.SigningMethodHS256, key.Secret, nil, claims),
		"an empty kid":            sign(jwt.SigningMethodHS256, key.Secret, "", claims),
		"a path as kid":           sign(jwt.SigningMethodHS256, key.Secret, "../../dev/null", claims),
		"a query as kid":          sign(jwt.SigningMethodHS256, key.Secret, key.ID+"' OR '1'='1", claims),
		"a list as kid":           sign(jwt.SigningMethodHS256, key.Secret, []string{key.ID}, claims),
		"a key of its own":        header(`{"alg":"HS256","kid":"` + key.ID + `","jwk":{"kty":"oct","k":""}}`),
		"expired":                 ours(with("exp", now.Unix()-1)),
		"expires at no time":      ours(with("exp", nil)),
		"expires in words":        ours(with("exp", "tomorrow")),
		"expires before 1970":     ours(with("exp", -1)),
		"not yet valid":           ours(with("nbf", now.Unix()+60)),
		"a refresh token":         refresh,
		"of no use":               ours(with("use", "")),
		"of another use":          ours(with("use", "admin")),
		"of nobody":               ours(with("sub", "")),
		"of a negative user":      ours(with("uid", -1)),
		"of a user in words":      ours(with("uid", "1")),
		"of an unknown user":      ours(with("uid", 77)),
		"of another version":      ours(with("ver", 2)),
		"another payload":         parts[0] + "." + segment(`{"use":"access","sub":"ada","uid":1,"ver":1,"fam":1,"gen":1,"iat":1,"exp":9999999999}`) + "." + parts[2],
		"an empty payload":        parts[0] + ".." + parts[2],
		"deep claims":             parts[0] + "." + segment(strings.Repeat("[", 2_000)) + "." + parts[2],
		"two tokens":              valid + "." + valid,
		"no signature":            parts[0] + "." + parts[1] + ".",
		"a cut signature":         valid[:len(valid)-1],
		"padded":                  valid + "=",
		"with a space":            valid[:20] + " " + valid[20:],
		"4 MiB":                   strings.Repeat("a", 4<<20),
		"dots":                    strings.Repeat(".", 4_000),
	} {
		if r := try(text); r.status != 401 || r.text("code") != errcode.Unauthenticated && r.text("code") != auth.CodeTokenExpired {
			t.Errorf("%s: %d %s", name, r.status, r.body)
		}
	}
}

func TestForgedRefreshTokens(t *testing.T) {
	a := newStateAPI(t)
	access := a.token
	a.token = ""
	for name, text := range map[string]string{
		"an access token": access, "alg none": base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none","kid":"k2"}`)) + ".e30.", "line breaks": "\n\r\n.\n.", "NUL": "\x00",
	} {
		for _, path := range []string{"/v1/auth/refresh", "/v1/auth/logout"} {
			if r := a.do("POST", path, string(wire.Encoded(map[string]string{"refresh_token": text}))); r.status != 401 {
				t.Errorf("%s at %s: %d %s", name, path, r.status, r.body)
			}
		}
	}
}
