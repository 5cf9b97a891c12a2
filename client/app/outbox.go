package app

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json" // v1: these bytes are stored in the outbox, with sorted map keys
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"runtime"
	"strings"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

const outboxTable = "fastqueue_outbox"

// Tx is a transaction of PostgreSQL: a *sql.Tx, or the result of Outbox.
type Tx interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// Outbox adapts a transaction of pgx, as in Outbox(tx.Exec), or names another table, as in
// Outbox(tx.ExecContext, "billing.outbox"). The name is case-sensitive, like the relay's --table.
func Outbox[R any](exec func(context.Context, string, ...any) (R, error), table ...string) Tx {
	name := strings.NewReplacer(`"`, `""`, ".", `"."`).Replace(cmp.Or(optional(table), outboxTable))
	return outbox[R]{exec, `"` + name + `"`}
}

type outbox[R any] struct {
	exec  func(context.Context, string, ...any) (R, error)
	table string
}

// ExecContext implements Tx for SendToOutbox and ViaOutbox, which need no result.
func (o outbox[R]) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	_, err := o.exec(ctx, strings.Replace(query, outboxTable, o.table, 1), args...)
	return nil, err
}

// SendToOutbox inserts a row, which "fastqueue relay" sends if tx commits. It needs no node.
func (s sender[In]) SendToOutbox(ctx context.Context, tx Tx, in In, o ...SendOptions) error {
	m, err := s.Message(in, o...)
	switch {
	case err != nil || apphook.IsReplay(ctx):
		return err
	case m.Set != "":
		return errors.New("a job of the outbox cannot join a set, which could complete before it: use Send")
	}
	if err := checkTx(tx); err != nil {
		return err
	}
	if recorder := s.app.recorder(); recorder != nil {
		_, err := s.recordSends(ctx, recorder, m)
		return err
	}
	c, _ := s.app.Client() // only for its tracer
	return apphook.SendWith(ctx, c, s.name, m, func(fields []byte) error {
		options := convert[map[string]json.RawMessage](json.RawMessage(fields))
		attributes := map[string]any{"fastqueue.options": options}
		maps.Copy(attributes, convert[map[string]any](options["MessageAttributes"]))
		delay := convert[*int64](options["DelaySeconds"])
		for _, column := range []string{"MessageBody", "MessageGroupId", "Priority", "DelaySeconds", "MessageAttributes"} {
			delete(options, column)
		}
		return insertRow(ctx, tx,
			"(queue, body, message_group, priority, delay_seconds, attributes) VALUES ($1, $2, nullif($3, ''), $4, $5, $6)",
			s.name, m.Body, m.Group, m.Priority, delay, string(convert[json.RawMessage](attributes)))
	})
}

// convert passes a value through JSON, which cannot fail for the types of this package.
func convert[T any](value any) (converted T) {
	text, _ := json.Marshal(value)
	_ = json.Unmarshal(text, &converted)
	return converted
}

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
