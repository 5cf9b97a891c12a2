//go:build system

package compatibility

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// queueRules are the settings that choose the rules of a queue at level 6.
type queueRules struct {
	Edition  int
	Workflow bool
}

// checkCommandLine uses today's command line with a node before the level has risen, as Helm does.
// No command may give a queue older rules than it has.
func (u *upgrade) checkCommandLine(n *nodes.Node) {
	t := u.t
	fastqueue := func(stdin string, args ...string) string {
		t.Helper()
		cmd := command(t, u.today, args...)
		cmd.Env = append(cmd.Env, "FASTQUEUE_URL="+n.URL(), "FASTQUEUE_TOKEN="+u.Token())
		cmd.Stdin = strings.NewReader(stdin)
		return outputOf(t, cmd)
	}
	s := &stock{t: t, c: u.cluster, api: u.admin(), prefix: "typed-" + n.Name + "-"}
	s.createWith("edition", fields{"edition": 2})
	s.createWith("workflow", fields{"workflow": true})
	want := map[string]queueRules{}
	rulesOf := func(queue string) (rules queueRules) {
		must(t, json.Unmarshal([]byte(u.request(http.MethodGet, "/v1/queues/"+queue, "")), &rules))
		return rules
	}
	for _, queue := range []string{s.n("edition"), s.n("workflow")} {
		want[queue] = rulesOf(queue)
	}
	equal(t, "edition of a new queue", want[s.n("edition")].Edition, 2)
	equal(t, "workflow of a new queue", want[s.n("workflow")].Workflow, true)

	for queue, rules := range want {
		requireRules := func(after string, maxAttempts int64) {
			t.Helper()
			if got := rulesOf(queue); got.Edition < rules.Edition || rules.Workflow && !got.Workflow {
				t.Errorf("after %s through %s, %s has %+v instead of %+v", after, n.Name, queue, got, rules)
			}
			equal(t, "max_attempts after "+after, get(s.api.Queue(t.Context(), queue))(t).MaxAttempts, maxAttempts)
		}
		apply := func(settings string) {
			fastqueue(fmt.Sprintf("queues: [{name: %s, %s}]", queue, settings), "apply", "-f", "-")
		}
		fastqueue("", "queue", "update", queue, "--max-attempts", "3")
		requireRules("queue update", 3)
		apply("max_attempts: 4")
		requireRules("apply of a file without the settings", 4)
		apply("max_attempts: 5, workflow: true")
		requireRules("apply of a file with workflow", 5)
		apply("max_attempts: 6, edition: 2")
		requireRules("apply of a file with edition", 6)

		fastqueue("", "send", queue, "typed")
		equal(t, "body for a command", strings.TrimSpace(fastqueue("", "receive", queue, "--exec", "cat")), "typed")
	}
	fastqueue("", "cluster", "status")
}
