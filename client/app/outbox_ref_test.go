package app_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

// insertLog is a transaction that keeps the arguments of its statements.
type insertLog []string

func (l *insertLog) ExecContext(_ context.Context, _ string, args ...any) (sql.Result, error) {
	*l = append(*l, fmt.Sprintf("%s|%s|%s", args...))
	return nil, nil
}

func TestViaOutboxInsertsRows(t *testing.T) {
	var rows insertLog
	ctx, job := t.Context(), app.Define[doc, doc](app.New("box"), "job").ByKey("7").ViaOutbox(&rows)
	equal(t, job.Signal(ctx, "approval", mail{"ada"}), nil)
	equal(t, job.StopWith(ctx, client.StopOptions{Reason: "refund", BeforeCommit: true}), nil)
	equal(t, job.Cancel(ctx), nil)
	const key = `{"fastqueue.options":{"MessageDeduplicationId":"7",`
	equal(t, strings.Join(rows, "\n"), `box.job|{"To":"ada"}|`+key+`"Action":"signal","Name":"approval"}}
box.job|refund|`+key+`"Action":"stop","BeforeCommit":true}}
box.job||`+key+`"Action":"cancel"}}`)
}

func TestViaOutboxRejectsBadInput(t *testing.T) {
	var rows insertLog
	ctx, job := t.Context(), app.Define[doc, doc](app.New("box"), "job")
	ref := job.ByKey("7").ViaOutbox(&rows)
	says(t, job.ByID("an-id").ViaOutbox(&rows).Cancel(ctx), "use ByKey")
	says(t, job.ByKey("").ViaOutbox(&rows).Cancel(ctx), "1 to 128 bytes")
	says(t, ref.Signal(ctx, "\xff", 1), "name of the signal")
	says(t, ref.Signal(ctx, "approval", strings.Repeat("x", 256<<10)), "256 KiB")
	says(t, ref.Signal(ctx, "approval", func() {}), "func")
	says(t, ref.Stop(ctx, strings.Repeat("x", 257)), "256 bytes")
	equal(t, len(rows), 0)
}

func TestOutboxRejectsAPool(t *testing.T) {
	db := new(sql.DB)
	ctx, a := t.Context(), app.New("pool")
	job := app.Define[doc, doc](a, "job")
	clienttest.Record(t, a)
	for _, pool := range []app.Tx{db, app.Outbox(db.ExecContext)} {
		says(t, job.SendToOutbox(ctx, pool, doc{}), "a pool instead of a transaction")
		says(t, job.ByKey("7").ViaOutbox(pool).Cancel(ctx), "a pool instead of a transaction")
	}
	// A type that embeds a pool can take its transaction from the context.
	for _, tx := range []app.Tx{struct{ *sql.DB }{}, new(sql.Tx), new(sql.Conn), app.Outbox(new(sql.Tx).ExecContext)} {
		equal(t, job.SendToOutbox(ctx, tx, doc{}), nil)
	}
}
