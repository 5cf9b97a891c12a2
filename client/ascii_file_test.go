package client

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// configWithFile reads the environment, in which only a variable with a file is set.
func configWithFile(t *testing.T, variable, path string) error {
	t.Helper()
	for _, name := range []string{"URL", "API_KEY_FILE", "CA_FILE", "CERT_FILE"} {
		t.Setenv("FASTQUEUE_"+name, "")
	}
	t.Setenv("FASTQUEUE_API_KEY", "key")
	t.Setenv("FASTQUEUE_"+variable, path)
	config, err := ConfigFromEnv()
	if err == nil {
		_, err = New(config)
	}
	return err
}

func TestCertificateFilesAsPeopleSaveThem(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	clean := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	for name, file := range map[string]struct{ content, says string }{
		"byte-order mark":  {"\ufeff" + clean, ""},
		"CRLF":             {strings.ReplaceAll(clean, "\n", "\r\n"), ""},
		"no last line end": {strings.TrimSpace(clean), ""},
		"UTF-16":           {"\xff\xfe" + strings.Join(strings.Split(clean, ""), "\x00") + "\x00", ""},
		"Latin-1 comment":  {"# Z\xfcrich\n" + clean, ""},
		"indented":         {"  " + strings.ReplaceAll(clean, "\n", "\n  "), "not indented"},
		"joined":           {strings.ReplaceAll(clean, "-\n-", "--"), "a line of its own"},
	} {
		path := filepath.Join(t.TempDir(), "both.pem")
		if err := os.WriteFile(path, []byte(file.content), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, variable := range []string{"CA_FILE", "CERT_FILE"} {
			err := configWithFile(t, variable, path)
			isNamed := err != nil && strings.Contains(err.Error(), path) && strings.Contains(err.Error(), file.says)
			if file.says == "" && err != nil || file.says != "" && !isNamed {
				t.Errorf("%s, %s: got %v, want %q", variable, name, err, file.says)
			}
		}
	}
}

func TestLargeFileIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dump.bin")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, 4*maxFileBytes); err != nil {
		t.Fatal(err)
	}
	for _, variable := range []string{"API_KEY_FILE", "CA_FILE", "CERT_FILE"} {
		err := configWithFile(t, variable, path)
		if err == nil || !strings.Contains(err.Error(), "dump.bin has more than 16 MiB") {
			t.Errorf("%s: got %v", variable, err)
		}
	}
}
