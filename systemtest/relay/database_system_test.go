//go:build system

package relay

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const insertRow = "INSERT INTO fastqueue_outbox (queue, body) VALUES ('jobs', 'x');"

func TestSystemRelayReportsRowSecurity(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.Exec("CREATE ROLE relays; CREATE USER relay PASSWORD 'sesame' IN ROLE relays; GRANT SELECT, UPDATE, DELETE ON fastqueue_outbox TO relay")
	url := o.URLOf("relay:sesame", "postgres")
	const a, b = "CREATE POLICY a ON fastqueue_outbox ", "; CREATE POLICY b ON fastqueue_outbox "
	const reset = `DROP POLICY IF EXISTS a ON fastqueue_outbox; DROP POLICY IF EXISTS b ON fastqueue_outbox; TRUNCATE fastqueue_outbox;
		ALTER ROLE relay NOBYPASSRLS; ALTER TABLE fastqueue_outbox ENABLE ROW LEVEL SECURITY;` + insertRow
	for _, hiding := range []string{
		"",
		a + "USING (message_group = current_setting('app.group', true))",
		a + "TO shop USING (true)",
		a + "FOR SELECT USING (true)",
		a + "WITH CHECK (true)",
		a + "USING (true)" + b + "AS RESTRICTIVE USING (body = 'y')",
	} {
		o.Exec(reset + hiding)
		o.ends(harness.ExitPartly, "row-level security", "--once", "--postgres", url)
	}
	o.Exec(reset + a + "USING (body <> 'of another tenant')")
	o.ends(0, "sent_rows=1", "--once", "--accept-row-security", "--postgres", url)
	for _, open := range []string{
		"ALTER ROLE relay BYPASSRLS",
		a + "TO relays USING (true)" + b + "USING (false)",
		a + "USING (true)" + b + "AS RESTRICTIVE TO shop USING (false)",
	} {
		o.Exec(reset + open)
		o.ends(0, "sent_rows=1", "--once", "--postgres", url)
	}

	address := fixture.FreeAddress(t)
	relay := o.relay("--postgres", url, "--metrics-addr", address)
	awaitRelayMetric(t, address, "database_up 1")
	awaitRelayMetric(t, address, "row_security_restricted 0")
	o.Exec(reset)
	awaitRelayMetric(t, address, "row_security_restricted 1")
	relay.Says("USING (true)")
	o.Exec(a + "TO relay USING (true)")
	o.Await(countRows, "0")
	awaitRelayMetric(t, address, "row_security_restricted 0")
	o.Exec("REVOKE ALL ON fastqueue_outbox FROM relay")
	awaitRelayMetric(t, address, "database_up 0")
}

func TestSystemRelayWarnsOfHiddenAndOldRows(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.Exec(`CREATE USER relay PASSWORD 'sesame'; CREATE ROLE viewer; ALTER TABLE fastqueue_outbox ENABLE ROW LEVEL SECURITY;
		CREATE VIEW below AS TABLE fastqueue_outbox; CREATE VIEW above AS TABLE below; GRANT ALL ON fastqueue_outbox, below, above TO relay, viewer`)
	const oldRow = "INSERT INTO fastqueue_outbox (queue, body, created_at) VALUES ('jobs', 'x', now() - interval '1 day');"
	for _, c := range []struct{ change, hiddenFrom string }{
		{"", ""},
		{"ALTER VIEW below OWNER TO viewer", "viewer"},
		{"ALTER TABLE fastqueue_outbox OWNER TO viewer", ""},
		{"ALTER TABLE fastqueue_outbox FORCE ROW LEVEL SECURITY", "viewer"},
		{"CREATE POLICY a ON fastqueue_outbox TO viewer USING (true)", ""},
		{"ALTER VIEW below SET (security_invoker = on)", "relay"},
	} {
		o.Exec(oldRow + c.change)
		p := o.relay("--once", "--table", "above", "--postgres", o.URLOf("relay:sesame", "postgres"))
		code, hides := p.MustWait(), c.hiddenFrom != ""
		advises := strings.Contains(p.Output(), "ON fastqueue_outbox TO "+c.hiddenFrom)
		if code != 0 || advises != hides || (o.Exec(countRows) != "0") != hides || strings.Contains(p.Output(), "two jobs") {
			t.Errorf("%+v: exit code %d, %s", c, code, p.Output())
		}
	}
	o.relay().Says("if the previous relay was killed")
}

func TestSystemRelaySchemaCanRunAgain(t *testing.T) {
	t.Parallel()
	db := harness.StartPostgres(t)
	// Version 0.3 lets PostgreSQL name the indexes.
	db.Exec(`CREATE SCHEMA billing; CREATE TABLE earlier (id uuid PRIMARY KEY, queue text, message_group text, seq bigint, error text);
		CREATE INDEX ON earlier (queue, seq) WHERE error IS NULL; CREATE INDEX ON earlier (queue, message_group, seq) WHERE error IS NOT NULL`)
	long := strings.Repeat("ö", 31)
	for _, name := range []string{"earlier", "outbox", "billing.outbox", long + "a", long + "b"} {
		for range 2 {
			db.CreateOutbox("--table", name)
			if n := db.Exec("SELECT count(*) FROM pg_index WHERE indrelid = '" + name + "'::regclass"); n != "3" {
				t.Errorf("the table %s has %s indexes", name, n)
			}
		}
	}
}

func TestSystemRelayTakesURLsOfPsql(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	_, port, _ := strings.Cut(o.Address, ":")
	host := strings.TrimSuffix(o.Address, ":"+port)
	for _, url := range []string{
		o.URL() + "&gssencmode=disable&keepalives=0",
		o.URL() + "&gssencmode=prefer&gsslib=gssapi&gssdelegation=0&sslcompression=0&sslcrl=&requiressl=0",
		o.URL() + "&keepalives=1&keepalives_idle=30&keepalives_interval=10&keepalives_count=5&tcp_user_timeout=9000",
		o.URL() + "&fallback_application_name=shop&load_balance_hosts=random&ssl_min_protocol_version=TLSv1.2",
		strings.Replace(o.URL(), host, "localhost", 1) + "&hostaddr=" + host,
	} {
		o.ends(0, "connected", "--once", "--postgres", url)
	}
	for _, parameter := range []string{"gssencmode=require", "sslcrl=sesame", "requiressl=1", "keepalives_idle=sesame", "ssl_min_protocol_version=sesame", "hostaddr=sesame", "sslidentity=sesame"} {
		name, _, _ := strings.Cut(parameter, "=")
		o.ends(harness.ExitUsage, name, "--once", "--postgres", o.URL()+"&"+parameter)
	}
}

func TestSystemRelayTakesURLsOfPrisma(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.Exec(insertRow + `CREATE SCHEMA "Shop's"; ALTER TABLE fastqueue_outbox SET SCHEMA "Shop's"`)
	const pool = "&max_connection_lifetime=600&max_idle_connection_lifetime=60&sslaccept=accept_invalid_certs"
	o.ends(0, "sent_rows=1", "--once", "--postgres", o.URL()+"&schema=Shop%27s"+pool)
}

func TestSystemRelayAdvisesTheRightToSend(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	o.Exec(insertRow)
	for _, right := range []string{"send other", "look jobs"} {
		words := strings.Fields(o.c.MustRun("auth", "api-key", "create", right[:4], "--can", right))
		o.key = words[len(words)-1]
		o.ends(harness.ExitDenied, "send jobs", "--once")
	}
}
