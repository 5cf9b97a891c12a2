package relay

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// An action is a row that signals, stops or cancels the job with a key, instead of sending one. It has
// its key to itself: it waits until the earlier rows of the key have left the table, and later ones wait
// until it has left. So if the relay is killed and repeats an action, no row has given the key another job.

// The values of Action in the options of a row.
const (
	actionSignal = "signal"
	actionStop   = "stop"
	actionCancel = "cancel"
)

// Jobs is the part of the client that carries out actions.
type Jobs interface {
	Signal(ctx context.Context, queue string, m client.Ref, name, value string, options ...client.SendOption) (string, error)
	StopWith(ctx context.Context, queue string, m client.Ref, o client.StopOptions, options ...client.SendOption) (string, error)
	Cancel(ctx context.Context, queue string, m client.Ref) error
}

// actionOptions are the members of the options that only actions have.
type actionOptions struct {
	Action       string
	Name         string // of a signal
	Group        string `json:"MessageGroupId"` // of the key, if keys belong to groups
	BeforeCommit bool
}

func (r *row) isAction() bool { return r.options != nil && r.options.Action != "" }

// checkAction rejects whatever would have no effect on a row with options.
func (r *row) checkAction() error {
	o := r.options
	hasSendOptions := *o != sendOptions{Key: o.Key, actionOptions: o.actionOptions} ||
		r.group != "" || r.priority != 0 || r.delaySeconds != nil || len(r.message.Attributes) > 0
	switch {
	case o.actionOptions == actionOptions{}:
		return nil
	case !slices.Contains([]string{actionSignal, actionStop, actionCancel}, o.Action):
		return fmt.Errorf("invalid: Action must be signal, stop or cancel; this is %+q", o.Action)
	case o.Key == "":
		return errors.New("invalid: an Action needs the MessageDeduplicationId of its job")
	case hasSendOptions:
		return errors.New("invalid: a row with an Action takes no options of a send, and no attributes, message_group, priority or delay_seconds")
	case (o.Name != "") != (o.Action == actionSignal), o.BeforeCommit && o.Action != actionStop:
		return errors.New("invalid: a signal needs a Name, which other actions do not take, and only a stop takes BeforeCommit")
	}
	return nil
}

// earlierRow is a row with the key of an action.
type earlierRow struct {
	id, key    string
	seq        int64
	isRejected bool
}

// allowActions gives a batch what its actions need.
func (r *Relay) allowActions(b *batch, t transaction) {
	b.jobs, b.mayCancel = r.Jobs, r.AllowCancel
	b.earlierRows = func(ctx context.Context, keys []string, beforeSeq int64) ([]earlierRow, error) {
		return t.earlierRows(ctx, b.queue.Name, keys, beforeSeq)
	}
}

// order notes in each action what is in front of it in the table. all are the rows of the batch.
func (b *batch) order(ctx context.Context, actions, all []*row) error {
	byKey, keys := map[string]*row{}, make([]string, len(actions))
	for i, r := range actions {
		byKey[r.options.Key], keys[i] = r, r.options.Key
	}
	earlier, err := b.earlierRows(ctx, keys, actions[len(actions)-1].seq)
	isInBatch := make(map[string]bool, len(all))
	for _, r := range all {
		isInBatch[r.id] = true
	}
	for _, e := range earlier {
		switch r := byKey[e.key]; {
		case r == nil || e.seq >= r.seq:
		case e.isRejected, b.inOrder() && !b.hasOnlyActions && !isInBatch[e.id]: // a rejected row blocks the rest of its FIFO group
			r.unsentBefore = e.id
		default:
			r.mustWait = true
		}
	}
	return err
}

// actAll carries out actions for different keys, and returns the first temporary error.
func (b *batch) actAll(ctx context.Context, actions []*row) error {
	var requests errgroup.Group
	requests.SetLimit(maxRequests)
	for _, r := range actions {
		switch {
		case b.jobs == nil:
			r.reject("invalid: this relay only sends jobs")
		case r.options.Action != actionSignal && !b.mayCancel:
			r.reject("forbidden: this relay stops and cancels no jobs: start it with --allow-cancel, and then clear this error")
		case r.mustWait:
		case r.unsentBefore != "": // it could reach an older job, and a retry of that row alone could start a cancelled one
			r.reject(fmt.Sprintf("invalid: the earlier row %s has not sent the job: retry both rows, or delete that one", r.unsentBefore))
		default:
			requests.Go(func() error { return r.noteAction(b.act(ctx, r), b.queue.Keyless) })
		}
	}
	return requests.Wait()
}

func (b *batch) act(ctx context.Context, r *row) (err error) {
	o, job, once := r.options, client.ByKey(r.options.Key), client.IdempotencyKey(r.id)
	if o.Group != "" {
		job = job.InGroup(o.Group)
	}
	switch o.Action {
	case actionSignal:
		_, err = b.jobs.Signal(ctx, b.queue.Name, job, o.Name, r.body, once)
	case actionStop:
		_, err = b.jobs.StopWith(ctx, b.queue.Name, job, client.StopOptions{Reason: r.body, BeforeCommit: o.BeforeCommit}, once)
	default:
		err = b.jobs.Cancel(ctx, b.queue.Name, job)
	}
	return err
}

// noteAction gives an action its result, or returns the error if that is temporary.
func (r *row) noteAction(err error, isKeyless bool) error {
	e, _ := errors.AsType[*client.Error](err)
	switch hasNoJob := cli.HasCode(err, client.CodeMessageNotFound); {
	case hasNoJob && r.options.Action == actionSignal:
		r.reject(e.Code + ": the key has no job, because it has finished or was never sent: delete this row, or send the job and retry the row")
	case hasNoJob && isKeyless:
		r.reject(e.Code + ": no job of this queue has ever had a key, so the job may still run: declare a key for the job type, and delete this row")
	case err == nil, hasNoJob, cli.HasCode(err, client.CodeKeyReused):
		r.confirmed = true
	case rejectionOf(err) != "":
		r.reject(rejectionOf(err))
	case cli.HasCode(err, client.CodeStopTooLate), cli.HasCode(err, client.CodeCompensationsHeld):
		r.reject(e.Code + ": " + e.Detail)
	default:
		r.blocksKey = e != nil && e.Outcome == client.NotApplied && e.Status < http.StatusInternalServerError
		return err
	}
	return nil
}
