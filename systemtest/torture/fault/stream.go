package fault

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// CutStreams is the name of a short fault after which clients must repeat writes.
const CutStreams = "cut-streams"

const (
	minStreamLosses = 5                      // results or writes; makes the fault effective
	streamBurst     = 200 * time.Millisecond // how long a stream is disturbed before it breaks
	lateResults     = 300 * time.Millisecond // lets a node apply late frames before their connection ends
)

// brokenStreams breaks the connections of streams between the clients of the load and their sockets. It needs no proxy, so it can be
// combined with all other faults. The nodes stay healthy.
type brokenStreams struct {
	kind
	// burst breaks the connections, and returns how many results or writes that has hit.
	burst func(context.Context, []*load.Wire) int
	hit   string
}

func streamFaults() []Fault {
	const late = "writes arrived after their clients had left"
	return []Fault{
		brokenStreams{kind{name: CutStreams, description: "the results and jobs on all streams are lost, and their connections are reset"}, swallowResults, "results and jobs lost"},
		brokenStreams{kind{name: "late-frames", description: "streams break for their clients, and the nodes get the last frames after the repeats"}, delayFrames, late},
		brokenStreams{kind{name: "half-open-streams", description: "streams transfer nothing until their clients give up, and then the nodes get the old frames"}, awaitLeaving, late},
	}
}

// Inject implements Fault.
func (f brokenStreams) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	lasts, before := s.Duration(time.Second, 5*time.Second), s.Load.Traffic().Repeats
	var hit, streams int
	burst := func() error {
		if err := s.Load.WaitInFlight(ctx, minInFlight); err != nil { // with an interval, the streams are idle most of the time
			return err
		}
		wires := s.Load.Wires()
		hit, streams = hit+f.burst(ctx, wires), streams+len(wires)
		return nil
	}
	e, err := s.inject(ctx, func() error { return nil })
	if err != nil {
		return e, err
	}
	repeats := func() int { return s.Load.Traffic().Repeats - before }
	if err := repeatLoss(ctx, e.At, lasts, func() uint64 { return uint64(min(hit, repeats())) }, burst); err != nil {
		return e, err
	}
	// Other clients use HTTP all the time, so the pause is that of the streams after the last of them has broken.
	broken := time.Now()
	err = s.Load.WaitStreamWrite(ctx, defaultMaxOutage, broken)
	e.Outage = time.Since(broken)
	e.Details = fmt.Sprintf("%d streams broken, %d %s, %d writes repeated", streams, hit, f.hit, repeats())
	e.Effective = e.Effective && min(hit, repeats()) >= minStreamLosses
	return e, err
}

func swallowResults(ctx context.Context, wires []*load.Wire) (swallowed int) {
	for _, w := range wires {
		w.Swallow()
	}
	nodes.Pause(ctx, streamBurst)
	for _, w := range wires {
		swallowed += w.End()
	}
	return swallowed
}

func delayFrames(ctx context.Context, wires []*load.Wire) (late int) {
	for _, w := range wires {
		w.Hold()
	}
	nodes.Pause(ctx, streamBurst)
	return deliverLate(ctx, wires)
}

// awaitLeaving waits until each client that has sent a write has noticed the silence.
func awaitLeaving(ctx context.Context, wires []*load.Wire) (late int) {
	for _, w := range wires {
		w.Hold()
	}
	nodes.Pause(ctx, client.DefaultTimeout)
	waits := func(w *load.Wire) bool {
		writes, left := w.Stranded()
		return writes && !left
	}
	for end := time.Now().Add(client.DefaultTimeout / 2); slices.ContainsFunc(wires, waits) && time.Now().Before(end) && ctx.Err() == nil; {
		nodes.Pause(ctx, linkPause)
	}
	return deliverLate(ctx, wires)
}

// deliverLate cuts off the clients, and gives their frames to the nodes one after the other. So the first ones race with their
// repeats, and the last ones come after their numbers are closed.
func deliverLate(ctx context.Context, wires []*load.Wire) (late int) {
	for _, w := range wires {
		w.Cut()
	}
	for _, w := range wires {
		late += w.Deliver()
		nodes.Pause(ctx, time.Second/time.Duration(len(wires)))
	}
	nodes.Pause(ctx, lateResults)
	for _, w := range wires {
		w.End()
	}
	return late
}
