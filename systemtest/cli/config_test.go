//go:build long || system

package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestConfigShow checks the output as JSON and as a table.
func TestConfigShow(t *testing.T) {
	t.Parallel()
	binary := harness.Program(t)
	file := (&harness.Shell{T: t, Home: t.TempDir()}).File("config.yaml", "data-dir: /srv/q\nurl: [http://a:1, http://b:1]\n")
	environment := []string{"FASTQUEUE_CONFIG=" + file, "FASTQUEUE_LOG_LEVEL=debug", "FASTQUEUE_JOIN_TOKEN=do-not-show-this", "FASTQUEUE_PERS=x"}
	stdout, stderr, code := harness.RunProgram(t, binary, fixture.HomeEnv(t.TempDir(), environment...), "", "config", "show", "serve", "-o", "json")
	var shown struct {
		File     string
		Settings []struct{ Name, Value, Origin string }
	}
	if err := json.Unmarshal([]byte(stdout), &shown); err != nil || code != 0 {
		t.Fatalf("code %d, %v: %s%s", code, err, stdout, stderr)
	}
	got := map[string]string{}
	for _, s := range shown.Settings {
		got[s.Name] = s.Value + " from " + s.Origin
	}
	for name, want := range map[string]string{"data-dir": "/srv/q from " + file + ":1", "log-level": "debug from FASTQUEUE_LOG_LEVEL",
		"drain-time": "5s from default", "FASTQUEUE_JOIN_TOKEN": "(not shown) from environment"} {
		if got[name] != want {
			t.Errorf("%s: %s, want %s", name, got[name], want)
		}
	}
	if _, there := got["url"]; there || shown.File != file {
		t.Errorf("settings %v of %s: serve has no --url", got, shown.File)
	}
	if !strings.Contains(stderr, "FASTQUEUE_PEERS?") {
		t.Errorf("no warning of the slip in a variable: %q", stderr)
	}
	stdout, _, _ = harness.RunProgram(t, binary, fixture.HomeEnv(t.TempDir(), environment...), "", "config", "show")
	for _, want := range []string{"Configuration file: " + file, "data-dir ", "[http://a:1,http://b:1]", "(not shown)"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("all settings do not say %q:\n%s", want, stdout)
		}
	}
	if strings.Contains(stdout, "do-not-show") {
		t.Errorf("a secret is shown:\n%s", stdout)
	}
}
