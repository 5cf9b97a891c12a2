package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/fastqueue/fastqueue/internal/retired"
)

// EnsureQueue creates a queue unless it exists, so a program can call it at each start. For an existing queue, any
// right on it is enough. Its settings do not change, and Queue.Warning names the given ones that differ. Use
// UpdateQueue to change them. Queue.Warning also reports a DeadLetterQueue that does not exist yet.
//
// It fails with CodeQueueExists if the existing queue lacks one of the Topics, or is no topic despite Topic.
// It also fails if the queue is no limiter despite Limiter, or has a QueueDetails.Refusal.
func (c *Client) EnsureQueue(ctx context.Context, name string, s QueueSettings) (Queue, error) {
	q, err := c.ensureQueue(ctx, name, s)
	if err != nil || s.DeadLetterQueue == "" {
		return q, err
	}
	if _, err := c.Queue(ctx, s.DeadLetterQueue); hasCode(err, CodeQueueNotFound) { // the caller may have no right to see it
		q.Warning = strings.TrimSpace(fmt.Sprintf("%s There is no queue %s yet. Until you create it, dead messages stay in %s.",
			q.Warning, s.DeadLetterQueue, name))
	}
	return q, nil
}

func (c *Client) ensureQueue(ctx context.Context, name string, s QueueSettings) (Queue, error) {
	s.Topics = slices.Compact(slices.Sorted(slices.Values(s.Topics))) // as the cluster stores them
	if err := retired.CheckEdition(s.Edition); err != nil {
		return Queue{}, err
	}
	q, err := c.Queue(ctx, name)
	if hasCode(err, CodeQueueNotFound) {
		if created, err := c.CreateQueue(ctx, name, s); !hasCode(err, CodeQueueExists) {
			return created, err
		}
		q, err = c.Queue(ctx, name)
	}
	if err != nil {
		return Queue{}, err
	}
	if q.Refusal != "" {
		return Queue{}, entryError(CodeQueueExists, q.Refusal)
	}
	if err := checkTopics(s, &q); err != nil {
		return Queue{}, err
	}
	if err := checkLimiter(s, &q); err != nil {
		return Queue{}, err
	}
	s.Edition, s.Workflow = 0, false // every queue has their rules
	other, err := otherSettings(s, &q)
	if len(other) > 0 {
		q.Warning = strings.TrimSpace("The queue exists with other settings: " + strings.Join(other, "; ") + ". " + q.Warning)
	}
	return q.Queue, err
}

// checkTopics fails if messages would not reach their subscribers. After a mere warning, they would be lost.
func checkTopics(s QueueSettings, q *QueueDetails) error {
	missing := slices.DeleteFunc(slices.Clone(s.Topics), func(name string) bool { return slices.Contains(q.Topics, name) })
	switch {
	case s.Topic && !q.Topic:
		return entryError(CodeQueueExists, fmt.Sprintf("The queue %s exists, and cannot become a topic. Delete it, or choose another name.", q.Name))
	case len(missing) > 0:
		return entryError(CodeQueueExists, fmt.Sprintf("The queue %s exists, and does not subscribe to %s. Subscribe with UpdateQueue and the Topics %q.",
			q.Name, strings.Join(missing, ", "), slices.Concat(q.Topics, missing)))
	}
	return nil
}

// otherSettings describes the given settings that a queue does not have.
func otherSettings(s QueueSettings, q *QueueDetails) (other []string, err error) {
	var wanted, actual map[string]jsontext.Value
	given, err := json.Marshal(s, withZeros, json.Deterministic(true))
	if err != nil {
		return nil, fmt.Errorf("compare settings: %w", err)
	}
	text, err := json.Marshal(q, json.Deterministic(true))
	if err = errors.Join(err, json.Unmarshal(given, &wanted), json.Unmarshal(text, &actual)); err != nil {
		return nil, fmt.Errorf("compare settings: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if !bytes.Equal(wanted[name], actual[name]) {
			other = append(other, fmt.Sprintf("%s is %s, not %s", name, actual[name], wanted[name]))
		}
	}
	return other, nil
}

// FillSet creates a set, calls fill to send its members, and seals it. A job that fans out with it can be retried at
// any point: FillSet continues an open set of that name, and skips fill if the set is sealed. Give each member a Key
// that contains the name, or a retry before the seal sends it twice.
//
// fill must use Send or SendBatch, because follow-up messages would come after the seal. FillSet fails with
// CodeSetExists if the set has another queue, or differs in whether it has a message. It replaces an expired set, but
// fails with CodeSetExpired while that has open members.
func (c *Client) FillSet(ctx context.Context, name string, s SetSettings, fill func() error) (Set, error) {
	set, err := c.ensureSet(ctx, name, s)
	if err != nil || set.Sealed {
		return set, err
	}
	if err := fill(); err != nil && !hasCode(err, CodeSetSealed) { // another run of the job was faster
		return set, err
	}
	return c.SealSet(ctx, name)
}

func (c *Client) ensureSet(ctx context.Context, name string, s SetSettings) (Set, error) {
	set, exists := c.CreateSet(ctx, name, s)
	if !hasCode(exists, CodeSetExists) {
		return set, exists
	}
	switch set, err := c.Set(ctx, name); {
	case err != nil:
		return Set{}, err
	case set.Queue != s.Queue || set.HasMessage != (s.Message != nil):
		return Set{}, exists
	case set.Status != "expired":
		return set, nil
	case set.Open > 0:
		return Set{}, entryError(CodeSetExpired, fmt.Sprintf("The set %s has expired. Try again when its %d open members have ended.", name, set.Open))
	}
	if _, err := c.DeleteSet(ctx, name); err != nil {
		return Set{}, err
	}
	return c.CreateSet(ctx, name, s)
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}
