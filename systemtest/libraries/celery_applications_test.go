//go:build system

package libraries

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const applicationsGuide = "docs/celery.md"

// TestSystemCeleryApplications runs the guide with Flower, celery-exporter and an application that lacks the import.
func TestSystemCeleryApplications(t *testing.T) {
	t.Parallel()
	project := t.TempDir()
	// celery-exporter declares a Python below 3.13, but has no compiled code.
	pipInstall(t, project, "--ignore-requires-python", "--requirement", repository+"/systemtest/libraries/testdata/packaged/requirements.txt")
	r := openTerminal(t, startCluster(t, harness.Program(t), 1), project+"/venv", applicationsGuide)
	r.write("vendor.py", harness.ReadText(t, "testdata/packaged/vendor.py"))
	r.write("cli.py", "from src.cli import cli\ncli()") // the exporter's package has no script
	r.run(r.block("pip install"))
	r.run(r.block("'manage shop.*'") + "\nunset FASTQUEUE_TOKEN")
	r.run(r.block("CELERY_RESULT_BACKEND"))

	r.run("celery --app vendor call vendor.add --args '[1, 2]'")
	series := strings.TrimSuffix(strings.TrimPrefix(r.block("fastqueue_queue_messages"), "max("), ")")
	r.until("the metric counts the task", nil, pageHas(r.Nodes[0].URL()+"/metrics", series+" 1\n"))

	flower, exporter := fixture.FreeAddress(t), fixture.FreeAddress(t)
	host, flowerPort, _ := net.SplitHostPort(flower)
	_, exporterPort, _ := net.SplitHostPort(exporter)
	running := []*nodes.Process{
		r.background("env FLOWER_UNAUTHENTICATED_API=true "+r.block("celery flower"), "--address="+host, "--port="+flowerPort),
		r.background(r.block("cli.py"), "--host", host, "--port", exporterPort),
		r.background("celery --app vendor worker --task-events --concurrency 2 --hostname vendor@shop"),
	}
	r.until("Flower sees the worker", running, pageHas("http://"+flower+"/api/workers?status=1", `"vendor@shop": true`))
	r.until("the exporter sees the worker", running, pageHas("http://"+exporter+"/metrics", `celery_worker_up{hostname="shop"} 1`))
	const chord = `python -c 'from vendor import *; from celery import group
print((group(add.s(1, 1), add.s(2, 2)) | app.signature("celery.accumulate")).delay().get(timeout=240))'`
	if got := r.run(chord); got != "[[2, 4]]" {
		t.Errorf("the chord returned %s", got)
	}
	r.until("Flower shows a task", running, pageHas("http://"+flower+"/api/tasks?state=SUCCESS", `"vendor.add"`))
	r.until("the exporter counts a task", running, pageHas("http://"+exporter+"/metrics", `celery_task_runtime_count{hostname="shop",name="vendor.add"`))

	// Without --app, Celery still reads celeryconfig.py.
	r.write("celeryconfig.py", `broker_url = "fastqueue:///shop.configured"`)
	r.run("env -u CELERY_BROKER_URL PYTHONPATH=. celery call vendor.add")
	r.until("the task has the prefix of celeryconfig.py", nil, pageHas(r.Nodes[0].URL()+"/metrics", `{queue="shop.configured.celery",state="ready"} 1`))

	// Without the loader, the backend needs nothing, and the broker needs its setting.
	stop(t, running[2])
	r.run("unset CELERY_LOADER")
	if got := r.run(`python -c 'from vendor import app; print(app.AsyncResult("none").state)'`); got != "PENDING" {
		t.Errorf("the backend returned %s", got)
	}
	r.run("export VENDOR_TRANSPORT=fastqueue.celery:Transport")
	r.background("celery --app vendor worker --concurrency 2")
	if got := r.run(chord); got != "[[2, 4]]" {
		t.Errorf("with broker_transport, the chord returned %s", got)
	}
}

// pageHas returns the condition that a web page contains a text.
func pageHas(url, text string) func() error {
	return func() error {
		response, err := (&http.Client{Timeout: nodes.Timeout}).Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		if err == nil && !strings.Contains(string(page), text) {
			return fmt.Errorf("%s lacks %q: %s", url, text, harness.Tail(string(page), 1000))
		}
		return err
	}
}
