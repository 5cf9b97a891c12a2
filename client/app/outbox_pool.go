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
	if !isPool(tx) {
		return nil
	}
	return apphook.Mistake("outbox_without_transaction", q.name, "", "the outbox has got a pool "+
		"in place of a transaction, so its row stays after a rollback. Pass the result of Begin", "queue", q.name)
}

func isPool(tx Tx) bool {
	switch tx := tx.(type) {
	case interface{ Stats() sql.DBStats }: // a *sql.DB, or a type that embeds one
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
