package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// trialWriteTimeout is about as long as a client waits for a write.
const trialWriteTimeout = 5 * time.Second

// writeHealth tells whether the writes through this node succeed. The leader knows only whether it
// applies entries, but its responses can be too late, or may not reach this node.
//
// One failure proves nothing, because a client may have given up early. And after a real outage,
// no client may come to show that it is over. So if nothing succeeds for five seconds after a
// failure, the node tries empty commands until one does.
type writeHealth struct {
	state atomic.Int32
}

const (
	writesSucceed int32 = iota
	writeHasFailed
	writesInDoubt
	trialWriteHasFailed
)

// note records the result of one attempt to propose a command.
func (h *writeHealth) note(err *fsm.Error) {
	switch {
	case err != nil && !final(err):
		h.state.CompareAndSwap(writesSucceed, writeHasFailed)
	case err == nil && h.state.Load() != writesSucceed:
		h.state.Store(writesSucceed)
	}
}

// isFailing reports whether no write has succeeded for ten seconds or more after a failure.
func (h *writeHealth) isFailing() bool { return h.state.Load() == trialWriteHasFailed }

// watch runs until ctx ends. propose must report each attempt to note.
func (h *writeHealth) watch(
	ctx context.Context, propose func(context.Context, *fsmpb.Command) (*fsmpb.Result, error),
) {
	for pause := pollInterval; ; {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		pause = pollInterval
		if h.state.CompareAndSwap(writeHasFailed, writesInDoubt) {
			pause = trialWriteTimeout
		} else if h.state.Load() >= writesInDoubt {
			trial, cancel := context.WithTimeout(ctx, trialWriteTimeout)
			_, _ = propose(trial, &fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})
			cancel()
			h.state.CompareAndSwap(writesInDoubt, trialWriteHasFailed)
		}
	}
}
