//go:build system

package relay

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestSystemRelayRejectsRowsWithoutUTF8(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.queue("steps", client.QueueSettings{FIFO: true})
	o.Exec("CREATE DATABASE western ENCODING 'WIN1252' TEMPLATE template0")
	url := o.URLOf("shop:"+harness.PostgresPassword, "western")
	conn, err := pgx.Connect(t.Context(), url+"&client_encoding=UTF8")
	must(t, err)
	defer conn.Close(t.Context())
	const table = `ö'$$\`
	_, err = conn.Exec(t.Context(), o.c.MustRun("relay", "--print-schema", "--table", table)+`
		INSERT INTO "`+table+`" (queue, body, message_group, attributes) VALUES
		('jobs', 'Müller', NULL, NULL), ('jobs', E'\x81', NULL, NULL), ('jobs', 'x', E'\x81', NULL), ('jobs', 'x', NULL, E'{"a": "\x81"}'),
		(E'\x81', 'x', NULL, NULL), (E'it''s\\', E'\x81', NULL, NULL), ('jobs', '€', NULL, NULL),
		('steps', 'first', 'a', NULL), ('steps', E'\x81', 'a', NULL), ('steps', 'held', 'a', NULL), ('steps', 'other', 'b', NULL)`)
	must(t, err)
	o.ends(harness.ExitPartly, "sent_rows=4", "--once", "--postgres", url, "--table", table)
	var left string
	must(t, conn.QueryRow(t.Context(), `SELECT string_agg(seq || ' ' || coalesce(left(error, 7), body), ', ' ORDER BY seq) FROM "`+table+`"`).Scan(&left))
	if want := "2 invalid, 3 invalid, 4 invalid, 5 invalid, 6 invalid, 9 invalid, 10 held"; left != want {
		t.Errorf("the table has %s, want %s", left, want)
	}
}
