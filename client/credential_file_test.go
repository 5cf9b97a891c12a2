package client

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestAPIKeyFileIsReadAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	write := func(content string) {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var sent []string
	node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if sent = append(sent, token); token == "replaced" {
			write("newest")
		}
		if token == "replaced" || token == "expired" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = w.Write([]byte(`{"code":"token_expired","detail":"No.","request_id":"1"}`))
	})
	config := Config{URLs: []string{"http://fake:1"}, APIKeyFile: path, Transport: handlerTransport{node}}
	if _, err := New(config); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without the file: %v", err)
	}
	write("top\nsecret")
	if _, err := New(config); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("with two lines: %v", err)
	}
	write("first\n")
	c, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	for _, content := range []string{"first", "\ufeffsecond\r\n", "", "\xff\xfew\x00i\x00d\x00e\x00\n\x00", "replaced"} {
		write(content)
		if _, err := c.Queue(t.Context(), "q"); err != nil {
			t.Errorf("%q: %v", content, err)
		}
	}
	write("expired")
	_, err = c.Queue(t.Context(), "q")
	if e, ok := errors.AsType[*Error](err); !ok || e.Code != "token_expired" {
		t.Errorf("with an expired token: %v", err)
	}
	if want := []string{"first", "second", "second", "wide", "replaced", "newest", "expired"}; !slices.Equal(sent, want) {
		t.Errorf("sent %q, want %q", sent, want)
	}
}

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
