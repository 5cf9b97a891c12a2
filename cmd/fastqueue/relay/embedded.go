package relay

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const defaultTable = "fastqueue_outbox"

// Embedded is a relay that runs inside a cluster for development or tests.
type Embedded struct {
	url   hiddenURL
	table string

	options Options // set by Check
}

// AddFlags adds flags that no variable or configuration file can set. Otherwise a development node
// could drain the outbox of production, whose URL a developer has in FASTQUEUE_POSTGRES.
func (e *Embedded) AddFlags(f *pflag.FlagSet, usage string) {
	f.Var(&e.url, "postgres", usage)
	f.StringVar(&e.table, "outbox-table", defaultTable, "name of the outbox table for --postgres, TABLE or SCHEMA.TABLE")
	cli.IgnoreSetting(f, "postgres")
	cli.IgnoreSetting(f, "outbox-table")
}

// IsWanted reports whether the command line names a database.
func (e *Embedded) IsWanted() bool { return e.url.url != "" }

// Check validates the flags.
func (e *Embedded) Check() (err error) {
	if !e.IsWanted() {
		return nil
	}
	if e.options.Table, err = ParseTable(e.table); err != nil {
		return fmt.Errorf("--outbox-table %q: %w", e.table, err)
	}
	if e.options.Database, err = ParseDatabase(e.url.url); err != nil {
		return fmt.Errorf("--postgres: %w", err)
	}
	return nil
}

// Start runs the relay until stop is called, and then closes its client. It waits for the database and the table.
func (e *Embedded) Start(api *client.Client, log hclog.Logger) (stop func()) {
	o := e.options
	o.Cluster, o.Jobs, o.Log, o.AllowCancel, o.AwaitSetup = api, api, log, true, true
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer api.Close()
		_ = New(o).Run(ctx) // with AwaitSetup, it logs each error and tries again
	}()
	return func() {
		cancel()
		<-ended
	}
}
