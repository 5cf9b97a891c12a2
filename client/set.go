package client

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// SetSettings say what a set sends when it is sealed and all its members have ended.
type SetSettings struct {
	// Queue gets the message. Even a set without one needs a queue, because the right send on it allows using the set.
	Queue string `json:"queue"`
	// Message is sent even if members have failed, so check Delivery.SetCounts. It has up to 16 KiB, and no Key,
	// ReadyAt or Set. nil means that the set only counts.
	Message *Message `json:"message,omitzero"`
}

// SetCounts are the members of a set.
type SetCounts struct {
	Name      string `json:"name"`
	Total     int64  `json:"total"`
	Done      int64  `json:"done"`
	Dead      int64  `json:"dead"`
	Cancelled int64  `json:"cancelled"` // also by a purge
	Expired   int64  `json:"expired"`
}

// Set counts the jobs that name it in Message.Set.
type Set struct {
	SetCounts
	Open       int64      `json:"open"` // members that have not ended
	Queue      string     `json:"queue"`
	Status     string     `json:"status"` // open, sealed, ended, or expired after a day without a new member or its seal
	Sealed     bool       `json:"sealed"`
	HasMessage bool       `json:"has_message"`
	MessageID  string     `json:"message_id,omitempty"` // of the message that it has sent
	Error      string     `json:"error,omitempty"`      // why it cannot send its message. It tries again
	Created    time.Time  `json:"created"`
	CreatedBy  string     `json:"created_by"`
	Ended      *time.Time `json:"ended"`           // nil: it has neither ended nor expired
	Tasks      []string   `json:"tasks,omitempty"` // only from CancelSet
}

// CreateSet creates a set. Seal it after its last member, or it expires after a day. It fails with CodeSetExists if
// the name is taken, which it is for 7 days after the end of a set.
func (c *Client) CreateSet(ctx context.Context, name string, s SetSettings) (Set, error) {
	in := struct {
		Name string `json:"name"`
		SetSettings
	}{name, s}
	return c.setCall(ctx, call{method: http.MethodPost, path: "/sets", in: in})
}

// SealSet says that a set has all its members, apart from their follow-up jobs. It is safe to repeat the call.
// A job that seals a set cannot add members with Delivery.Send, which sends them only after the job.
func (c *Client) SealSet(ctx context.Context, name string) (Set, error) {
	return c.setCall(ctx, call{method: http.MethodPost, path: setPath(name) + "/seal", repeatable: true})
}

// Set returns one set. It fails with CodeSetNotFound if it does not exist.
func (c *Client) Set(ctx context.Context, name string) (Set, error) {
	return c.setCall(ctx, call{method: http.MethodGet, path: setPath(name), repeatable: true})
}

// Sets returns all sets in the order of their names. It ends after an error.
func (c *Client) Sets(ctx context.Context) iter.Seq2[Set, error] {
	return apicall.Pages(ctx, sender{c}, "/sets", nil, func(p *struct {
		Sets []Set `json:"sets"`
	}) []Set {
		return p.Sets
	}, func(s Set) string { return s.Name })
}

// SetJobs returns the members of a set in a queue that have ended: the kept ones with their results, and then the dead
// ones, each from oldest to newest. It skips those that have moved to a dead-letter queue. It needs the right to Peek,
// and ends after an error.
func (c *Client) SetJobs(ctx context.Context, name, queue string) iter.Seq2[Peeked, error] {
	return func(yield func(Peeked, error) bool) {
		for _, state := range []State{Finished, Dead} {
			query, err := searchQuery(Filter{Set: name, State: state}, nil)
			if err != nil {
				yield(Peeked{}, err)
				return
			}
			query.Set("queue", queue)
			for job, err := range cursorPages(ctx, c, "/jobs", query, "jobs", jobsOf) {
				if job.DeadLetterQueueSource != "" { // the set counts a dead letter as dead, even if it succeeds later
					continue
				}
				if !yield(job, err) || err != nil {
					return
				}
			}
		}
	}
}

// WaitForSet returns a set when it has ended or expired. If ctx ends first, it returns the error of ctx. onProgress is called about once a
// second until then, and can be nil.
func (c *Client) WaitForSet(ctx context.Context, name string, onProgress func(Set)) (Set, error) {
	return await(ctx, onProgress, func(wait int64) (Set, bool, error) {
		wait, end := c.lanes.beginWait(ctx, wait)
		defer end()
		s, err := c.setCall(ctx, call{
			method: http.MethodGet, path: setPath(name) + "?wait=" + strconv.FormatInt(wait, 10), repeatable: true, wait: time.Duration(wait) * time.Second,
			expect: `"name"`, inLane: true,
		})
		return s, s.Ended != nil, err
	})
}

// DeleteSet deletes a set, which then never sends its message. Its members go on.
func (c *Client) DeleteSet(ctx context.Context, name string) (Set, error) {
	return c.setCall(ctx, call{method: http.MethodDelete, path: setPath(name)})
}

// CancelSet is DeleteSet, and starts a task in each queue with open members that cancels them. It needs the right manage on these queues.
func (c *Client) CancelSet(ctx context.Context, name string) (Set, error) {
	return c.setCall(ctx, call{method: http.MethodDelete, path: setPath(name) + "?cancel=true"})
}

func (c *Client) setCall(ctx context.Context, r call) (s Set, err error) {
	r.out = &s
	err = c.do(ctx, r)
	return s, err
}

func setPath(name string) string { return "/sets/" + url.PathEscape(name) }

// SetAttribute is the attribute in which the message of a set has its counts as JSON.
const SetAttribute = "fastqueue.set"

// SetCounts returns the counts in the message of a set. It returns false for other messages.
func (d *Delivery) SetCounts() (counts SetCounts, ok bool) {
	a, ok := d.Attributes[SetAttribute]
	ok = ok && json.Unmarshal([]byte(a.StringValue), &counts) == nil
	return counts, ok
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
