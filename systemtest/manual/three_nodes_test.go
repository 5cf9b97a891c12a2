package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestThreeNodesOfTheReadme types the README's commands, with free ports in place of the usual ones.
func TestThreeNodesOfTheReadme(t *testing.T) {
	t.Parallel()
	_, section, _ := strings.Cut(fixture.RepositoryFile(t, "README.md"), "\n## Three nodes\n")
	found := regexp.MustCompile("(?s)```sh\n(.*?)\n```\n\nThe last one reports `(.*?)`").FindStringSubmatch(section)
	if found == nil {
		t.Fatal("README.md has no commands for three nodes")
	}
	api, cluster := fixture.FreeAddress(t), fixture.FreeAddress(t)
	commands := strings.Split(regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(found[1], func(address string) string {
		if address == "127.0.0.1:9081" {
			return cluster
		}
		return fixture.FreeAddress(t)
	}), "\n")
	if len(commands) != 4 {
		t.Fatalf("want three nodes and their status, got %q", commands)
	}

	s := &harness.Shell{T: t, Binary: harness.Program(t), Home: t.TempDir(), Dir: t.TempDir()}
	s.Env = fixture.HomeEnv(s.Home, "PATH="+filepath.Dir(s.Binary)+":"+os.Getenv("PATH"),
		"FASTQUEUE_HTTP_ADDR="+api, "FASTQUEUE_CLUSTER_ADDR="+cluster)
	for i, says := range []string{"add a node", "joined", "joined"} {
		harness.StartProcess(t, "node", "sh", s.Env, []string{"-c", "cd " + s.Dir + " && exec " + commands[i]}).Says(says)
	}
	s.Env = append(s.Env, "FASTQUEUE_URL=http://"+api)
	harness.Eventually(t, "the cluster is healthy", func() error {
		if got := s.Run("", strings.Fields(commands[3])[1:]...); !strings.Contains(got.Stdout, found[2]) {
			return fmt.Errorf("the status is %+v", got)
		}
		return nil
	})
}
