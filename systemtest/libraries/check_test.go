//go:build system

package libraries

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemQuickChecksReadTheSameJobs runs the programs in testdata/check. They break only the job
// with the rare wait, which comes after more than 100,000 other delayed jobs.
func TestSystemQuickChecksReadTheSameJobs(t *testing.T) {
	t.Parallel()
	const queue = "shop.order"
	c := startCluster(t, harness.Program(t), 1, queue)
	_, err := c.admin.UpdateQueue(t.Context(), queue, client.QueueUpdate{MaxLength: new(int64(200_000))})
	must(t, err)
	names := []string{"usual-1", "usual-2", "usual-3", "usual-4", "rare-9"}
	for _, name := range names {
		_, err := c.admin.Send(t.Context(), queue, client.Message{Body: `"` + name + `"`})
		must(t, err)
	}
	must(t, c.admin.Work(t.Context(), queue, client.WorkerOptions{UntilEmpty: true}, func(ctx context.Context, d client.Delivery) error {
		wait, digit, _ := strings.Cut(strings.Trim(d.Body, `"`), "-")
		_, err := client.WaitFor[any](ctx, d, wait, time.Duration(digit[0]-'0')*time.Hour)
		return err
	}))
	reminders := slices.Repeat([]client.Message{{Body: `"reminder"`, Delay: 6 * time.Hour}}, client.MaxBatch)
	for range 110 {
		_, err := c.admin.SendBatch(t.Context(), queue, reminders)
		must(t, err)
	}
	rare := c.messages(t, queue, client.Filter{WaitName: "rare"})[0].MessageID

	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/check")))
	run(t, "testdata/check", "go", "run", "-exec", "cp", "jobs.go", dir) // caches the linked program
	must(t, os.Mkdir(dir+"/node_modules", 0o755))
	must(t, os.Symlink(repository+"/sdk/typescript", dir+"/node_modules/fastqueue"))
	for language, line := range map[string][]string{
		"python":     {repository + "/sdk/python/.venv/bin/python", "-m", "fastqueue", "check", "jobs:app", "--sample", "3"},
		"typescript": {"node", "jobs.mjs"},
		"go":         {"./jobs"},
		"java":       {"java", "@" + repository + "/sdk/java/client/target/programs.args", "Jobs.java"},
	} {
		t.Run(language, func(t *testing.T) {
			p := c.start(t, dir, line...)
			code, err := p.Wait(t.Context())
			must(t, err)
			replayed := regexp.MustCompile(`replayed \w+-\d`).FindAllString(p.Output(), -1)
			got := fmt.Sprint(slices.Compact(slices.Sorted(slices.Values(replayed))))
			if want := "[replayed rare-9 replayed usual-1 replayed usual-2 replayed usual-3]"; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if code != 1 || !strings.Contains(p.Output(), "job "+rare) {
				t.Errorf("the exit code is %d, want 1 and a report of job %s", code, rare)
			}
		})
	}
}
