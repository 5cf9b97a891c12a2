package history

// Purchase is what a shop knows about an order at the end. It has no step records, so that the
// check also finds a bad rule that the cluster follows correctly.
type Purchase struct {
	Charged, Shipped bool // in the ledgers of the bank and the carrier
	Refunds          int  // jobs in the queue of refunds
	Held             bool // its job is dead, and has a compensation

	// These fields only tell the cases apart.
	Plan     string
	ByCalls  bool // children have charged and shipped, instead of steps
	Stopped  bool // somebody has tried to stop it
	Inquired bool // it has died in its commit, and an operator has asked the carrier
}

// PurchaseCases counts the charged orders by their outcome.
type PurchaseCases struct {
	Shipped, ShippedInDoubt                            int
	RefundedByStop, RefundedByFailure, RefundedByForce int
	Held                                               int
}

func (c PurchaseCases) counts(with string) []caseCount {
	orders := "orders with " + with
	return []caseCount{
		{orders + " shipped (I40)", c.Shipped},
		{orders + " shipped despite commit_unknown (I40)", c.ShippedInDoubt},
		{orders + " refunded after a stop (I40)", c.RefundedByStop},
		{orders + " refunded after a failure (I40)", c.RefundedByFailure},
		{orders + " refunded by force (I40)", c.RefundedByForce},
		{orders + " dead with a held refund (I40)", c.Held},
	}
}

func (c *PurchaseCases) add(p *Purchase) {
	switch {
	case p.Held:
		c.Held++
	case p.Shipped && p.Inquired:
		c.ShippedInDoubt++
	case p.Shipped:
		c.Shipped++
	case p.Inquired:
		c.RefundedByForce++
	case p.Stopped:
		c.RefundedByStop++
	default:
		c.RefundedByFailure++
	}
}

// UpdatePurchase changes the order with a job ID in one atomic step, and returns the result.
func (h *History) UpdatePurchase(id string, change func(*Purchase)) Purchase {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.purchases[id] == nil {
		h.purchases[id] = &Purchase{}
	}
	change(h.purchases[id])
	return *h.purchases[id]
}

// checkPurchases checks that the money balances (I40). A refund without a charge is allowed,
// because the cluster cannot know whether a try has charged.
func (c *check) checkPurchases() {
	for id, p := range c.h.purchases {
		switch {
		case p.Shipped && p.Refunds > 0:
			c.add(ShippedAndRefunded, "%s: %+v", id, *p)
		case p.Refunds > 1, p.Refunds == 1 && p.Held:
			c.add(RefundedTwice, "%s: %+v", id, *p)
		case !p.Charged:
		case !p.Shipped && p.Refunds == 0 && !p.Held:
			c.add(RefundLost, "%s: %+v", id, *p)
		case p.ByCalls:
			c.cases.CallPurchases.add(p)
		default:
			c.cases.StepPurchases.add(p)
		}
	}
}
