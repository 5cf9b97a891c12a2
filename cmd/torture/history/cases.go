package history

import (
	"fmt"
	"strings"
)

// Cases counts the situations in which I25 to I33 could have been violated. A check without any has proved nothing.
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
}

// Cases returns what the last call of Findings has counted.
func (h *History) Cases() Cases {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cases
}

type caseCount struct {
	name  string
	count int
}

func (c Cases) counts() []caseCount {
	return []caseCount{
		{"jobs found after their window (I25)", c.Named},
		{"jobs replaced during their lease (I26)", c.Replaced},
		{"groups at their rate (I27)", c.AtRate},
		{"messages that passed such a group (I27)", c.Passed},
		{"workers killed in a run (I28)", c.Killed},
		{"retries after a saved step (I28)", c.Resumed},
		{"signals that a wait took (I29)", c.Signals},
		{"waits that timed out (I30)", c.Timeouts},
		{"parents that woke (I31)", c.Woken},
		{"subscribers (I32)", c.Subscribers},
		{"copies that were due (I32)", c.Copies},
		{"copies of repeated sends (I32)", c.RepeatedCopies},
		{"abandoned queues that were deleted (I33)", c.Abandoned},
		{"cases of a temporary queue that outlived one (I33)", c.Outlived},
	}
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
