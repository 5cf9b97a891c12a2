package relay

import (
	"cmp"
	"context"
	"fmt"
	"strings"
)

// hasForeignName is the condition for rows whose queue is not ASCII.
const hasForeignName = `queue COLLATE "C" ~ '[^ -~]'`

// unconvertibleSQL tries the rows one by one. After a hit it goes on for at most a second, so a backlog cannot make it time out.
const unconvertibleSQL = `
DECLARE r record; rejected int := 0;
BEGIN
  FOR r IN SELECT id, concat(queue, message_group, substr(body, 1, %[3]d), substr(attributes::text, 1, %[3]d)) AS content
    FROM %[1]s o WHERE error IS NULL AND %[2]s ORDER BY queue, seq
  LOOP
    BEGIN
      PERFORM convert_to(r.content, 'UTF8');
    EXCEPTION WHEN untranslatable_character THEN
      UPDATE %[1]s o SET error = 'invalid: ' || SQLERRM WHERE id = (SELECT id FROM %[1]s l WHERE id = r.id FOR UPDATE SKIP LOCKED);
      rejected := rejected + FOUND::int;
    END;
    EXIT WHEN rejected > 0 AND clock_timestamp() > statement_timestamp() + interval '1 second';
  END LOOP;
  PERFORM set_config('fastqueue.rejected', rejected::text, true);
END`

// transact calls f in a transaction. One character without an equivalent in UTF-8 fails a whole query, and PostgreSQL does not name
// its row. So transact then rejects such rows among those that meet the condition suspects, and calls f again.
func (r *Relay) transact(ctx context.Context, suspects string, f func(transaction) error) error {
	for {
		cause := r.Database.transact(ctx, r.conn, r.Table, f)
		if stateOf(cause) != stateUntranslatable {
			return cause
		}
		var rejected int64
		err := r.Database.transact(ctx, r.conn, r.Table, func(t transaction) error {
			if _, err := t.tx.Exec(ctx, "DO "+literal(fmt.Sprintf(unconvertibleSQL, t.quoted, suspects, maxRowBytes))); err != nil {
				return err
			}
			return t.tx.QueryRow(ctx, `SELECT current_setting('fastqueue.rejected')::bigint`).Scan(&rejected)
		})
		if err != nil || rejected == 0 {
			return cmp.Or(err, cause)
		}
		r.report.rejectedRows.Add(rejected)
		r.report.warn("rejected rows that cannot be converted to UTF-8; see the column error", "", "rows", rejected, "error", cause)
	}
}

// literal quotes a text for SQL, because DO takes no parameters.
func literal(text string) string {
	return "E'" + strings.ReplaceAll(strings.ReplaceAll(text, `\`, `\\`), "'", "''") + "'"
}
