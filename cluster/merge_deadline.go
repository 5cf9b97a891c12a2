package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// attemptGrace is how long a part waits after its deadline for an attempt that is under way. The
// attempt may still tell the client that nothing was applied.
const attemptGrace = 100 * time.Millisecond

// errPartsChanged ends a command that contains a part whose client was told "not applied".
var errPartsChanged = errRefused("a part of the command has timed out")

// partDeadlines lets each part of a merged command time out by itself.
//
// A command takes all parts that have gathered during the last commit, so their deadlines are as
// far apart as that commit was long. The command runs until the last deadline. If it ended at the
// first one, a part with 10 ms left would fail all the others.
type partDeadlines struct {
	explain func(*errcode.Error) *errcode.Error

	mu         sync.Mutex
	parts      []part // nil after stop
	timedOut   []bool // for each part
	timer      *time.Timer
	attempting bool
	doubt      bool           // an attempt without a result may have been applied
	lastError  *errcode.Error // the error of the last attempt
}

// watchDeadlines calls done for each part whose deadline passes before stop. The parts must be
// encoded already, because their owners reuse the memory after done.
func watchDeadlines(parts []part, explain func(*errcode.Error) *errcode.Error) *partDeadlines {
	d := &partDeadlines{parts: parts, timedOut: make([]bool, len(parts)), explain: explain}
	d.mu.Lock()
	defer d.mu.Unlock()
	first := slices.MinFunc(parts, byDeadline).deadline
	d.timer = time.AfterFunc(time.Until(first), func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.timeOut()
	})
	return d
}

func byDeadline(a, b part) int { return a.deadline.Compare(b.deadline) }

// timeOut fails the parts that are overdue, and sets the timer for the next one. The caller holds
// the mutex.
func (d *partDeadlines) timeOut() {
	now := time.Now()
	err := cmp.Or(d.lastError, replica.NotLeader("no leader has accepted the request in time"))
	if d.attempting {
		now, err = now.Add(-attemptGrace), replica.OutcomeUnknown("the request has timed out")
	}
	var next time.Duration
	for i, p := range d.parts {
		left := p.deadline.Sub(now)
		switch {
		case d.timedOut[i]:
		case left <= 0:
			d.timedOut[i] = true
			own := *d.explain(orUnknown(err, d.doubt)) // the receiver may change it
			p.done(nil, own.Unknown, &own)
		case next == 0 || left < next:
			next = left
		}
	}
	if next > 0 {
		d.timer.Reset(next)
	}
}

// guard wraps the attempts of the command. Once an attempt may have been applied, the command must
// stay as it is, because a retry has the same number.
func (d *partDeadlines) guard(try attempt) attempt {
	return func(ctx context.Context, command []byte) (*fsmpb.Result, *errcode.Error) {
		if !d.beginAttempt() {
			return nil, errPartsChanged
		}
		result, err := try(ctx, command)
		if err != nil {
			d.attemptFailed(err)
		}
		return result, err
	}
}

func (d *partDeadlines) beginAttempt() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.attempting = d.doubt || !slices.Contains(d.timedOut, true)
	return d.attempting
}

func (d *partDeadlines) attemptFailed(err *errcode.Error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.attempting, d.lastError = false, err
	d.doubt = d.doubt || err.Unknown
	d.timeOut()
}

// stop returns which parts have timed out, and whether an attempt without a result may have been
// applied. The caller must finish the other parts.
func (d *partDeadlines) stop() (timedOut []bool, doubt bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.timer.Stop()
	d.parts = nil
	return d.timedOut, d.doubt
}
