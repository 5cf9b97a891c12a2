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
	}
	return lines
}

// warnOfOverdue says how an operator can save what the new cluster would delete at once.
func (r *restore) warnOfOverdue(stderr io.Writer, all []fsm.Overdue) {
	if len(all) == 0 {
		return
	}
	when, first := "the new cluster starts", "restore with --paused instead, and "
	if r.paused && !r.check {
		when, first = "you resume the cluster", ""
	}
	fmt.Fprintf(stderr, "warning: time has passed for this data, so all that is listed as overdue happens "+
		"within a minute after %s. To keep messages that would expire, %sraise the retention of "+
		"their queues before you resume\n", when, first)
}
