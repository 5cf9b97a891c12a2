package node

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/query"
)

// describeOverdue returns lines for what is overdue, and for the waits for signals.
func describeOverdue(all []query.Overdue) (lines, waits []string) {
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
		if len(effects) > 0 {
			lines = append(lines, o.Queue+" ("+strings.Join(effects, ", ")+")")
		}
		for _, name := range slices.Sorted(maps.Keys(o.SignalWaits)) {
			waits = append(waits, fmt.Sprintf("%s: %d for the signal %q", o.Queue, o.SignalWaits[name], name))
		}
		for _, w := range o.Timeouts {
			lines = append(lines, fmt.Sprintf("%s: the wait %q of job %s (key %q) times out", o.Queue, w.Name, w.Job, w.Key))
		}
	}
	return lines, waits
}

// warnOfOverdue says how an operator can save what the new cluster would delete at once.
func (r *restore) warnOfOverdue(stderr io.Writer, all []query.Overdue) {
	if len(all) == 0 {
		return
	}
	when := "you resume the cluster"
	if !r.paused {
		when = "the new cluster starts, unless you restore again without --paused=false"
	}
	fmt.Fprintf(stderr, "warning: time has passed for this data, so all that is listed as overdue happens within a minute after %s. "+
		"Any wait can have lost its signal. Its timeout, now or later, can roll back an order that has shipped since. "+
		"\"fastqueue peek QUEUE --waits-for NAME\" lists the waiting jobs. During the pause, repeat lost signals, cancel finished jobs "+
		"with --force, and raise the retention to keep old messages\n", when)
}
