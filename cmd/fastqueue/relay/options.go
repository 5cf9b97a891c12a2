package relay

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const (
	// optionsName is the member of the attributes that has the rest of a job type's send. It is no
	// valid attribute, so no attribute of a job can have its name.
	optionsName = "fastqueue.options"
	keySQL      = `(to_jsonb(attributes) #>> '{` + optionsName + `,MessageDeduplicationId}')`
	actionSQL   = `(to_jsonb(attributes) #>> '{` + optionsName + `,Action}')`

	maxRequests   = 32  // at a time
	defaultWindow = 300 // seconds; with a shorter one, the ID of a row is too weak as its key
)

type sendOptions struct {
	Key         string `json:"MessageDeduplicationId"`
	IfExists    client.IfExists
	ReadyAt     time.Time
	KeepSeconds *uint32

	actionOptions `json:",inline"`
}

func (r *row) parseOptions(text []byte) error {
	if err := json.Unmarshal(text, &r.options, json.RejectUnknownMembers(true)); err != nil {
		return fmt.Errorf("invalid: %s takes MessageDeduplicationId, IfExists, ReadyAt and KeepSeconds, "+
			"or Action with Name, MessageGroupId and BeforeCommit: %w", optionsName, err)
	}
	o, m := r.options, &r.message
	m.Key, m.IfExists, m.ReadyAt = cmp.Or(o.Key, r.id), o.IfExists, o.ReadyAt
	if o.KeepSeconds != nil {
		m.Keep = cmp.Or(time.Duration(*o.KeepSeconds)*time.Second, -1)
	}
	return nil
}

// goesAlone reports whether a row needs its own request, with its ID as the idempotency key. The
// key of a batch would not do, because a batch has other rows after a crash.
func (b *batch) goesAlone(r *row) bool {
	return r.options != nil && (*r.options != sendOptions{} || b.queue.DeduplicationWindow < defaultWindow)
}

// awaitSubscribers delays the events of an App while their topic is new. A longer wait would mean
// that the clocks differ.
func (b *batch) awaitSubscribers(ctx context.Context, rows []*row) error {
	left, isOfApp := time.Until(b.queue.Created.Add(setupTime)), func(r *row) bool { return r.options != nil }
	if !b.queue.Topic || left <= 0 || left > 2*setupTime || !slices.ContainsFunc(rows, isOfApp) {
		return nil
	}
	return cli.PauseFor(ctx, left)
}

// requestEach sends a request for each row. The rows of one key or FIFO group go in turn, until one
// has a temporary error, or until they have kept the other queues waiting for retryDelay.
func (b *batch) requestEach(ctx context.Context, rows []*row) error {
	chains := map[string][]*row{}
	for _, r := range rows {
		name := r.message.Key
		if b.inOrder() {
			name = r.group
		}
		chains[name] = append(chains[name], r)
	}
	var requests errgroup.Group
	requests.SetLimit(maxRequests)
	for _, chain := range chains {
		requests.Go(func() error {
			own, began := batch{cluster: b.cluster, queue: b.queue, held: map[string]bool{}}, time.Now()
			for _, r := range chain {
				if err := own.request(ctx, []*row{r}); err != nil || time.Since(began) > retryDelay {
					isSignal := r.message.IfExists == client.IfExistsSignal
					r.blocksKey = isSignal && cli.HasCode(err, client.CodeQueueFull) || cli.HasCode(err, client.CodeKeyTaken)
					return err
				}
			}
			return nil
		})
	}
	return requests.Wait()
}
