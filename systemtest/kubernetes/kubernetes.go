// Package kubernetes starts a real Kubernetes for a test.
//
// Start gives a control plane on loopback. It has no machines, so no pod runs. StartMachine, in
// machine.go, adds a kubelet and containerd inside a sandbox, with the images of image.go and the
// name server of dns.go.
//
// The programs must be in the PATH. "CHECK_INSTALL=1 scripts/check.sh kubernetes kubelet" installs them.
package kubernetes

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const serviceNetwork = "10.96.0.0/24"

// Cluster is an API server with its etcd. It checks rights with RBAC. The end of the test stops it.
type Cluster struct {
	URL    string   // of the API server, and the issuer of service account tokens
	CAFile string   // the certificate authority of URL
	Env    []string // makes kubectl and helm use this cluster as its admin

	t      *testing.T
	token  string
	config string // the admin's kubeconfig
	client *http.Client
}

// Start starts the API server and the named controllers, such as "statefulset".
func Start(t *testing.T, controllers ...string) *Cluster {
	t.Helper()
	certificate, withKey := fixture.Certificate(t)
	c := startAPIServer(t, freeAddress(t), certificate, withKey, "--endpoint-reconciler-type=none",
		"--disable-admission-plugins=ServiceAccount,StorageObjectInUseProtection") // they wait for controllers that do not run
	if len(controllers) > 0 {
		c.startControllers("--controllers", strings.Join(controllers, ","))
	}
	return c
}

// startAPIServer returns when the API server is ready at the address api. withKey has the certificate and its key.
func startAPIServer(t *testing.T, api, certificate, withKey string, flags ...string) *Cluster {
	t.Helper()
	dir, etcd, peer := t.TempDir(), "http://"+freeAddress(t), "http://"+freeAddress(t)
	host, port, err := net.SplitHostPort(api)
	must(t, err)
	c := &Cluster{URL: "https://" + api, CAFile: certificate, t: t, token: rand.Text()}
	authority, err := os.ReadFile(certificate)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	c.client = &http.Client{Timeout: nodes.Timeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	c.config = c.Kubeconfig(c.token)
	tokens := filepath.Join(dir, "tokens")
	c.Env = []string{"KUBECONFIG=" + c.config, "KUBECACHEDIR=" + dir, "HELM_CACHE_HOME=" + dir, "HELM_CONFIG_HOME=" + dir, "HELM_DATA_HOME=" + dir,
		"HELM_KUBEAPISERVER=", "HELM_KUBECONTEXT=", "HELM_KUBETOKEN=", "HELM_NAMESPACE="}
	must(t, os.WriteFile(tokens, []byte(c.token+",admin,1,system:masters\n"), 0o600))

	c.start("etcd", "--data-dir", dir+"/etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	c.start("kube-apiserver", append(flags, "--etcd-servers", etcd, "--bind-address", host, "--secure-port", port,
		"--advertise-address", host, "--service-cluster-ip-range", serviceNetwork,
		"--tls-cert-file", withKey, "--tls-private-key-file", withKey, "--token-auth-file", tokens, "--authorization-mode=RBAC",
		"--service-account-issuer", c.URL, "--service-account-key-file", withKey, "--service-account-signing-key-file", withKey)...)
	must(t, nodes.Until(t.Context(), 2*time.Minute, "the API server is ready", func() error {
		return errors.Join(c.Get("/readyz", nil), c.Get("/api/v1/namespaces/default", nil))
	}))
	return c
}

func (c *Cluster) startControllers(flags ...string) {
	c.t.Helper()
	c.start("kube-controller-manager", append(flags, "--kubeconfig", c.config, "--leader-elect=false", "--secure-port=0")...)
}

func (c *Cluster) start(program string, args ...string) *nodes.Process {
	c.t.Helper()
	p, err := nodes.StartProcess(program, exec.Command(program, args...), filepath.Join(c.t.TempDir(), "log"), nil)
	if err != nil {
		c.t.Fatalf("%v: \"CHECK_INSTALL=1 scripts/check.sh kubernetes\" installs the programs of this test", err)
	}
	c.t.Cleanup(func() {
		if output := p.Output(); p.Exited() || c.t.Failed() {
			c.t.Logf("---- the end of %s's output\n%s", program, output[max(0, len(output)-2000):])
		}
		must(c.t, p.Kill())
	})
	return p
}

// Kubeconfig returns the path of a configuration that uses a token.
func (c *Cluster) Kubeconfig(token string) string {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "config")
	must(c.t, os.WriteFile(path, fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Config", "current-context": "test",
		"clusters": [{"name": "test", "cluster": {"server": %q, "certificate-authority": %q}}],
		"users": [{"name": "test", "user": {"token": %q}}],
		"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}`, c.URL, c.CAFile, token), 0o600))
	return path
}

// Token returns a token of an existing service account. The flags are those of "kubectl create token", such as --audience.
func (c *Cluster) Token(account string, flags ...string) string {
	c.t.Helper()
	return c.Kubectl(append([]string{"create", "token", account}, flags...)...)
}

// Credentials returns a directory with the files that a pod of a service account gets: token and ca.crt.
func (c *Cluster) Credentials(account string) string {
	c.t.Helper()
	dir := c.t.TempDir()
	must(c.t, os.WriteFile(filepath.Join(dir, "token"), []byte(c.Token(account)), 0o600))
	must(c.t, os.Symlink(c.CAFile, filepath.Join(dir, "ca.crt")))
	return dir
}

// Run runs kubectl or helm, and returns its output. The error has its standard error.
func (c *Cluster) Run(program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(c.t.Context(), program, args...)
	cmd.Env, cmd.Stderr, cmd.SysProcAttr = append(os.Environ(), c.Env...), &stderr, nodes.DiesWithParent()
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, args[0], err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// Kubectl runs a command that must succeed.
func (c *Cluster) Kubectl(args ...string) string {
	c.t.Helper()
	out, err := c.Run("kubectl", args...)
	must(c.t, err)
	return out
}

// Helm runs a command that must succeed.
func (c *Cluster) Helm(args ...string) string {
	c.t.Helper()
	out, err := c.Run("helm", args...)
	must(c.t, err)
	return out
}

// Get decodes the object at a path of the API, unless object is nil.
func (c *Cluster) Get(path string, object any) error {
	body, err := c.request(http.MethodGet, path, "")
	if err != nil || object == nil {
		return err
	}
	return json.Unmarshal(body, object)
}

// Patch merges JSON into the object at a path of the API.
func (c *Cluster) Patch(path, patch string) error {
	_, err := c.request(http.MethodPatch, path, patch)
	return err
}

func (c *Cluster) request(method, path, body string) ([]byte, error) {
	req, err := http.NewRequestWithContext(c.t.Context(), method, c.URL+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/merge-patch+json")
	resp, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text)
	}
	return text, err
}

func freeAddress(t *testing.T) string {
	t.Helper()
	address, err := nodes.FreeAddress()
	must(t, err)
	return address
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
