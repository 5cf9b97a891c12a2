package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestURLFlagCompletesAddresses(t *testing.T) {
	tests := []struct {
		line string // the values of --url, with a space between them
		want string
	}{
		{"", DefaultURL},
		{"n1", "https://n1:9080"},
		{"n1:80", "https://n1:80"},
		{"localhost", "http://localhost:9080"},
		{"127.0.0.1:9080/v1", "http://127.0.0.1:9080"},
		{"::1", "http://[::1]:9080"},
		{"[::1]:9180", "http://[::1]:9180"},
		{"http://n1", "http://n1"},
		{"https://queue.example.com/", "https://queue.example.com"},
		{"n1,n2:1 http://n3:2", "https://n1:9080 https://n2:1 http://n3:2"},
	}
	for _, tc := range tests {
		var urls []string
		f := pflag.NewFlagSet("test", pflag.ContinueOnError)
		AddURLFlag(f, &urls, "")
		for _, value := range strings.Fields(tc.line) {
			if err := f.Set("url", value); err != nil {
				t.Errorf("%s: %v", tc.line, err)
			}
		}
		if err := completeURLs(f); err != nil {
			t.Errorf("%s: %v", tc.line, err)
		}
		if !slices.Equal(urls, strings.Fields(tc.want)) {
			t.Errorf("%q: %q, want %q", tc.line, urls, tc.want)
		}
	}
	for _, wrong := range []string{"ftp://n1", "http://", ":9080", "n1:port", "n 1", ""} {
		if _, err := nodeURL(wrong); err == nil || !strings.Contains(err.Error(), "HOST:PORT") {
			t.Errorf("%q: error %v", wrong, err)
		}
	}
}

func TestSecondsFlag(t *testing.T) {
	for text, want := range map[string]time.Duration{"0": 0, "90": 90 * time.Second, "1m30s": 90 * time.Second, "12h": 12 * time.Hour, "7d": 7 * day, "1.5d": 36 * time.Hour} {
		var s SecondsFlag
		if err := s.Set(text); err != nil || s.Value != want || !s.Given {
			t.Errorf("%s: %v, %v", text, s.Value, err)
		}
	}
	for _, text := range []string{"", "-1", "1.5s", "soon", "99999999999", "-1d"} {
		var s SecondsFlag
		if err := s.Set(text); err == nil {
			t.Errorf("%q was taken as %v", text, s.Value)
		}
	}
}
