package cluster

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/fsm/store"
)

const (
	// stateCheckInterval is the time between two checks of an intact state.
	stateCheckInterval = 24 * time.Hour
	// firstStateCheck follows the start soon, because a restart forgets what was found.
	firstStateCheck = time.Minute
	// stateCheckDelay follows a check that has failed or found damage. The damage can
	// disappear, for example with the purged queue to which the file belonged.
	stateCheckDelay = 10 * time.Minute
	// A check pauses after each stateCheckBytes, so it reads at most 10 MiB a second.
	stateCheckBytes = 256 << 10
	stateCheckPause = 25 * time.Millisecond
)

// checkStateDaily finds damage in files that nobody reads, while the other nodes still have the data.
func checkStateDaily(ctx context.Context, state *store.Store) {
	bytesSincePause := 0
	pace := func(bytes int) {
		for bytesSincePause += bytes; bytesSincePause >= stateCheckBytes; bytesSincePause -= stateCheckBytes {
			time.Sleep(stateCheckPause)
		}
	}
	var lastIntact time.Time
	for delay := firstStateCheck; ; delay = stateCheckDelay {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return
		}
		if time.Since(lastIntact) < stateCheckInterval && state.Damage() == nil {
			continue
		}
		if began := time.Now(); state.Check(ctx, pace) == nil {
			lastIntact = began
		}
	}
}
