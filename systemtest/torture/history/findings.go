package history

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Kind is a kind of violation. It starts with the number of the guarantee in systemtest/torture/README.md.
type Kind string

// The violations that a history can show.
const (
	Lost            Kind = "I1 lost"
	Redelivered     Kind = "I2 received after its delete"
	DoubleLease     Kind = "I3 leased twice"
	OldReceipt      Kind = "I3 old receipt accepted"
	SlowJob         Kind = "I3 earlier SQS receipt without effect"
	Count           Kind = "I4 receive count"
	Order           Kind = "I5 order"
	Empty           Kind = "I5 ready message not received"
	NotLinearizable Kind = "I7 not linearizable"
	Stale           Kind = "I7 stale read"
	Unsent          Kind = "I8 stored although not sent"
	Duplicate       Kind = "I8 sent once, stored twice"
	WrongRejection  Kind = "I8 rejected without reason"
	Unexpected      Kind = "I8 unexpected response"
	Death           Kind = "I12 dead at the wrong time"
	WrongNotices    Kind = "I12 not one notice for each death"
	Moved           Kind = "I13 moved and still in the old queue"
	Repeated        Kind = "I13 handled twice by a task"
	Revoked         Kind = "I14 revoked key still works"
	Denied          Kind = "I14 valid key rejected"
	GroupOrder      Kind = "I15 group out of order"
	GroupShared     Kind = "I15 group with two consumers"
	Unique          Kind = "I16 wrong message for a deduplication key"
	Limit           Kind = "I17 delivered despite a limit"
	Expiry          Kind = "I18 older than its retention"
	Planned         Kind = "I19 schedule"
	FollowUp        Kind = "I20 follow-up jobs without the delete"
	NeverBegan      Kind = "I21 dead without having begun"
	ResultLost      Kind = "I22 result lost"
	WrongResult     Kind = "I22 wrong result"
	WrongProgress   Kind = "I22 wrong progress"
	SetSilent       Kind = "I23 set without its message"
	SetTwice        Kind = "I23 set with two messages"
	SetEarly        Kind = "I23 set ended early"
	SetCounts       Kind = "I23 wrong counts of a set"
	BeganExpired    Kind = "I24 began after its lease"
	BeganDeleted    Kind = "I24 began after its delete"
	WrongJob        Kind = "I25 key does not name its newest job"
	ReplacedRan     Kind = "I26 replaced job delivered"
	NewestLost      Kind = "I26 newest payload never finished"
	RanBeside       Kind = "I26 delivered during the lease of another version"
	GroupRate       Kind = "I27 group above its rate"
	HeldUp          Kind = "I27 held up by another group"
	StepRanAgain    Kind = "I28 saved step ran again"
	StepLost        Kind = "I28 saved step lost"
	SignalLost      Kind = "I29 signal lost"
	SignalTwice     Kind = "I29 signal taken twice"
	WaitTwice       Kind = "I30 wait with two outcomes"
	NoOutcome       Kind = "I30 wait without an outcome"
	WokeEarly       Kind = "I31 parent woke early"
	WokeTwice       Kind = "I31 child sent or reported twice"
	NeverWoke       Kind = "I31 parent never woke"
	CopyLost        Kind = "I32 copy lost"
	CopyTwice       Kind = "I32 two copies in one queue"
	StrayCopy       Kind = "I32 copy without a send or a subscription"
	DeletedInUse    Kind = "I33 temporary queue deleted in use"
	NeverDeleted    Kind = "I33 abandoned queue not deleted"
	SiteLost        Kind = "I34 confirmed send is not in the standby"
	NeverExisted    Kind = "I34 standby with a state that the cluster never had"
	SiteDisturbed   Kind = "I34 restored cluster disturbed"
	ChildRanAgain   Kind = "I35 saved step of a child ran again"
	WrongRevival    Kind = "I35 child revived wrongly"
	StepSendLost    Kind = "I36 send of a saved step lost"
	StepSendTwice   Kind = "I36 send of a step stored twice"
	StepSendUnsaved Kind = "I36 send without the save of its step"
	InboxLost       Kind = "I37 send with signal lost"
	InboxTwice      Kind = "I37 send with signal read twice"
	StopTwice       Kind = "I38 stop ended two waits"
	StopMoved       Kind = "I38 replays disagree on a stop"
	StopLost        Kind = "I38 stop lost"
	PipelineStuck   Kind = "I39 pipeline stuck at its quota"
	PipelineLost    Kind = "I39 job of a pipeline lost"

	ShippedAndRefunded Kind = "I40 order shipped and refunded"
	RefundedTwice      Kind = "I40 order with two refunds"
	RefundLost         Kind = "I40 charged order neither shipped nor refunded"
	PurchaseStuck      Kind = "I40 order without an end"

	PauseBroken Kind = "I41 delivered during a job's pause"

	SharedLeases Kind = "I42 members above the leases of their limiter"
	SharedRate   Kind = "I42 members above the rate of their limiter"
	SharedPause  Kind = "I42 delivered during the pause of a limiter"
	SlotBlocked  Kind = "I43 job of a member blocked by a full queue"
	LimiterStuck Kind = "I43 members of a limiter stuck"
	LimiterLost  Kind = "I43 job of a member lost"

	StaleAction Kind = "I44 action on a job that had moved on"

	OutputWrong   Kind = "I45 line of output repeated, out of order or lost"
	BuildsOverlap Kind = "I46 builds of one key overlap"

	SearchWrong     Kind = "I47 search differs from the ledger"
	CustomerTwice   Kind = "I48 planned time of a customer sent twice"
	CustomerStarved Kind = "I48 customer starved"
)

// Finding is one violation of a guarantee.
type Finding struct {
	Kind Kind
	Text string
}

func (f Finding) String() string { return string(f.Kind) + ": " + f.Text }

// Findings checks a history after all queues have been emptied. undecided lists the users and
// queues for which the search for a valid order took too long.
func (h *History) Findings() (findings []Finding, undecided []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := newCheck(h)
	for _, s := range h.sends {
		c.checkLost(s)
	}
	for _, m := range c.messages {
		c.checkOrigin(m)
		c.checkLeases(m)
		c.checkRedelivered(m)
		c.checkOldReceipts(m)
		c.checkReceiveCounts(m)
		c.checkWrongRejection(m)
		c.checkDeaths(m)
		c.checkConfirm(m)
		c.checkMoves(m)
		c.checkExpiry(m)
	}
	c.checkTasks()
	c.checkKeys()
	for _, i := range h.inventories {
		c.checkInventory(i)
	}
	c.checkOrder()
	c.checkGroups()
	c.checkLimits()
	c.checkFollowUps()
	c.checkKeyWindows()
	c.checkUniqueJobs()
	c.checkSchedules()
	c.checkResults()
	c.checkSets()
	c.checkBegins()
	c.checkReplacements()
	c.checkGroupRates()
	c.checkWorkflows()
	c.checkSagas()
	c.checkInboxes()
	c.checkTopic()
	c.checkTemporaries()
	c.checkPipeline()
	c.checkPurchases()
	c.checkJobPauses()
	c.checkLimiters()
	c.checkBuilds()
	c.checkLedgers()
	c.checkCustomerSchedules()
	c.checkOperations()
	h.cases = c.cases
	return append(c.findings, h.seen...), c.undecided
}

// check is one evaluation of a history.
type check struct {
	h        *History
	messages map[string]*message // by message ID
	byBody   map[string][]*message
	failures map[string]spans // failed receives by queue
	faults   spans
	findings []Finding

	lastReceive map[string]time.Time  // end of the last receive by queue
	slow        map[string][]*Receive // by queue

	deletedBy map[*Task]int // missing messages that a task may have deleted
	undecided []string
	cases     Cases
}

// message contains all that is known about one message ID.
type message struct {
	id, body   string
	deliveries []*Delivery
	deletes    []*Delete
	changes    map[*Delivery][]*Change
	restarts   []*Restart // without the rejected ones
}

func newCheck(h *History) *check {
	c := &check{
		h: h, messages: map[string]*message{}, byBody: map[string][]*message{}, failures: map[string]spans{}, deletedBy: map[*Task]int{},
		lastReceive: map[string]time.Time{}, slow: map[string][]*Receive{},
	}
	for _, r := range h.receives {
		if r.End.After(c.lastReceive[r.Queue]) {
			c.lastReceive[r.Queue] = r.End
		}
		if r.isSlow() {
			c.slow[r.Queue] = append(c.slow[r.Queue], r)
		}
		for _, d := range r.Deliveries {
			m := c.messages[d.MessageID]
			if m == nil {
				m = &message{id: d.MessageID, body: d.Body, changes: map[*Delivery][]*Change{}}
				c.messages[d.MessageID] = m
				c.byBody[d.Body] = append(c.byBody[d.Body], m)
			}
			m.deliveries = append(m.deliveries, d)
		}
	}
	for _, d := range h.deletes {
		if d.Outcome == Unknown && d.Key.revokedBefore(d.Start) {
			continue // it must not have an effect
		}
		m := c.messages[d.Of.MessageID]
		m.deletes = append(m.deletes, d)
	}
	for _, ch := range h.changes {
		m := c.messages[ch.Of.MessageID]
		m.changes[ch.Of] = append(m.changes[ch.Of], ch)
	}
	for _, r := range h.restarts {
		if m := c.messages[r.MessageID]; m != nil && r.Outcome != Rejected {
			m.restarts = append(m.restarts, r)
		}
	}
	c.addTasks()
	for _, f := range h.failures {
		c.failures[f.Queue] = append(c.failures[f.Queue], f.Span)
	}
	for queue, s := range c.failures {
		c.failures[queue] = merged(s)
	}
	c.faults = merged(slices.Clone(h.faults))
	return c
}

// violation adds a finding about a message.
func (c *check) violation(k Kind, m *message, format string, args ...any) {
	c.add(k, "%s %s %s%s", m.id, shorten(m.body), fmt.Sprintf(format, args...), c.describe(m))
}

// sent returns the message that s stored. If no client received it, the result has no deliveries.
func (c *check) sent(s *Send) *message {
	if all := c.byBody[s.Body]; len(all) > 0 {
		return all[0]
	}
	return &message{id: s.MessageID, body: s.Body}
}

// describe lists all requests about a message.
func (c *check) describe(m *message) string {
	var text strings.Builder
	if s := c.h.sends[m.body]; s != nil {
		fmt.Fprintf(&text, "\n    sent %s to %s, delay %s, priority %d, group %q, key %q, %s", s.Span, s.Queue, s.Delay, s.Priority, s.Group, s.Job, s.Outcome)
	}
	for _, d := range m.deliveries {
		fmt.Fprintf(&text, "\n    received from %s %s with receive count %d, lease %s, pushed: %t", d.Of.Queue, d.Of.Span, d.Count, d.Lease, d.Of.Pushed)
		for _, ch := range m.changes[d] {
			if r := ch.Return; r != nil {
				fmt.Fprintf(&text, "\n      returned %s for at least %s, failed: %t, gave up: %t, moved to %q: %s %s", ch.Span, ch.Lease, r.Failed, r.Dead, c.destination(d, r), ch.Outcome, r.State)
				continue
			}
			fmt.Fprintf(&text, "\n      lease changed to %s, %s: %s", ch.Lease, ch.Span, ch.Outcome)
		}
	}
	if s := c.h.sends[m.body]; s != nil && c.h.tasks[s.Label] != nil {
		fmt.Fprintf(&text, "\n    %s", c.h.tasks[s.Label])
	}
	for _, r := range m.restarts {
		if r.ByTask {
			continue
		}
		fmt.Fprintf(&text, "\n    returned by ID %s after %d attempts: %s", r.Span, r.Attempts, r.Outcome)
	}
	for _, d := range m.deletes {
		fmt.Fprintf(&text, "\n    deleted %s with the receipt of receive count %d: %s %s", d.Span, d.Of.Count, d.Outcome, d.Code)
	}
	return text.String()
}

func shorten(body string) string { return body[:min(len(body), 40)] }

func (c *check) add(k Kind, format string, args ...any) {
	c.findings = append(c.findings, Finding{k, fmt.Sprintf(format, args...)})
}
