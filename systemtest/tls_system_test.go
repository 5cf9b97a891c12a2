//go:build system

package systemtest

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestSystemDocumentedCertificates runs the openssl commands of the documents and checks the result.
func TestSystemDocumentedCertificates(t *testing.T) {
	for _, document := range []string{"README.md", "docs/operations.md"} {
		dir := t.TempDir()
		var commands []string
		for line := range strings.Lines(strings.ReplaceAll(fixture.RepositoryFile(t, document), "\\\n", " ")) {
			if strings.HasPrefix(line, "openssl req") || strings.HasPrefix(line, "cat worker.key") {
				commands = append(commands, line)
			}
		}
		script := exec.Command("sh", "-e", "-c", strings.Join(commands, ""))
		script.Dir = dir
		if out, err := script.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", document, err, out)
		}
		authority, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
		must(t, err)
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(authority)
		verify := func(certificate, key, name string, usage x509.ExtKeyUsage) {
			t.Helper()
			pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certificate), filepath.Join(dir, key))
			must(t, err)
			if _, err := pair.Leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: roots, KeyUsages: []x509.ExtKeyUsage{usage}}); err != nil || pair.Leaf.IsCA {
				t.Errorf("%s: %s is an authority: %t; %v", document, certificate, pair.Leaf.IsCA, err)
			}
		}
		verify("tls.pem", "tls.key", "n3", x509.ExtKeyUsageServerAuth)
		if document != "README.md" {
			verify("worker.pem", "worker.pem", "", x509.ExtKeyUsageClientAuth)
		}
	}
}
