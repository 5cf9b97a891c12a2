package history

import (
	"fmt"
	"strings"
)

// Cases counts the situations in which I25 to I27 could have been violated. A check without any has proved nothing.
type Cases struct {
	Named    int // a key has named a job after its window
	Replaced int // a job was replaced during its lease
	AtRate   int // a group has used up its rate
	Passed   int // the only message of a group was delivered while those of another group had to wait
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
