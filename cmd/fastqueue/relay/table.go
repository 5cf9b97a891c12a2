package relay

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/fastqueue/fastqueue/fsm/limits"
)

const (
	// maxNameBytes is the limit of PostgreSQL, which would cut a longer name.
	maxNameBytes = 63
	// maxRowBytes is the size of the largest row that is read. It is above the limit of a message, because attributes are
	// longer as JSON.
	maxRowBytes = 2 * limits.MaxMessageBytes
)

// Table is an outbox table.
type Table struct {
	quoted string
	name   string // without the schema
}

// ParseTable reads TABLE or SCHEMA.TABLE. Each part is quoted as an identifier, so it is case-sensitive.
func ParseTable(name string) (Table, error) {
	parts := strings.Split(name, ".")
	for _, part := range parts {
		if len(parts) > 2 || part == "" || len(part) > maxNameBytes || strings.ContainsRune(part, 0) {
			return Table{}, fmt.Errorf("use TABLE or SCHEMA.TABLE, each with 1 to %d bytes", maxNameBytes)
		}
	}
	return Table{pgx.Identifier(parts).Sanitize(), parts[len(parts)-1]}, nil
}

// sql puts the quoted name into a statement, which must not contain a text from a row.
func (t Table) sql(statement string) string {
	return strings.ReplaceAll(statement, "{table}", t.quoted)
}

// Schema returns the statements that create the table, unless it exists.
func (t Table) Schema() string {
	return t.sql(`CREATE TABLE IF NOT EXISTS {table} (
  queue         varchar(80) NOT NULL,
  body          text NOT NULL,
  message_group varchar(128),
  priority      integer,
  delay_seconds integer,
  attributes    jsonb,
  id            uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  seq           bigint GENERATED ALWAYS AS IDENTITY,
  created_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
  error         text
) WITH (
  -- Every row is deleted soon, so vacuum early. Truncating the file would block inserts.
  autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000, autovacuum_vacuum_cost_delay = 0,
  vacuum_truncate = false
);
`) + t.index("error IS NULL", "queue", "seq") + t.index("error IS NOT NULL", "queue", "message_group", "seq")
}

// index returns the statement for an index. Its name is the one that PostgreSQL chooses, which the tables of version 0.3 have.
func (t Table) index(where string, columns ...string) string {
	name := t.name + "_" + strings.Join(columns, "_") + "_idx"
	if len(name) > maxNameBytes { // a name that is only cut could be that of another index
		suffix := fmt.Sprintf("_%08x_idx", crc32.ChecksumIEEE([]byte(name)))
		name = strings.ToValidUTF8(name[:maxNameBytes-len(suffix)], "") + suffix
	}
	return fmt.Sprintf("CREATE INDEX IF NOT EXISTS %s ON %s (%s) WHERE %s;\n",
		pgx.Identifier{name}.Sanitize(), t.quoted, strings.Join(columns, ", "), where)
}

// beginSQL starts every transaction. The statistics of an outbox are always out of date, so the planner must use the indexes. The
// timeout frees the locks of a relay that is frozen or cut off. It is longer than sendTimeout.
const beginSQL = `BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = off;
SET LOCAL enable_material = off; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off; SET LOCAL jit = off;
SET LOCAL idle_in_transaction_session_timeout = '45s'`

// transaction is a transaction on a table.
type transaction struct {
	Table
	tx pgx.Tx
}

// transact calls f in a transaction, and commits unless f returns an error.
func (d *Database) transact(ctx context.Context, conn *pgx.Conn, t Table, f func(transaction) error) error {
	options := pgx.TxOptions{BeginQuery: beginSQL + d.searchPathSQL}
	return pgx.BeginTxFunc(ctx, conn, options, func(tx pgx.Tx) error { return f(transaction{t, tx}) })
}

// check runs all statements without an effect. A relay that can read rows but not delete them would send them forever.
func (t transaction) check(ctx context.Context) error {
	if _, err := t.lock(ctx, "", false, "", nil, 0); err != nil {
		return err
	}
	if err := t.delete(ctx, []string{}); err != nil {
		return err
	}
	return t.reject(ctx, []string{}, []string{})
}

// checkWritable fails if the database has become read-only. After a switchover, the former primary
// keeps its connections, and its table stays empty, so no other statement would fail.
func (t transaction) checkWritable(ctx context.Context) error {
	_, err := t.tx.Exec(ctx, t.sql(`SELECT FROM {table} LIMIT 0 FOR UPDATE`))
	return err
}

// head is the first row of a queue that is not rejected.
type head struct {
	queue string
	age   time.Duration
}

// heads returns a head for each queue. It jumps through the index, so a backlog does not slow it down.
func (t transaction) heads(ctx context.Context) ([]head, error) {
	rows, _ := t.tx.Query(ctx, t.sql(`
WITH RECURSIVE fastqueue_heads AS (
  (SELECT queue, created_at FROM {table} WHERE error IS NULL ORDER BY queue, seq LIMIT 1)
  UNION ALL
  SELECT n.* FROM fastqueue_heads h, LATERAL (
    SELECT queue, created_at FROM {table} WHERE error IS NULL AND queue > h.queue ORDER BY queue, seq LIMIT 1) n
)
SELECT queue, CASE WHEN isfinite(created_at) THEN extract(epoch FROM clock_timestamp() - created_at)::float8 ELSE 0 END
FROM fastqueue_heads`))
	return pgx.CollectRows(rows, func(r pgx.CollectableRow) (h head, err error) {
		var seconds float64
		err = r.Scan(&h.queue, &seconds)
		h.age = time.Duration(max(0, seconds) * float64(time.Second))
		return h, err
	})
}

func (t transaction) countRejected(ctx context.Context) (n int64, err error) {
	err = t.tx.QueryRow(ctx, t.sql(`SELECT count(*) FROM {table} WHERE error IS NOT NULL`)).Scan(&n)
	return n, err
}

// restriction is a table whose row-level security can hide rows from a user. The names are quoted.
type restriction struct {
	table, user string
	behindView  bool
}

// restriction returns what can hide rows from the relay, or nil. Hidden rows cannot be counted, so it reads the
// policies: SELECT (r), UPDATE (w) and DELETE (d) each need one that allows all rows, and none that restricts them.
// A view reads its tables as its owner, unless it has security_invoker.
func (t transaction) restriction(ctx context.Context) (*restriction, error) {
	var r restriction
	err := t.tx.QueryRow(ctx, `
WITH RECURSIVE reads (relation, reader) AS (
  SELECT $1::text::regclass::oid, current_user
  UNION
  SELECT refobjid, CASE
    WHEN (SELECT option_value::boolean FROM pg_options_to_table(reloptions) WHERE option_name = 'security_invoker')
    THEN current_user ELSE pg_get_userbyid(relowner) END
  FROM reads JOIN pg_class v ON v.oid = relation JOIN pg_rewrite w ON ev_class = v.oid AND ev_type = '1'
    JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = w.oid AND refclassid = 'pg_class'::regclass
)
SELECT relation::regclass::text, quote_ident(reader), relation <> $1::text::regclass
FROM reads JOIN pg_class c ON c.oid = relation JOIN pg_roles ON rolname = reader
WHERE relrowsecurity AND NOT (rolsuper OR rolbypassrls)
AND (relforcerowsecurity OR NOT pg_has_role(reader, relowner, 'USAGE')) AND EXISTS (
  SELECT FROM unnest(ARRAY['r', 'w', 'd']) command WHERE (
    SELECT bool_or(polpermissive AND allows_all) AND bool_and(polpermissive OR allows_all)
    FROM pg_policy, LATERAL (SELECT pg_get_expr(polqual, polrelid) = 'true' AS allows_all) a
    WHERE polrelid = relation AND polcmd::text IN ('*', command) AND polqual IS NOT NULL
      AND EXISTS (SELECT FROM unnest(polroles) r WHERE r = 0 OR pg_has_role(reader, r, 'USAGE'))
  ) IS NOT TRUE)`, t.quoted).Scan(&r.table, &r.user, &r.behindView)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	return &r, err
}

// advice says how the user gets all rows.
func (r *restriction) advice() string {
	return fmt.Sprintf("run `CREATE POLICY fastqueue_relay ON %s TO %s USING (true)` and exempt this user from restrictive policies, or give it BYPASSRLS",
		r.table, r.user)
}

// lockQueue takes the advisory lock of a queue until the transaction ends. It returns false if another relay has it.
func (t transaction) lockQueue(ctx context.Context, queue string) (locked bool, err error) {
	err = t.tx.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock($1::text::regclass::oid::int, hashtext($2))`, t.quoted, queue).Scan(&locked)
	return locked, err
}

// lock locks the first rows of a queue, and returns as many as fit into one request, but at least one. In order, it leaves
// out what follows a rejected row of the same group, and fails instead of skipping a row that another transaction has locked.
// Otherwise it leaves out the skipped keys, and held can add conditions.
func (t transaction) lock(ctx context.Context, queue string, inOrder bool, held string, skipped []string, limit int) ([]*row, error) {
	locked, args := "SKIP LOCKED", []any{queue, limit, maxRowBytes, limits.MaxMessageBytes}
	if inOrder {
		held, locked = `AND NOT EXISTS (
      SELECT FROM {table} r WHERE r.error IS NOT NULL AND r.queue = o.queue AND r.message_group = o.message_group AND r.seq < o.seq)`, "NOWAIT"
	} else if len(skipped) > 0 {
		held, args = held+" AND ("+keySQL+" = ANY ($5::text[])) IS NOT TRUE", append(args, skipped)
	}
	rows, _ := t.tx.Query(ctx, t.sql(`
SELECT id::text, seq, size, CASE WHEN size <= $3 THEN body ELSE '' END, CASE WHEN size <= $3 THEN attributes::text END,
  coalesce(message_group, ''), coalesce(priority, 0), delay_seconds
FROM (
  SELECT *, sum(size) OVER (ORDER BY seq ROWS UNBOUNDED PRECEDING) AS total FROM (
    SELECT id, seq, body, attributes, message_group, priority, delay_seconds,
      octet_length(body)::bigint + coalesce(octet_length(attributes::text), 0) AS size
    FROM {table} o WHERE error IS NULL AND queue = $1 `+held+`
    ORDER BY seq LIMIT $2 FOR UPDATE `+locked+`) locked) summed
WHERE total <= $4 OR total = size ORDER BY seq`), args...)
	return pgx.CollectRows(rows, func(from pgx.CollectableRow) (*row, error) {
		var r row
		return &r, from.Scan(&r.id, &r.seq, &r.size, &r.body, &r.attributes, &r.group, &r.priority, &r.delaySeconds)
	})
}

// earlierRows returns the rows of a queue before a position that have one of the keys. It also finds
// rejected sends, and those that another relay has locked. Each half of the union uses one of the two indexes.
func (t transaction) earlierRows(ctx context.Context, queue string, keys []string, beforeSeq int64) ([]earlierRow, error) {
	rows, _ := t.tx.Query(ctx, t.sql(`
SELECT id::text, coalesce(`+keySQL+`, id::text), seq, error IS NOT NULL FROM (
  SELECT id, seq, attributes, error FROM {table} WHERE error IS NULL AND queue = $1 AND seq < $2
  UNION ALL
  SELECT id, seq, attributes, error FROM {table} WHERE error IS NOT NULL AND queue = $1 AND seq < $2 AND `+actionSQL+` IS NULL) earlier
WHERE coalesce(`+keySQL+`, id::text) = ANY ($3)`), queue, beforeSeq, keys)
	return pgx.CollectRows(rows, func(from pgx.CollectableRow) (e earlierRow, err error) {
		err = from.Scan(&e.id, &e.key, &e.seq, &e.isRejected)
		return e, err
	})
}

// settle deletes the confirmed rows, and stores the errors of the rejected ones.
func (t transaction) settle(ctx context.Context, rows []*row) error {
	var confirmed, rejected, reasons []string
	for _, r := range rows {
		switch {
		case r.confirmed:
			confirmed = append(confirmed, r.id)
		case r.rejection != "":
			rejected, reasons = append(rejected, r.id), append(reasons, r.rejection)
		}
	}
	if len(confirmed) > 0 {
		if err := t.delete(ctx, confirmed); err != nil {
			return err
		}
	}
	if len(rejected) == 0 {
		return nil
	}
	return t.reject(ctx, rejected, reasons)
}

func (t transaction) delete(ctx context.Context, ids []string) error {
	tag, err := t.tx.Exec(ctx, t.sql(`DELETE FROM {table} WHERE id = ANY ($1::uuid[])`), ids)
	if err == nil && tag.RowsAffected() < int64(len(ids)) {
		return errors.New("a trigger or a row security policy keeps rows that were sent: let the relay delete them")
	}
	return err
}

func (t transaction) reject(ctx context.Context, ids, reasons []string) error {
	_, err := t.tx.Exec(ctx, t.sql(`UPDATE {table} o SET error = r.reason FROM unnest($1::uuid[], $2::text[]) r (id, reason) WHERE o.id = r.id`), ids, reasons)
	return err
}
