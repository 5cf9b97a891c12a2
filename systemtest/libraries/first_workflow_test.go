//go:build system

package libraries

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// firstShop has the steps of the README's workflow, and plays its customer, its approver and its packer.
const firstShop = `
import os, threading
from fastqueue import Client

def charge(order):
    print("charge", order["order"])
    return "payment"

def ship(payment):
    print("ship", payment)

def customer():
    parcels = Client().queue("parcels.pack").create()
    threading.Thread(target=parcels.work, args=(lambda job: print("pack", job.data),)).start()
    job = Client().queue("orders.checkout").create().send({"order": 17, "parcels": 2}, keep=60)
    job.signal("approval", "ada")
    job.signal("delivery", True)
    job.result(timeout=60)
    os._exit(0)

threading.Thread(target=customer).start()
`

func TestSystemFirstWorkflow(t *testing.T) {
	t.Parallel()
	firstScreen, _, _ := strings.Cut(fixture.RepositoryFile(t, "README.md"), "\n## ")
	dir := wheelProject(t)
	must(t, os.WriteFile(filepath.Join(dir, "checkout.py"), []byte(codeIn(firstScreen, "python")[0]), 0o644))
	must(t, os.WriteFile(filepath.Join(dir, "shop.py"), []byte(firstShop), 0o644))
	dev := startDev(t, fixture.FreeDevPort(t), t.TempDir())
	if got := finish(t, dev.paste(t, dir, "python -u checkout.py")); got != "charge 17\npack 0\npack 1\nship payment" {
		t.Errorf("the workflow printed %q", got)
	}
}
