package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/jackc/pgx/v5"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const (
	pollInterval = 100 * time.Millisecond // while no row can be sent
	retryDelay   = time.Second            // after an error of a queue or the database
	setupTime    = 5 * time.Second        // that an App gets to add the subscribers of a new topic
	skipTime     = 10 * time.Second       // for which other rows can pass those of a blocked key

	sendTimeout        = 30 * time.Second // for all requests of a batch
	transactionTimeout = time.Minute
	// No work for one queue takes this long, so a relay that has been silent for so long hangs.
	stallTime = 2 * (sendTimeout + transactionTimeout)
	// After a stop, the current batch has this long for its requests, and twice as long until its commit.
	stopTimeout = 4 * time.Second

	// A batch locks at least minRows, and at most growth times as many as the last one has finished. PostgreSQL writes to disk
	// for each row lock, so the relay locks few rows while a queue is full or rows are large.
	minRows = 16
	growth  = 8
)

// ErrRowsLeft is the error of a run with Once after which the table is not empty, or may have hidden rows.
var ErrRowsLeft = errors.New("rows are left in the table")

// Options configure a relay.
type Options struct {
	Database *Database
	Table    Table
	Cluster  Cluster
	Log      hclog.Logger
	Once     bool // return when no more rows can be sent, and do not wait for the database or the cluster

	// AcceptRowSecurity says that the rows which a policy hides belong to other relays.
	AcceptRowSecurity bool

	Jobs        Jobs // carries out actions; nil: the relay rejects them
	AllowCancel bool // rows may stop and cancel jobs, which can cause refunds
	AwaitSetup  bool // a missing database or table does not end the relay, because a migration may create it later
}

// Relay sends the rows of a table.
type Relay struct {
	Options
	report *report
	turn   sync.Mutex // Run holds it, except while it pauses

	conn    *pgx.Conn // nil: not connected
	renewAt time.Time // of the connection
	started bool      // the table has passed its check once
	queues  map[string]*queue
	problem error // the first temporary error of the last round

	hiddenBy *restriction // nil: the relay sees all rows, or need not
}

// queue is what the relay remembers of a queue while the table has rows for it.
type queue struct {
	name      string
	limit     int       // rows to lock
	notBefore time.Time // of the next batch
	doubt     time.Time // of the first send that may have stored rows which are still in the table
	skipped   []string  // blocked keys, whose rows could fill each batch
	skipUntil time.Time

	passedSeq     int64 // passFullQueue continues after this row. It is 0 unless a search is under way.
	passNotBefore time.Time

	// leftSince is the time of the oldest row that the relay found at its start, until it has sent a batch. A killed relay may
	// have sent such rows. It is zero with Once, where old rows are usual.
	leftSince time.Time
}

// New returns a relay. It does not connect.
func New(o Options) *Relay { return &Relay{Options: o, report: newReport(o.Log)} }

// Run sends rows until ctx ends, and then finishes the current batch. It returns an error if the credentials of the database
// or the table are wrong at the start. It logs all other errors, and tries again.
func (r *Relay) Run(ctx context.Context) error {
	r.turn.Lock()
	defer r.turn.Unlock()
	defer r.disconnect()
	for ctx.Err() == nil {
		progress, err := r.round(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil && (r.Once || !r.started && !r.AwaitSetup && isSetupError(err)):
			return fmt.Errorf("PostgreSQL: %w", withAdvice(err))
		case err != nil:
			r.report.databaseFailed(withAdvice(err))
			r.disconnect()
			r.pause(ctx, retryDelay)
		case progress, r.Once && r.finishPasses(ctx):
		case r.Once:
			return r.finish(ctx)
		default:
			r.pause(ctx, pollInterval)
		}
	}
	r.Log.Info("stopped")
	return nil
}

func (r *Relay) pause(ctx context.Context, d time.Duration) {
	r.turn.Unlock()
	defer r.turn.Lock()
	_ = cli.PauseFor(ctx, d)
}

// finish returns the result of a run with Once.
func (r *Relay) finish(ctx context.Context) error {
	if err := r.look(ctx, true); err != nil {
		return fmt.Errorf("PostgreSQL: %w", err)
	}
	r.report.logStatus()
	if rejected := r.report.rejectedRows.Load(); r.problem == nil && (rejected > 0 || len(r.queues) > 0) {
		return fmt.Errorf("%w: %d are rejected (see their column error), and %d queues have waiting rows", ErrRowsLeft, rejected, len(r.queues))
	}
	// Scripts rely on the success of a run with a view, so that gets only the warning.
	if r.problem == nil && r.hiddenBy != nil && !r.hiddenBy.behindView {
		return fmt.Errorf("cannot tell whether %w, because row-level security can hide them: use --accept-row-security if other relays send those", ErrRowsLeft)
	}
	return r.problem
}

// round sends one batch for each queue, and reports whether a row got a result. An error is one of the database.
func (r *Relay) round(ctx context.Context) (progress bool, err error) {
	if err := r.connect(ctx); err != nil {
		return false, err
	}
	if err := r.look(ctx, r.report.isCountDue()); err != nil {
		return false, err
	}
	r.problem = nil
	r.report.working()
	for _, q := range r.queues { // in random order, so a queue whose rows break the connection cannot starve the others
		if ctx.Err() != nil {
			continue
		}
		if !r.Once && time.Now().Before(q.notBefore) {
			if q.passedSeq > 0 && r.passFullQueue(ctx, q) > 0 { // One part for each retry would be too slow.
				progress = true
			}
			continue
		}
		began := time.Now()
		finished, err := r.visit(ctx, q)
		if e, _ := errors.AsType[*client.Error](err); finished == 0 && e != nil && e.Outcome == client.NotApplied && ctx.Err() == nil {
			finished = r.passFullQueue(ctx, q)
		}
		if r.conn.IsClosed() || stateOf(err) == stateReadOnly {
			return progress, cmp.Or(err, errors.New("the connection is closed"))
		}
		progress = progress || finished > 0
		q.limit = min(max(minRows, growth*finished), client.MaxBatch)
		switch {
		case err != nil && ctx.Err() == nil:
			r.problem = cmp.Or(r.problem, fmt.Errorf("rows for the queue %s are still waiting: %w", q.name, withAdvice(err)))
			r.report.queueFailed(q.name, withAdvice(err))
			q.notBefore = time.Now().Add(retryDelay)
			if finished > 0 { // a full queue whose workers are running
				q.notBefore = time.Now().Add(pollInterval)
			}
		case finished == 0: // it is expensive to read past many rows that are held up
			q.notBefore = time.Now().Add(min(10*time.Since(began), 10*retryDelay))
		}
		r.report.working()
	}
	return progress, nil
}

// connect opens a connection, or renews an old one, whose host name may have moved to another server. If the
// renewal fails, as with a password that has expired, the old connection stays.
func (r *Relay) connect(ctx context.Context) error {
	if r.conn != nil && time.Now().Before(r.renewAt) {
		return nil
	}
	conn, err := r.Database.open(ctx, r.Table)
	r.renewAt = time.Now().Add(r.Database.lifetime)
	if err != nil && r.conn != nil {
		r.report.warn("cannot renew the connection to the database, and keeps the old one", "", "error", withAdvice(err))
		return nil
	}
	if err != nil {
		return err
	}
	r.disconnect()
	r.conn, r.started = conn, true
	r.report.connected(conn.PgConn().Conn().RemoteAddr().String(), r.Table.quoted)
	return nil
}

func (r *Relay) disconnect() {
	if r.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = r.conn.Close(ctx) // the socket is closed in any case
		r.conn = nil
	}
}

// look finds the queues that have rows. If asked, it also counts the rejected rows and checks for hidden ones.
func (r *Relay) look(ctx context.Context, count bool) error {
	ctx, cancel := context.WithTimeout(ctx, transactionTimeout)
	defer cancel()
	return r.transact(ctx, hasForeignName, func(t transaction) error {
		if err := t.checkWritable(ctx); err != nil {
			return err
		}
		heads, err := t.heads(ctx)
		if err != nil {
			return err
		}
		queues := make(map[string]*queue, len(heads))
		for _, h := range heads {
			queues[h.queue] = cmp.Or(r.queues[h.queue], &queue{name: h.queue, limit: growth * minRows})
			if r.queues == nil && !r.Once {
				queues[h.queue].leftSince = time.Now().Add(-h.age)
			}
		}
		r.queues = queues
		r.report.waiting(heads)
		if !count {
			return nil
		}
		if !r.AcceptRowSecurity {
			if r.hiddenBy, err = t.restriction(ctx); err != nil {
				return err
			}
			r.report.restricted(r.hiddenBy)
		}
		rejected, err := t.countRejected(ctx)
		if err == nil {
			r.report.counted(rejected)
		}
		return err
	})
}

// visit sends one batch, and returns the number of rows that were deleted or rejected. It can return both rows and an error.
func (r *Relay) visit(stop context.Context, q *queue) (finished int, err error) {
	reading, cancel := context.WithTimeout(stop, sendTimeout)
	defer cancel()
	b, err := newBatch(reading, r.Cluster, q.name) // before the transaction, so that nothing is locked while the cluster is down
	if err != nil {
		return 0, err
	}
	if time.Now().After(q.skipUntil) {
		q.skipped, q.skipUntil = nil, time.Now().Add(skipTime)
	}
	window := time.Duration(b.queue.DeduplicationWindow) * time.Second
	r.report.window(q.name, window)
	ctx, cancel := outlasting(stop, 2*stopTimeout, transactionTimeout)
	defer cancel()
	var rows []*row
	var temporary error
	doubt := q.doubt
	err = r.transact(ctx, "queue = "+literal(q.name), func(t transaction) (err error) {
		held := ""
		if locked, err := t.lockQueue(ctx, q.name); err != nil || !locked && b.isExclusive() {
			return err
		} else if !locked { // two relays would mix up the rows of a key
			held = "AND " + keySQL + " IS NULL"
		}
		if rows, err = t.lock(ctx, q.name, b.inOrder(), held, q.skipped, q.limit); err != nil || len(rows) == 0 {
			return err
		}
		if (held != "" || len(q.skipped) > 0) && !b.inOrder() {
			if rows, err = t.withoutPassingRows(ctx, q.name, rows); err != nil || len(rows) == 0 {
				return err
			}
		}
		sending, cancel := outlasting(stop, stopTimeout, sendTimeout)
		defer cancel()
		q.doubt = cmp.Or(q.doubt, time.Now())
		r.allowActions(b, t)
		temporary = b.send(sending, rows)
		return t.settle(ctx, rows)
	})
	if err != nil || len(rows) == 0 {
		return 0, err
	}
	for _, row := range rows {
		if row.blocksKey {
			q.skipped = append(q.skipped, row.message.Key)
		}
		if b.goesAlone(row) {
			window = limits.MinKeyLifetime
		}
	}
	finished = r.report.settled(q.name, rows)
	switch {
	case client.OutcomeOf(temporary) == client.Unknown:
	case finished == 0: // this batch has stored nothing
		q.doubt = doubt
	default:
		if late := time.Since(doubt); !doubt.IsZero() && window > 0 && late > window {
			r.Log.Warn("rows were sent again after the deduplication window, so some may have become two jobs", "queue", q.name, "after", late.Round(time.Second))
		}
		if age := time.Since(q.leftSince); !q.leftSince.IsZero() && window > 0 && age > window {
			r.Log.Warn("the first rows were older than the deduplication window: if the previous relay was killed, some may have become two jobs",
				"queue", q.name, "age", age.Round(time.Second))
		}
		q.doubt, q.leftSince = time.Time{}, time.Time{}
	}
	return finished, temporary
}

// outlasting returns a context that ends after limit, or some time after stop.
func outlasting(stop context.Context, after, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(stop), limit)
	release := context.AfterFunc(stop, func() {
		_ = cli.PauseFor(ctx, after)
		cancel()
	})
	return ctx, func() {
		release()
		cancel()
	}
}
