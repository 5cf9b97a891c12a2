package cli

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestClientCertificateOfCommands(t *testing.T) {
	authority, withKey := fixture.Certificate(t)
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.TLS.PeerCertificates[0].Subject.Organization[0])
	}))
	node.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	node.StartTLS()
	defer node.Close()
	for _, path := range []string{authority, withKey} {
		content, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(path, []byte(fixture.FromNotepad(string(content))), 0o600))
	}
	config, err := (&trust{caFile: authority, certFile: withKey}).TLSConfig()
	must(t, err)
	if got := Readiness(t.Context(), node.URL, config); got != IsReady {
		t.Error(got)
	}
	if _, err := (&trust{certFile: authority}).TLSConfig(); ExitCode(err) != ExitUsage || !strings.Contains(err.Error(), "--cert-file") {
		t.Errorf("a certificate without its key: %v", err)
	}
}
