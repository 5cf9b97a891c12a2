//go:build system

package relay

import (
	"context"
	"database/sql"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func reviewKey(n int) string { return "k" + strconv.Itoa(n) }

var reviewOptions = app.Options[int]{Key: reviewKey, IfExists: client.IfExistsOnce}

func transactionsInGo(t *testing.T, databaseURL string) error {
	db, err := sql.Open("pgx", databaseURL)
	if err != nil {
		return err
	}
	defer db.Close()
	review := app.Remote[int, app.None](app.New("shop"), "review", reviewOptions)
	for n := range transactions {
		if err := transactionInGo(t.Context(), db, review, n); err != nil {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func transactionInGo(ctx context.Context, db *sql.DB, review *app.Job[int, app.None], n int) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	err = review.SendToOutbox(ctx, tx, n)
	job := review.ByKey(reviewKey(n)).ViaOutbox(tx)
	if n%2 == 0 {
		err = errors.Join(err, job.Signal(ctx, "approval", 1), job.Signal(ctx, "approval", 2))
	} else {
		err = errors.Join(err, job.Cancel(ctx))
	}
	if err != nil || n%3 == 0 {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

func TestSystemRelayInGoTestNode(t *testing.T) {
	// Runs alone, because it sets PATH.
	programIntoPath(t)
	db, ctx, shop := harness.StartPostgres(t), t.Context(), app.New("shop")
	db.CreateOutbox("--table=other")
	review := app.Define[int, app.None](shop, "review", reviewOptions)
	clienttest.StartWith(t, clienttest.Options{Postgres: db.URL(), OutboxTable: "other"}).Bind(t, shop)
	_, err := shop.Sync(ctx)
	must(t, err)

	job := review.ByKey(reviewKey(7))
	must(t, pgx.BeginFunc(ctx, db.Connect(), func(tx pgx.Tx) error {
		outbox := app.Outbox(tx.Exec, "other")
		stop := client.StopOptions{Reason: "refund", BeforeCommit: true}
		return errors.Join(review.SendToOutbox(ctx, outbox, 7), job.ViaOutbox(outbox).StopWith(ctx, stop))
	}))
	db.Await("SELECT count(*) FROM other", "0")
	status, err := job.Status(ctx)
	if err != nil || status.State != client.Cancelled {
		t.Errorf("the stopped job is %q, with the error %v", status.State, err)
	}
}

// TestSystemRelayGoRecognizesPgxPool is here because the tests of the library must not import pgx.
func TestSystemRelayGoRecognizesPgxPool(t *testing.T) {
	t.Parallel()
	shop := app.New("shop")
	review := app.Remote[int, app.None](shop, "review", reviewOptions)
	clienttest.Record(t, shop)
	must(t, review.SendToOutbox(t.Context(), app.Outbox(new(pgxpool.Tx).Exec), 7))
	err := review.SendToOutbox(t.Context(), app.Outbox(new(pgxpool.Pool).Exec), 7)
	if err == nil || !strings.Contains(err.Error(), "a pool instead of a transaction") {
		t.Errorf("a pool gives the error %v", err)
	}
}

func TestSystemRelayGoNeedsTransactionOnConnection(t *testing.T) {
	t.Parallel()
	db, ctx := harness.StartPostgres(t), t.Context()
	db.CreateOutbox()
	review := app.Remote[int, app.None](app.New("shop"), "review", reviewOptions)
	pool, err := sql.Open("pgx", db.URL())
	must(t, err)
	defer pool.Close()
	conn, err := pool.Conn(ctx)
	must(t, err)
	defer conn.Close()
	pgxPool, err := pgxpool.New(ctx, db.URL())
	must(t, err)
	defer pgxPool.Close()
	pooled, err := pgxPool.Acquire(ctx)
	must(t, err)
	defer pooled.Release()

	connections := []app.Tx{conn, app.Outbox(conn.ExecContext), app.Outbox(db.Connect().Exec), app.Outbox(pooled.Exec)}
	for n, tx := range connections {
		job := review.ByKey(reviewKey(n)).ViaOutbox(tx)
		for _, err := range []error{review.SendToOutbox(ctx, tx, n), job.Cancel(ctx)} {
			if err == nil || !strings.Contains(err.Error(), "no transaction") {
				t.Errorf("connection %d gives the error %v", n, err)
			}
		}
		_, err := tx.ExecContext(ctx, "BEGIN")
		must(t, errors.Join(err, review.SendToOutbox(ctx, tx, n), job.Cancel(ctx)))
		_, err = tx.ExecContext(ctx, "COMMIT")
		must(t, err)
	}
	db.Await("SELECT count(*) FROM fastqueue_outbox", strconv.Itoa(2*len(connections)))
}
