package client

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strings"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// Queue is a queue with its settings.
type Queue struct {
	Name              string `json:"name"`
	MessageCount      int64  `json:"message_count"`      // all messages that are not deleted
	MaxLength         int64  `json:"max_length"`         // a longer queue rejects messages
	VisibilityTimeout int64  `json:"visibility_timeout"` // seconds

	// Warning names settings that contradict each other. Only CreateQueue, UpdateQueue and Queue set it.
	Warning string `json:"warning,omitzero"`

	// Version is for QueueUpdate.IfVersion. QueueDetails has it, and so has the result of an update with IfVersion. It is empty
	// until the upgrade of a cluster has ended.
	Version string `json:"version,omitzero"`

	// PendingNotices counts the notices of deaths that wait because the queue in on_dead is full or
	// missing, and DroppedNotices those beyond twice MaxLength. Only QueueDetails has them.
	PendingNotices int64 `json:"pending_notices,omitzero"`
	DroppedNotices int64 `json:"dropped_notices,omitzero"`
}

// Blocker is the limit that keeps a job from sending its follow-up jobs or child jobs.
type Blocker struct {
	Queue string `json:"queue"` // the queue that has no room
	Limit string `json:"limit"` // "max_length", "max_bytes" or "signals"
	Quota string `json:"quota"` // the prefix of the quota, for "max_bytes"
}

// QueueNeeds counts what needs a queue, including what the caller cannot see.
type QueueNeeds struct {
	Queues    int64 `json:"queues"`    // that have it as their dead-letter queue
	Schedules int64 `json:"schedules"` // including paused ones
	Sets      int64 `json:"sets"`      // that have not ended
	Tasks     int64 `json:"tasks"`     // that move messages to it, or return those of its dead-letter queue

	Subscribers int64 `json:"subscribers"` // of a topic, without temporary queues
	Members     int64 `json:"members"`     // This counts the queues that use a limiter.
}

// Subscriber is a queue that gets the messages of a topic.
type Subscriber struct {
	Queue     string `json:"queue"`
	Blocking  bool   `json:"blocking"`  // a send to the topic fails if the queue cannot take its copy
	Temporary bool   `json:"temporary"` // the queue has DeleteWhenIdle
}

// QueueFilter selects queues. The zero value selects all permanent ones.
type QueueFilter struct {
	DeadLetterQueue string // only queues whose dead messages move to this queue
	Prefix          string // beginning of the names
	Tag             string // NAME=VALUE, or NAME for any value
	Temporary       bool   // also queues with DeleteWhenIdle
}

// withZeros writes negative numbers as 0, because a field with 0 is left out.
var withZeros = json.WithMarshalers(json.MarshalToFunc(func(e *jsontext.Encoder, n int64) error {
	return e.WriteToken(jsontext.Int(max(0, n)))
}))

// CreateQueue creates a queue. It fails with CodeQueueExists if the name is taken.
//
// A temporary queue, and every queue with Config.APIDefaults, has three other defaults than QueueSettings lists:
// unlimited attempts, a MaxRetryDelay of 5 minutes, and a MaxLength of 10,000.
func (c *Client) CreateQueue(ctx context.Context, name string, s QueueSettings) (Queue, error) {
	var q Queue
	body, err := c.declare(name, s)
	if err == nil {
		err = c.do(ctx, call{method: http.MethodPost, path: "/queues", body: body, out: &q})
	}
	return q, err
}

// declare returns the JSON of a new queue.
func (c *Client) declare(name string, s QueueSettings) (jsontext.Value, error) {
	in := struct {
		Name     string `json:"name"`
		Defaults string `json:"defaults,omitzero"`
		QueueSettings
	}{Name: name, QueueSettings: s}
	if !c.hasAPIDefaults {
		in.Defaults = "client"
	}
	body, err := json.Marshal(in, withZeros)
	if err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	return body, nil
}

// Queues returns all permanent queues in one response. For clusters with many queues, use EachQueue.
func (c *Client) Queues(ctx context.Context) ([]Queue, error) {
	var list struct {
		Queues []Queue `json:"queues"`
	}
	err := c.do(ctx, call{method: http.MethodGet, path: "/queues", out: &list, repeatable: true})
	return list.Queues, err
}

// EachQueue returns the queues that match a filter, in the order of their names. It ends after an error.
func (c *Client) EachQueue(ctx context.Context, f QueueFilter) iter.Seq2[QueueDetails, error] {
	query := url.Values{"details": {"true"}}
	if f.DeadLetterQueue != "" {
		query.Set("dead_letter_queue", f.DeadLetterQueue)
	}
	if f.Prefix != "" {
		query.Set("prefix", f.Prefix)
	}
	if f.Tag != "" {
		query.Set("tag", f.Tag)
	}
	if f.Temporary {
		query.Set("temporary", "true")
	}
	return apicall.Pages(ctx, sender{c}, "/queues", query, func(p *struct {
		Queues []QueueDetails `json:"queues"`
	}) []QueueDetails {
		return p.Queues
	}, func(q QueueDetails) string { return q.Name })
}

// Queue returns one queue with the state of its messages.
func (c *Client) Queue(ctx context.Context, name string) (QueueDetails, error) {
	var q QueueDetails
	err := c.do(ctx, call{method: http.MethodGet, path: queuePath(name), out: &q, repeatable: true})
	return q, err
}

// UpdateQueue changes the settings of a queue.
func (c *Client) UpdateQueue(ctx context.Context, name string, u QueueUpdate) (Queue, error) {
	var q Queue
	err := c.do(ctx, call{method: http.MethodPatch, path: queuePath(name), in: u, out: &q, repeatable: true})
	return q, err
}

// Force says whether a purge or a deletion also drops compensations and once keys. Without it, a
// queue that holds any stays as it is, and the request fails with CodeConfirmationNeeded.
type Force bool

func withForce(path string, force []Force) string {
	if len(force) == 0 {
		return path
	}
	return fmt.Sprintf("%s?force=%t", path, force[0])
}

// PurgeQueue deletes the messages of a queue in all states. The default is Force(false).
func (c *Client) PurgeQueue(ctx context.Context, name string, force ...Force) (Queue, error) {
	var q Queue
	err := c.do(ctx, call{method: http.MethodPost, path: withForce(queuePath(name)+"/purge", force), out: &q})
	return q, err
}

// DeleteQueue deletes a queue and its messages. It fails with CodeQueueNotFound if the queue does
// not exist, and with CodeQueueInUse if it is a topic with permanent subscribers or a limiter with members.
// The default is Force(true).
func (c *Client) DeleteQueue(ctx context.Context, name string, force ...Force) error {
	return c.do(ctx, call{method: http.MethodDelete, path: withForce(queuePath(name), force)})
}

// DeleteQueueIfEmpty deletes a queue unless it has a message in any state, and then fails with
// CodeQueueNotEmpty. Finished jobs do not count. The default is Force(false).
func (c *Client) DeleteQueueIfEmpty(ctx context.Context, name string, force ...Force) error {
	return c.do(ctx, call{method: http.MethodDelete, path: withForce(queuePath(name)+"/if-empty", force)})
}

// DeleteQueueIfUnused is DeleteQueueIfEmpty, but also fails with CodeQueueInUse if something will
// send to the queue. See QueueNeeds.
func (c *Client) DeleteQueueIfUnused(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: queuePath(name) + "/if-unused"})
}

func queuePath(name string) string { return "/queues/" + url.PathEscape(name) }

// EnsureQueue creates a queue unless it exists, so a program can call it at each start. For an existing queue, any
// right on it is enough. Its settings do not change, and Queue.Warning names the given ones that differ. Use
// UpdateQueue to change them. Queue.Warning also reports a DeadLetterQueue that does not exist yet.
//
// It fails with CodeQueueExists if the existing queue lacks one of the Topics, or is no topic despite Topic.
// It also fails if the queue is no limiter despite Limiter, or has a QueueDetails.Refusal.
func (c *Client) EnsureQueue(ctx context.Context, name string, s QueueSettings) (Queue, error) {
	declaration, err := c.declare(name, s)
	if err != nil {
		return Queue{}, err
	}
	result, err := c.deploy(ctx, map[string]any{"mode": "create", "queues": []jsontext.Value{declaration}})
	if err != nil {
		return Queue{}, err
	}
	q, err := c.Queue(ctx, name)
	if len(result.Changes) == 0 { // the notes about a new queue include its warning
		result.Notes = append(result.Notes, q.Warning)
	}
	q.Warning = strings.TrimSpace(strings.Join(result.Notes, " "))
	return q.Queue, err
}
