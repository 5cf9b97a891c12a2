//go:build system

package libraries

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

var moneyOrders = flag.Int("orders", 1000, "orders of each test of the money")

// These tests run the checkout of docs/rollback.md on a bad day. They know no rule of FastQueue,
// and only read the ledgers of the bank and the carrier.

func TestSystemMoneyInPython(t *testing.T) {
	t.Parallel()
	requireBalance(t, pythonShop)
}

func TestSystemMoneyInTypeScript(t *testing.T) {
	t.Parallel()
	requireBalance(t, typeScriptShop)
}

func TestSystemMoneyInGo(t *testing.T) {
	t.Parallel()
	requireBalance(t, goShop)
}

func TestSystemMoneyInJava(t *testing.T) {
	t.Parallel()
	requireBalance(t, javaShop)
}

func requireBalance(t *testing.T, l shopLanguage) {
	d := startBadDay(t, l.fromGuide(t))
	d.run(*moneyOrders)
	evening := d.audit()
	d.requireMuteChargesHeld()
	lost := d.services.repair()
	d.settleDead()
	morning := d.audit()
	t.Logf("%d lost responses; before the operator: %+v; afterwards: %+v", lost, evening, morning)
	if len(evening.wrong)+len(morning.wrong) > 0 || morning.held > 0 {
		t.Error("the money does not balance")
	}
	if charged := morning.shipped + morning.refunded; charged < *moneyOrders*3/4 {
		t.Errorf("only %d orders were charged", charged)
	}
	if min(lost, evening.shipped, evening.refunded, evening.held) == 0 {
		t.Error("the day lacks one of the outcomes")
	}
}

// Programs that clean up in an except block lose no refund of a saved charge. Only on_rollback also covers a charge
// whose job is stopped before it could save the step. The last program shows that the audit would find a loss.
func TestSystemMoneyInPythonExceptBlocks(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"send_after_stop", "call_after_failure", "child_times_out", "forgets_the_refund"} {
		t.Run(name, func(t *testing.T) {
			p := pythonShop.build(t, fmt.Sprintf("from except_blocks import app, %s\napp.job(%[1]s, name='checkout')\n", name))
			d := startBadDay(t, shopVersions{first: p, second: p})
			d.run(300)
			lost := slices.DeleteFunc(d.audit().vanished, func(order string) bool { return !d.hasSavedCharge(order) })
			if len(lost) > 0 != (name == "forgets_the_refund") {
				t.Errorf("these orders have lost their refunds: %v", lost)
			}
		})
	}
}

// hasSavedCharge reports whether a finished job of an order has the step "charge".
func (d *badDay) hasSavedCharge(order string) bool {
	for _, queue := range []string{checkoutQueue, fulfilQueue} {
		for _, state := range []client.State{client.Done, client.Cancelled} {
			for _, listed := range d.messages(d.t, queue, client.Filter{State: state, Text: `"` + order + `"`}) {
				job, err := d.admin.Wait(d.t.Context(), queue, client.ByID(listed.MessageID), client.WaitOptions{})
				must(d.t, err)
				if slices.ContainsFunc(job.Steps, func(s client.StepEntry) bool { return s.Name == "charge" }) {
					return true
				}
			}
		}
	}
	return false
}

// balance counts the charged orders by their outcome.
type balance struct {
	shipped, refunded, held int
	vanished                []string // neither shipped nor refunded, and no job is left
	wrong                   []string
}

func (d *badDay) audit() (b balance) {
	holdsRefund := map[string]bool{} // by dead order
	for _, job := range d.deadOrders() {
		refunds := 0
		if job.Rollback != nil {
			refunds = job.Rollback.Compensations
		}
		// A charge that was tried under two names has two compensations with the same key.
		holdsRefund[strings.Trim(job.Body, `"`)] = refunds == 1 || refunds == 2 && d.beganUnderRename(job)
	}
	for _, child := range d.messages(d.t, fulfilQueue, client.Filter{State: "dead"}) {
		holdsRefund[strings.Trim(child.Body, `"`)] = false // an operator sees it, but its program has no compensation
	}
	for order, a := range d.services.accounts() {
		withdrawn, _ := d.withdrawn.Load(order)
		isHeld, isDead := holdsRefund[order]
		switch {
		case a == account{}:
		case a == account{charges: 1, parcels: 1} && withdrawn != true:
			b.shipped++
		case a == account{charges: 1, refunds: 1}:
			b.refunded++
		case a == account{charges: 1} && isHeld:
			b.held++
		default:
			b.wrong = append(b.wrong, fmt.Sprintf("%s has %+v", order, a))
			if a == (account{charges: 1}) && !isDead {
				b.vanished = append(b.vanished, order)
			}
		}
	}
	return b
}
