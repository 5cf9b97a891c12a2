//go:build system

package libraries

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// firstShop has the steps of the README's workflow.
const firstShop = `
from dataclasses import dataclass

@dataclass
class Order:
    id: int
    parcels: list[int]

class Bank:
    payments = {}

    def charge(self, order, key):
        self.payments[key] = order.id
        print("step: charge", order.id, flush=True)

    def refund(self, key):
        print("step: refund", self.payments.pop(key), flush=True)

bank = Bank()

def ship(order, key):
    print("step: ship", order.id, flush=True)
`

// firstCustomer plays the customer, the approver and the packer of that workflow.
const firstCustomer = `
import time
from fastqueue import App, Job, testing
from jobs import checkout
from shop import Order

parcels, packed = App("parcels"), []

@parcels.job
def pack(job: Job[int]) -> None:
    packed.append(job.data)

parcels.sync()
with testing.working(parcels):
    job = checkout.send(Order(17, [1, 2]))
    job.signal("approval", "ada")
    job.signal("delivery", True)
    job.result(timeout=60)
assert sorted(packed) == [1, 2], packed

withdrawn = checkout.send(Order(18, [3]))
while not withdrawn.status().waiting:
    time.sleep(0.05)
withdrawn.stop("withdrawn")
`

// TestSystemFirstWorkflow runs the README's workflow with the wheel and with the Git URL.
func TestSystemFirstWorkflow(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{wheelProject(t), gitProject(t)} {
		runFirstWorkflow(t, startDev(t, fixture.FreeDevPort(t), t.TempDir()), dir)
	}
}

// TestSystemReadmeNeedsNoOptionInPython runs the README's first job and workflow with only an address
// and an API key, on both clusters that the README starts.
func TestSystemReadmeNeedsNoOptionInPython(t *testing.T) {
	t.Parallel()
	firstJob := codeIn(readmeSection(t, "Your first job"), "python")[0]
	for _, code := range []string{firstJob, codeIn(readmeSection(t, "A workflow"), "python")[0]} {
		if !regexp.MustCompile(`(?m)^app = App\("\w+"\)$`).MatchString(code) {
			t.Fatalf("a program of README.md has no App without options:\n%s", code)
		}
	}
	dir := t.TempDir()
	pipInstall(t, dir, released(t, wheelName))
	must(t, os.WriteFile(filepath.Join(dir, "first.py"), []byte(firstJob), 0o644))
	runBoth := func(t *testing.T, c *devCluster) {
		if got := finish(t, c.paste(t, dir, "python first.py")); withoutStartLog(got) != "Hello, Ada!" {
			t.Errorf("the first job printed %q", got)
		}
		runFirstWorkflow(t, c, dir)
	}
	t.Run("dev", func(t *testing.T) {
		runBoth(t, startDevWith(t, fixture.FreeDevPort(t), t.TempDir()))
	})
	t.Run("three nodes", func(t *testing.T) {
		c := startCluster(t, harness.Program(t), 3)
		export := fmt.Sprintf("export FASTQUEUE_URL=%s FASTQUEUE_API_KEY=%s", c.URLs(0)[0], c.key)
		runBoth(t, &devCluster{export: export})
	})
}

// runFirstWorkflow ships one order in a project, and withdraws another one.
func runFirstWorkflow(t *testing.T, c *devCluster, dir string) {
	t.Helper()
	section := readmeSection(t, "A workflow")
	const work = "python -m fastqueue work jobs:app"
	if !strings.Contains(section, "`"+work+"`") {
		t.Fatalf("the workflow of README.md lacks the command %s", work)
	}
	files := map[string]string{
		"jobs.py": codeIn(section, "python")[0], "shop.py": firstShop, "customer.py": firstCustomer,
	}
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	worker := c.paste(t, dir, "exec "+work)
	finish(t, c.paste(t, dir, "python customer.py"))
	must(t, worker.WaitOutput(t.Context(), "step: refund"))
	stop(t, worker)
	steps := regexp.MustCompile(`step: .*`).FindAllString(worker.Output(), -1)
	if strings.Join(steps, ", ") != "step: charge 17, step: ship 17, step: charge 18, step: refund 18" {
		t.Errorf("the workflow in %s printed %q", dir, steps)
	}
}
