package app

import (
	"database/sql"
	"reflect"
	"runtime"
	"strings"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// warnOfPool warns if tx commits each row by itself. A single connection gets no warning, because
// the program may have sent BEGIN on it.
func (q *queue) warnOfPool(tx Tx) error {
	const text = "the outbox has got a pool in place of a transaction, so its row stays after a rollback. " +
		"Pass the result of Begin"
	if isPool(tx) {
		return apphook.Mistake("outbox_without_transaction", q.name, "", text, "queue", q.name)
	}
	// A type that embeds a pool can be correct, because it can take a transaction from the context.
	if _, embedsPool := tx.(interface{ Stats() sql.DBStats }); embedsPool {
		apphook.Suspicion("outbox_without_transaction", q.name, text, "queue", q.name)
	}
	return nil
}

func isPool(tx Tx) bool {
	switch tx := tx.(type) {
	case *sql.DB:
		return true
	case interface{ execName() string }:
		name := tx.execName()
		return strings.HasPrefix(name, "database/sql.(*DB).") || strings.Contains(name, "/pgxpool.(*Pool).")
	}
	return false
}

// execName returns a name such as "database/sql.(*DB).ExecContext-fm". It is all that a method
// value reveals about its receiver.
func (o outbox[R]) execName() string {
	return runtime.FuncForPC(reflect.ValueOf(o.exec).Pointer()).Name()
}
