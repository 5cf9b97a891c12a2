package app

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
)

// deployment compares the declarations with a cluster once, for a sender, a worker or Sync.
type deployment struct {
	*App
	c                       *client.Client
	isWorker, isSync, prune bool
	needed                  []string // a problem with any other queue is only a warning
	changes                 []string
}

func (d *deployment) run(ctx context.Context) (err error) {
	if d.c, err = d.Client(); err != nil {
		return err
	}
	for _, q := range d.queues {
		isNeeded := d.needs(q.name) || d.isSync && !q.isRemote
		have, err := d.c.Queue(ctx, q.name)
		isMissing := hasCode(err, client.CodeQueueNotFound)
		// Without its subscription, a queue would miss messages. A worker's jobs can publish, too.
		isSubscriber := slices.ContainsFunc(q.topics, d.needs) || d.isWorker && len(q.topics) > 0
		switch {
		case hasCode(err, client.CodeForbidden) && !isNeeded:
			if isSubscriber && !d.isWorker {
				d.warnUnreadable(q)
			}
			continue
		case err == nil && q.isRemote:
			continue
		case isMissing && q.isRemote:
			err = fmt.Errorf("another program creates it, so start its worker or run its sync: %w", err)
		case isMissing:
			have, err = d.create(ctx, q)
		}
		if err == nil {
			err = d.update(ctx, q, &have)
		}
		if err == nil && isNeeded && (d.isSync || d.isWorker) && q.hasWorker() {
			err = cmp.Or(d.schedule(ctx, &have, q.schedule), d.checkBatch(ctx, q))
		}
		if err != nil && (isNeeded || isSubscriber || d.needsLimiter(q.name) || isOutage(err) || ctx.Err() != nil) {
			return fmt.Errorf("%s: %w", q.name, err)
		} else if err != nil {
			d.log().Warn("fastqueue: a queue is not ready", "queue", q.name, "error", advise(err))
		}
	}
	return d.unhandled(ctx)
}

func (d *deployment) needs(name string) bool { return slices.Contains(d.needed, name) }

func (d *deployment) warnUnreadable(q *queue) {
	if _, isKnown := d.link.Load().warned.LoadOrStore(q, nil); !isKnown {
		d.log().Warn("fastqueue: the API key may not read a subscriber, which misses messages "+
			"unless sync or its worker has set it up", "queue", q.name)
	}
}

func advise(err error) error {
	if hasCode(err, client.CodeForbidden) {
		return fmt.Errorf(`%w (or let an admin give your export to "fastqueue apply -f -")`, err)
	} else if isOutage(err) {
		return fmt.Errorf(`%w; check FASTQUEUE_URL, or start a node with "fastqueue dev"`, err)
	}
	return err
}

// record notes changes unless their request has failed.
func (d *deployment) record(err error, changes ...string) error {
	if err == nil {
		d.changes = append(d.changes, changes...)
	}
	return err
}

func (d *deployment) create(ctx context.Context, q *queue) (client.QueueDetails, error) {
	settings := maps.Clone(q.settings)
	for name, value := range settings {
		if value == 0 {
			settings[name] = -1 // QueueSettings leaves 0 out
		}
	}
	_, err := d.c.CreateQueue(ctx, q.name, convert[client.QueueSettings](settings))
	if d.record(err, "create queue "+q.name) != nil && !hasCode(err, client.CodeQueueExists) {
		return client.QueueDetails{}, err
	}
	return d.c.Queue(ctx, q.name)
}

// update lets Sync change the settings that differ. Workers and senders only add subscriptions.
func (d *deployment) update(ctx context.Context, q *queue, have *client.QueueDetails) error {
	if have.Refusal != "" {
		return errors.New(have.Refusal)
	}
	if have.Topic != q.isTopic || have.FIFO != (q.settings["fifo"] == true) {
		return errors.New("topic or fifo differs and can never change: delete it, or use another name")
	}
	if have.Limiter != q.isLimiter {
		return fmt.Errorf("the queue has limiter=%t, which can never change: delete it, or use another name", have.Limiter)
	}
	want := maps.Clone(q.settings)
	delete(want, "topics")
	if strings.HasPrefix(have.OnDead, d.name+".") {
		want["on_dead"] = cmp.Or[any](want["on_dead"], "")
	}
	if strings.HasPrefix(have.LimitedBy, d.name+".") {
		want["limited_by"] = q.limitedBy()
	}
	actual := convert[map[string]json.RawMessage](have)
	declaredTags, _ := want["tags"].(map[string]string)
	actualTags := map[string]string{} // without the tags of operators, which stay
	for name := range declaredTags {
		actualTags[name] = have.Tags[name]
	}
	actual["tags"] = convert[json.RawMessage](actualTags)
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if slices.Equal(convert[json.RawMessage](want[name]), actual[name]) {
			delete(want, name)
		} else {
			lines = append(lines, describe(q.name, name, actual[name], want[name]))
		}
	}
	if limiter := q.limitedBy(); d.isWorker && limiter != "" && limiter != have.LimitedBy {
		d.log().Warn("fastqueue: until you run sync, these jobs run without the limits of their limiter", "queue", q.name, "limiter", limiter)
	}
	if len(lines) > 0 && !d.postpone(lines...) {
		updated, err := d.c.UpdateQueue(ctx, q.name, convert[client.QueueUpdate](want))
		if d.record(err, lines...) != nil {
			return err
		}
		if updated.Warning != "" {
			d.log().Warn("fastqueue: "+updated.Warning, "queue", q.name)
		}
	}
	return d.subscribe(ctx, have, q.topics)
}

// postpone reports whether changes must wait for Sync. A worker lists them.
func (d *deployment) postpone(changes ...string) bool {
	if d.isWorker {
		d.log().Warn("fastqueue: the cluster differs from the code, so run sync", "changes", changes)
	}
	return !d.isSync
}

// convert passes settings through JSON, which cannot fail for their types.
func convert[T any](settings any) (converted T) {
	text, _ := json.Marshal(settings)
	_ = json.Unmarshal(text, &converted)
	return converted
}
