package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// Cluster is the part of the client that the relay uses.
type Cluster interface {
	Queue(ctx context.Context, name string) (client.QueueDetails, error)
	SendBatch(ctx context.Context, queue string, messages []client.Message, options ...client.SendOption) ([]client.EntryResult, error)
}

// batch sends the rows of one transaction to one queue, and notes the result in each row.
type batch struct {
	cluster   Cluster
	queue     client.QueueDetails
	rejection string          // why the queue can take no plain row; empty if it can
	notReady  error           // why the rows of job types must wait
	held      map[string]bool // groups of a FIFO queue whose later rows must wait

	// For actions
	jobs           Jobs
	mayCancel      bool
	hasOnlyActions bool // the batch has left out the rows that send jobs
	earlierRows    func(ctx context.Context, keys []string, beforeSeq int64) ([]earlierRow, error)
}

// queueName matches the names that a queue can have. Others could change the path of a request.
var queueName = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9_.-]{0,79}$`)

// newBatch reads the settings of a queue. They are never cached, because order and deduplication depend on them. An error
// is temporary.
func newBatch(ctx context.Context, cluster Cluster, name string) (*batch, error) {
	b := &batch{cluster: cluster, held: map[string]bool{}}
	if !queueName.MatchString(name) {
		b.rejection = fmt.Sprintf("%s: %+q is not the name of a queue", client.CodeQueueNotFound, name)
		return b, nil
	}
	var err error
	b.queue, err = cluster.Queue(ctx, name)
	switch e, _ := errors.AsType[*client.Error](err); {
	case e != nil && e.Code == client.CodeQueueNotFound:
		b.rejection = fmt.Sprintf("%s: there is no queue %s", e.Code, name)
		b.notReady = fmt.Errorf("start the worker of its App, or run its sync: %w", err)
	case e != nil && e.Right == "look "+name: // enough for this request, but not for the next one
		needed := *e
		needed.Right = "send " + name
		needed.Detail = strings.ReplaceAll(e.Detail, e.Right, needed.Right)
		return nil, &needed
	case err != nil:
		return nil, err
	case b.queue.DeduplicationWindow == 0:
		b.rejection = fmt.Sprintf("the deduplication_window of the queue is 0, so a row could become two jobs: run `fastqueue queue update %s --deduplication-window 1h`", name)
	}
	return b, nil
}

// isExclusive reports whether only one relay may work on the queue. A missing queue may be created as a FIFO queue at any time.
func (b *batch) isExclusive() bool { return b.queue.FIFO || b.rejection != "" }

// inOrder reports whether rejected rows hold up their groups.
func (b *batch) inOrder() bool { return b.queue.FIFO }

// send returns the temporary error that has left rows without a result.
func (b *batch) send(ctx context.Context, rows []*row) (waiting error) {
	var valid, actions []*row
	last := map[string]bool{}      // groups that get no more rows in this batch
	hasAction := map[string]bool{} // likewise for keys
	for _, r := range rows {
		switch err := r.parse(); {
		case b.rejection != "" && (r.options == nil || b.queue.Name == "" && b.notReady == nil):
			r.reject(b.rejection)
		case last[r.group]:
		case err != nil:
			r.reject(err.Error())
		case b.notReady != nil:
			waiting = b.notReady
		case hasAction[r.message.Key]:
			if b.inOrder() && r.group != "" {
				last[r.group] = true
			}
		case r.isAction():
			actions, hasAction[r.message.Key] = append(actions, r), true
		default:
			valid = append(valid, r)
		}
		if b.inOrder() && r.group != "" && (r.rejection != "" || r.mayFailAlone(&b.queue) || r.mayNotFitSubscribers(&b.queue)) {
			last[r.group] = true
		}
	}
	if len(actions) > 0 {
		if err := b.order(ctx, actions, rows); err != nil {
			return err
		}
		waiting = b.actAll(ctx, actions)
	}
	if err := b.awaitSubscribers(ctx, valid); err != nil {
		return err
	}
	if slices.ContainsFunc(valid, b.goesAlone) {
		return cmp.Or(b.requestEach(ctx, valid), waiting)
	}
	return cmp.Or(b.request(ctx, valid), waiting)
}

// request sends rows in one request. One invalid message makes a node reject all of them, so it then tries each half.
func (b *batch) request(ctx context.Context, candidates []*row) error {
	var rows []*row
	var messages []client.Message
	for _, r := range candidates {
		if !b.held[r.group] {
			rows, messages = append(rows, r), append(messages, r.message)
		}
	}
	if len(rows) == 0 {
		return nil
	}
	var key string // empty: a random one
	if b.goesAlone(rows[0]) {
		key = rows[0].id
	}
	results, err := b.cluster.SendBatch(ctx, b.queue.Name, messages, client.IdempotencyKey(key))
	switch reason := rejectionOf(err); {
	case results != nil:
		return b.note(rows, results)
	case cli.HasCode(err, client.CodeKeyReused): // the row was sent, and has been edited since
		rows[0].confirmed = true
		return nil
	case reason == "":
		return err
	case len(rows) == 1:
		b.reject(rows[0], reason)
		return nil
	}
	if err := b.request(ctx, rows[:len(rows)/2]); err != nil {
		return err
	}
	return b.request(ctx, rows[len(rows)/2:])
}

func (b *batch) note(rows []*row, results []client.EntryResult) (temporary error) {
	for i, r := range rows {
		// If a FIFO queue rejects a row that fits its settings, its older messages are the reason.
		switch reason := rejectionOf(results[i].Err); {
		case results[i].Err == nil:
			r.confirmed = true
		case reason != "" && (!b.inOrder() || b.goesAlone(r) || r.mayFailAlone(&b.queue) || strings.HasPrefix(reason, errcode.MessageTooLong)):
			b.reject(r, reason)
		case temporary == nil:
			temporary = results[i].Err
		}
	}
	return temporary
}

func (b *batch) reject(r *row, reason string) {
	r.reject(reason)
	if b.inOrder() && r.group != "" {
		b.held[r.group] = true
	}
}

// entryPrefix is the position in the request with which a node begins its explanation.
var entryPrefix = regexp.MustCompile(`^Entries\[\d+\]\.`)

// rejectionOf explains an error if it is certain that the content of a message has caused it, and that nothing was stored.
// Otherwise it returns nothing.
func rejectionOf(err error) string {
	e, ok := errors.AsType[*client.Error](err)
	if !ok || e.Outcome != client.NotApplied {
		return ""
	}
	if e.Code == client.CodeInvalid || e.Code == errcode.MessageTooLong {
		return e.Code + ": " + entryPrefix.ReplaceAllString(e.Detail, "")
	}
	if e.Status == http.StatusRequestEntityTooLarge { // also of a proxy
		return e.Error()
	}
	return ""
}
