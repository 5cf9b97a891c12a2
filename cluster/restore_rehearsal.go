package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/memory"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A timer that stopped the old cluster is still in the state after its log entry was dropped. So a restore runs the
// timers of the new cluster on a copy.
const (
	rehearsedTime  = time.Hour        // of the new cluster
	overdueTime    = time.Minute      // what happens in this time counts as overdue
	rehearsalLimit = 30 * time.Second // an operator waits, and millions of messages may expire
)

// Rehearsal says what a restored cluster would do in its first hour without clients.
type Rehearsal struct {
	Crash      *fsm.EntryError // nil: none was found
	After      time.Duration   // from now until Crash
	Unfinished error           // why the rehearsal has ended early without a crash
}

// rehearse works on a copy of the closed state in the data directory dir.
func rehearse(dir string, limit memory.Limit) (Rehearsal, []query.Overdue) {
	overdue, after, err := rehearseCopy(filepath.Join(dir, stateDir), filepath.Join(dir, restoreDir, "rehearsal"), limit)
	if crash, ok := errors.AsType[*fsm.EntryError](err); ok {
		return Rehearsal{Crash: crash, After: after}, overdue
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("it takes more than %s", rehearsalLimit)
	}
	return Rehearsal{Unfinished: err}, overdue
}

func rehearseCopy(state, work string, limit memory.Limit) (overdue []query.Overdue, after time.Duration, err error) {
	if err := store.Borrow(state, work); err != nil {
		return nil, 0, fmt.Errorf("copy the state: %w", err)
	}
	var broken failure
	defer broken.recover(&err)
	f, err := fsm.Open(work, fsm.Options{Fatal: broken.fatal, Memory: limit})
	if err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), rehearsalLimit)
	defer cancel()
	start := max(f.Now(), time.Now().UnixMilli())
	overdue, end, err := f.RehearseOverdue(ctx, start, start+overdueTime.Milliseconds())
	if err == nil {
		end, err = f.Rehearse(ctx, end, start+rehearsedTime.Milliseconds())
	}
	return overdue, time.Duration(end-start) * time.Millisecond, errors.Join(err, f.Close())
}
