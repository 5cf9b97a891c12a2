//go:build system

package relay

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func (o *outbox) insert(queue, key, ifExists string, bodies ...string) {
	options := ""
	if key != "" {
		options = fmt.Sprintf(`"MessageDeduplicationId": %q, "IfExists": %q`, key, ifExists)
	}
	o.Exec(fmt.Sprintf(`INSERT INTO fastqueue_outbox (queue, body, attributes)
		SELECT '%s', unnest('{%s}'::text[]), $${"fastqueue.options": {%s}}$$`, queue, strings.Join(bodies, ","), options))
}

func (o *outbox) job(queue, key string) client.Peeked {
	o.t.Helper()
	job, err := o.api.PeekOne(o.t.Context(), queue, client.ByKey(key))
	must(o.t, err)
	return job
}

func TestSystemRelayJobTypes(t *testing.T) {
	t.Parallel()
	o, ctx, shop := startOutbox(t, 1), t.Context(), app.New("shop")
	ada := func(int) string { return "ada" }
	paid := app.DefineTopic[int](shop, "paid")
	app.Define[int, int](shop, "mail", app.Options[int]{On: []*app.Topic[int]{paid}})
	index := app.Define[int, int](shop, "index", app.Options[int]{Key: ada, Group: ada, Debounce: time.Hour})
	ledger := app.Define[int, int](shop, "ledger", app.Options[int]{Group: ada, FIFO: true})
	send := func(tx app.Tx, n int) {
		must(t, paid.SendToOutbox(ctx, tx, n))
		must(t, index.SendToOutbox(ctx, tx, n, app.SendOptions{Priority: 3}))
		must(t, ledger.SendToOutbox(ctx, tx, n, app.SendOptions{Key: fmt.Sprint(n), IfExists: "once"}))
		must(t, ledger.SendToOutbox(ctx, tx, -n))
	}
	db, err := sql.Open("pgx", o.URL())
	must(t, err)
	defer db.Close()
	for i, end := range []func(*sql.Tx) error{(*sql.Tx).Commit, (*sql.Tx).Rollback} {
		tx, err := db.BeginTx(ctx, nil)
		must(t, err)
		send(tx, i+1)
		must(t, end(tx))
	}
	tx, err := o.Connect().Begin(ctx)
	must(t, err)
	send(app.Outbox(tx.Exec, "public.fastqueue_outbox"), 3)
	past := app.SendOptions{Key: "bob", ReadyAt: time.Now().Add(-time.Hour), Keep: time.Minute}
	must(t, index.SendToOutbox(ctx, app.Outbox(tx.Exec), 4, past))
	must(t, index.SendToOutbox(ctx, app.Outbox(tx.Exec), 5, app.SendOptions{Key: "eve", ReadyAt: time.Now().Add(time.Hour)}))
	must(t, tx.Commit(ctx))

	o.ends(harness.ExitNotFound, "run its sync", "--once")
	o.Await(countWaiting, "10")
	o.relay().Says("queue=shop.paid")
	shop.Use(o.api)
	_, err = shop.Sync(ctx)
	must(t, err)
	o.Await(countRows, "0")
	o.has("shop.mail", "1", "3")
	o.has("shop.ledger", "1", "-1", "3", "-3")
	ready, err := o.api.Receive(ctx, "shop.index", client.ReceiveOptions{Max: 10, SystemAttributes: true})
	if len(ready) != 1 || ready[0].Body != "4" || ready[0].SystemAttributes["KeepSeconds"] != "60" {
		t.Errorf("the ready jobs are %+v, %v", ready, err)
	}
	if j := o.job("shop.index", "ada"); j.Body != "3" || j.Group != "ada" || j.Priority != 3 || len(j.Attributes) > 0 {
		t.Errorf("the debounced job is %+v", j)
	}
}

// The relay is killed between its send and its delete, and the job is done before the second send.
func TestSystemRelaySendsOptionsOnce(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{DeduplicationWindow: -1})
	for _, ifExists := range []string{"", "ignore", "replace", "update", "once", "signal"} {
		release := o.blockDeletes()
		o.insert("jobs", ifExists, ifExists, "blocked")
		relay := o.relay()
		o.awaitBlocked()
		must(t, relay.Kill())
		release()
		o.Await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'fastqueue relay'", "0")
		o.has("jobs", "blocked")
		if ifExists == "update" {
			o.Exec("UPDATE fastqueue_outbox SET body = 'edited'")
		}
		o.insert("jobs", "", "", "later")
		o.ends(0, "sent_rows=2", "--once")
		o.has("jobs", "later")
	}
}

func TestSystemRelayKeepsTheOrderOfAKey(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("carts", client.QueueSettings{})
	var want, got []string
	for n := range 300 {
		want = append(want, fmt.Sprint(n))
	}
	release := o.blockDeletes()
	o.insert("carts", "ada", "signal", append([]string{"blocked"}, want...)...)
	first := o.relay()
	o.awaitBlocked()
	o.insert("carts", "", "", "without key")
	o.ends(harness.ExitPartly, "sent_rows=1 ", "--once")
	o.relay()
	o.relay()
	must(t, first.Kill())
	release()
	o.Await(countRows, "0")
	for _, signal := range o.job("carts", "ada").Steps {
		got = append(got, signal.Value)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the signals are %q", got)
	}
}

func TestSystemRelayPassesAJobWithTooManySignals(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("carts", client.QueueSettings{})
	const key = "o'hara-{table}"
	large := strings.Repeat("x", 200<<10) // a job has room for two such signals
	o.insert("carts", key, "signal", "start", large, large, large)
	o.insert("carts", key, "signal", slices.Repeat([]string{"waits"}, 200)...)
	o.insert("carts", "bob", "signal", "passes")
	o.relay()
	o.Await(countWaiting, "201")
	o.job("carts", "bob")
	must(t, o.api.Cancel(t.Context(), "carts", client.ByKey(key)))
	o.Await(countRows, "0")
}
