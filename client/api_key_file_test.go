package client

import (
	"errors"
	"net/http"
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
