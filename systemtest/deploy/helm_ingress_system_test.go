//go:build system

package deploy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
)

// TestSystemKubernetesTraefik installs the values of the guide, and reaches a node through Traefik.
func TestSystemKubernetesTraefik(t *testing.T) {
	t.Parallel()
	k := controlPlane{kubernetes.Start(t), t}
	k.defineTraefikResources()
	_, values, _ := strings.Cut(fixture.RepositoryFile(t, "docs/kubernetes.md"), "```yaml\ningress:")
	values, _, _ = strings.Cut(values, "```")
	public, publicKey := fixture.Certificate(t) // valid for *.example.com
	k.Kubectl("create", "secret", "tls", "public", "--cert", public, "--key", publicKey)
	k.Kubectl("create", "--filename", fixture.SecretFile(t, "class.yaml", `apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: traefik}
spec: {controller: traefik.io/ingress-controller}`))
	k.Helm("install", "fastqueue", chart, "--no-hooks", "--values", fixture.SecretFile(t, "values.yaml", "ingress:"+values))

	// Endpoints cannot have a loopback address, so the Service becomes an alias of the node.
	secret := k.secret("fastqueue-tls")
	c := harness.StartCluster(t, 1, "--tls-cert", fixture.SecretFile(t, "tls.pem", secret["tls.crt"]),
		"--tls-key", fixture.SecretFile(t, "tls.key", secret["tls.key"]))
	host, port, err := net.SplitHostPort(strings.TrimPrefix(c.Members[0].URL(), "http://"))
	must(t, err)
	must(t, k.Patch(defaultNamespace+"services/fastqueue", fmt.Sprintf(
		`{"spec": {"type": "ExternalName", "externalName": %q, "ports": [{"name": "http", "port": %s}]}}`, host, port)))
	address := fixture.FreeAddress(t)
	harness.StartProcess(t, "traefik", "traefik", k.Env, []string{
		"--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", "--entryPoints.websecure.address=" + address,
		"--providers.kubernetesCRD", "--providers.kubernetesIngress.allowExternalNameServices",
	})

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(harness.ReadText(t, public)))
	outside := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}}
	responds := func(want int) func() error {
		return func() error {
			response, err := outside.Get("https://queue.example.com/readyz")
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if body, _ := io.ReadAll(response.Body); response.StatusCode != want {
				return fmt.Errorf("status %d: %s", response.StatusCode, body)
			}
			return nil
		}
	}
	harness.Eventually(t, "Traefik reaches the node", responds(http.StatusOK))
	stream, _, err := websocket.Dial(t.Context(), "wss://queue.example.com/v1/stream?session=0b9c7a52-5f0e-4c1b-9d53-3f6a1e8c2d47", &websocket.DialOptions{
		HTTPClient: outside, Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"Authorization": {"Bearer " + c.Token()}},
	})
	must(t, err)
	must(t, stream.CloseNow())

	k.Kubectl("patch", "serverstransport/fastqueue", "--type=merge", `--patch={"spec": {"serverName": "other"}}`)
	harness.Eventually(t, "Traefik verifies the node's certificate", responds(http.StatusInternalServerError))
}

// defineTraefikResources adds the kinds that Traefik watches, without their schemas.
func (k controlPlane) defineTraefikResources() {
	var definitions string
	for kind := range strings.FieldsSeq(`IngressRoute IngressRouteTCP IngressRouteUDP Middleware MiddlewareTCP
		ServersTransport ServersTransportTCP TLSOption TLSStore TraefikService`) {
		definitions += fmt.Sprintf(`---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]ss.traefik.io}
spec:
  group: traefik.io
  scope: Namespaced
  names: {plural: %[1]ss, kind: %[2]s}
  versions:
    - {name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`, strings.ToLower(kind), kind)
	}
	file := fixture.SecretFile(k.t, "definitions.yaml", definitions)
	k.Kubectl("create", "--filename", file)
	k.Kubectl("wait", "--for=condition=Established", "--timeout=2m", "--filename", file)
}

func TestSystemKubernetesIngressControllers(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{ // a text after a minus sign must be missing
		"ingress.className=traefik":                        "backend-protocol -traefik.i",
		"ingress.controller=other":                         "queues.example -nginx.ingress -traefik.i",
		"ingress.controller=traefik":                       "team-fastqueue@kubernetescrd rootCAs -nginx.ingress",
		"ingress.controller=traefik,tls.caKey=":            "ServersTransport -rootCAs",
		"ingress.controller=traefik,tls.enabled=false":     "router.tls -ServersTransport -serversscheme",
		"ingress.controller=traefik,ingress.enabled=false": "Service -traefik.i",
		"ingress.controller=traefik,tls.caKey=root.pem":    "tls.caKey -Service",
		"ingress.controller=trafik":                        "controller -Service",
	} {
		stdout, stderr, _ := harness.RunProgram(t, "helm", []string{"KUBECONFIG=" + filepath.Join(t.TempDir(), "none")}, "",
			"template", "fastqueue", chart, "--namespace=team", "--show-only=templates/network.yaml",
			"--set=ingress.enabled=true,ingress.host=queues.example,trustedProxies={10.1.0.0/16}", "--set", values)
		for word := range strings.FieldsSeq(want) {
			if text, missing := strings.CutPrefix(word, "-"); strings.Contains(stdout+stderr, text) == missing {
				t.Errorf("with %s, want %s:\n%s%s", values, word, stdout, stderr)
			}
		}
	}
}
