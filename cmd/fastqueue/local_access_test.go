package main

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestIsLocalNode(t *testing.T) {
	tests := []struct {
		url, address string
		want         bool
	}{
		{"http://127.0.0.1:9080", "127.0.0.1:9080", true},
		{"http://localhost:9080", "127.0.0.1:9080", true},
		{"http://[::1]:9080", "0.0.0.0:9080", true},
		{"http://127.0.0.1:9080", "127.0.0.1:9180", false},
		{"http://127.0.0.1:9080", "10.0.0.1:9080", false},
		{"http://10.0.0.1:9080", "10.0.0.1:9080", false},
		{"http://10.0.0.1:9080", "0.0.0.0:9080", false},
		{"https://127.0.0.1:9080", "127.0.0.1:9080", false},
		{"http://127.0.0.1:9080/proxy", "127.0.0.1:9080", false},
	}
	for _, tc := range tests {
		if got := isLocalNode(tc.url, tc.address); got != tc.want {
			t.Errorf("isLocalNode(%q, %q) = %t", tc.url, tc.address, got)
		}
	}
}

// TestPublishedAddress checks the addresses of a running and a stopped node.
func TestPublishedAddress(t *testing.T) {
	dir := t.TempDir()
	if _, err := publishedAddress(dir); exitCode(err) != exitUnavailable {
		t.Errorf("without a file: %v", err)
	}
	lock, err := publishAddress(dir, "127.0.0.1:1")
	must(t, err)
	if got, err := publishedAddress(dir); got != "127.0.0.1:1" || err != nil {
		t.Errorf("of a node that runs: %q, %v", got, err)
	}
	must(t, lock.Close())
	if _, err := publishedAddress(dir); exitCode(err) != exitUnavailable {
		t.Errorf("of a node that has stopped: %v", err)
	}
}

func readSecret(t *testing.T, s *localSecret) string {
	t.Helper()
	b, err := os.ReadFile(s.path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

func TestLocalSecretWorksOnce(t *testing.T) {
	s := newLocalSecret(t.TempDir(), hclog.NewNullLogger())
	if s.Use("") {
		t.Error("before there is a secret, nothing matches it")
	}
	if err := s.renew(); err != nil {
		t.Fatal(err)
	}
	first := readSecret(t, s)
	if len(first) != 2*localSecretBytes || s.Use(first+"0") || s.Use("") || s.Use(first[:10]) {
		t.Errorf("secret %q has %d digits, or another one was accepted", first, len(first))
	}
	if info, err := os.Stat(s.path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode of the file: %v, %v; want 0600", info.Mode(), err)
	}
	if !s.Use(first) || s.Use(first) {
		t.Error("want the secret accepted once and not twice")
	}
	if second := readSecret(t, s); second == first || !s.Use(second) {
		t.Errorf("the next secret is %q, want another one that is accepted", second)
	}
}

func TestLocalSecretWorksOnceForConcurrentRequests(t *testing.T) {
	s := newLocalSecret(t.TempDir(), hclog.NewNullLogger())
	if err := s.renew(); err != nil {
		t.Fatal(err)
	}
	secret := readSecret(t, s)
	var accepted atomic.Int64
	var all sync.WaitGroup
	for range 16 {
		all.Go(func() {
			if s.Use(secret) {
				accepted.Add(1)
			}
		})
	}
	all.Wait()
	if accepted.Load() != 1 {
		t.Errorf("accepted %d times, want once", accepted.Load())
	}
}

func TestLocalSecretWorksOnceOnAReadOnlyDisk(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	s := newLocalSecret(dir, hclog.NewNullLogger())
	if err := s.renew(); err != nil {
		t.Fatal(err)
	}
	secret := readSecret(t, s)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if !s.Use(secret) || s.Use(secret) {
		t.Error("want the secret accepted once and not twice")
	}
}
