package auth

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/internal/input"
)

const (
	issuerTimeout  = 10 * time.Second // for one request with its redirects
	maxRedirects   = 5
	maxIssuerBytes = 1 << 20 // of a response
)

// IsIssuerURL reports whether a node may fetch keys from an address: with HTTPS, or from this machine.
func IsIssuerURL(u *url.URL) bool {
	address, _ := netip.ParseAddr(u.Hostname())
	return u.Hostname() != "" && u.User == nil && (u.Scheme == "https" || u.Scheme == "http" && (address.IsLoopback() || u.Hostname() == "localhost"))
}

// issuerClient returns a client that follows no redirect to another server, and reads no large response.
// Without ca, it trusts the authorities of the system.
func issuerClient(ca string) *http.Client {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10}
	if ca != "" {
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		transport.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(ca)) // without one, no server is trusted
	}
	return &http.Client{Transport: guardedTransport{transport}, Timeout: issuerTimeout, CheckRedirect: checkRedirect}
}

// checkRedirect keeps a request at its server, because it can contain a secret, and its response decides who gets in.
func checkRedirect(r *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects || r.Method != via[0].Method || serverOf(r.URL) != serverOf(via[0].URL) {
		return http.ErrUseLastResponse
	}
	return nil
}

// serverOf returns the scheme, the host and the port of an address.
func serverOf(u *url.URL) [3]string {
	defaultPorts := map[string]string{"http": "80", "https": "443"}
	return [3]string{u.Scheme, lowerASCII(u.Hostname()), cmp.Or(u.Port(), defaultPorts[u.Scheme])}
}

type guardedTransport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t guardedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !IsIssuerURL(r.URL) {
		return nil, errors.New("the address needs https")
	}
	response, err := t.next.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxIssuerBytes)
	}
	return response, err
}

// download returns a document. token is optional.
func download(ctx context.Context, client *http.Client, address, token string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responds with %s", address, response.Status)
	}
	return io.ReadAll(response.Body)
}

// Kubernetes is the API server of the cluster in which the node runs. Only flags name it, so that no admin of FastQueue can
// have the token of the node sent elsewhere.
type Kubernetes struct {
	URL         string
	Credentials string // directory with the files token and ca.crt
}

// keys returns the key set for the tokens of service accounts. It reads the files each time, because they rotate.
func (k Kubernetes) keys(ctx context.Context) ([]byte, error) {
	if k.URL == "" {
		return nil, errors.New("this node does not run in Kubernetes; start it with --kubernetes-url and --kubernetes-credentials")
	}
	token, tokenErr := input.ReadFile(filepath.Join(k.Credentials, "token"))
	ca, caErr := input.ReadFile(filepath.Join(k.Credentials, "ca.crt"))
	if err := errors.Join(tokenErr, caErr); err != nil {
		return nil, fmt.Errorf("--kubernetes-credentials: %w", err)
	}
	return download(ctx, issuerClient(ca), strings.TrimSuffix(k.URL, "/")+"/openid/v1/jwks", strings.TrimSpace(token))
}
