//go:build system

package console

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemCeleryTaskIsRetried needs "sdk/python/check.sh install".
func TestSystemCeleryTaskIsRetried(t *testing.T) {
	b, dir := startBrowser(t), t.TempDir()
	library, err := filepath.Abs("../../sdk/python")
	b.must(err)
	key, err := admin.New(b.api).CreateAPIKey(t.Context(), "shop", []string{"manage shop.*"}, 0)
	b.must(err)
	python := func(arguments ...string) *exec.Cmd {
		cmd := exec.Command(library+"/.venv/bin/python", arguments...)
		cmd.Dir, cmd.SysProcAttr = dir, nodes.DiesWithParent()
		cmd.Env = append(nodes.Environment(), "PYTHONPATH="+library+"/tests", "PREFIX=shop", "C_FORCE_ROOT=1",
			"FASTQUEUE_URL="+strings.Join(b.cluster.URLs(0), ","), "FASTQUEUE_API_KEY="+key.Key)
		return cmd
	}
	run := func(code string) {
		t.Helper()
		out, err := python("-c", "from celery_app import app\n"+code).CombinedOutput()
		b.check(err == nil, string(out))
	}
	worker, err := nodes.StartProcess("celery", python("-m", "celery", "--app", "celery_app", "worker"), filepath.Join(dir, "log"), nil)
	b.must(err)
	t.Cleanup(func() {
		b.must(worker.Signal(syscall.SIGTERM))
		_, err := worker.Wait(b.tab)
		b.must(err)
	})
	run(`app.tasks["read"].apply_async(["invoice-17.txt"], task_id="17").get(60, propagate=False)`)

	// A result that is about to expire is ready. Any other queue gets a warning for an old ready message.
	b.send("shop.celery.results", 1, client.Message{Body: "{}"})
	b.queue("forgotten", 1)

	b.has("shop.celery", 0, 1)
	b.logIn("admin")
	b.open("/dead-letters")
	b.sees("FileNotFoundError: [Errno 2] No such file or directory: 'invoice-17.txt'", "in shop.celery")
	const waiting = "0b5f1c1e-7d1a-4c57-9d0e-3f6a2b8c9d10"
	run(`app.tasks["add"].apply_async([1, 2], task_id="` + waiting + `", queue="later", countdown=3600)`)
	b.open("/search?q=" + waiting)
	b.sees("in shop.later", "delayed")
	b.open("/queue?name=shop.celery")
	b.filter("invoice-17")
	b.sees("1 of 1", "task read", "args ['invoice-17.txt']")
	for m, err := range b.api.Peek(t.Context(), "shop.celery", client.Filter{}) {
		b.must(err)
		b.open("/queue/message?name=shop.celery&id=" + m.MessageID)
	}
	b.sees(`"task": "read"`, `"args": "['invoice-17.txt']"`, "Traceback (most recent call last)")
	b.must(os.WriteFile(filepath.Join(dir, "invoice-17.txt"), []byte("paid"), 0o644))
	b.click("Retry", "Retry 1 message")
	b.sees("The message has left shop.celery.")
	b.must(nodes.Until(t.Context(), patience, "the task succeeds", func() error {
		return python("-c", `from celery_app import app; assert app.AsyncResult("17").get() == "paid"`).Run()
	}))

	b.open("/queues?view=attention")
	b.sees("forgotten has no workers")
	b.check(!strings.Contains(b.eval("$('main').innerText"), "celery"), "a queue of Celery needs attention")
}
