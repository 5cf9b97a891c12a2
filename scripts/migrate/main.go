// Migrate converts a data directory of version 0.1 to that of a new cluster with one node. run.sh builds and runs it, and
// docs/upgrading.md describes the steps.
//
// The exporter (export.go) reads the old data with the old code. This program checks that no other node has newer data
// (position.go), writes the new files (convert.go) and replaces the old ones (directory.go).
package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
)

const usage = `Migrate the data directory of a stopped node of version 0.1. See docs/upgrading.md.

  scripts/migrate/run.sh DATA_DIR               migrate a single node
  scripts/migrate/run.sh --position DATA_DIR    print where the log of a node ends
  scripts/migrate/run.sh DATA_DIR POSITION...   migrate the node of a cluster, unless another one has newer data

`

type options struct {
	onlyPosition    bool
	withoutMajority bool
	others          []position
}

func main() {
	var o options
	flags := pflag.NewFlagSet("migrate", pflag.ContinueOnError)
	flags.BoolVar(&o.onlyPosition, "position", false, "print the position of the node, and change nothing")
	flags.BoolVar(&o.withoutMajority, "without-majority", false, "migrate although the disks of most nodes are lost; confirmed writes can be missing")
	flags.Usage = func() { fmt.Print(usage, flags.FlagUsages()) }
	err := flags.Parse(os.Args[1:])
	switch {
	case errors.Is(err, pflag.ErrHelp):
		return
	case err != nil:
	case flags.Arg(0) == "":
		err = errors.New("DATA_DIR is missing")
	case o.onlyPosition && flags.NArg() > 1:
		err = errors.New("--position needs only DATA_DIR")
	default:
		o.others, err = parsePositions(flags.Args()[1:])
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "migrate: %v\n\n%s%s", err, usage, flags.FlagUsages())
		os.Exit(2)
	}
	if err := o.run(flags.Arg(0), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "migrate:", err)
		os.Exit(1)
	}
}

func (o options) run(path string, out io.Writer) error {
	d, err := openDirectory(path)
	if err != nil {
		return err
	}
	defer d.close()
	switch err := cluster.CheckDirectory(path); {
	case errors.Is(err, cluster.ErrNeedsMigration):
		if err := o.prepare(d, out); err != nil || o.onlyPosition {
			return errors.Join(err, os.RemoveAll(d.path(workDir)))
		}
		if err := d.begin(); err != nil {
			return fmt.Errorf("%w: fix that, and run the same command again", err)
		}
	case errors.Is(err, cluster.ErrUnfinishedMigration) && !o.onlyPosition:
	case err != nil:
		return err
	case o.onlyPosition || !exists(d.path(workDir)):
		return fmt.Errorf("%s needs no migration, because it already has today's format: start the node with \"fastqueue serve\"", path)
	}
	if err := d.finish(); err != nil {
		return fmt.Errorf("%w: fix that, and run the same command again", err)
	}
	fmt.Fprintf(out, "%s is migrated, and the old data is in %s.\nStart this node with \"fastqueue serve\". "+
		"Other nodes need empty data directories and \"fastqueue join\".\n", path, d.path(oldDir))
	return nil
}

// prepare writes the new files to the work directory. It changes nothing else.
func (o options) prepare(d *directory, out io.Writer) error {
	node, err := d.openOldNode()
	if err != nil {
		return err
	}
	e, err := startExporter(d, node.LogStore)
	if err != nil {
		return err
	}
	defer e.stop()
	first, err := e.next()
	if err != nil {
		return err
	}
	own := newPosition(node.ClusterID, node.ID, first.Log.Term, first.Log.Entry)
	if o.onlyPosition {
		_, err := fmt.Fprintln(out, own)
		return err
	}
	if err := checkNewest(node.ClusterID, own, o.others); err != nil {
		return err
	}
	if err := checkMajority(own, o.others, first.Log.Voters); err != nil && !o.withoutMajority {
		return err
	}
	if exists(d.path(oldDir)) {
		return fmt.Errorf("%s is left from an earlier migration: move it away", d.path(oldDir))
	}
	c, err := cluster.Migrate(cluster.RestoreOptions{
		DataDir: d.path(workDir, "new"), NodeName: node.Name, LogStore: node.LogStore, Version: "migrated", Logger: hclog.NewNullLogger(),
	}, func(m *fsm.Migration) error { return convert(e.next, m) })
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "users     %d\nAPI keys  %d\nqueues    %d\nmessages  %d (%d ready, %d leased, %d delayed)\n\n",
		c.Users, c.APIKeys, c.Queues, c.Ready+c.Leased+c.Delayed, c.Ready, c.Leased, c.Delayed)
	return nil
}
