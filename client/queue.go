package client

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Queue is a queue with its settings.
type Queue struct {
	Name              string `json:"name"`
	MessageCount      int64  `json:"message_count"`      // all messages that are not deleted
	MaxLength         int64  `json:"max_length"`         // a longer queue rejects messages
	VisibilityTimeout int64  `json:"visibility_timeout"` // seconds

	// Warning names settings that contradict each other. Only CreateQueue, UpdateQueue and Queue set it.
	Warning string `json:"warning,omitzero"`
}

// QueueNeeds counts what needs a queue, including what the caller cannot see. Nodes before
// version 0.4 report nothing.
type QueueNeeds struct {
	Queues    int64 `json:"queues"`    // that have it as their dead-letter queue
	Schedules int64 `json:"schedules"` // including paused ones
	Sets      int64 `json:"sets"`      // that have not ended
	Tasks     int64 `json:"tasks"`     // that move messages to it, or return those of its dead-letter queue

	Subscribers int64 `json:"subscribers"` // of a topic, without temporary queues
}

// Subscriber is a queue that gets the messages of a topic.
type Subscriber struct {
	Queue     string `json:"queue"`
	Blocking  bool   `json:"blocking"`  // a send to the topic fails if the queue cannot take its copy
	Temporary bool   `json:"temporary"` // the queue has DeleteWhenIdle
}

// QueueDetails has all settings of a queue and the states of its messages. MessageCount is the sum
// of Delayed, Ready, Leased and Dead. QueueSettings explains the settings.
type QueueDetails struct {
	Queue
	MaxAttempts         int64             `json:"max_attempts"`
	RetryDelay          int64             `json:"retry_delay"`
	MaxRetryDelay       int64             `json:"max_retry_delay"`
	DeadLetterQueue     string            `json:"dead_letter_queue"`
	Delay               int64             `json:"delay"`
	Retention           int64             `json:"retention"`
	WaitTime            int64             `json:"wait_time"`
	MaxMessageBytes     int64             `json:"max_message_bytes"`
	Paused              bool              `json:"paused"`
	MaxLeased           int64             `json:"max_leased"`
	MaxLeasedPerGroup   int64             `json:"max_leased_per_group"`
	MaxPerSecond        int64             `json:"max_per_second"`
	FIFO                bool              `json:"fifo"`
	DeduplicationWindow int64             `json:"deduplication_window"`
	DeduplicateContent  bool              `json:"deduplicate_content"`
	DeduplicatePerGroup bool              `json:"deduplicate_per_group"`
	KeepFinished        int64             `json:"keep_finished"`
	MaxFinished         int64             `json:"max_finished"`
	Tags                map[string]string `json:"tags"`
	SQSAttributes       map[string]string `json:"sqs_attributes"`

	MaxPerPeriod         int64 `json:"max_per_period"`
	MaxPerPeriodPerGroup int64 `json:"max_per_period_per_group"`
	RatePeriod           int64 `json:"rate_period"`
	FreshAttempts        bool  `json:"fresh_attempts"`

	Topic          bool     `json:"topic"`
	Topics         []string `json:"topics"` // sorted
	DeleteWhenIdle int64    `json:"delete_when_idle"`

	Published    int64        `json:"published,omitzero"`      // messages that a topic has accepted
	Unheard      int64        `json:"unheard,omitzero"`        // those of them that found no subscriber
	Subscribers  []Subscriber `json:"subscribers,omitempty"`   // of a topic, by name; not from EachQueue
	BlocksTopics []string     `json:"blocks_topics,omitempty"` // those of Topics whose sends fail if the queue cannot take its copy
	Missed       int64        `json:"missed,omitzero"`         // messages of the other ones that it could not take. A topic counts those of temporary queues

	NeededBy QueueNeeds `json:"needed_by,omitzero"`

	Ready            int64     `json:"ready"`
	Leased           int64     `json:"leased"`
	Delayed          int64     `json:"delayed"`
	Waiting          int64     `json:"waiting"` // the part of Delayed that waits for a time, a signal or children
	Dead             int64     `json:"dead"`
	Finished         int64     `json:"finished"`           // jobs that are kept after their end; not part of MessageCount
	OldestMessageAge int64     `json:"oldest_message_age"` // seconds since the oldest ready message was first ready, or 0
	Created          time.Time `json:"created"`
	Modified         time.Time `json:"modified"` // last update of the settings
}

// QueueFilter selects queues. The zero value selects all permanent ones.
type QueueFilter struct {
	DeadLetterQueue string // only queues whose dead messages move to this queue
	Prefix          string // beginning of the names
	Tag             string // NAME=VALUE, or NAME for any value
	Temporary       bool   // also queues with DeleteWhenIdle; needs a cluster of version 0.4
}

// QueueSettings are the settings of a new queue. Zero values mean the defaults of the cluster, and
// negative numbers mean 0.
type QueueSettings struct {
	// MaxLength is the number of messages that the queue holds, up to 100,000,000. Delayed and dead ones count, too, and a
	// send to a full queue fails with CodeQueueFull. Default: 10,000.
	MaxLength int64 `json:"max_length,omitzero"`
	// VisibilityTimeout is the seconds for which Receive leases a message, up to 43,200. Work ignores it, and uses
	// WorkerOptions.VisibilityTimeout. Default: 30.
	VisibilityTimeout int64 `json:"visibility_timeout,omitzero"`
	// MaxAttempts is the number of failed attempts after which a message is dead, up to 1,000. An expired lease is a
	// failed attempt, too. Default: no limit, so a message is retried forever.
	MaxAttempts int64 `json:"max_attempts,omitzero"`
	// RetryDelay is the seconds between the first failed attempt and the next one, up to 86,400. It doubles with each
	// attempt, and -1 means no delay. Default: 1.
	RetryDelay int64 `json:"retry_delay,omitzero"`
	// MaxRetryDelay is the seconds at which the retry delay stops doubling, up to 86,400. Jitter adds up to 25 %. Default:
	// 300, or RetryDelay if that is longer.
	MaxRetryDelay int64 `json:"max_retry_delay,omitzero"`
	// DeadLetterQueue gets the messages that die. They are ready there, so its workers run them. If it is full or missing,
	// they stay dead in their own queue. Default: none.
	DeadLetterQueue string `json:"dead_letter_queue,omitzero"`
	// Delay is the seconds until a message without its own Delay is ready, up to 900. It must be shorter than Retention.
	// Default: 0.
	Delay int64 `json:"delay,omitzero"`
	// Retention is the seconds after their send at which messages expire, even if they are delayed or leased. Dead ones
	// stay. It is 60 to 315,360,000. Default: messages never expire.
	Retention int64 `json:"retention,omitzero"`
	// WaitTime is the seconds for which a Receive without its own Wait waits for a message, up to 20. Work ignores it.
	// Default: 0.
	WaitTime int64 `json:"wait_time,omitzero"`
	// MaxMessageBytes limits the size of a body with its attributes, from 1,024. Default: 1,048,576, which is also the
	// maximum.
	MaxMessageBytes int64 `json:"max_message_bytes,omitzero"`
	// Paused stops the deliveries. Producers can still send, and messages still expire. Default: false.
	Paused bool `json:"paused,omitzero"`
	// MaxLeased is the number of messages that all consumers together can hold at a time. Default: 1,000,000, which is
	// also the maximum.
	MaxLeased int64 `json:"max_leased,omitzero"`
	// MaxLeasedPerGroup is like MaxLeased, for each group. It does not limit messages without a Group. Default: no limit.
	MaxLeasedPerGroup int64 `json:"max_leased_per_group,omitzero"`
	// MaxPerSecond is the rate limit: the messages that all consumers together get in one second, up to 1,000,000. They
	// can all come at once. Default: no limit.
	MaxPerSecond int64 `json:"max_per_second,omitzero"`
	// MaxPerPeriod is the most deliveries in any stretch of RatePeriod. Retries and returned messages count, too. It
	// needs a cluster of version 0.4, like the next three settings. Default: no limit.
	MaxPerPeriod int64 `json:"max_per_period,omitzero"`
	// MaxPerPeriodPerGroup is like MaxPerPeriod, for each group. A group at its limit holds up no other one. It does
	// not limit messages without a Group. Default: no limit.
	MaxPerPeriodPerGroup int64 `json:"max_per_period_per_group,omitzero"`
	// RatePeriod is the seconds for which a delivery counts towards these two limits, from 1 to 86,400. It can count
	// up to 2 % longer. Default: 60.
	RatePeriod int64 `json:"rate_period,omitzero"`
	// FreshAttempts is for a dead-letter queue: the messages that die in other queues get all its MaxAttempts.
	// Default: false, so their earlier attempts count.
	FreshAttempts bool `json:"fresh_attempts,omitzero"`
	// FIFO delivers the messages of each group one after the other, and a failing one holds up its group until it is dead.
	// Each message needs a Group, and cannot have a Priority, Delay or ReadyAt. This setting can never change. Default:
	// false.
	FIFO bool `json:"fifo,omitzero"`
	// DeduplicationWindow is the seconds after a send for which its Key is taken, whether or not the job has ended, up to
	// 604,800. With -1, the key is taken until the job has ended. Default: 300.
	DeduplicationWindow int64 `json:"deduplication_window,omitzero"`
	// DeduplicateContent makes a hash of the body the Key of messages without one. It needs FIFO. Default: false.
	DeduplicateContent bool `json:"deduplicate_content,omitzero"`
	// DeduplicatePerGroup gives each group its own keys, so ByKey also needs Ref.InGroup. It needs FIFO. Default: false.
	DeduplicatePerGroup bool `json:"deduplicate_per_group,omitzero"`
	// KeepFinished is the seconds for which a job without its own Keep stays with its result after its end, up to
	// 2,592,000. Default: 0, so Wait does not work for such jobs.
	KeepFinished int64 `json:"keep_finished,omitzero"`
	// MaxFinished is the number of finished jobs that stay, up to 100,000,000. Above it, the oldest ones are deleted
	// early. Default: 1,000,000.
	MaxFinished int64 `json:"max_finished,omitzero"`
	// Topic makes the queue store nothing, and give a copy of each message to each queue that has it in Topics. Only
	// FIFO, MaxMessageBytes, Tags and the settings for deduplication can then differ from their defaults. This setting
	// can never change. It needs a cluster of version 0.4, like the next two. Default: false.
	Topic bool `json:"topic,omitzero"`
	// Topics are up to 100 existing topics, of whose later messages the queue gets copies. Each needs the right receive.
	// If the caller also manages the topic and the queue is permanent, the subscription is blocking: a send to the topic
	// fails while the queue is full. Otherwise the queue misses that message. QueueDetails.BlocksTopics names the
	// blocking ones. Default: none.
	Topics []string `json:"topics,omitempty"`
	// DeleteWhenIdle makes the queue temporary: it is deleted with its messages when it has had no consumer for this
	// many seconds, from 10 to 604,800. This setting can never change. Default: the queue is permanent.
	DeleteWhenIdle int64 `json:"delete_when_idle,omitzero"`
	// Tags are up to 50 names and values by which QueueFilter finds the queue. Default: none.
	Tags map[string]string `json:"tags,omitempty"`
	// SQSAttributes have an effect only for clients of Amazon SQS. Default: none.
	SQSAttributes map[string]string `json:"sqs_attributes,omitempty"`
}

// QueueUpdate changes the settings of a queue, which QueueSettings explains. nil means no change.
type QueueUpdate struct {
	MaxLength           *int64            `json:"max_length,omitzero"`            // messages that the queue holds, including dead ones
	VisibilityTimeout   *int64            `json:"visibility_timeout,omitzero"`    // seconds of a lease of Receive; Work ignores it
	MaxAttempts         *int64            `json:"max_attempts,omitzero"`          // failed attempts until a message is dead; 0: no limit
	RetryDelay          *int64            `json:"retry_delay,omitzero"`           // seconds after the first failed attempt; then it doubles
	MaxRetryDelay       *int64            `json:"max_retry_delay,omitzero"`       // seconds at which the retry delay stops doubling
	DeadLetterQueue     *string           `json:"dead_letter_queue,omitzero"`     // gets the messages that die; empty: they stay
	Delay               *int64            `json:"delay,omitzero"`                 // seconds until a new message is ready
	Retention           *int64            `json:"retention,omitzero"`             // seconds from send to expiry, also of old messages; 0: never
	WaitTime            *int64            `json:"wait_time,omitzero"`             // seconds for which Receive waits
	MaxMessageBytes     *int64            `json:"max_message_bytes,omitzero"`     // size of a new message
	Paused              *bool             `json:"paused,omitzero"`                // stops deliveries, but not sends or running jobs
	MaxLeased           *int64            `json:"max_leased,omitzero"`            // leased messages; a lower limit ends no lease
	MaxLeasedPerGroup   *int64            `json:"max_leased_per_group,omitzero"`  // the same for each group; 0: no limit
	MaxPerSecond        *int64            `json:"max_per_second,omitzero"`        // deliveries to all consumers together; 0: no limit
	DeduplicationWindow *int64            `json:"deduplication_window,omitzero"`  // seconds for which a Key is taken; 0: until its job has ended
	DeduplicateContent  *bool             `json:"deduplicate_content,omitzero"`   // the body is the default Key; only with FIFO
	DeduplicatePerGroup *bool             `json:"deduplicate_per_group,omitzero"` // each group has its own keys; only with FIFO
	KeepFinished        *int64            `json:"keep_finished,omitzero"`         // seconds for which finished jobs stay; 0: they do not
	MaxFinished         *int64            `json:"max_finished,omitzero"`          // finished jobs that stay
	Tags                map[string]string `json:"tags,omitempty"`                 // added to the others, or replaced
	RemoveTags          []string          `json:"remove_tags,omitempty"`          // names of the tags to remove
	SQSAttributes       map[string]string `json:"sqs_attributes,omitempty"`       // like Tags. An empty value removes the attribute

	MaxPerPeriod         *int64 `json:"max_per_period,omitzero"`           // deliveries in any RatePeriod; 0: no limit
	MaxPerPeriodPerGroup *int64 `json:"max_per_period_per_group,omitzero"` // the same for each group; 0: no limit
	RatePeriod           *int64 `json:"rate_period,omitzero"`              // seconds for which a delivery counts
	FreshAttempts        *bool  `json:"fresh_attempts,omitzero"`           // messages that die in other queues get all attempts here

	Topics            []string `json:"topics,omitzero"`              // replaces all subscriptions; an empty list that is not nil ends them
	RemoveSubscribers []string `json:"remove_subscribers,omitempty"` // of a topic: queues whose subscriptions end
	// NonblockingTopics are those of Topics whose subscriptions do not block, even if the caller manages the topic or they
	// have blocked so far. It needs a cluster of version 0.5.
	NonblockingTopics []string `json:"nonblocking_topics,omitempty"`
}

// withZeros writes negative numbers as 0, because a field with 0 is left out.
var withZeros = json.WithMarshalers(json.MarshalToFunc(func(e *jsontext.Encoder, n int64) error {
	return e.WriteToken(jsontext.Int(max(0, n)))
}))

// CreateQueue creates a queue. It fails with CodeQueueExists if the name is taken.
func (c *Client) CreateQueue(ctx context.Context, name string, s QueueSettings) (Queue, error) {
	in := struct {
		Name string `json:"name"`
		QueueSettings
	}{name, s}
	var q Queue
	body, err := json.Marshal(in, withZeros)
	if err != nil {
		return q, fmt.Errorf("request: %w", err)
	}
	if err := c.requireSettings(ctx, body); err != nil {
		return q, err
	}
	err = c.do(ctx, call{method: http.MethodPost, path: "/queues", body: body, out: &q})
	return q, err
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
	all := pages(ctx, c, "/queues", query, func(p *struct {
		Queues []QueueDetails `json:"queues"`
	}) []QueueDetails {
		return p.Queues
	}, func(q QueueDetails) string { return q.Name })
	if !f.Temporary {
		return all
	}
	return func(yield func(QueueDetails, error) bool) {
		if err := c.requireLevel(ctx, jobsLevel, "temporary queues"); err != nil {
			yield(QueueDetails{}, err)
			return
		}
		all(yield)
	}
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
	body, err := json.Marshal(u)
	if err != nil {
		return q, fmt.Errorf("request: %w", err)
	}
	if err := c.requireSettings(ctx, body); err != nil {
		return q, err
	}
	err = c.do(ctx, call{method: http.MethodPatch, path: queuePath(name), body: body, out: &q, repeatable: true})
	return q, err
}

// PurgeQueue deletes the messages of a queue in all states.
func (c *Client) PurgeQueue(ctx context.Context, name string) (Queue, error) {
	var q Queue
	err := c.do(ctx, call{method: http.MethodPost, path: queuePath(name) + "/purge", out: &q})
	return q, err
}

// DeleteQueue deletes a queue and its messages. It fails with CodeQueueNotFound if the queue does
// not exist, and with CodeQueueInUse if it is a topic with permanent subscribers.
func (c *Client) DeleteQueue(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: queuePath(name)})
}

// DeleteQueueIfEmpty deletes a queue unless it has a message in any state, and then fails with
// CodeQueueNotEmpty. Finished jobs do not count. It fails with CodeUpgradeUnfinished if a node is too old.
func (c *Client) DeleteQueueIfEmpty(ctx context.Context, name string) error {
	err := c.do(ctx, call{method: http.MethodDelete, path: queuePath(name) + "/if-empty"})
	return explainUnknownPath(err, "delete a queue only if it is empty")
}

// DeleteQueueIfUnused is DeleteQueueIfEmpty, but also fails with CodeQueueInUse if something will
// send to the queue. See QueueNeeds.
func (c *Client) DeleteQueueIfUnused(ctx context.Context, name string) error {
	err := c.do(ctx, call{method: http.MethodDelete, path: queuePath(name) + "/if-unused"})
	return explainUnknownPath(err, "delete a queue only if it is unused")
}

func queuePath(name string) string { return "/queues/" + url.PathEscape(name) }
