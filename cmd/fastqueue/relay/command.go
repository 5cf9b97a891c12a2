package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// relayOptions are the flags of the relay command.
type relayOptions struct {
	cli.Connection
	postgres             hiddenURL
	postgresPasswordFile string
	table                string
	metricsAddr          string
	logFormat            string
	once, printSchema    bool
	acceptRowSecurity    bool
	allowCancel          bool
}

// hiddenURL is the value of a flag that can contain a password, so "config show" and errors must not print it.
type hiddenURL struct{ url string }

func (h *hiddenURL) Set(url string) error { h.url = url; return nil }
func (h *hiddenURL) Type() string         { return "string" }

func (h *hiddenURL) String() string {
	if h.url == "" {
		return ""
	}
	return "(not shown)"
}

const relayLong = `Send the rows of an outbox table in PostgreSQL as jobs, until stopped. An application inserts a row in the transaction that
changes its data. So the job exists only if that transaction has committed, and then for certain.

The relay deletes a row when the cluster has confirmed its job. The ID of the row is the deduplication key. So a row becomes
exactly one job if an interrupted relay is back within the deduplication window of the queue. Several relays can share a table.

A row can also signal the job with a key, and with --allow-cancel stop or cancel it. The rows of a key take effect in their order.

A row that can never be sent stays in the table, with the reason in its column "error". Set that to NULL to retry the row. In a
FIFO queue, a rejected row holds up its group. If a queue is full, or the cluster or the database is down, the relay waits.

The relay needs the right "send" for the queues. Other users of the machine can see flags, so give the password of the database
with --postgres-password-file, $PGPASSWORD or ~/.pgpass. The other PG variables work, too. The URL takes the parameters of psql,
and those of Prisma and node-postgres. The relay rejects a parameter that asks for a protection that it cannot give.

A row needs only "queue" and "body". These columns are optional:
  message_group  the group of the job, which a FIFO queue requires
  priority       the priority of the job; NULL for a FIFO queue
  delay_seconds  the delay, from the time when the relay sends the row; NULL for a FIFO queue
  attributes     a JSON object with up to 10 strings, such as {"source": "shop"}

"attributes" can also have the object "fastqueue.options", with these fields of a send: MessageDeduplicationId, IfExists, ReadyAt
and KeepSeconds. Such a row is sent in its own request, which is slower than a batch.

With Action in that object, the row acts on the job that MessageDeduplicationId names, and takes none of the other columns or
attributes. If the queue's keys belong to groups, add MessageGroupId. The actions are:
  signal  sends the body as the signal that the field Name names; without a job, the row is rejected
  stop    stops the job with the body as the reason, and takes BeforeCommit; without a job, it does nothing
  cancel  deletes the job; without a job, it does nothing`

func NewCommand() *cobra.Command {
	var o relayOptions
	c := &cobra.Command{
		Use:   "relay",
		Short: "Send the rows of an outbox table in PostgreSQL as jobs",
		Long:  relayLong,
		Example: `  fastqueue relay --print-schema | psql postgres://shop@127.0.0.1/shop
  fastqueue relay --postgres postgres://shop@127.0.0.1/shop
  fastqueue relay --postgres postgres://shop@db/shop --postgres-password-file db-password --table billing.outbox`,
		Args: cobra.ArbitraryArgs, // the usual errors would print the password of a misplaced URL
		PersistentPreRunE: func(c *cobra.Command, args []string) error {
			if len(args) > 0 || slices.ContainsFunc(o.URLs, IsURL) {
				return cli.Usage(errors.New("give the URL of the database with --postgres, the address of a node with --url, and no arguments"))
			}
			return cli.Configure(c, args)
		},
		RunE: func(c *cobra.Command, _ []string) error {
			cli.IgnoreHangup()
			cli.BufferErrors(c)
			return o.run(c)
		},
	}
	f := c.Flags()
	o.Connection.AddFlags(f)
	f.Var(&o.postgres, "postgres", "URL of the database, such as postgres://USER@HOST:5432/DATABASE; the PG variables supply what it lacks")
	f.StringVar(&o.postgresPasswordFile, "postgres-password-file", "", "file with the password of the database; it is read for each connection")
	f.StringVar(&o.table, "table", defaultTable, "name of the outbox table, TABLE or SCHEMA.TABLE; case-sensitive")
	f.StringVar(&o.metricsAddr, "metrics-addr", "", "address at which to serve /metrics without credentials, such as 127.0.0.1:9090 (default: none)")
	cli.AddChoice(f, &o.logFormat, "log-format", "text", "log format: text or json", "text", "json")
	f.BoolVar(&o.once, "once", false, "stop when no more rows can be sent, and fail if some are left")
	f.BoolVar(&o.acceptRowSecurity, "accept-row-security", false, "report no problem if row-level security hides rows, as for a relay that serves one tenant")
	f.BoolVar(&o.allowCancel, "allow-cancel", false, "also carry out the rows that stop or cancel a job; whoever can insert rows can then cause rollbacks")
	f.BoolVar(&o.printSchema, "print-schema", false, "print the SQL that creates the table, and do nothing else")
	return c
}

func (o *relayOptions) run(c *cobra.Command) error {
	table, err := ParseTable(o.table)
	if err != nil {
		return cli.Usage(fmt.Errorf("--table %q: %w", o.table, err))
	}
	if o.printSchema {
		_, err := io.WriteString(c.OutOrStdout(), table.Schema())
		return err
	}
	database, err := o.database()
	if err != nil {
		return cli.Usage(err)
	}
	api, err := o.Open()
	if err != nil {
		return err
	}
	defer api.Close()
	log := hclog.New(&hclog.LoggerOptions{Name: "relay", JSONFormat: o.logFormat == "json", Output: c.ErrOrStderr()})
	if err := checkRelayLogin(c.Context(), api, log); err != nil {
		return err
	}
	r := New(Options{
		Database: database, Table: table, Cluster: api, Jobs: api, Log: log,
		Once: o.once, AcceptRowSecurity: o.acceptRowSecurity, AllowCancel: o.allowCancel,
	})
	if o.metricsAddr != "" {
		server, err := serveRelayMetrics(o.metricsAddr, r.Metrics())
		if err != nil {
			return err
		}
		defer server.Close()
	}
	if err = r.Run(c.Context()); errors.Is(err, ErrRowsLeft) {
		return cli.Partly(err)
	}
	return err
}

func (o *relayOptions) database() (*Database, error) {
	if o.postgres.url == "" {
		return nil, errors.New("the database is missing: give --postgres postgres://USER@HOST:5432/DATABASE, or --postgres postgres:// to use only the PG variables")
	}
	database, err := ParseDatabase(o.postgres.url)
	if err != nil {
		return nil, fmt.Errorf("--postgres: %w", err)
	}
	if o.postgresPasswordFile != "" {
		database.Password = func() (string, error) { return cli.SecretOf("--postgres-password-file", o.postgresPasswordFile) }
		_, err = database.Password()
	}
	return database, err
}

// checkRelayLogin returns an error for wrong credentials. It only warns of a cluster that is down, because the relay waits for it.
func checkRelayLogin(ctx context.Context, api *client.Client, log hclog.Logger) error {
	_, err := admin.New(api).Caller(ctx)
	if cli.ExitCode(err) == cli.ExitDenied {
		return err
	}
	if err != nil && ctx.Err() == nil {
		log.Warn("cannot use the cluster", "error", cli.WithAddressHint(ctx, err))
	}
	return nil
}

func serveRelayMetrics(address string, metrics http.Handler) (*http.Server, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, cli.Usage(fmt.Errorf("--metrics-addr: %w", err))
	}
	routes := http.NewServeMux()
	routes.Handle("GET /metrics", metrics)
	server := &http.Server{Handler: routes, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute}
	go func() { _ = server.Serve(listener) }() // it ends only with Close
	return server, nil
}
