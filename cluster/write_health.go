package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// trialWriteTimeout is about as long as a client waits for a write.
	trialWriteTimeout = 5 * time.Second
	// If commits take nearly as long as the timeout, single writes are lucky. So a stall ends only
	// with a fast write, or after some time without any failure.
	fastWrite      = time.Second
	timeToTrustAll = 10 * time.Second
)

// writeHealth tells whether the writes through this node succeed. The leader knows only whether it
// applies entries, but its responses can be too late, or may not reach this node.
//
// One failure proves nothing, because a client may have given up early. And after a real outage,
// no client may come to show that it is over. So if nothing succeeds for five seconds after a
// failure, the node tries empty commands until they succeed.
type writeHealth struct {
	successes, failures atomic.Uint64
	lastHasFailed       atomic.Bool
	// isFailing is true once no write has succeeded for ten seconds after a failure.
	isFailing atomic.Bool
}

// note records the result of one attempt to propose a command.
func (h *writeHealth) note(err *errcode.Error) {
	if err == nil {
		h.successes.Add(1)
		h.lastHasFailed.Store(false)
	} else if !final(err) {
		h.failures.Add(1)
		h.lastHasFailed.Store(true)
	}
}

// watch runs until ctx ends. propose must report each attempt to note.
func (h *writeHealth) watch(
	ctx context.Context, propose func(context.Context, *fsmpb.Command) (*fsmpb.Result, error),
) {
	tryWrite := func() bool {
		ctx, cancel := context.WithTimeout(ctx, trialWriteTimeout)
		defer cancel()
		_, err := propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})
		return err == nil
	}
	for sleep(ctx, pollInterval) {
		successes := h.successes.Load()
		noneSucceeds := func() bool { return h.successes.Load() == successes }
		isInDoubt := h.lastHasFailed.Load() && sleep(ctx, trialWriteTimeout) && noneSucceeds()
		if isInDoubt && !tryWrite() && noneSucceeds() {
			h.isFailing.Store(true)
			h.awaitRecovery(ctx, tryWrite)
			h.isFailing.Store(false)
		}
	}
}

func (h *writeHealth) awaitRecovery(ctx context.Context, tryWrite func() bool) {
	for lastFailure := time.Now(); ctx.Err() == nil; {
		began, failures := time.Now(), h.failures.Load()
		hasSucceeded := tryWrite()
		if !hasSucceeded || h.failures.Load() != failures {
			lastFailure = time.Now()
		}
		if !hasSucceeded {
			sleep(ctx, time.Until(began.Add(pollInterval)))
		} else if time.Since(began) < fastWrite || time.Since(lastFailure) > timeToTrustAll {
			return
		}
	}
}

// sleep reports whether the time has passed before the end of ctx.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
