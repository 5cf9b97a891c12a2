package load

import (
	"context"
	"time"
)

// Hold waits up to holdPatience until at most heldInFlight requests are in flight. Some workers
// have long steps, so the load never becomes silent.
const (
	holdPatience = 3 * time.Second
	heldInFlight = 3
)

// Hold keeps the workers from beginning further steps until release is called. Only one caller may
// hold the load at a time.
func (l *Load) Hold() (release func()) {
	released := make(chan struct{})
	l.released.Store(&released)
	for began := time.Now(); l.InFlight() > heldInFlight && time.Since(began) < holdPatience; {
		time.Sleep(10 * time.Millisecond)
	}
	return func() { close(released) }
}

// awaitRelease waits while the load is held.
func (l *Load) awaitRelease(ctx context.Context) {
	if released := l.released.Load(); released != nil {
		select {
		case <-*released:
		case <-ctx.Done():
		}
	}
}
