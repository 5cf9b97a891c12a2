//go:build system

package manual

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemMultiTenancyGuide runs the guide with three nodes behind HAProxy. After each block of
// commands, it sends a job through every node to the team of the guide, and to another team.
func TestSystemMultiTenancyGuide(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	proxy := harness.StartProxy(t, [3]string{c.Members[0].HTTP, c.Members[1].HTTP, c.Members[2].HTTP})
	proxy.WaitReady()
	p := harness.OpenPageAt(t, "docs/multi-tenancy.md", c.Members[0])
	p.Dir, p.Env = p.Home, append(p.Env, "FASTQUEUE_URL="+proxy.URL())
	p.OK("auth", "login", "admin", "--password-file", p.File("password", harness.AdminPassword))
	kept := strings.TrimSpace(p.OK("send", "billing.jobs", "x", "--create", "--keep", "1h"))
	p.OK("receive", "billing.jobs", "--result", "--exec", "echo paid")

	const reached, marked = `The quota "ads." has`, `marked the quota "ads." as full`
	rejections := []string{"", reached, reached, reached, marked, marked, ""}
	blocks := commandBlocks(t, "multi-tenancy.md")
	blocks = blocks[:len(blocks)-len(commandBlocks(t, moveATeam))] // the last section has its own test
	if len(blocks) != len(rejections) {
		t.Fatalf("the guide has %d blocks of commands, want %d", len(blocks), len(rejections))
	}
	for i, b := range blocks {
		printed := p.Bash("cd " + p.Home + "\n" + b.commands + "\nprintf %s $ADS_KEY > key")
		p.Env = append(p.Env, "ADS_KEY="+harness.ReadText(t, p.Home+"/key"))
		if b.output != "" {
			p.Compare(printed, b.output)
		}
		if strings.Contains(b.commands, "callers") && !regexp.MustCompile(`\bads\b`).MatchString(printed) {
			t.Errorf("the noisy key is not among the callers:\n%s", printed)
		}
		p.OK("apply", "-f", "ads.yaml") // must leave a full quota full
		for n := range c.Members {
			wantSend(t, c.Client(n), "billing.jobs", "")
			wantSend(t, c.Client(n), "ads.clicks", rejections[i])
		}
	}
	if got := p.OK("wait", "billing.jobs", kept); !strings.Contains(got, "paid") {
		t.Errorf("the other team's result is %q", got)
	}
}

// wantSend expects a send to fail with a text. Without a text, it deletes the sent job again.
func wantSend(t *testing.T, api *client.Client, queue, rejection string) {
	t.Helper()
	sent, err := api.Send(t.Context(), queue, client.Message{Body: "x"})
	if rejection == "" {
		must(t, err)
		must(t, api.Cancel(t.Context(), queue, client.ByID(sent.MessageID)))
		return
	}
	e, _ := errors.AsType[*client.Error](err)
	if e == nil || e.Code != client.CodeQueueFull || !strings.Contains(e.Detail, rejection) {
		t.Errorf("a send to %s: %v, want %q", queue, err, rejection)
	}
}
