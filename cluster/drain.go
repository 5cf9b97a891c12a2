package cluster

import (
	"context"
	"sync"
	"time"
)

const (
	// maxRemovalDrain limits the drain time before a removal, because the operator's request waits for it.
	maxRemovalDrain = 10 * time.Second
	// removalPatience is how long a drained node waits for its removal before it serves clients again.
	removalPatience = 10 * time.Second
)

// drainState says whether the node sends its clients away. Before a shutdown that is final, but a
// removal can still fail.
type drainState struct {
	mu      sync.RWMutex
	began   chan struct{} // closed while the node drains
	since   time.Time     // zero: it does not drain
	isFinal bool
	giveUp  *time.Timer // ends a drain for a removal
}

func newDrainState() *drainState { return &drainState{began: make(chan struct{})} }

// Done returns a channel that is closed when the node begins to drain.
func (d *drainState) Done() <-chan struct{} {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.began
}

func (d *drainState) isOn() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return !d.since.IsZero()
}

// begin needs the lock.
func (d *drainState) begin() {
	if d.since.IsZero() {
		d.since = time.Now()
		close(d.began)
	}
	if d.giveUp != nil {
		d.giveUp.Stop()
		d.giveUp = nil
	}
}

func (d *drainState) forShutdown() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.begin()
	d.isFinal = true
}

// forRemoval returns when the node has drained for length, or when ctx ends.
func (d *drainState) forRemoval(ctx context.Context, length time.Duration) {
	d.mu.Lock()
	d.begin()
	left := max(0, min(length, maxRemovalDrain)-time.Since(d.since))
	if !d.isFinal {
		var giveUp *time.Timer
		giveUp = time.AfterFunc(left+removalPatience, func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			if d.giveUp == giveUp { // otherwise the drain has begun again
				d.began, d.since, d.giveUp = make(chan struct{}), time.Time{}, nil
			}
		})
		d.giveUp = giveUp
	}
	d.mu.Unlock()
	select {
	case <-time.After(left):
	case <-ctx.Done():
	}
}
