package app

import (
	"database/sql"
	"errors"
	"reflect"
	"runtime"
	"strings"
)

// checkTx rejects a pool, which commits each row by itself. A single connection passes, because the program
// may have sent BEGIN on it. So does a type that embeds a pool, which can take a transaction from the context.
func checkTx(tx Tx) error {
	if isPool(tx) {
		return errors.New("the outbox has got a pool instead of a transaction, so its row would stay after a rollback. Pass the result of Begin")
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
