//go:build system

package relay

import (
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// countingView shows the outbox, and notes in sequences whether one transaction has read the
// attributes of 10,000 rows, and whether the last row was read.
const countingView = `CREATE SEQUENCE large_reads; CREATE SEQUENCE last_row_reads;
CREATE FUNCTION counted(attributes jsonb) RETURNS jsonb STABLE LANGUAGE plpgsql AS $$
DECLARE reads int := coalesce(nullif(current_setting('test.reads', true), ''), '0')::int + 1;
BEGIN
  PERFORM set_config('test.reads', reads::text, true);
  IF reads = 10000 THEN PERFORM nextval('large_reads'); END IF;
  IF attributes ? 'last' THEN PERFORM nextval('last_row_reads'); END IF;
  RETURN attributes;
END $$;
CREATE VIEW counting AS SELECT queue, body, message_group, priority, delay_seconds,
  counted(attributes) AS attributes, id, seq, created_at, error FROM fastqueue_outbox`

// The relay has one loop, so the other queues wait while it reads the backlog of a full queue.
func TestSystemRelayReadsTheBacklogOfAFullQueueInParts(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{MaxLength: 1})
	o.insert("jobs", "open", "ignore", "open")
	o.ends(0, "sent_rows=1", "--once")
	o.Exec(countingView)
	o.Exec(`INSERT INTO fastqueue_outbox (queue, body) SELECT 'jobs', 'waits' FROM generate_series(1, 16000)`)
	o.Exec(`INSERT INTO fastqueue_outbox (queue, body, attributes) VALUES ('jobs', 'waits', '{"last": "yes"}')`)
	relay := o.relay("--table", "counting")
	o.Await("SELECT is_called::text FROM last_row_reads", "true")
	o.Await("SELECT is_called::text FROM large_reads", "false")
	o.act("jobs", "open", signalOf, "1")
	o.Await(countRows, "16001")
	must(t, relay.Kill())
	o.Await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'fastqueue relay'", "0")

	o.act("jobs", "open", signalOf, "2")
	o.relay("--once").MustWait()
	if got := signals(o.job("jobs", "open")); !slices.Equal(got, []string{"1", "2"}) {
		t.Errorf("the job has the signals %q", got)
	}
}
