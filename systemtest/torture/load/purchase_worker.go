package load

import (
	"context"
	"math/rand/v2"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func purchaseHandlers(s *stepWorker) []client.Handler {
	return []client.Handler{
		{Queue: purchasesQueue, Job: s.runPurchase},
		{Queue: servicesQueue, Job: s.runService},
	}
}

// serviceJob returns the job that charges, ships or refunds a purchase.
func (l *Load) serviceJob(service, id string) client.Message {
	return client.Message{Body: l.secret + " " + service + " " + id}
}

func purchaseOf(serviceJob string) (id string) {
	return serviceJob[strings.LastIndex(serviceJob, " ")+1:]
}

func (s *stepWorker) runPurchase(ctx context.Context, d client.Delivery) error {
	s.endIfKilled()
	id, words := d.MessageID, strings.Fields(d.Body)
	plan, byCalls := words[1], words[2] == "true"
	s.history.UpdatePurchase(id, func(p *history.Purchase) { p.Plan, p.ByCalls = plan, byCalls })
	use := func(service string, option client.StepOption, attempts int) error {
		if plan == planRaced && rand.IntN(2) == 0 {
			s.running.Go(func() { s.stopSoon(id) })
		}
		if byCalls {
			_, err := client.CallWith[bool](ctx, d, service, servicesQueue, s.serviceJob(service, id), option)
			return err
		}
		try := func(context.Context) error { return s.serve(service, id) }
		return d.Do(ctx, service, try, option, client.Attempts(attempts))
	}

	err := use("charge", client.OnRollback(compensationsQueue, s.serviceJob("refund", id)), 1_000)
	switch {
	case err != nil, plan == planAbandoned, plan == planRecalled:
		return err
	case plan == planWithdrawn:
		_, err = client.WaitFor[bool](ctx, d, signalName, client.Forever)
	case plan == planUnapproved:
		_, err = client.WaitFor[bool](ctx, d, signalName, history.WaitTime)
	case plan == planSmooth: // no fault may use up its attempts
		err = use("ship", client.Commit(), 1_000)
	default:
		err = use("ship", client.Commit(), 2)
	}
	s.mayDie()
	return err
}

// stopSoon stops a purchase during one of the next requests of its run.
func (s *stepWorker) stopSoon(id string) {
	nodes.Pause(s.line.alive, rand.N(5*killDelay))
	s.history.UpdatePurchase(id, func(p *history.Purchase) { p.Stopped = true })
	// The money must balance whether or not the stop arrives.
	_, _ = s.api.Stop(s.line.alive, purchasesQueue, client.ByID(id), "raced")
}

func (s *stepWorker) runService(_ context.Context, d client.Delivery) error {
	if err := s.serve(strings.Fields(d.Body)[1], purchaseOf(d.Body)); err != nil {
		return client.GiveUp(errPlanned)
	}
	d.SetResult("true")
	return nil
}

// serve is one request to the bank or the carrier. The worker can die before and after its effect.
func (s *stepWorker) serve(service, id string) (err error) {
	request := chargeAtBank
	if service == "ship" {
		request = shipAtCarrier
	}
	s.mayDie()
	s.history.UpdatePurchase(id, func(p *history.Purchase) { err = request(p) })
	s.mayDie()
	return err
}

func chargeAtBank(p *history.Purchase) error {
	p.Charged = true
	if p.Plan == planBankFails {
		return client.GiveUp(errPlanned)
	}
	return nil
}

// shipAtCarrier knows nothing of stops and refunds. It only keeps its word to an operator, also if
// a worker with an expired lease asks later.
func shipAtCarrier(p *history.Purchase) error {
	switch {
	case p.Plan == planRefused, p.Inquired && !p.Shipped:
		return client.GiveUp(errPlanned)
	case p.Plan == planUnreachable:
		return client.RetryAfter(0, errPlanned)
	}
	p.Shipped = true
	if p.Plan == planUnanswered && !p.Inquired {
		return client.RetryAfter(0, errPlanned)
	}
	return nil
}
