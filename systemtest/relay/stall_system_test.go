//go:build system

package relay

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// setReadOnly changes all connections, as a planned switchover does.
func setReadOnly(db *harness.Postgres, value string) {
	db.Exec("ALTER SYSTEM SET default_transaction_read_only = " + value)
	db.Exec("SELECT pg_reload_conf()")
	db.Await("current_setting('transaction_read_only')", value)
}

// withSecondDatabase returns another database, and a URL with the hosts of both.
func (o *outbox) withSecondDatabase() (*harness.Postgres, string) {
	second := harness.StartPostgres(o.t)
	second.CreateOutbox()
	return second, strings.Replace(o.URL(), o.Address, o.Address+","+second.Address, 1)
}

func TestSystemRelayFollowsASwitchover(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	next, url := o.withSecondDatabase()
	address := fixture.FreeAddress(t)
	o.relay("--postgres", url+"&target_session_attrs=read-write", "--metrics-addr", address)
	awaitRelayMetric(t, address, "database_up 1")
	setReadOnly(o.Postgres, "on")
	next.Exec(insertRow)
	next.Await(countRows, "0")
	setReadOnly(next, "on")
	awaitRelayMetric(t, address, "database_up 0")
}

// The first host stands for a name that has moved to another server, while the old server still accepts writes.
func TestSystemRelayRenewsItsConnection(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{})
	old, url := o.withSecondDatabase()
	o.Kill()
	relay := o.relay("--postgres", url+"&max_connection_lifetime=1")
	relay.Says(old.Address)
	o.Start()
	o.Exec(insertRow)
	o.Await(countRows, "0")

	// A password that has expired does not stop a relay whose connection works.
	conn := o.Connect()
	_, err := conn.Exec(t.Context(), "ALTER ROLE shop VALID UNTIL '2000-01-01'")
	must(t, err)
	relay.Says("keeps the old one")
	_, err = conn.Exec(t.Context(), "INSERT INTO fastqueue_outbox (queue, body) VALUES ('jobs', 'later')")
	must(t, err)
	harness.Eventually(t, "the second row is a job", func() error {
		return conn.QueryRow(t.Context(), "SELECT WHERE NOT EXISTS (TABLE fastqueue_outbox)").Scan()
	})
	o.has("jobs", "x", "later")
}

// startWithBlockedLog runs the program with a full pipe as its standard error.
func (o *outbox) startWithBlockedLog(args ...string) *harness.Process {
	path := filepath.Join(o.t.TempDir(), "log")
	must(o.t, syscall.Mkfifo(path, 0o600))
	pipe, err := syscall.Open(path, os.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	must(o.t, err)
	o.t.Cleanup(func() { must(o.t, syscall.Close(pipe)) })
	for err == nil {
		_, err = syscall.Write(pipe, []byte{0})
	}
	return harness.StartProcess(o.t, args[0], "sh", o.env(), append([]string{"-c", `exec "$@" 2>"$0"`, path, o.c.Binary}, args...))
}

func TestSystemRelayAndWorkerOutlastABlockedLog(t *testing.T) {
	t.Parallel()
	o := startOutbox(t, 1)
	o.queue("jobs", client.QueueSettings{MaxAttempts: 1})
	o.insert("jobs", "", "", "fails", "works")
	relay := o.startWithBlockedLog("relay")
	o.Await(countRows, "0")

	words := strings.Fields(o.c.MustRun("auth", "api-key", "create", "worker", "--can", "receive *"))
	o.key = words[len(words)-1]
	worker := o.startWithBlockedLog("receive", "jobs", "--follow", "--concurrency", "1", "--exec", "grep works")
	worker.Says("works")
	for _, p := range []*harness.Process{relay, worker} {
		p.MustSignal(syscall.SIGTERM)
		if code := p.MustWait(); code != 0 {
			t.Errorf("exit code %d", code)
		}
	}
}
