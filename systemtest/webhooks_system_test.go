//go:build system

package systemtest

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
)

// TestSystemWebhooksPage runs docs/webhooks.md, whose application checks the signatures with the library of Standard Webhooks. Then the
// application is killed amid a backlog and stays down for a minute, and its secret is replaced.
func TestSystemWebhooksPage(t *testing.T) {
	p := openPage(t, "docs/webhooks.md")
	if len(p.blocks) != 6 {
		t.Fatalf("the page has other blocks: %q", p.blocks)
	}
	dir := t.TempDir()
	_, port, err := net.SplitHostPort(freeAddress(t))
	must(t, err)
	bash := func(commands string) string { return p.bash("cd " + dir + "; " + commands) }
	start := func(name string, block int) *process {
		return startProcess(t, name, "bash", p.env, []string{"-euc", "cd " + dir + "; exec " + strings.ReplaceAll(p.blocks[block].text, "8000", port)})
	}
	stop := func(worker *process) {
		worker.signal(syscall.SIGTERM)
		if code := worker.wait(); code != 0 {
			t.Errorf("the worker has ended with %d", code)
		}
	}
	bash(p.blocks[0].text)
	must(t, os.WriteFile(filepath.Join(dir, "app.py"), []byte(p.blocks[1].text), 0o600))
	app, worker := start("application", 2), start("worker", 3)
	works := func() { t.Helper(); p.compare(bash(p.blocks[4].text), p.blocks[5].text) }
	works()

	key := bash("fastqueue auth api-key create test --can 'manage *' | tail -1")
	api, err := client.New(client.Config{URLs: []string{bash("echo $FASTQUEUE_URL")}, APIKey: key})
	must(t, err)
	defer api.Close()
	const jobs = 500
	bash(fmt.Sprintf(`fastqueue queue update invoices --max-attempts 1; seq -f '{"order": %%g, "for": "Zoë"}' %d | fastqueue send invoices --lines`, jobs))
	must(t, app.Kill())
	bash(`fastqueue send invoices '{"order": 0}'`) // in case the application was very fast
	worker.says("cannot reach http://127.0.0.1:" + port)
	time.Sleep(time.Minute)
	app = start("restarted application", 2)
	eventuallyWithin(t, 3*patience, "all jobs are done", func() error {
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
	worker.says("HTTP 401: wrong signature")
	must(t, app.Kill())
	start("application with the new secret", 2)
	works()
}
