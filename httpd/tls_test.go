package httpd

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/cert"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// authority signs certificates for tests.
type authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	a := &authority{t: t, key: key}
	a.cert = a.sign(&x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, NotAfter: time.Now().Add(time.Hour)}, key)
	return a
}

// sign signs a certificate, with its own key if the authority is new.
func (a *authority) sign(template *x509.Certificate, key *ecdsa.PrivateKey) *x509.Certificate {
	a.t.Helper()
	template.SerialNumber, template.Subject = big.NewInt(time.Now().UnixNano()), pkix.Name{CommonName: "test"}
	parent := a.cert
	if parent == nil {
		parent = template
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, a.key)
	if err != nil {
		a.t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return cert
}

// issue returns a certificate for example.com and for clients.
func (a *authority) issue(expires time.Time) tls.Certificate {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	cert := a.sign(&x509.Certificate{DNSNames: []string{"example.com"}, NotAfter: expires,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}, key)
	return tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key, Leaf: cert}
}

func (a *authority) pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return pool
}

// filesIn returns the paths of TLS files in a directory.
func filesIn(dir string) TLSFiles {
	return TLSFiles{Certificate: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")}
}

func writePEM(t *testing.T, path, kind string, der []byte) {
	t.Helper()
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
}

func writeTLSFiles(t *testing.T, f TLSFiles, c tls.Certificate) {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	writePEM(t, f.Certificate, "CERTIFICATE", c.Leaf.Raw)
	writePEM(t, f.Key, "PRIVATE KEY", key)
}

// serveTLS serves the API with a certificate of the authority. If clients is not nil, other machines
// need a certificate of that authority.
func serveTLS(t *testing.T, a, clients *authority, cfg Config) (*testAPI, *servedCertificate) {
	t.Helper()
	files := filesIn(t.TempDir())
	writeTLSFiles(t, files, a.issue(time.Now().Add(time.Hour)))
	if clients != nil {
		files.ClientCA = filepath.Join(t.TempDir(), "ca.pem")
		writePEM(t, files.ClientCA, "CERTIFICATE", clients.cert.Raw)
	}
	logger := cfg.Logger
	if logger == nil {
		logger = hclog.NewNullLogger()
	}
	c := &servedCertificate{files: files}
	var err error
	c.source, err = cert.Open(cert.TLSFiles(files), logger, c.now)
	if err != nil {
		t.Fatal(err)
	}
	api := newAPI(t)
	cfg.Addr, cfg.Certificate = "127.0.0.1:0", &c.Certificate
	api.server = serverFor(cfg, api.node, routes)
	if err := api.server.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := api.server.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return api, c
}

// get sends a request on a new connection. The server takes it for one of another machine if host is
// not local.
func (a *testAPI) get(path, host string, config *tls.Config) (status int, body string, err error) {
	a.t.Helper()
	url := "http://" + a.server.Addr().String() + path
	if config != nil {
		url = "https" + strings.TrimPrefix(url, "http")
	}
	r, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		a.t.Fatal(err)
	}
	r.Host = host
	h := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	response, err := h.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	all, err := io.ReadAll(response.Body)
	return response.StatusCode, string(all), err
}

func TestOtherMachinesNeedHTTPS(t *testing.T) {
	authority := newAuthority(t)
	config := &tls.Config{RootCAs: authority.pool(), ServerName: "example.com"}
	a, _ := serveTLS(t, authority, nil, Config{})
	open, _ := serveTLS(t, authority, nil, Config{MetricsOpen: true})
	for _, test := range []struct {
		name       string
		api        *testAPI
		path, host string
		config     *tls.Config
		status     int
		code       string
	}{
		{"HTTP", a, "/v1/queues", "n1:9080", nil, 403, apierror.CodeHTTPSRequired},
		{"HTTP to an unknown path", a, "/x", "n1:9080", nil, 403, apierror.CodeHTTPSRequired},
		{"HTTPS", a, "/v1/queues", "n1:9080", config, 401, ""},
		{"HTTP of this machine", a, "/v1/queues", "localhost", nil, 401, ""},
		{"health over HTTP", a, "/livez", "n1:9080", nil, 200, ""},
		{"readiness over HTTP", a, "/readyz", "n1:9080", nil, 200, ""},
		{"metrics over HTTP", a, "/metrics", "n1:9080", nil, 403, apierror.CodeHTTPSRequired},
		{"metrics over HTTPS", a, "/metrics", "n1:9080", config, 401, ""},
		{"metrics of this machine", a, "/metrics", "localhost", nil, 200, "fastqueue_http_certificate_expiry_timestamp_seconds 1"},
		{"open metrics over HTTP", open, "/metrics", "n1:9080", nil, 200, ""},
		{"HTTP with open metrics", open, "/v1/queues", "n1:9080", nil, 403, apierror.CodeHTTPSRequired},
	} {
		status, body, err := test.api.get(test.path, test.host, test.config)
		if err != nil || status != test.status || !strings.Contains(body, test.code) {
			t.Errorf("%s: %d %s, %v; want %d %s", test.name, status, decode.Clip(body), err, test.status, test.code)
		}
	}
}

func TestNodeWithoutCertificateServesItsOwnMachine(t *testing.T) {
	a := newAPI(t)
	a.server.plainHTTP = false
	r := a.expectError(a.do("GET", "/v1/queues", ""), 403, apierror.CodeHTTPSRequired) // httptest sends another address
	if !strings.Contains(r.text("detail"), "--tls-cert") {
		t.Errorf("no advice in %s", r.body)
	}
}

func TestHandshakes(t *testing.T) {
	servers, clients, others := newAuthority(t), newAuthority(t), newAuthority(t)
	a, _ := serveTLS(t, servers, clients, Config{})
	valid, expired := time.Now().Add(time.Hour), time.Now().Add(-time.Minute)
	withCertificate := func(c tls.Certificate) func(*tls.Config) {
		return func(config *tls.Config) {
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c, nil }
		}
	}
	for _, test := range []struct {
		name   string
		host   string
		change func(*tls.Config)
		want   string // in the error or in the body
	}{
		{"valid certificate", "n1", withCertificate(clients.issue(valid)), `"code":"unauthenticated"`},
		{"no certificate", "n1", func(*tls.Config) {}, `"code":"certificate_required"`},
		{"no certificate, but from this machine", "localhost", func(*tls.Config) {}, `"code":"unauthenticated"`},
		{"certificate of another authority", "n1", withCertificate(others.issue(valid)), "unknown certificate authority"},
		{"expired certificate", "n1", withCertificate(clients.issue(expired)), "expired certificate"},
		{"TLS 1.1", "n1", func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS10, tls.VersionTLS11 }, "protocol version not supported"},
		{"TLS 1.2", "localhost", func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 }, `"code":"unauthenticated"`},
		{"only HTTP/2", "localhost", func(c *tls.Config) { c.NextProtos = []string{"h2"} }, "no application protocol"},
		{"server of another authority", "n1", func(c *tls.Config) { c.RootCAs = others.pool() }, "unknown authority"},
	} {
		config := &tls.Config{RootCAs: servers.pool(), ServerName: "example.com"}
		test.change(config)
		_, got, err := a.get("/v1/queues", test.host, config)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

// servedCertificate is a certificate whose clock a test can advance.
type servedCertificate struct {
	Certificate
	files TLSFiles
	ahead atomic.Int64
}

func (c *servedCertificate) now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// checkNow makes the next connection read changed files.
func (c *servedCertificate) checkNow() { c.ahead.Add(int64(time.Minute)) }

func TestChangedCertificatesNeedNoRestart(t *testing.T) {
	var log bytes.Buffer
	old, next := newAuthority(t), newAuthority(t)
	a, c := serveTLS(t, old, nil, Config{Logger: hclog.New(&hclog.LoggerOptions{Output: &log})})
	expect := func(name string, by *authority) {
		t.Helper()
		c.checkNow()
		for range 2 { // the second connection checks nothing
			if status, _, err := a.get("/livez", "n1", &tls.Config{RootCAs: by.pool(), ServerName: "example.com"}); err != nil || status != 200 {
				t.Errorf("%s: %d, %v", name, status, err)
			}
		}
	}
	expect("unchanged", old)
	valid := next.issue(time.Now().Add(2 * time.Hour))
	writePEM(t, c.files.Certificate, "CERTIFICATE", valid.Leaf.Raw)
	expect("certificate without its key", old)
	expect("still without its key", old)
	if n := strings.Count(log.String(), "[ERROR]"); n != 1 {
		t.Errorf("%d errors for one problem:\n%s", n, log.String())
	}
	writeTLSFiles(t, c.files, next.issue(time.Now().Add(-time.Minute)))
	expect("expired", old)
	writeTLSFiles(t, c.files, valid)
	expect("valid", next)
	if !c.Expires().Equal(valid.Leaf.NotAfter) {
		t.Errorf("expires %s, want %s", c.Expires(), valid.Leaf.NotAfter)
	}
	if err := os.Remove(c.files.Key); err != nil {
		t.Fatal(err)
	}
	expect("deleted", next)
	if n := strings.Count(log.String(), "[ERROR]"); n != 3 {
		t.Errorf("%d errors for three problems:\n%s", n, log.String())
	}
}

func TestInvalidTLSFiles(t *testing.T) {
	a := newAuthority(t)
	files := filesIn(t.TempDir())
	if _, err := OpenCertificate(files, hclog.NewNullLogger()); err == nil {
		t.Error("missing files were accepted")
	}
	writeTLSFiles(t, files, a.issue(time.Now().Add(-time.Minute)))
	if _, err := OpenCertificate(files, hclog.NewNullLogger()); err != nil {
		t.Errorf("a node with an expired certificate does not start: %v", err)
	}
	files.ClientCA = files.Key
	if _, err := OpenCertificate(files, hclog.NewNullLogger()); err == nil || !strings.Contains(err.Error(), "authority for clients") {
		t.Errorf("a key as the authority: %v", err)
	}
}
