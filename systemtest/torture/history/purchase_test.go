package history

import "testing"

func TestPurchasesMustBalance(t *testing.T) {
	for purchase, want := range map[Purchase]Kind{
		{}:                                         "",
		{Refunds: 1}:                               "",
		{Charged: true, Shipped: true}:             "",
		{Charged: true, Refunds: 1}:                "",
		{Charged: true, Held: true}:                "",
		{Charged: true}:                            RefundLost,
		{Charged: true, Refunds: 2}:                RefundedTwice,
		{Charged: true, Refunds: 1, Held: true}:    RefundedTwice,
		{Charged: true, Refunds: 1, Shipped: true}: ShippedAndRefunded,
	} {
		h := New()
		h.UpdatePurchase("a", func(p *Purchase) { *p = purchase })
		var got Kind
		findings, _ := h.Findings()
		for _, f := range findings {
			got += f.Kind
		}
		if got != want {
			t.Errorf("%+v: found %q, want %q", purchase, got, want)
		}
		if counted := h.Cases() != (Cases{}); counted != (purchase.Charged && want == "") {
			t.Errorf("%+v: counted %s", purchase, h.Cases())
		}
	}
}
