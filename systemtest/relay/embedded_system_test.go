//go:build system

package relay

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	embeddedPassword = "a password for this test"
	countRelays      = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'fastqueue relay'"
)

// startEmbedded starts "fastqueue dev" or a test node. The variables name the database, as those of a developer may.
func startEmbedded(t *testing.T, db *harness.Postgres, command string, flags ...string) (*outbox, *harness.Process) {
	port := strconv.Itoa(fixture.FreeDevPort(t))
	flags = append(flags, "--disk-reserve=16MiB")
	if command == "dev" {
		flags = append(flags, "--nodes=1", "--port="+port)
	} else {
		cluster, err := nodes.FreeAddress()
		must(t, err)
		flags = append(flags, "--test-clock", "--data-dir="+t.TempDir(), "--http-addr=127.0.0.1:"+port, "--cluster-addr="+cluster)
	}
	env := []string{"FASTQUEUE_ADMIN_PASSWORD=" + embeddedPassword, "FASTQUEUE_POSTGRES=" + db.URL(), "XDG_CONFIG_HOME=" + t.TempDir()}
	p := harness.StartProcess(t, command, harness.Program(t), env, append([]string{command}, flags...))
	api, err := client.New(client.Config{URLs: []string{"http://127.0.0.1:" + port}, Username: "admin", Password: embeddedPassword})
	must(t, err)
	t.Cleanup(func() { api.Close() })
	harness.Eventually(t, "the node is ready", func() error {
		_, err := api.CreateQueue(t.Context(), "jobs", client.QueueSettings{})
		return err
	})
	return &outbox{Postgres: db, t: t, api: api}, p
}

// interrupt lets dev stop its node and remove its directory.
func interrupt(p *harness.Process) {
	p.MustSignal(syscall.SIGINT)
	p.MustWait()
}

func TestSystemRelayInsideDevAndTestNodes(t *testing.T) {
	t.Parallel()
	db := harness.StartPostgres(t)
	for _, command := range []string{"dev", "serve"} {
		t.Run(command, func(t *testing.T) {
			db.Exec("DROP TABLE IF EXISTS fastqueue_outbox")
			o, p := startEmbedded(t, db, command, "--postgres="+db.URL())
			defer interrupt(p)
			p.Says("--print-schema") // it waits for the migration
			db.CreateOutbox()
			o.insert("jobs", "a", "ignore", "kept")
			o.insert("jobs", "b", "ignore", "cancelled")
			o.act("jobs", "b", cancelOf, "")
			o.Await(countRows, "0")
			o.has("jobs", "kept")
		})
		db.Await(countRelays, "0")
		t.Run(command+" without the flag", func(t *testing.T) {
			o, p := startEmbedded(t, db, command)
			defer interrupt(p)
			o.insert("jobs", "", "", "of production")
			o.has("jobs")
			o.Await("SELECT ("+countRelays+") || ' ' || ("+countRows+")", "0 1")
		})
	}
}

// The delay of a row counts from its send, so a jump before that would leave the job waiting.
func TestSystemRelaySendsBeforeTheClockJumps(t *testing.T) {
	t.Parallel()
	db := harness.StartPostgres(t)
	o, p := startEmbedded(t, db, "serve", "--postgres="+db.URL())
	defer interrupt(p)
	_, err := o.api.Advance(t.Context(), time.Hour, client.AdvanceOptions{Timeout: 3 * time.Second})
	if err == nil || !strings.Contains(err.Error(), "--print-schema") {
		t.Errorf("without the table, the error is %v", err)
	}
	db.CreateOutbox()
	for range 3 {
		o.Exec("INSERT INTO fastqueue_outbox (queue, body, delay_seconds) VALUES ('jobs', 'reminder', 600)")
		_, err = o.api.Advance(t.Context(), time.Hour, client.AdvanceOptions{})
		must(t, err)
		o.has("jobs", "reminder")
	}
}
