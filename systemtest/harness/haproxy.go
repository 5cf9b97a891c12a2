package harness

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// Proxy is HAProxy with deploy/haproxy.cfg in front of a cluster.
type Proxy struct {
	*Process
	address string
}

// StartProxy starts HAProxy on a free port in front of three addresses. changes are pairs of old and new text for its file.
func StartProxy(t *testing.T, nodes [3]string, changes ...string) *Proxy {
	t.Helper()
	p := &Proxy{address: fixture.FreeAddress(t)}
	config := fixture.RepositoryFile(t, "deploy/haproxy.cfg")
	// The limit of open files may be low where tests run.
	replace := append(changes, "bind :9080", "bind "+p.address, "maxconn 64000", "maxconn 1000")
	for i, address := range nodes {
		replace = append(replace, fmt.Sprintf(" n%d:9080", i+1), " "+address)
	}
	path := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(path, []byte(strings.NewReplacer(replace...).Replace(config)), 0o600); err != nil {
		t.Fatal(err)
	}
	p.Process = StartProcess(t, "haproxy", "haproxy", nil, []string{"-db", "-f", path})
	Eventually(t, "HAProxy answers", func() error {
		if p.Exited() {
			t.Fatalf("HAProxy ended: %s", p.Result())
		}
		_, _, err := p.Get("/")
		return err
	})
	return p
}

func (p *Proxy) URL() string { return "http://" + p.address }

// Get returns status and body of a GET through the proxy.
func (p *Proxy) Get(path string) (int, string, error) {
	r, err := (&http.Client{Timeout: Patience}).Get(p.URL() + path)
	if err != nil {
		return 0, "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return r.StatusCode, string(body), err
}

func (p *Proxy) WaitReady() {
	p.t.Helper()
	Eventually(p.t, "a node is in the rotation", func() error {
		status, body, err := p.Get("/readyz")
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("%d %s", status, body)
		}
		return err
	})
}

// ClientOf makes a client that knows the proxy alone.
func (p *Proxy) ClientOf(c *Cluster, transport http.RoundTripper) *client.Client {
	return c.MustNewClient(client.Config{URLs: []string{p.URL()}, Token: c.Token(), Transport: transport})
}
