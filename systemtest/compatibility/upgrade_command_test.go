//go:build system

package compatibility

import (
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// checkCommandLine uses today's command line with a node before the level has risen, as Helm does.
func (u *upgrade) checkCommandLine(n *nodes.Node) {
	t, queue := u.t, "typed-"+n.Name
	fastqueue := func(stdin string, args ...string) string {
		t.Helper()
		cmd := command(t, u.today, args...)
		cmd.Env = append(cmd.Env, "FASTQUEUE_URL="+n.URL(), "FASTQUEUE_TOKEN="+u.Token())
		cmd.Stdin = strings.NewReader(stdin)
		return outputOf(t, cmd)
	}
	requireAttempts := func(after string, want int64) {
		t.Helper()
		equal(t, "max_attempts after "+after, get(u.admin().Queue(t.Context(), queue))(t).MaxAttempts, want)
	}
	fastqueue("", "queue", "create", queue, "--keep-finished", "1h")
	fastqueue("", "queue", "update", queue, "--max-attempts", "3")
	requireAttempts("queue update", 3)
	fastqueue(fmt.Sprintf("queues: [{name: %s, max_attempts: 4, keep_finished: 1h}]", queue), "apply", "-f", "-")
	requireAttempts("apply", 4)

	id := strings.TrimSpace(fastqueue("", "send", queue, "typed"))
	equal(t, "body for a command", strings.TrimSpace(fastqueue("", "receive", queue, "--exec", "cat", "--keep-output")), "typed")
	output := collect(t, u.admin().Output(t.Context(), queue, client.ByID(id), 0))
	equal(t, "output of a command", output, []client.OutputChunk{{Attempt: 1, Text: "typed", End: 5}})
	fastqueue("", "cluster", "status")
}
