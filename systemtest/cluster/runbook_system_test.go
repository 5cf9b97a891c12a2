//go:build system

package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestSystemNewAddressesRunbook(t *testing.T) {
	t.Parallel()
	s, machines := newSites(t), strings.Fields("n1 n2 n3")
	steps := runbookOf(t, "docs/operations.md", "Give all nodes new addresses", 3)
	for _, machine := range machines {
		s.systemctl(machine, "start")
	}
	s.use("n")
	s.await("fastqueue cluster status", "3 of 3 voters up")
	s.run("", "fastqueue send jobs kept --create && fastqueue cluster rotate-keys") // the join token is of no use now
	s.follow(steps[0])
	for _, machine := range machines {
		s.address[machine+":9081"] = fixture.FreeAddress(t)
	}
	steps[1].commands = strings.NewReplacer("$(hostname -s).new.example", "$machine", ".new.example", "").Replace(steps[1].commands)
	for _, machine := range machines {
		s.run(machine, strings.ReplaceAll(steps[1].commands, "$machine", machine))
	}
	s.follow(steps[2])
	s.await("fastqueue receive jobs", "kept")
}

func TestSystemRestoreOneQueueRunbook(t *testing.T) {
	t.Parallel()
	const queue = "billing.jobs"
	r, ctx := harness.NewReader(t), t.Context()
	r.Bash("fastqueue queue create billing.jobs && fastqueue queue create search.jobs")
	sent, err := r.Client.SendBatch(ctx, queue, []client.Message{
		{Body: "dead"},
		{Body: "two\nlines, a \\ and an ü", Attributes: map[string]client.Attribute{
			"text": {StringValue: "a"}, "bytes": {DataType: "Binary", BinaryValue: []byte{0, 255}},
		}},
		{Body: "later", Delay: time.Hour, Key: "order-17", Keep: time.Hour},
		{Body: strings.Repeat("large", 100_000), Group: "ada", Priority: 3},
	})
	must(t, err)
	_, err = r.Client.Return(ctx, queue, client.ByID(sent[0].MessageID), client.ReturnOptions{Dead: true})
	must(t, err)
	contents := func() (all []string) {
		for m, err := range r.Client.Peek(ctx, queue, client.Filter{}) {
			must(t, err)
			all = append(all, fmt.Sprintf("%.30q %d %v", m.Body, len(m.Body), []any{m.State, m.Attributes, m.Group, m.Key, m.Priority, m.KeepSeconds}))
		}
		return all
	}
	before := contents()
	var backup strings.Builder
	must(t, admin.New(r.Client).Backup(ctx, &backup, false))
	r.File("cluster.fqb", backup.String())
	r.Bash("fastqueue queue purge billing.jobs --yes && fastqueue send search.jobs newer")

	commands := "cd " + r.Home + "; trap 'jobs -p | xargs -r kill' EXIT\n"
	steps := runbookOf(t, "docs/backups.md", "Restore one queue", 4)
	for _, step := range steps {
		commands += step.commands + "\n"
	}
	ports := strings.NewReplacer("127.0.0.1:9180", fixture.FreeAddress(t), "127.0.0.1:9181", fixture.FreeAddress(t))
	if out := r.Bash(ports.Replace(commands)); !strings.HasSuffix(out, "3 of 3 messages are back") {
		t.Errorf("the commands print %s", out)
	}
	if after := contents(); !slices.Equal(after, before[1:]) {
		t.Errorf("the queue has\n%q\nand had\n%q", after, before)
	}
	if out := r.Bash("cd " + r.Home + "\n" + steps[2].commands); out != "2 of 3 messages are back" {
		t.Errorf("with a key that is taken, the commands print %s", out)
	}
	if aside := harness.ReadText(t, filepath.Join(r.Home, "set-aside.jsonl")); !strings.Contains(aside, sent[0].MessageID) {
		t.Errorf("the dead job is not among %s", aside)
	}
	if out := r.Bash("fastqueue receive search.jobs"); !strings.Contains(out, "newer") {
		t.Errorf("the other team gets %q", out)
	}
}
