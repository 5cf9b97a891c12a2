//go:build system

package manual

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const moveATeam = "multi-tenancy.md#Move a team to a new cluster"

// TestSystemMoveATeamGuide moves a team with a waiting workflow, a delayed job, a schedule and a topic.
func TestSystemMoveATeamGuide(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	old, next := harness.StartCluster(t, 1), harness.NewCluster(t, harness.Program(t), 1)
	from, to := old.Members[0], next.Members[0]
	p := harness.OpenPageAt(t, "docs/"+moveATeam, from)
	keys := map[string]string{}
	for _, team := range []string{"ads", "billing"} {
		p.Bash(strings.ReplaceAll(`fastqueue queue create TEAM.events --topic
fastqueue queue create TEAM.mails --topics TEAM.events
fastqueue queue create TEAM.orders --keep-finished 1h
fastqueue schedule create TEAM.report --queue TEAM.mails --cron "0 0 29 2 *" --body report
fastqueue queue create TEAM.held && fastqueue queue pause TEAM.held
fastqueue send TEAM.mails later --delay 1h`, "TEAM", team))
		keys[team] = strings.TrimSpace(p.OK("auth", "api-key", "create", team+"-cron", "--can", "manage "+team+".*"))
	}
	as := func(team string, n *harness.Node) *client.Client {
		return old.MustNewClient(client.Config{URLs: []string{n.URL()}, APIKey: keys[team]})
	}

	var charges atomic.Int64
	order := func(ctx context.Context, d client.Delivery) error {
		_, err := client.Step(ctx, d, "charge", func(context.Context) (int64, error) { return charges.Add(1), nil })
		if err == nil {
			_, err = client.WaitFor[bool](ctx, d, "approval", time.Hour)
		}
		return err
	}
	sent, err := as("ads", from).Send(ctx, "ads.orders", client.Message{Body: "order"})
	must(t, err)
	must(t, as("ads", from).Work(ctx, "ads.orders", client.WorkerOptions{Limit: 1}, order))

	var blocks []string
	for _, b := range commandBlocks(t, moveATeam) {
		blocks = append(blocks, strings.ReplaceAll(b.commands, "/var/lib/fastqueue", to.DataDir+" --node-name "+to.Name))
	}
	if len(blocks) != 8 {
		t.Fatalf("the guide has %d blocks of commands, want 8", len(blocks))
	}
	p.Env = append(p.Env, "OLD="+from.URL(), "NEW="+to.URL())
	// run continues the reader's shell, and types an answer for a confirmation.
	run := func(answer string, blocks ...string) string {
		return p.Bash("cd " + p.Home + "; [ ! -e shell ] || . ./shell; {\n" + strings.Join(blocks, "\n") +
			"\n} <<<'" + answer + "'; declare -f >shell")
	}
	run("", blocks[0])
	_, err = as("ads", from).Send(ctx, "ads.mails", client.Message{Body: "late"})
	wantCode(t, err, client.CodeQueueFull)
	run("", blocks[1:3]...)
	_, err = as("ads", from).Signal(ctx, "ads.orders", client.ByID(sent.MessageID), "approval", "true")
	wantCode(t, err, client.CodeUnauthenticated)
	to.MustStart()
	to.MustWaitReady()
	p.OK("auth", "login", "admin", "--url", to.URL(), "--password-file", p.File("password", harness.AdminPassword))
	if missed := run("", blocks[4]); !strings.Contains(missed, "billing.orders") || strings.Contains(missed, "ads.") {
		t.Errorf("before the deletion, the missed queues are %q", missed)
	}
	run("billing.", blocks[3])
	if missed := run("", blocks[4]); missed != "" {
		t.Errorf("the missed queues are %q", missed)
	}
	run("ads.", blocks[5:]...)

	moved := as("ads", to)
	_, err = moved.Signal(ctx, "ads.orders", client.ByID(sent.MessageID), "approval", "true")
	must(t, err)
	must(t, moved.Work(ctx, "ads.orders", client.WorkerOptions{Limit: 1}, order))
	if p.OK("wait", "ads.orders", sent.MessageID, "--url", to.URL()); charges.Load() != 1 {
		t.Errorf("the order was charged %d times", charges.Load())
	}
	for team, n := range map[string]*harness.Node{"ads": to, "billing": from} {
		_, err = as(team, n).Send(ctx, team+".events", client.Message{Body: "event"})
		must(t, err)
		mails, err := as(team, n).Queue(ctx, team+".mails")
		if must(t, err); mails.Ready != 1 || mails.Delayed != 1 || mails.Paused || mails.NeededBy.Schedules != 1 {
			t.Errorf("%s.mails is %+v", team, mails)
		}
		if held, err := as(team, n).Queue(ctx, team+".held"); err != nil || !held.Paused {
			t.Errorf("%s.held is %+v, %v", team, held, err)
		}
		other := map[string]string{"ads": "billing", "billing": "ads"}[team]
		if lists := p.OK("queue", "list", "--url", n.URL()) + p.OK("schedule", "list", "--url", n.URL()); strings.Contains(lists, other) {
			t.Errorf("the cluster of %s still has\n%s", team, lists)
		}
		_, err = as(other, n).Queues(ctx)
		wantCode(t, err, client.CodeUnauthenticated)
	}
}

func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != code {
		t.Errorf("got %v, want %s", err, code)
	}
}
