//go:build system

package libraries

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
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
	section := readmeSection(t, "A workflow")
	const work = "python -m fastqueue work jobs:app"
	if !strings.Contains(section, "`"+work+"`") {
		t.Fatalf("the workflow of README.md lacks the command %s", work)
	}
	files := map[string]string{
		"jobs.py": codeIn(section, "python")[0], "shop.py": firstShop, "customer.py": firstCustomer,
	}
	for _, dir := range []string{wheelProject(t), gitProject(t)} {
		for name, text := range files {
			must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		}
		dev := startDev(t, fixture.FreeDevPort(t), t.TempDir())
		worker := dev.paste(t, dir, "exec "+work)
		finish(t, dev.paste(t, dir, "python customer.py"))
		must(t, worker.WaitOutput(t.Context(), "step: refund"))
		stop(t, worker)
		steps := regexp.MustCompile(`step: .*`).FindAllString(worker.Output(), -1)
		if strings.Join(steps, ", ") != "step: charge 17, step: ship 17, step: charge 18, step: refund 18" {
			t.Errorf("the workflow in %s printed %q", dir, steps)
		}
	}
}
