package cli

import (
	"testing"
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
		if got := IsLocalNode(tc.url, tc.address); got != tc.want {
			t.Errorf("isLocalNode(%q, %q) = %t", tc.url, tc.address, got)
		}
	}
}

// TestPublishedAddress checks the addresses of a running and a stopped node.
func TestPublishedAddress(t *testing.T) {
	dir := t.TempDir()
	if _, err := publishedAddress(dir); ExitCode(err) != ExitUnavailable {
		t.Errorf("without a file: %v", err)
	}
	lock, err := PublishAddress(dir, "127.0.0.1:1")
	must(t, err)
	if got, err := publishedAddress(dir); got != "127.0.0.1:1" || err != nil {
		t.Errorf("of a node that runs: %q, %v", got, err)
	}
	must(t, lock.Close())
	if _, err := publishedAddress(dir); ExitCode(err) != ExitUnavailable {
		t.Errorf("of a node that has stopped: %v", err)
	}
}
