package history

import (
	"fmt"
	"slices"
	"strings"
)

// Cases counts the situations in which the guarantees from I25 on could have been violated.
// A check without any has proved nothing.
type Cases struct {
	Named    int // a key has named a job after its window
	Replaced int // a job was replaced during its lease
	AtRate   int // a group has used up its rate
	Passed   int // the only message of a group was delivered while those of another group had to wait
	Killed   int // a worker was killed in the middle of a run
	Resumed  int // a job with a saved step has run after a failed attempt
	Signals  int // a wait has taken a signal
	Timeouts int // a wait has ended without one
	Woken    int // a parent has run after its children

	Subscribers    int // a queue has subscribed and left, and was emptied
	Copies         int // such a queue had to get a message
	RepeatedCopies int // the send of that message was repeated
	Abandoned      int // an abandoned queue was deleted
	Outlived       int // another one was older than the last use of that queue, and has stayed

	Revived          int // a dead child has continued after its saved step
	RevivedElsewhere int // one of these children had moved before its death
	RevivedByRedo    int // one of these children has continued after a Redo
	RedoneChildren   int // a child has begun again after its dead-letter handler and a Redo
	LateSuccesses    int // a worker has finished a dead child

	Notices         int // a death has sent a notice
	OnceDuplicates  int // a send with IfExistsOnce has found its job
	Choices         int // a wait for several names has taken a signal
	CallTimeouts    int // a call has timed out
	StepSends       int // a saved step has sent a message
	DroppedSends    int // a try with a send was not saved
	StepTimeouts    int // such a try has timed out
	RepeatedSaves   int // a save with sends was confirmed twice
	CarriedSends    int // an unread send with IfExistsSignal has outlasted a restart
	PassedSends     int // one has passed to a successor
	HeldSends       int // one has stayed in a dead job
	StoppedWaits    int // a stop has ended a sleep or a wait for a signal
	StoppedCalls    int // a stop has ended a call
	StoppedRestarts int // a stop has ended a loop without waits
	ReplayedStops   int // another run has got the same stop

	AtQuota int // a follow-up job of the pipeline had no room

	QueuePaused int // a receive has got nothing from a queue that a job had paused
	GroupPaused int // one has got only the jobs of other groups

	StepPurchases, CallPurchases PurchaseCases

	Limiters LimiterCases
	Builds   BuildCases

	Searches  SearchCases
	Customers CustomerScheduleCases

	LostRaces int // an operator's action was refused, because a worker or another operator came first
}

// Cases returns what the last call of Findings has counted.
func (h *History) Cases() Cases {
	h.mu.Lock()
	defer h.mu.Unlock()
	cases := h.cases
	cases.LostRaces = h.lostRaces
	return cases
}

// AddLostRace counts a refused action of an operator. Its scenario checks the outcome itself.
func (h *History) AddLostRace() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lostRaces++
}

type caseCount struct {
	name  string
	count int
}

func (c Cases) counts() []caseCount {
	plain := []caseCount{
		{"jobs found after their window (I25)", c.Named},
		{"jobs replaced during their lease (I26)", c.Replaced},
		{"groups at their rate (I27)", c.AtRate},
		{"messages that passed such a group (I27)", c.Passed},
		{"subscribers (I32)", c.Subscribers},
		{"copies that were due (I32)", c.Copies},
		{"copies of repeated sends (I32)", c.RepeatedCopies},
		{"abandoned queues that were deleted (I33)", c.Abandoned},
		{"cases of a temporary queue that outlived one (I33)", c.Outlived},
		{"follow-up jobs at twice their quota (I39)", c.AtQuota},
		{"receives from a paused queue (I41)", c.QueuePaused},
		{"receives that passed a paused group (I41)", c.GroupPaused},
	}
	ofSteps := []caseCount{
		{"workers killed in a run (I28)", c.Killed},
		{"retries after a saved step (I28)", c.Resumed},
		{"signals that a wait took (I29)", c.Signals},
		{"waits that timed out (I30)", c.Timeouts},
		{"parents that woke (I31)", c.Woken},
		{"revived children (I35)", c.Revived},
		{"children revived after a move (I35)", c.RevivedElsewhere},
		{"children revived by Redo (I35)", c.RevivedByRedo},
		{"new children that needed Redo (I35)", c.RedoneChildren},
		{"late successes of dead children (I35)", c.LateSuccesses},
		{"notices of deaths (I12)", c.Notices},
		{"duplicates of sends with once (I16)", c.OnceDuplicates},
		{"signals that a wait for several names took (I30)", c.Choices},
		{"calls that timed out (I30)", c.CallTimeouts},
		{"sends of saved steps (I36)", c.StepSends},
		{"sends of unsaved tries (I36)", c.DroppedSends},
		{"steps that timed out (I36)", c.StepTimeouts},
		{"repeated saves with sends (I36)", c.RepeatedSaves},
		{"sends that outlasted a restart (I37)", c.CarriedSends},
		{"sends that passed to a successor (I37)", c.PassedSends},
		{"sends that stayed in a dead job (I37)", c.HeldSends},
		{"stopped waits (I38)", c.StoppedWaits},
		{"stopped calls (I38)", c.StoppedCalls},
		{"stopped restarts (I38)", c.StoppedRestarts},
		{"replayed stops (I38)", c.ReplayedStops},
		{"actions that lost a race (I44)", c.LostRaces},
	}
	return slices.Concat(plain, c.Limiters.counts(), ofSteps, c.StepPurchases.counts("steps"), c.CallPurchases.counts("calls"),
		c.Builds.counts(), c.Searches.counts(), c.Customers.counts())
}

// Missing returns the names of the cases that have not occurred.
func (c Cases) Missing() (names []string) {
	for _, n := range c.counts() {
		if n.count == 0 {
			names = append(names, n.name)
		}
	}
	return names
}

func (c Cases) String() string {
	var parts []string
	for _, n := range c.counts() {
		parts = append(parts, fmt.Sprint(n.count, " ", n.name))
	}
	return strings.Join(parts, ", ")
}
