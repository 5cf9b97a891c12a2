//go:build system

package relay

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	countRows    = "SELECT count(*) FROM fastqueue_outbox"
	countWaiting = countRows + " WHERE error IS NULL"
)

// outbox is a cluster and a database with an outbox table.
type outbox struct {
	*harness.Postgres
	t   *testing.T
	c   *harness.Cluster
	api *client.Client
	key string
}

func startOutbox(t *testing.T, size int) *outbox {
	t.Helper()
	o := &outbox{Postgres: harness.StartPostgres(t), t: t, c: harness.StartCluster(t, size)}
	o.api = o.c.Client(0)
	words := strings.Fields(o.c.MustRun("auth", "api-key", "create", "relay", "--can", "send *"))
	o.key = words[len(words)-1]
	o.CreateOutbox()
	return o
}

func (o *outbox) env() []string {
	return []string{"FASTQUEUE_URL=" + strings.Join(o.c.URLs(0), ","), "FASTQUEUE_API_KEY=" + o.key, "FASTQUEUE_POSTGRES=" + o.URL(), "XDG_CONFIG_HOME=" + o.t.TempDir()}
}

func (o *outbox) relay(flags ...string) *harness.Process {
	o.t.Helper()
	return harness.StartProcess(o.t, "relay", o.c.Binary, o.env(), append([]string{"relay"}, flags...))
}

// ends runs a relay that must end with an exit code and print a text.
func (o *outbox) ends(code int, text string, flags ...string) {
	o.t.Helper()
	p := o.relay(flags...)
	if got := p.MustWait(); got != code || !strings.Contains(p.Output(), text) || strings.Contains(p.Output(), "sesame") {
		o.t.Errorf("%q: exit code %d, %s; want %d and %q, and no password", flags, got, p.Output(), code, text)
	}
}

func (o *outbox) queue(name string, settings client.QueueSettings) {
	o.t.Helper()
	_, err := o.api.CreateQueue(o.t.Context(), name, settings)
	must(o.t, err)
}

// take deletes the ready jobs of a queue, and returns their bodies.
func (o *outbox) take(queue string) (bodies []string) {
	o.t.Helper()
	for {
		messages, err := o.api.Receive(o.t.Context(), queue, client.ReceiveOptions{Max: client.MaxBatch})
		must(o.t, err)
		if len(messages) == 0 {
			return bodies
		}
		var handles []string
		for _, m := range messages {
			bodies, handles = append(bodies, m.Body), append(handles, m.ReceiptHandle)
		}
		results, err := o.api.DeleteBatch(o.t.Context(), queue, handles)
		must(o.t, err)
		for _, r := range results {
			must(o.t, r.Err)
		}
	}
}

func (o *outbox) has(queue string, want ...string) {
	o.t.Helper()
	if got := o.take(queue); !slices.Equal(got, want) {
		o.t.Errorf("the queue %s has %.40q, want %q", queue, got, want)
	}
}

// blockDeletes makes a relay wait between its send and its delete, until the returned function is called.
func (o *outbox) blockDeletes() (release func()) {
	o.t.Helper()
	o.Exec(`CREATE OR REPLACE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN OLD; END';
		CREATE OR REPLACE TRIGGER wait BEFORE DELETE ON fastqueue_outbox FOR EACH ROW WHEN (OLD.body = 'blocked') EXECUTE FUNCTION wait()`)
	conn := o.Connect()
	_, err := conn.Exec(o.t.Context(), "SELECT pg_advisory_lock(1)")
	must(o.t, err)
	return func() { must(o.t, conn.Close(o.t.Context())) }
}

func (o *outbox) awaitBlocked() { o.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1") }

func TestSystemRelayPage(t *testing.T) {
	t.Parallel()
	db, p := harness.StartPostgres(t), harness.OpenPage(t, "docs/outbox.md")
	p.Env = append(p.Env, "DATABASE_URL="+db.URL(), "PATH="+filepath.Dir(p.Binary)+":"+db.Bin+":"+os.Getenv("PATH"))
	last := len(p.Blocks) - 1
	service := p.Blocks[last].Text
	p.Blocks = p.Blocks[:last]
	p.RunAll(4)

	// The last block runs until it is stopped.
	address := fixture.FreeAddress(t)
	script := "cd " + p.Home + "\n" + strings.Replace(strings.ReplaceAll(service, "127.0.0.1:9090", address), "fastqueue relay", "exec fastqueue relay", 1)
	relay := harness.StartProcess(t, "relay", "bash", p.Env, []string{"-euc", script})
	db.Exec("INSERT INTO fastqueue_outbox (queue, body) VALUES ('receipts', 'later')")
	db.Await(countRows, "0")
	relay.Says("deduplication_window=1h0m0s")
	awaitRelayMetric(t, address, "sent_rows_total 1\n")
	relay.MustSignal(syscall.SIGTERM)
	if code := relay.MustWait(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func awaitRelayMetric(t *testing.T, address, line string) {
	t.Helper()
	harness.Eventually(t, "the metric "+line, func() error {
		response, err := http.Get("http://" + address + "/metrics")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if page, _ := io.ReadAll(response.Body); !strings.Contains(string(page), "\nfastqueue_relay_"+line) {
			return fmt.Errorf("the metrics are\n%s", page)
		}
		return nil
	})
}

// TestSystemRelayKilledBeforeDelete interrupts a relay whose job is stored, and even done, while its row still exists.
func TestSystemRelayKilledBeforeDelete(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		release, relay := o.blockDeletes(), o.relay()
		o.Exec("INSERT INTO fastqueue_outbox (queue, body) VALUES ('jobs', 'blocked')")
		o.awaitBlocked()
		jobs := o.take("jobs")
		relay.MustSignal(signal)
		if signal == syscall.SIGKILL {
			relay.MustWait()
		}
		release()
		if code := relay.MustWait(); signal == syscall.SIGTERM && code != 0 {
			t.Errorf("exit code %d after SIGTERM", code)
		}
		o.Await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'fastqueue relay'", "0")
		if left := o.Exec(countRows); signal == syscall.SIGKILL && left != "1" {
			t.Errorf("%s rows are left after a kill", left)
		}
		o.ends(0, "rejected_rows=0", "--once")
		if jobs = append(jobs, o.take("jobs")...); len(jobs) != 1 {
			t.Errorf("after %s, the row has become %d jobs", signal, len(jobs))
		}
	}
}

func TestSystemRelayRejectsRows(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.queue("small", client.QueueSettings{MaxMessageBytes: 1024})
	o.queue("unique", client.QueueSettings{DeduplicationWindow: -1})
	bad := []struct{ columns, values, says string }{
		{"", "'missing', 'x'", "there is no queue missing"},
		{"", "'', 'x'", "not the name of a queue"},
		{"", "'../cluster', 'x'", "not the name of a queue"},
		{"", "'unique', 'x'", "deduplication_window of the queue is 0"},
		{"", "'small', repeat('x', 1025)", "max_message_bytes"},
		{"", "'jobs', ''", "at least 1 byte"},
		{"", "'jobs', repeat('x', 1048577)", "message_too_long"},
		{"", "'jobs', repeat(chr(1), 2000000)", "too_large"},
		{"", "'jobs', repeat('x', 100000000)", "100000000 bytes"},
		{", attributes", "'jobs', 'x', jsonb_build_object('a', repeat('x', 5000000))", "message_too_long"},
		{", attributes", "'jobs', 'x', '[1]'", "JSON object"},
		{", attributes", `'jobs', 'x', '{"n": 1}'`, `"n" must be a string`},
		{", attributes", `'jobs', 'x', '{"n": {"a": "b"}}'`, `"n" must be a string`},
		{", attributes", `'jobs', 'x', '{"n": {"DataType": "Wrong", "StringValue": "b"}}'`, "DataType"},
		{", priority", "'jobs', 'x', 10", "Priority"},
		{", delay_seconds", "'jobs', 'x', -1", "delay_seconds"},
		{", delay_seconds", "'jobs', 'x', 2147483647", "DelaySeconds"},
		{", message_group", "'jobs', 'x', chr(10)", "MessageGroupId"},
	}
	var good []string
	for i, b := range bad {
		good = append(good, fmt.Sprint("größe ", i))
		o.Exec(fmt.Sprintf("INSERT INTO fastqueue_outbox (queue, body%s) VALUES (%s); INSERT INTO fastqueue_outbox (queue, body) VALUES ('jobs', '%s')", b.columns, b.values, good[i]))
	}
	address := fixture.FreeAddress(t)
	relay := o.relay("--metrics-addr", address)
	o.Await(countWaiting, "0")
	o.has("jobs", good...)
	for i, b := range bad {
		if got := o.Exec(fmt.Sprint("SELECT error FROM fastqueue_outbox WHERE seq = ", 2*i+1)); !strings.Contains(got, b.says) {
			t.Errorf("(%s) has the error %q, want %q", b.values, got, b.says)
		}
	}
	awaitRelayMetric(t, address, fmt.Sprintln("rejected_rows", len(bad)))
	if status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", relay.PID())); err == nil {
		var peak int
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		if _, err := fmt.Sscan(rest, &peak); err != nil || peak > 150_000 {
			t.Errorf("the relay has used %d kB: %v", peak, err)
		}
	}

	o.queue("missing", client.QueueSettings{})
	o.Exec("UPDATE fastqueue_outbox SET error = NULL")
	o.Await(countWaiting, "0")
	o.has("missing", "x")

	// Together these rows are too large for one request.
	o.Exec("INSERT INTO fastqueue_outbox (queue, body) SELECT 'jobs', repeat('x', 1048576 / n) FROM generate_series(1, 8) n")
	o.Await(countWaiting, "0")
	if got := len(o.take("jobs")); got != 8 {
		t.Errorf("%d of 8 large rows have become jobs", got)
	}

	o.Exec(`INSERT INTO fastqueue_outbox (queue, body, message_group, priority, delay_seconds, attributes) VALUES
		('jobs', 'all', 'shop-7', 3, 0, '{"a": "b", "n": {"DataType": "Number", "StringValue": "17"}}'), ('jobs', 'later', NULL, NULL, 3600, NULL)`)
	o.Await(countWaiting, "0")
	shown := o.c.MustRun("peek", "jobs", "-o", "json")
	for _, want := range []string{`"shop-7"`, `"Priority":3`, `"a":"b"`, `"StringValue":"17"`} {
		if !strings.Contains(strings.Join(strings.Fields(shown), ""), want) {
			t.Errorf("%s is missing in %s", want, shown)
		}
	}
	o.has("jobs", "all")
}

// TestSystemRelayWaits checks that temporary errors reject nothing, and delay only their own queue.
func TestSystemRelayWaits(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("full", client.QueueSettings{MaxLength: 2})
	o.queue("jobs", client.QueueSettings{})
	o.Exec(`INSERT INTO fastqueue_outbox (queue, body, created_at) SELECT 'full', n, now() - interval '1 hour' FROM generate_series(1, 3000) n;
		INSERT INTO fastqueue_outbox (queue, body) VALUES ('jobs', 'first')`)
	o.ends(harness.ExitConflict, "queue_full", "--once")
	o.has("jobs", "first")
	address := fixture.FreeAddress(t)
	relay := o.relay("--metrics-addr", address)
	relay.Says("queue_full")
	relay.Says("oldest_row_age=1h")
	awaitRelayMetric(t, address, "oldest_row_age_seconds 3")

	o.c.Members[0].MustKill()
	o.Exec("INSERT INTO fastqueue_outbox (queue, body) VALUES ('jobs', 'second')")
	relay.Says("try again: queue=jobs")
	o.Kill()
	awaitRelayMetric(t, address, "database_up 0")
	o.Start()
	o.c.Members[0].MustStart()
	o.Await(countRows, "2998")
	o.has("jobs", "second")
	o.c.MustRun("queue", "update", "full", "--max-length", "5000")
	o.Await(countRows, "0")
	if got := len(o.take("full")); got != 3000 {
		t.Errorf("3000 rows have become %d jobs", got)
	}
}

func TestSystemRelayKeepsOrder(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("steps", client.QueueSettings{FIFO: true, MaxMessageBytes: 1024})
	o.queue("jobs", client.QueueSettings{})
	// The relay, the node and the queue each reject one row.
	o.Exec(`INSERT INTO fastqueue_outbox (queue, message_group, body, attributes) VALUES
		('steps', 'a', 'a1', NULL), ('steps', 'a', 'a2', '1'), ('steps', 'a', 'a3', NULL),
		('steps', 'b', 'b1', NULL), ('steps', 'b', '', NULL), ('steps', 'b', 'b3', NULL),
		('steps', 'c', 'c1', NULL), ('steps', 'c', repeat('x', 1025), NULL), ('steps', 'c', 'c3', NULL),
		('steps', NULL, 'no group', NULL);
		INSERT INTO fastqueue_outbox (queue, message_group, body) SELECT 'steps', 'a', 'held' FROM generate_series(1, 3000);
		INSERT INTO fastqueue_outbox (queue, message_group, body) VALUES ('steps', 'd', 'd1')`)
	o.ends(harness.ExitPartly, "4 are rejected", "--once")
	o.has("steps", "a1", "b1", "c1", "d1")
	o.Exec(`DELETE FROM fastqueue_outbox WHERE body IN ('held', 'no group') OR message_group = 'c' AND error IS NOT NULL;
		UPDATE fastqueue_outbox SET error = NULL, attributes = NULL, body = message_group || '2' WHERE error IS NOT NULL`)
	o.ends(0, "sent_rows=5", "--once")
	o.has("steps", "a2", "a3", "b2", "b3", "c3")

	// A second relay passes the locked row of a plain queue, but not that of a FIFO queue.
	for queue, code := range map[string]int{"jobs": 0, "steps": 1} {
		release, first := o.blockDeletes(), o.relay()
		o.Exec("INSERT INTO fastqueue_outbox (queue, message_group, body) VALUES ('" + queue + "', 'a', 'blocked')")
		o.awaitBlocked()
		o.Exec("INSERT INTO fastqueue_outbox (queue, message_group, body) VALUES ('" + queue + "', 'a', 'next')")
		o.ends(harness.ExitPartly, "rows are left", "--once")
		if left := o.Exec(countRows + " WHERE body = 'next'"); left != fmt.Sprint(code) {
			t.Errorf("%s: the second relay has left %s rows", queue, left)
		}
		release()
		o.Await(countRows, "0")
		must(t, first.Kill())
		o.has(queue, "blocked", "next")
	}
}

func TestSystemRelaySetup(t *testing.T) {
	// Runs alone, because it sets an environment variable.
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.Exec("CREATE TABLE other (queue text); CREATE USER reader PASSWORD 'sesame'; GRANT SELECT, UPDATE ON fastqueue_outbox TO reader")
	o.ends(harness.ExitFailed, "--print-schema", "--table", "missing")
	o.ends(harness.ExitFailed, "all columns", "--table", "other")
	o.ends(harness.ExitFailed, "SELECT, UPDATE and DELETE", "--postgres", o.URLOf("reader:sesame", "postgres"))
	o.ends(harness.ExitFailed, "password authentication failed", "--postgres", o.URLOf("shop:sesame-wrong", "postgres"))
	o.ends(harness.ExitFailed, `"typo" does not exist`, "--postgres", o.URLOf("shop:"+harness.PostgresPassword, "typo"))
	o.ends(harness.ExitFailed, "connection refused", "--once", "--postgres", "postgres://shop:sesame@"+fixture.FreeAddress(t)+"/shop")

	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(harness.PostgresPassword+"\r\n"), 0o600))
	o.ends(0, "connected", "--once", "--postgres", o.URLOf("shop", "postgres"), "--postgres-password-file", file)
	t.Setenv("PGPASSWORD", harness.PostgresPassword)
	o.ends(0, "connected", "--once", "--postgres", o.URLOf("shop", "postgres"))

	const name, quoted = `My Shop.x"; DROP TABLE other; -- $1 {table}`, `"My Shop"."x""; DROP TABLE other; -- $1 {table}"`
	o.Exec(`CREATE SCHEMA "My Shop"`)
	o.CreateOutbox("--table", name)
	o.queue("steps", client.QueueSettings{FIFO: true})
	o.Exec("INSERT INTO " + quoted + " (queue, body, message_group) VALUES ('steps', 'odd name', 'a')")
	o.ends(0, "sent_rows=1", "--once", "--table", name)
	o.has("steps", "odd name")
	o.Exec("SELECT FROM other")

	o.key = "fqk_" + strings.Repeat("A", 43)
	o.ends(harness.ExitDenied, "API key")
}
