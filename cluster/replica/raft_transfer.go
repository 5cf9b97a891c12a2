// Works around https://github.com/hashicorp/raft/issues/696 in raft v1.8.0.

package replica

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// transferStuck is how long Raft may reject writes because of a leadership transfer before the
// process restarts.
const transferStuck = 2 * time.Second

// TransferTo transfers the leadership to the voter target, whose name is for error messages. It
// first waits for all commands in flight, so that no outcome becomes unknown, and rejects new ones.
// If it fails, this node still leads. The error is unknown if Raft has begun the transfer, because
// Raft cannot cancel it.
func (l *Leadership) TransferTo(ctx context.Context, target, name string) *errcode.Error {
	l.handover.Lock() // a concurrent transfer continues here after the term has ended
	defer l.handover.Unlock()
	if l.ctx.Err() != nil {
		return NotLeader("this node does not lead any more")
	}
	if ctx.Err() != nil { // waiting for the lock took too long
		return &errcode.Error{Code: CodeNotTransferred, Names: []string{name}, Cause: ctx.Err()}
	}
	l.r.log.Info("transferring leadership", "to", target)
	l.writes.pause()
	var decided atomic.Bool // set by the first of: the transfer begins, ctx ends
	transferred := make(chan error, 1)
	go func() { // the call may never return
		l.writes.waitUntilIdle()
		if decided.CompareAndSwap(false, true) {
			transferred <- l.r.raft.LeadershipTransferToServer(raft.ServerID(target), raft.ServerAddress(target)).Error()
		}
	}()
	var err error
	unknown := true
	select {
	case err = <-transferred:
		unknown = err != nil && translate(err).Unknown
	case <-ctx.Done():
		err = ctx.Err()
		unknown = !decided.CompareAndSwap(false, true)
	}
	if err == nil {
		l.r.waitForOtherLeader(ctx)
		return nil
	}
	// Raft may still reject writes because of this transfer. watchTransfer must see these errors.
	l.writes.resume()
	if unknown {
		return &errcode.Error{Code: CodeTransferUnknown, Unknown: true, Names: []string{name}, Cause: err}
	}
	return &errcode.Error{Code: CodeNotTransferred, Names: []string{name}, Cause: err}
}

func (r *Replica) waitForOtherLeader(ctx context.Context) {
	for {
		changed := r.Changed()
		if leader := r.Leader(); leader != "" && leader != r.id {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// watchTransfer restarts the process if Raft rejects writes because of a transfer that does not
// end.
func (l *Leadership) watchTransfer(err error) {
	if l.refused.stuck(time.Now(), err) {
		l.r.config.Restart("Raft rejects writes because of a leadership transfer that does not end (hashicorp/raft#696)")
	}
}

// transferWatch detects that Raft has rejected all entries because of a transfer for longer than
// transferStuck.
type transferWatch struct {
	mu    sync.Mutex
	since time.Time // first rejected entry in a row
}

func (w *transferWatch) stuck(now time.Time, err error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		w.since = time.Time{}
		return false
	}
	if w.since.IsZero() {
		w.since = now
	}
	return now.Sub(w.since) > transferStuck
}
