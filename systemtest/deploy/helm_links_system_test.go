//go:build system

package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// By default, Git for Windows checks out a symbolic link as a text file with the path of its target.
func TestSystemKubernetesChartRejectsLinksAsText(t *testing.T) {
	t.Parallel()
	const source = "../../deploy/helm/fastqueue"
	links, err := os.ReadDir(filepath.Join(source, "files"))
	must(t, err)
	for _, link := range links {
		name, chart := "files/"+link.Name(), filepath.Join(t.TempDir(), "chart")
		target, err := os.Readlink(filepath.Join(source, name))
		must(t, err)
		must(t, exec.Command("cp", "-RL", source, chart).Run())
		must(t, os.WriteFile(filepath.Join(chart, name), []byte(target), 0o600))
		const usingAllFiles = "config.queues[0].name=jobs,update.image=kubectl," +
			"metrics.rules.enabled=true,metrics.dashboard.enabled=true"
		out, err := exec.Command("helm", "template", chart, "--set", usingAllFiles).CombinedOutput()
		if err == nil || !strings.Contains(string(out), name+" must be a symbolic link") {
			t.Errorf("with %s as text, helm returns %v: %.300s", name, err, out)
		}
	}
}
