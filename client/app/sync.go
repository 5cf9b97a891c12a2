package app

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"

	"github.com/fastqueue/fastqueue/client"
)

// SyncOptions are the options of Sync.
type SyncOptions struct {
	Prune bool // pause the schedules and end the subscriptions of job types that are gone
}

// Sync makes the cluster match the declarations, and returns a line for each change, even with an
// error. Run it once for each deploy. It deletes no queue and ends no operator's pause.
func (a *App) Sync(ctx context.Context, options ...SyncOptions) ([]string, error) {
	d := deployment{App: a, isSync: true, prune: optional(options).Prune}
	err := d.run(ctx)
	return d.changes, advise(err)
}

// Export writes the queues and schedules as JSON for "fastqueue apply -f -". It needs no node.
func (a *App) Export(w io.Writer) error {
	file := map[string][]any{"queues": {}}
	for _, q := range a.queues {
		entry := maps.Clone(q.settings)
		entry["name"] = q.name
		if !q.isRemote {
			file["queues"] = append(file["queues"], entry)
		}
		if q.schedule.Cron != "" {
			entry = convert[map[string]any](q.schedule)
			entry["name"] = q.name
			delete(entry, "paused")
			file["schedules"] = append(file["schedules"], entry)
		}
	}
	return json.NewEncoder(w).Encode(file)
}

// unhandled reports or prunes the queues that have the App's tag but no declaration.
func (d *deployment) unhandled(ctx context.Context) error {
	const afterPrune = "Define its name again to run its jobs, or delete it"
	for q, err := range d.c.EachQueue(ctx, client.QueueFilter{Tag: appTag + "=" + d.name + "/go"}) {
		if err != nil {
			return err
		}
		open := q.MessageCount - q.Dead
		advice := "Its subscriptions and schedule still run. Define its name again, or Sync with Prune"
		switch {
		case d.find(q.Name) != nil, !d.isWorker && !d.isSync:
			continue
		case d.prune:
			advice = afterPrune
			err = errors.Join(d.schedule(ctx, &q, client.ScheduleSettings{}), d.subscribe(ctx, &q, nil))
		case len(q.Topics) == 0:
			if s, err := d.c.Schedule(ctx, q.Name); s.Paused || hasCode(err, client.CodeScheduleNotFound) {
				advice = afterPrune
			}
		}
		if d.isWorker {
			advice += ", unless a newer version has declared the queue"
		}
		if err != nil {
			return err
		} else if open > 0 || !d.prune {
			d.log().Warn("fastqueue: no job type handles a queue. "+advice, "queue", q.Name, "open_jobs", open)
		}
	}
	return nil
}
