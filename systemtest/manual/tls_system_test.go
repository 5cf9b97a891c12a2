//go:build system

package manual

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// documentedCertificates returns the commands of docs/security.md that create certificates.
func documentedCertificates(t *testing.T) (commands string) {
	for line := range strings.Lines(strings.ReplaceAll(fixture.RepositoryFile(t, "docs/security.md"), "\\\n", " ")) {
		if strings.HasPrefix(line, "openssl req") || strings.HasPrefix(line, "cat worker.key") {
			commands += line
		}
	}
	return commands
}

// TestSystemDocumentedCertificates runs these commands and checks the result.
func TestSystemDocumentedCertificates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	script := exec.Command("sh", "-e", "-c", documentedCertificates(t))
	script.Dir = dir
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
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
			t.Errorf("%s is an authority: %t; %v", certificate, pair.Leaf.IsCA, err)
		}
	}
	verify("tls.pem", "tls.key", "n3", x509.ExtKeyUsageServerAuth)
	verify("worker.pem", "worker.pem", "", x509.ExtKeyUsageClientAuth)
	fixture.VerifyStrictly(t, filepath.Join(dir, "ca.pem"), filepath.Join(dir, "tls.pem"))
	fixture.VerifyStrictly(t, filepath.Join(dir, "ca.pem"), filepath.Join(dir, "worker.pem"))
}

// TestSystemRepairedAuthority follows docs/security.md with an authority that has no key usage.
func TestSystemRepairedAuthority(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old := regexp.MustCompile(`-addext keyUsage=\S+`).ReplaceAllString(documentedCertificates(t), "")
	_, repair, _ := strings.Cut(fixture.RepositoryFile(t, "docs/security.md"), "`openssl req")
	repair, _, _ = strings.Cut(repair, "`")
	script := exec.Command("sh", "-ec", old+`
		if openssl verify -x509_strict -CAfile ca.pem tls.pem; then exit 1; fi
		openssl req`+repair)
	script.Dir = dir
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	fixture.VerifyStrictly(t, filepath.Join(dir, "ca.pem"), filepath.Join(dir, "tls.pem"))
}

// TestSystemProductionPage follows "Start three nodes" in docs/production.md, with a folder and loopback ports for each machine.
func TestSystemProductionPage(t *testing.T) {
	t.Parallel()
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(fixture.RepositoryFile(t, "docs/production.md"), -1)
	if len(blocks) != 3 {
		t.Fatalf("the page has %d blocks, want 3", len(blocks))
	}
	token, serve, logIn := blocks[0][1], blocks[1][1], blocks[2][1]
	dir := t.TempDir()
	env := []string{"XDG_CONFIG_HOME=" + t.TempDir(), "PATH=" + filepath.Dir(harness.Program(t)) + ":" + os.Getenv("PATH")}
	bash := func(commands string) string {
		stdout, stderr, code := harness.RunProgram(t, "bash", env, "", "-ec", "cd "+dir+"\n"+commands)
		if code != 0 {
			t.Fatalf("%s\nended with code %d:\n%s%s", commands, code, stdout, stderr)
		}
		return stdout
	}
	bash(strings.Replace(documentedCertificates(t), "DNS:n1", "IP:127.0.0.1", 1) + token)

	machines := []string{"n1", "n2", "n3"}
	var addresses []string
	for _, name := range machines {
		addresses = append(addresses, name+":9080", fixture.FreeAddress(t), name+":9081", fixture.FreeAddress(t))
	}
	local := strings.NewReplacer(addresses...)
	for _, name := range machines {
		bash("mkdir " + name + "; cp token tls.pem tls.key " + name)
		own := strings.NewReplacer("0.0.0.0", name, "-http n1", "-http "+name, "-cluster n1", "-cluster "+name).Replace(serve)
		harness.StartProcess(t, name, "bash", env, []string{"-c", "cd " + filepath.Join(dir, name) + " && exec env " + local.Replace(own)})
	}
	harness.Eventually(t, "a node writes the password", func() error { // the first one by its port
		files, _ := filepath.Glob(filepath.Join(dir, "n?", "fastqueue-data", "admin-password"))
		if len(files) != 1 {
			return fmt.Errorf("found %q", files)
		}
		return os.Symlink(files[0], filepath.Join(dir, "admin-password"))
	})
	if status := bash(local.Replace(logIn)); !strings.Contains(status, "3 of 3 voters up") {
		t.Errorf("the status is:\n%s", status)
	}
}
