//go:build system

package compatibility

import "github.com/fastqueue/fastqueue/client"

// deadParent is a job of a workflowStock that dies of its second child, which has a saved step.
type deadParent struct {
	name       string
	childQueue string // dead jobs of "mortal-children" move to "child-letters"
	diesLater  bool   // the child stays leased until the stock is used
	diesTwice  bool   // the parent was already retried once

	child client.Delivery // the latest one
}

func newDeadParents() []*deadParent {
	return []*deadParent{
		{name: "dead-parent", childQueue: "children"},
		{name: "retried-parent", childQueue: "children", diesTwice: true},
		{name: "doomed-parent", childQueue: "children", diesLater: true},
		{name: "parent-of-letter", childQueue: "mortal-children"},
		{name: "doomed-parent-of-letter", childQueue: "mortal-children", diesLater: true},
	}
}

func (s *workflowStock) storeDeadParents() {
	s.create("child-letters", client.QueueSettings{})
	s.create("mortal-children", client.QueueSettings{
		VisibilityTimeout: hour, MaxAttempts: 5, DeadLetterQueue: s.n("child-letters"),
	})
	s.deadParents = newDeadParents()
	for _, p := range s.deadParents {
		s.call(s.begin(p.name), p.childQueue, "good", "retried")
		s.finishChild(p.childQueue, s.lease(p.childQueue, "good"))
		p.child = s.lease(p.childQueue, "retried")
		s.save(p.childQueue, p.child, client.StepOutcome{Name: "charge", Value: "paid"})
		if p.diesTwice {
			s.killParent(p)
			s.retryParent(p)
		}
		if !p.diesLater {
			s.killParent(p)
		}
	}
}

// finishDeadParents retries the parents, which revives their children and overwrites the newest
// void records. Before level 4, a retry copied the dead child and appended records.
func (s *workflowStock) finishDeadParents() {
	const good, retried = "child parts[0]: good", "child parts[1]: retried"
	const call, voidCall = "call parts:", "void call parts:"
	const voidChild = "void child parts[1]: error dead: broken"
	for _, p := range s.deadParents {
		if p.diesLater { // with a new lease, because a restored cluster rejects the old receipt
			s.returnJob(p.childQueue, client.ByID(p.child.MessageID), client.ReturnOptions{})
			p.child = s.lease(p.childQueue, "retried")
			s.killParent(p)
		}
		deadID := p.child.MessageID
		s.retryParent(p)
		equal(s.t, "ID of the retried child of "+p.name, p.child.MessageID, deadID)
		s.finishChild(p.childQueue, p.child)
		s.receiveNothing(p.childQueue, "all children of the call have ended")
		hasAppended := p.diesTwice && !s.c.hasLevel4Data() // in its first retry
		if hasAppended {
			s.finish(p.name, voidCall, good, voidChild, call, retried)
		} else {
			s.finish(p.name, call, good, retried)
		}
	}
	s.receiveNothing("child-letters", "the retries have taken all dead letters")
}

// killParent lets the child die, and then its parent.
func (s *workflowStock) killParent(p *deadParent) {
	s.t.Helper()
	s.killChild(p.childQueue, p.child)
	parent := client.ByReceipt(s.lease("flows", p.name).ReceiptHandle)
	s.returnJob("flows", parent, client.ReturnOptions{Dead: true, Error: "no", FailedStep: "parts"})
}

// retryParent repeats the call. Only the dead child runs again, after its saved step.
func (s *workflowStock) retryParent(p *deadParent) {
	s.t.Helper()
	s.wake(p.name)
	s.call(s.lease("flows", p.name), p.childQueue, "good", "retried")
	p.child = s.lease(p.childQueue, "retried")
	records := describeSteps(p.child.Steps)
	equal(s.t, "step records of the retried child of "+p.name, records, []string{firstRecord})
}
