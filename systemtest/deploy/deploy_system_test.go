//go:build system

package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestSystemUnitIsValid(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"fastqueue.service", "fastqueue-relay.service"} {
		t.Run(name, func(t *testing.T) { checkUnit(t, name) })
	}
}

func checkUnit(t *testing.T, name string) {
	text := fixture.RepositoryFile(t, "deploy/"+name)
	installed := strings.ReplaceAll(text, "/usr/local/bin/fastqueue", harness.Program(t))
	if installed == text {
		t.Fatal("the unit does not start /usr/local/bin/fastqueue")
	}
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(installed), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("systemd-analyze", "verify", path).CombinedOutput(); err != nil || strings.Contains(string(out), "fastqueue") {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
	// Of 100; a service without any of these settings has 96.
	security := exec.Command("systemd-analyze", "security", "--offline=true", "--threshold=20", "--no-pager", path)
	if out, err := security.CombinedOutput(); err != nil {
		t.Errorf("systemd-analyze security: %v\n%s", err, out)
	}
}

func TestSystemPrometheusFilesAreValid(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"check", "config", "prometheus.yml"},
		{"check", "rules", "alerts.yaml"},
		{"test", "rules", "alerts_test.yaml"},
	} {
		cmd := exec.Command("promtool", args...)
		cmd.Dir = filepath.Join("../..", "deploy", "prometheus")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %q: %v\n%s", args, err, out)
		}
	}
}
