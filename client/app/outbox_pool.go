package app

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"runtime"
	"strings"
)

// checkTx rejects a pool, which commits each row by itself. A type that embeds a pool passes,
// because it can take a transaction from the context.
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

// insertRow rejects a single connection without a transaction. Its type does not show whether the
// program has sent BEGIN, but PostgreSQL accepts a savepoint only after that.
func insertRow(ctx context.Context, tx Tx, columns string, args ...any) error {
	_, isConnection := tx.(*sql.Conn)
	if named, ok := tx.(interface{ execName() string }); ok {
		isConnection = connectionMethod.MatchString(named.execName())
	}
	if isConnection {
		for _, statement := range []string{"SAVEPOINT fastqueue", "RELEASE fastqueue"} {
			if _, err := tx.ExecContext(ctx, statement); err != nil {
				return fmt.Errorf("the outbox has found no transaction on its connection. Pass the result of Begin: %w", err)
			}
		}
	}
	_, err := tx.ExecContext(ctx, "INSERT INTO "+outboxTable+" "+columns, args...)
	return err
}

var connectionMethod = regexp.MustCompile(`(^database/sql|/jackc/pgx/[^.]*)\.\(\*Conn\)\.`)

// execName returns a name such as "database/sql.(*DB).ExecContext-fm". It is all that a method
// value reveals about its receiver.
func (o outbox[R]) execName() string {
	return runtime.FuncForPC(reflect.ValueOf(o.exec).Pointer()).Name()
}
