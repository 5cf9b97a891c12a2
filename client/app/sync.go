package app

import (
	"context"
	"encoding/json" // v1: users keep and compare the export, with its sorted map keys
	"io"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// SyncOptions are the options of Sync.
type SyncOptions struct {
	// Prune pauses the schedules and ends the subscriptions of job types that are gone, even if they
	// have open jobs. It also resets the settings that you have removed from the code.
	Prune bool
}

// Sync makes the cluster match the declarations, and returns a line for each change. An error lists
// the changes before it. Run it once for each deploy. It deletes no queue and ends no operator's pause.
func (a *App) Sync(ctx context.Context, options ...SyncOptions) ([]string, error) {
	d := deployment{Mode: "sync", SkipSchedules: ctx.Value(apphook.NoSchedules{}) != nil}
	if optional(options).Prune {
		d.Mode = "prune"
	}
	result, err := a.deploy(ctx, a.link.Load(), d)
	for _, q := range a.queues {
		if err == nil {
			err = q.checkBatch(ctx)
		}
	}
	return result.Changes, advise(err)
}

// Export writes the queues and schedules as JSON for "fastqueue apply -f -". It needs no node.
func (a *App) Export(w io.Writer) error { return json.NewEncoder(w).Encode(a.declarations()) }
