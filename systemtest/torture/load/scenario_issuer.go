package load

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// startIssuer serves the key of a new issuer, and returns a token of it. Each scenario needs its own audience,
// because an issuer that a fault has left behind can have the same port, and would accept the token.
func startIssuer(audience string) (server *httptest.Server, token string) {
	public, private, _ := ed25519.GenerateKey(nil) // never fails
	server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"issuer":"http://%s","jwks_uri":"http://%[1]s/keys","keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`,
			r.Host, base64.RawURLEncoding.EncodeToString(public))
	}))
	claims := jwt.MapClaims{"iss": server.URL, "aud": audience, "sub": "worker", "exp": time.Now().AddDate(10, 0, 0).Unix()} // clocks jump
	token, _ = jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(private)                                       // fails only for other keys
	return server, token
}

// endIssuer checks that the subject of a trusted issuer loses its rights with its rule, at all nodes.
func (w *worker) endIssuer(ctx context.Context) {
	s := w.newScenario(ctx, "issuer-")
	server, token := startIssuer(s.name)
	defer server.Close()
	trust := func(subject, can string) call {
		return func(ctx context.Context, api *client.Client) error {
			rule := admin.IssuerRule{Claims: map[string]string{"sub": subject}, Can: []string{can}}
			_, err := admin.New(api).SetIssuer(ctx, s.name, admin.IssuerSettings{URL: server.URL, Audience: s.name, Rules: []admin.IssuerRule{rule}})
			if hasCode(err, client.CodeLimitReached) { // faults leave issuers behind
				s.stopped, err = true, nil
			}
			return err
		}
	}
	useAt := func(n *nodes.Node) call {
		return func(ctx context.Context, _ *client.Client) error {
			api, err := client.New(client.Config{URLs: []string{n.URL()}, Token: token, Transport: w.base})
			if err == nil {
				_, err = api.Queue(context.WithValue(ctx, needsIssuer{}, true), mainQueue)
			}
			return err
		}
	}
	s.do(trust("worker", "look *"))
	s.do(useAt(w.anyNode()))
	s.do(trust("another", "look *"))
	for _, n := range w.nodes {
		s.expectError(client.CodeUnauthenticated, history.Revoked, useAt(n))
	}
	s.always(func(ctx context.Context, api *client.Client) error {
		err := admin.New(api).DeleteIssuer(ctx, s.name)
		return ignoreIf(s.stopped && hasCode(err, client.CodeIssuerNotFound), err)
	})
}
