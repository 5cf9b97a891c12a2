package relay

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const defaultTable = "fastqueue_outbox"

// Embedded is a relay that runs inside a cluster for development or tests.
type Embedded struct {
	url   hiddenURL
	table string

	options Options // set by Check

	running atomic.Pointer[Relay]
	sent    int64  // rows, at the last call of Obstacle
	failure string // of the database, likewise
}

// AddFlags adds flags that no variable or configuration file can set. Otherwise a development node
// could drain the outbox of production, whose URL a developer has in FASTQUEUE_POSTGRES.
func (e *Embedded) AddFlags(f *pflag.FlagSet, usage string) {
	f.Var(&e.url, "postgres", usage)
	f.StringVar(&e.table, "outbox-table", defaultTable, "name of the outbox table for --postgres, TABLE or SCHEMA.TABLE")
	cli.IgnoreSetting(f, "postgres")
	cli.IgnoreSetting(f, "outbox-table")
}

// IsWanted reports whether the command line names a database.
func (e *Embedded) IsWanted() bool { return e.url.url != "" }

// Check validates the flags.
func (e *Embedded) Check() (err error) {
	if !e.IsWanted() {
		return nil
	}
	if e.options.Table, err = ParseTable(e.table); err != nil {
		return fmt.Errorf("--outbox-table %q: %w", e.table, err)
	}
	if e.options.Database, err = ParseDatabase(e.url.url); err != nil {
		return fmt.Errorf("--postgres: %w", err)
	}
	return nil
}

// Start runs the relay until stop is called, and then closes its client. It waits for the database and the table.
func (e *Embedded) Start(api *client.Client, log hclog.Logger) (stop func()) {
	o := e.options
	o.Cluster, o.Jobs, o.Log, o.AllowCancel, o.AwaitSetup = api, api, log, true, true
	ctx, cancel := context.WithCancel(context.Background())
	r, ended := New(o), make(chan struct{})
	e.running.Store(r)
	go func() {
		defer close(ended)
		defer api.Close()
		_ = r.Run(ctx) // with AwaitSetup, it logs each error and tries again
	}()
	return func() {
		cancel()
		<-ended
	}
}

// Obstacle sends the committed rows, and returns what keeps a test clock from jumping and the remedy, or "". Rows that must
// wait, as for a full queue, do not stop the clock. Calls must not overlap.
func (e *Embedded) Obstacle(ctx context.Context) string {
	const stillSends = "the relay still sends rows of the outbox. Insert fewer"
	r := e.running.Load()
	if r == nil || !r.turn.TryLock() {
		return cmp.Or(e.failure, stillSends)
	}
	defer r.turn.Unlock()
	for _, q := range r.queues {
		q.notBefore, q.passNotBefore, q.skipUntil = time.Time{}, time.Time{}, time.Time{}
	}
	progress, err := r.round(ctx)
	if err != nil {
		r.disconnect()
		if !isOver(ctx) { // the timeout is not the cause
			e.failure = fmt.Sprintf("the relay cannot read the outbox: %v. Correct that", withAdvice(err))
		}
		_ = cli.PauseFor(ctx, pollInterval)
		return cmp.Or(e.failure, stillSends)
	}
	progress = progress || r.finishPasses(ctx) || ctx.Err() != nil
	before := e.sent
	if e.sent, e.failure = r.report.sent.Load(), ""; progress || e.sent != before { // the workers get their turn
		return stillSends
	}
	return ""
}

// isOver also looks at the deadline, because a dial can fail at that time before ctx has an error.
func isOver(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return ctx.Err() != nil || hasDeadline && !time.Now().Before(deadline)
}
