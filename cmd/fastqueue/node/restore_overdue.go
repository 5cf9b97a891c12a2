package node

import (
	"fmt"
	"io"
	"strings"

	"github.com/fastqueue/fastqueue/fsm"
)

// describeOverdue returns a line for each queue.
func describeOverdue(all []fsm.Overdue) (lines []string) {
	for _, o := range all {
		var effects []string
		add := func(count uint64, effect string) {
			if count > 0 {
				effects = append(effects, fmt.Sprintf("%s: %d", effect, count))
			}
		}
		add(o.Expired, "messages that expire")
		add(o.Died, "messages that die")
		add(o.Woken, "waits that end")
		add(o.Finished, "results that expire")
		lines = append(lines, o.Queue+" ("+strings.Join(effects, ", ")+")")
		for _, w := range o.Timeouts {
			lines = append(lines, fmt.Sprintf("%s: the wait %q of job %s (key %q) times out", o.Queue, w.Name, w.Job, w.Key))
		}
	}
	return lines
}

// warnOfOverdue says how an operator can save what the new cluster would delete at once.
func (r *restore) warnOfOverdue(stderr io.Writer, all []fsm.Overdue) {
	if len(all) == 0 {
		return
	}
	when := "you resume the cluster"
	if !r.paused {
		when = "the new cluster starts, unless you restore again without --paused=false"
	}
	fmt.Fprintf(stderr, "warning: time has passed for this data, so all that is listed as overdue happens within a minute after %s. "+
		"A wait that times out can roll back an order that has shipped since. During the pause, repeat lost signals, cancel finished jobs "+
		"with --force, and raise the retention to keep old messages\n", when)
}
