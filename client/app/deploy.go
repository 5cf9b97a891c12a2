package app

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// declarations are the content of an export. They have only what the code gives, because the node
// owns the defaults.
type declarations struct {
	Queues    []map[string]any `json:"queues"`
	Schedules []map[string]any `json:"schedules,omitempty"`
	Remote    []string         `json:"remote,omitempty"`
}

// deployment is the request with which the node makes the cluster match the declarations.
type deployment struct {
	declarations
	App           string   `json:"app"`
	Mode          string   `json:"mode"`
	Needs         []string `json:"needs,omitempty"` // the queues that the caller sends to, or runs
	SkipSchedules bool     `json:"skip_schedules,omitzero"`
}

func (a *App) owner() string { return a.name + "/go" }

func (a *App) declarations() declarations {
	all := declarations{Queues: []map[string]any{}}
	for _, q := range a.queues {
		if q.isRemote {
			all.Remote = append(all.Remote, q.name)
			continue
		}
		entry := maps.Clone(q.settings)
		entry["name"], entry["app"] = q.name, a.owner()
		all.Queues = append(all.Queues, entry)
		if q.schedule != nil {
			all.Schedules = append(all.Schedules, q.schedule)
		}
	}
	return all
}

// deploy adds the declarations to a request, and sends it.
func (a *App) deploy(ctx context.Context, l *link, d deployment) (apphook.Deployed, error) {
	c, err := l.client()
	if err != nil {
		return apphook.Deployed{}, err
	}
	d.App, d.declarations = a.owner(), a.declarations()
	result, err := apphook.Deploy(ctx, c, d)
	if err != nil || d.Mode == "plan" {
		return result, err
	}
	for _, note := range result.Notes {
		if _, isKnown := l.warned.LoadOrStore(note, nil); !isKnown || d.Mode != "send" {
			a.log().Warn("fastqueue: " + note)
		}
	}
	for _, q := range a.queues {
		if slices.Contains(result.Ready, q.name) || slices.Contains(d.Needs, q.name) {
			l.ready.Store(q, len(a.queues))
		}
	}
	return result, nil
}

// isReady reports whether a send needs no deployment. A later declaration can be a new subscriber.
func (q *queue) isReady(l *link) bool {
	declarations, _ := l.ready.Load(q)
	return declarations == len(q.app.queues)
}

// prepare creates what a send to the queue needs. Sends that begin meanwhile wait for the result.
func (q *queue) prepare(ctx context.Context, l *link) error {
	if q.isReady(l) {
		return nil
	}
	done := make(chan struct{})
	defer close(done)
	if other, isBusy := l.preparing.LoadOrStore(q, done); isBusy {
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
		}
	} else {
		defer l.preparing.Delete(q)
	}
	if q.isReady(l) {
		return nil
	}
	result, err := q.app.deploy(ctx, l, deployment{Mode: "send", Needs: []string{q.name}})
	if e, ok := errors.AsType[*client.Error](err); ok {
		e.Outcome = client.NotApplied // no job was sent
	}
	if len(result.Changes) > 0 {
		q.app.log().Info("fastqueue: set up queues for a send", "changes", result.Changes)
	}
	return err
}

func advise(err error) error {
	if isOutage(err) {
		return fmt.Errorf(`%w; check FASTQUEUE_URL, or start a node with "fastqueue dev"`, err)
	}
	return err
}
