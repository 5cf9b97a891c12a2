//go:build long || system

package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestConnectedWorkersOnTheCommandLine(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	if _, stderr, code := c.Run("", "queue", "workers", "jobs"); code != harness.ExitNotFound {
		t.Errorf("a missing queue: exit code %d, %s", code, stderr)
	}
	c.MustRun("queue", "create", "jobs")
	c.MustRun("send", "jobs", "a")
	list := func(want string) {
		t.Helper()
		harness.Eventually(t, "the list of workers", func() error {
			stdout, stderr, code := c.Run("", "queue", "workers", "jobs", "--url", c.Members[0].URL())
			if code != 0 || !regexp.MustCompile(`^WORKER +RUNNING +SLOTS +NODE +SINCE\n`+want+`$`).MatchString(stdout+stderr) {
				return fmt.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
			}
			return nil
		})
	}
	list("")
	worker := harness.StartProcess(t, "worker", c.Binary, fixture.HomeEnv(t.TempDir(), "FASTQUEUE_TOKEN="+c.Token()),
		append(strings.Fields("receive jobs --follow --concurrency 3 --url "+c.Members[2].URL()), "--exec", "exec sleep 60"))
	list(`\S+/\d+ +1 +3 +n2 +20\S+Z\n`)
	c.Members[2].MustKill()
	list("The node n2 does not respond, so the list lacks its workers.\n")
	must(t, worker.Kill())
}
