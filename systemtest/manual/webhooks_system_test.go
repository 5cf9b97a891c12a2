//go:build system

package manual

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemWebhooksPage runs the webhook of docs/workers.md, which checks the signatures with the library of Standard Webhooks. Then the
// application is killed amid a backlog and stays down for a minute, and its secret is replaced.
func TestSystemWebhooksPage(t *testing.T) {
	t.Parallel()
	p := harness.OpenPage(t, "docs/workers.md#Post jobs to a webhook")
	if len(p.Blocks) != 6 {
		t.Fatalf("the page has other blocks: %q", p.Blocks)
	}
	dir := t.TempDir()
	_, port, err := net.SplitHostPort(fixture.FreeAddress(t))
	must(t, err)
	bash := func(commands string) string { return p.Bash("cd " + dir + "; " + commands) }
	start := func(name string, block int) *harness.Process {
		return harness.StartProcess(t, name, "bash", p.Env, []string{"-euc", "cd " + dir + "; exec " + strings.ReplaceAll(p.Blocks[block].Text, "8000", port)})
	}
	stop := func(worker *harness.Process) {
		worker.MustSignal(syscall.SIGTERM)
		if code := worker.MustWait(); code != 0 {
			t.Errorf("the worker has ended with %d", code)
		}
	}
	bash(p.Blocks[0].Text)
	must(t, os.WriteFile(filepath.Join(dir, "app.py"), []byte(p.Blocks[1].Text), 0o600))
	app, worker := start("application", 2), start("worker", 3)
	works := func() { t.Helper(); p.Compare(bash(p.Blocks[4].Text), p.Blocks[5].Text) }
	works()

	key := bash("fastqueue auth api-key create test --can 'manage *' | tail -1")
	api, err := client.New(client.Config{URLs: []string{bash("echo $FASTQUEUE_URL")}, APIKey: key})
	must(t, err)
	defer api.Close()
	const jobs = 500
	bash(fmt.Sprintf(`fastqueue queue update invoices --max-attempts 1; seq -f '{"order": %%g, "for": "Zoë"}' %d | fastqueue send invoices --lines`, jobs))
	must(t, app.Kill())
	bash(`fastqueue send invoices '{"order": 0}'`) // in case the application was very fast
	worker.Says("cannot reach http://127.0.0.1:" + port)
	time.Sleep(time.Minute)
	app = start("restarted application", 2)
	harness.EventuallyWithin(t, 3*harness.Patience, "all jobs are done", func() error {
		q, err := api.Queue(t.Context(), "invoices")
		if q.Dead > 0 {
			t.Fatalf("%d jobs are dead", q.Dead)
		}
		if err == nil && q.MessageCount > 0 {
			err = fmt.Errorf("%d jobs are left", q.MessageCount)
		}
		return err
	})

	// The application still has the old secret, which is the worker's second one and then none of its own.
	stop(worker)
	bash(`mv webhook-secret old; echo "whsec_$(head -c 32 /dev/urandom | base64)" >new; cat new old >webhook-secret`)
	worker = start("worker with two secrets", 3)
	works()
	stop(worker)
	bash("cp new webhook-secret")
	worker = start("worker with the new secret", 3)
	bash(`fastqueue send invoices '{"order": 18}'`)
	worker.Says("HTTP 401: wrong signature")
	must(t, app.Kill())
	start("application with the new secret", 2)
	works()
}
