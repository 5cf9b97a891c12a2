//go:build system

package libraries

import "time"

// renamedStep deploys a new name for the charge, after the bank has forgotten the idempotency keys
// of waiting orders. No operator helps.
func renamedStep(s *scene) {
	s.open("shop")
	s.place("approved", "waiting")
	s.advance(48 * time.Hour)
	s.api.forgetKeys()

	s.deploy(s.language.worker(s.t, renameCharge))
	s.approve("approved")
	s.place("newcomer")
	s.advance(time.Minute)
	s.want(paidOrder, "approved", "waiting", "newcomer")

	s.deploy(s.program)
	s.approve("waiting", "newcomer")
	s.advance(2 * time.Minute)
	s.want(shippedOrder, "approved", "waiting")

	// For the order that has saved the new name, the revert is a rename, too.
	s.want(paidOrder, "newcomer")
	s.deploy(s.language.worker(s.t, codeEdit{renameCharge[0], s.language.eitherName}))
	s.advance(4 * time.Minute)
	s.want(shippedOrder, "newcomer")
	s.wantNoJobs()
}

// missingVariable deploys a worker that lacks the address of its services, for all attempts.
func missingVariable(s *scene) {
	s.open("shop")
	s.place("paid")
	s.advance(0)

	s.deploy(s.program.with("-u", "SERVICES"))
	s.place("new")
	s.approve("paid", "new")
	s.send(receiptQueue, "receipt")
	s.advance(allAttempts)
	s.want(paidOrder, "paid")
	s.want(account{}, "new")

	s.deploy(s.program)
	s.retryDead()
	s.want(shippedOrder, "paid", "new")
	s.wantDelivered("receipt")
	s.wantNoJobs()
}
