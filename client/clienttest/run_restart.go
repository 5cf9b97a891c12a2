package clienttest

import (
	"fmt"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

const (
	defaultMaxRestarts = 100
	restartName        = string(client.KindRestart)
)

// WithMaxRestarts sets how many restarts Run follows, instead of 100. One more is an error.
func WithMaxRestarts(n int) RunOption { return func(w *world) { w.maxRestarts = n } }

// Restarts implements dryrun.Cluster.
func (w *world) Restarts() int64 { return w.restarts }

// restart changes a delivery as a cluster would for the restart with which a run has ended.
func (w *world) restart(d *client.Delivery, a *Attempt, o dryrun.Outcome) error {
	if w.stop.reach(restartName) {
		if w.stop.endsRestart {
			d.Steps = append(d.Steps, w.recordStop(client.KindRestart, restartName))
			return nil
		}
		w.stop.endsRestart = true
	}
	if len(a.Restarts) >= w.maxRestarts {
		return fmt.Errorf("the job restarts more than %d times: "+
			"let it end, or give Run a WithStop or a WithMaxRestarts", w.maxRestarts)
	}
	var unread []client.StepEntry
	for _, position := range o.Unread {
		unread = append(unread, d.Steps[position-1])
	}
	d.Body, d.Steps, d.Failures = o.Restart, unread, nil
	followUps, _ := o.FollowUps.([]client.FollowUp)
	a.Sent = append(a.Sent, followUps...)
	a.Restarts = append(a.Restarts, o.Restart)
	w.timeouts = 0
	w.restarts++
	return nil
}
