package replica

import (
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Raft sends heartbeats from goroutines of their own, so a leader can keep its role while it
// commits nothing. This file looks only at the result, whatever the cause.

const (
	// writeStallTimeout is how long commands can wait without an applied log entry.
	writeStallTimeout = 10 * time.Second
	// resignTimeout is how long a silent leader may keep its role, in addition to its lease.
	resignTimeout = 10 * time.Second
)

// WritesStalled reports whether this node leads, and has applied no entry for ten seconds although
// commands were waiting.
func (r *Replica) WritesStalled() bool { return r.writesStalled.Load() && r.Leads() }

// Resign makes the leader send nothing more in its term, so that the others elect a new one. Unlike
// a transfer, this needs no help from Raft's main loop.
func (r *Replica) Resign() { r.transport.resignedTerm.Store(r.Term()) }

func (r *Replica) watchWrites() {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	// The first check can come right after the first command, so it does not count.
	writes := stallWatch{limit: writeStallTimeout + watchInterval}
	resignation := stallWatch{limit: resignTimeout + r.config.LeaderLease}
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-ticker.C:
		}
		l := r.Leadership()
		hasWork := r.Leads() && (l == nil || l.Pending() > 0 || l.lastEntryFailed.Load())
		r.writesStalled.Store(writes.stalled(hasWork, r.fsm.Applied()))
		if l != nil && l.Pending() == 0 && writes.still > writeStallTimeout/2 {
			// The clients have given up, so only another entry can show whether writes work again.
			tick := encodeCommand(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})
			l.Propose(tick, time.Time{}, func(*fsmpb.Result, *errcode.Error) {})
		}
		term := r.Term()
		if resignation.stalled(r.Leads() && r.transport.resignedTerm.Load() == term, term) {
			r.config.Restart("Raft's main loop hangs: this node has resigned, and still has the role of the leader")
		}
	}
}
