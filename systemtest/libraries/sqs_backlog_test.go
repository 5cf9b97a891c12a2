//go:build system

package libraries

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// leaveAmazon opens the section of docs/sqs.md about a backlog. A second cluster has the role of Amazon.
func leaveAmazon(t *testing.T) (r *terminal, amazon *cluster) {
	project := once(t, "leave_sqs", func(dir string) {
		pipInstall(t, dir, repository+"/sdk/python", "--requirement", repository+"/systemtest/libraries/testdata/leave_sqs/requirements.txt")
	})
	amazon = startCluster(t, harness.Program(t), 1)
	r = openTerminal(t, startCluster(t, harness.Program(t), 1), project+"/venv", "docs/sqs.md#Leave Amazon with a backlog")
	r.write("leave_sqs.py", strings.Replace(harness.ReadText(t, repository+"/docs/examples/sqs/leave_sqs.py"), "QUIET_SECONDS = 120", "QUIET_SECONDS = 1", 1))
	r.write("shop.py", harness.ReadText(t, "testdata/leave_sqs/shop.py"))
	r.run(`FASTQUEUE_URL=$1 FASTQUEUE_TOKEN=$2 fastqueue auth api-key create aws --can 'manage *' --sqs >amazon.env
		export $(<amazon.env) AWS_ENDPOINT_URL=$1 AWS_DEFAULT_REGION=eu-central-1 AWS_EC2_METADATA_DISABLED=true \
			AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null`, amazon.Nodes[0].URL(), amazon.Token())
	return r, amazon
}

func TestSystemPythonLeavesSQS(t *testing.T) {
	t.Parallel()
	r, amazon := leaveAmazon(t)
	r.run("python shop.py fill")
	if got := r.run(r.block("leave_sqs.py create")); !strings.HasSuffix(got, r.block("created orders")) {
		t.Errorf("create printed:\n%s", got)
	}
	r.run(r.block("queue pause"))
	r.run("python shop.py switch")

	// At first the only message is in flight, and then the only one is delayed.
	waiting := r.background(r.block("leave_sqs.py wait"))
	keepsWaiting := func(what string) {
		t.Helper()
		const line = "1 messages are left"
		before := strings.Count(waiting.Output(), line)
		r.until(what, []*nodes.Process{waiting}, func() error {
			if strings.Count(waiting.Output(), line) < before+3 {
				return fmt.Errorf("it printed %q", waiting.Output())
			}
			return nil
		})
	}
	keepsWaiting("the script waits for the message in flight")
	r.run("python shop.py finish_in_flight")
	keepsWaiting("the script waits for the delayed message")
	r.run(`FASTQUEUE_URL=$1 FASTQUEUE_TOKEN=$2 fastqueue queue purge orders --yes`, amazon.Nodes[0].URL(), amazon.Token())
	r.finish(waiting)
	r.run(r.block("queue resume"))
	r.run(r.block("leave_sqs.py move"))
	r.run("python shop.py redrive")

	r.run("python shop.py fill_again")
	other := r.background("python leave_sqs.py move payments.fifo")
	r.run("python leave_sqs.py move orders payments.fifo")
	r.finish(other)
	r.run("python shop.py check_moved")
	for _, queue := range []string{"orders", "orders-failed", "payments.fifo"} {
		if left := amazon.messages(t, queue, client.Filter{}); len(left) > 0 {
			t.Errorf("%s still has %+v", queue, left)
		}
	}

	r.run("python shop.py send_too_large")
	said := r.run("if python leave_sqs.py move orders; then exit 1; fi")
	if left := amazon.messages(t, "orders", client.Filter{}); len(left) != 1 || !strings.Contains(said, "SendMessage") {
		t.Errorf("after a rejected message, %d are left, and the script said:\n%s", len(left), said)
	}
}

func TestSystemCeleryLeavesSQS(t *testing.T) {
	t.Parallel()
	r, _ := leaveAmazon(t)
	send := `python -c 'import shop, sys
shop.note.delay(sys.argv[1])
shop.note.apply_async([sys.argv[1] + "-later"], countdown=10)' "$1"`
	const worker = "celery --app shop worker --concurrency 1"
	r.run(`export FASTQUEUE_API_KEY=$(fastqueue auth api-key create celery --can 'manage shop.*') CELERY_LOADER=fastqueue.celery:Loader
		unset FASTQUEUE_TOKEN`)
	r.run(send, "old")
	old := r.background("env -u CELERY_BROKER_URL " + worker)
	r.run(r.block("CELERY_BROKER_URL"))
	running := []*nodes.Process{r.background(worker)}
	r.run(send, "new")
	r.run("python leave_sqs.py wait celery")
	stop(t, old)
	r.until("all tasks run", running, func() error {
		text, _ := os.ReadFile(r.dir + "/runs")
		if runs := slices.Sorted(strings.FieldsSeq(string(text))); !slices.Equal(runs, []string{"new", "new-later", "old", "old-later"}) {
			return fmt.Errorf("the runs are %q", runs)
		}
		return nil
	})
}
