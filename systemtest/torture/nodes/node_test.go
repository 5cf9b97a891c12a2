package nodes

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestResumeReportsANodeThatDiedInItsPause(t *testing.T) {
	n := &Node{Name: "n0", LogPath: filepath.Join(t.TempDir(), "log"), c: &Cluster{}}
	start := func() error { return n.StartCommand(exec.Command("sleep", "60")) }
	for _, step := range []func() error{start, n.Pause, n.Resume, n.Pause, n.Kill} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.Resume(); err == nil || !strings.Contains(err.Error(), "signal: killed") {
		t.Fatalf("Resume returned %v, want an error that names the signal", err)
	}
}
