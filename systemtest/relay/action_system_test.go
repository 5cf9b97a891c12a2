//go:build system

package relay

import (
	"fmt"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

const (
	signalOf = `"Action": "signal", "Name": "approval"`
	stopOf   = `"Action": "stop"`
	cancelOf = `"Action": "cancel"`

	exitRowsLeft = 7
)

func (o *outbox) act(queue, key, action, body string) {
	o.Exec(fmt.Sprintf(`INSERT INTO fastqueue_outbox (queue, body, attributes)
		VALUES ('%s', '%s', $${"fastqueue.options": {"MessageDeduplicationId": %q, %s}}$$)`, queue, body, key, action))
}

// signals returns the values of a job's signals.
func signals(job client.Peeked) (values []string) {
	for _, e := range job.Steps {
		if e.Kind == client.KindSignal {
			values = append(values, e.Value)
		}
	}
	return values
}

func (o *outbox) rejected(want string) {
	o.t.Helper()
	o.Await(`SELECT coalesce(string_agg(body || ' ' || split_part(error, ':', 1), ', ' ORDER BY seq), '') FROM fastqueue_outbox`, want)
}

func TestSystemRelayActions(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.act("jobs", "approved", signalOf, "early")
	o.insert("jobs", "approved", "ignore", "approved")
	o.act("jobs", "approved", signalOf, "1")
	o.act("jobs", "approved", signalOf, "2")
	for _, action := range []string{stopOf, cancelOf} {
		o.act("jobs", action, action, "no job")
		o.insert("jobs", action, "ignore", "withdrawn")
		o.act("jobs", action, action, "")
		o.insert("jobs", action, "ignore", "corrected")
	}
	o.act("jobs", "approved", `"Action": "purge"`, "unknown")
	o.act("jobs", "approved", cancelOf+`, "Force": true`, "forced")
	o.ends(exitRowsLeft, "3 are rejected", "--once", "--allow-cancel")
	o.rejected("early message_not_found, unknown invalid, forced invalid")
	if got := signals(o.job("jobs", "approved")); !slices.Equal(got, []string{"1", "2"}) {
		t.Errorf("the job has the signals %q", got)
	}
	o.Exec("DELETE FROM fastqueue_outbox")

	o.act("jobs", "approved", cancelOf, "unasked")
	o.ends(exitRowsLeft, "--allow-cancel", "--once")
	o.rejected("unasked forbidden")
	got := o.take("jobs")
	if slices.Sort(got); !slices.Equal(got, []string{"approved", "corrected", "corrected"}) {
		t.Errorf("the queue has %q", got)
	}
}

func TestSystemRelayRejectsACancelThatCannotFindAJob(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{Tags: map[string]string{"fastqueue.app": "shop/python"}})
	o.act("jobs", "order", cancelOf, "before any job")
	o.ends(0, "sent_rows=1", "--once", "--allow-cancel")
	o.Exec(`INSERT INTO fastqueue_outbox (queue, body, attributes) VALUES ('jobs', 'keyless', '{"fastqueue.options": {}}')`)
	o.ends(0, "sent_rows=1", "--once")
	o.act("jobs", "order", cancelOf, "cancel")
	o.act("jobs", "other", stopOf, "stop")
	o.ends(exitRowsLeft, "2 are rejected", "--once", "--allow-cancel")
	o.rejected("cancel message_not_found, stop message_not_found")

	o.insert("jobs", "named", "ignore", "with a key of its send")
	o.ends(exitRowsLeft, "sent_rows=1", "--once")
	o.Exec("UPDATE fastqueue_outbox SET error = NULL")
	o.ends(0, "sent_rows=2", "--once", "--allow-cancel")
}

// An operator who retries a rejected send must not start a job that a later row has cancelled.
func TestSystemRelayCancelAfterARejectedSend(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("lines", client.QueueSettings{FIFO: true})
	send := func(key, priority string) {
		o.Exec(fmt.Sprintf(`INSERT INTO fastqueue_outbox (queue, body, message_group, priority, attributes)
			VALUES ('lines', '%s', 'g', %s, '{"fastqueue.options": {"MessageDeduplicationId": "%[1]s"}}')`, key, priority))
	}
	o.act("lines", "missing", signalOf, "lost")
	send("first", "NULL")
	send("invalid", "1")
	send("held", "NULL")
	o.act("lines", "invalid", cancelOf, "a")
	o.act("lines", "held", cancelOf, "b")
	o.ends(exitRowsLeft, "4 are rejected", "--once", "--allow-cancel")
	o.Exec("DELETE FROM fastqueue_outbox WHERE body = 'lost'")
	o.Exec("UPDATE fastqueue_outbox SET error = NULL, priority = NULL")
	o.ends(0, "sent_rows=4", "--once", "--allow-cancel")
	o.has("lines", "first")
}

// The relay is killed between an action and its delete, while the next rows of the key are in the table.
func TestSystemRelayRepeatsAnActionWithoutHarm(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	for key, action := range map[string]string{"signalled": signalOf, "stopped": stopOf, "cancelled": cancelOf} {
		o.insert("jobs", key, "ignore", "old")
		o.ends(0, "sent_rows=1", "--once")
		release := o.blockDeletes()
		o.act("jobs", key, action, "blocked")
		o.insert("jobs", key, "ignore", "new")
		relay := o.relay("--allow-cancel")
		o.awaitBlocked()
		must(t, relay.Kill())
		release()
		o.Await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'fastqueue relay'", "0")
		o.ends(0, "sent_rows=2", "--once", "--allow-cancel")
		want := "new[]"
		if action == signalOf {
			want = "old[blocked]"
		}
		if job := o.job("jobs", key); fmt.Sprintf("%s%v", job.Body, signals(job)) != want {
			t.Errorf("%s: the job is %+v, want %s", key, job, want)
		}
	}
}

// An approval of the second version must not reach the first.
func TestSystemRelaySignalAfterARejectedReplace(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.insert("jobs", "order", "ignore", "first")
	o.Exec(`INSERT INTO fastqueue_outbox (queue, body, priority, attributes)
		VALUES ('jobs', 'second', 99, '{"fastqueue.options": {"MessageDeduplicationId": "order", "IfExists": "replace"}}')`)
	o.act("jobs", "order", signalOf, "yes")
	o.ends(exitRowsLeft, "2 are rejected", "--once")
	if got := signals(o.job("jobs", "order")); len(got) > 0 {
		t.Errorf("the first version has the signals %q", got)
	}
}

// The jobs that fill a queue can be waiting for the very signals in the table.
func TestSystemRelayActionsPassAFullQueue(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{MaxLength: 1})
	o.insert("jobs", "open", "ignore", "open")
	o.ends(0, "sent_rows=1", "--once")
	for _, action := range []string{"", ", " + cancelOf} { // these cancels must wait for their jobs
		o.Exec(`INSERT INTO fastqueue_outbox (queue, body, attributes) SELECT 'jobs', 'waits',
			('{"fastqueue.options": {"MessageDeduplicationId": "k' || n || '"` + action + `}}')::jsonb FROM generate_series(1, 200) n`)
	}
	o.act("jobs", "open", signalOf, "1")
	o.act("jobs", "open", signalOf, "2")
	o.relay("--allow-cancel")
	o.Await("SELECT count(*) || ' ' || count(*) FILTER (WHERE body = 'waits' AND error IS NULL) FROM fastqueue_outbox", "400 400")
	if got := signals(o.job("jobs", "open")); !slices.Equal(got, []string{"1", "2"}) {
		t.Errorf("the job has the signals %q", got)
	}
}

// The key of a plain row is its id. A second relay must not send it while the first has a cancel for that key.
func TestSystemRelayPlainRowWaitsForItsCancel(t *testing.T) {
	t.Parallel()
	const id = "6f1c2a52-8f0e-4b1d-9a57-3c1f0d6e7b11"
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.act("jobs", id, cancelOf, "cancel")
	o.Exec("INSERT INTO fastqueue_outbox (queue, body, id) VALUES ('jobs', 'again', '" + id + "'), ('jobs', 'other', DEFAULT)")
	firstRelay, lock := o.Connect(), "('fastqueue_outbox'::regclass::oid::int, hashtext('jobs'))"
	_, err := firstRelay.Exec(t.Context(), "SELECT pg_advisory_lock"+lock)
	must(t, err)
	o.ends(exitRowsLeft, "sent_rows=1", "--once", "--allow-cancel")
	_, err = firstRelay.Exec(t.Context(), "SELECT pg_advisory_unlock"+lock)
	must(t, err)
	o.ends(0, "sent_rows=2", "--once", "--allow-cancel")
	o.has("jobs", "other", "again")
}
