package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"text/tabwriter"

	"filippo.io/age"
	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// restore has the flags of the command.
type restore struct {
	check        bool
	resetTime    bool
	paused       bool
	list         bool
	beforeEntry  uint64
	identityFile string
	identities   []age.Identity // from identityFile
	dataDir      string
	nodeName     string
	logStore     string
	stopped      *cluster.StoppedNode // nil: the source is a backup
}

func NewRestoreCommand() *cobra.Command {
	var r restore
	var out cli.Output
	c := &cobra.Command{
		Use:   "restore SOURCE",
		Short: "Start a new cluster from a backup or from what is left of a cluster",
		Long: `Write the data directory of the first node of a new cluster. Then start this node with "fastqueue serve", and let other nodes join
with empty data directories.

SOURCE is one of these:
  - A backup: a file, s3://BUCKET/PREFIX/NAME, or "-" for standard input. An encrypted one needs --identity-file.
  - The directory or s3://BUCKET/PREFIX of --backup-to, for the newest backup there. --list shows all of them.
  - The data directory of a stopped node, which is all that you need after the loss of a majority. The command only reads it, and
    includes the last writes, even if they were never confirmed. If a log entry stops the nodes, --before-entry drops it.
  - The data directory of a stopped standby, after the loss of the other site. The command prints the time of its last entry.

The new cluster is paused: it delivers no messages, fires no schedules and lets nothing expire until "fastqueue cluster resume".
The command lists what is overdue and counts all waits for signals, which the backup can lack, so that you can repair them first.
It also pauses and lists the bulk tasks that were running. Each needs its own "fastqueue task resume".

The new cluster has the users, passwords, API keys, queues and messages of SOURCE. People log in again, and old receipts are no longer
valid. The join token is that of $` + cli.JoinTokenVariable + `, or a new one in the data directory. Keep the nodes of the old cluster off.

With --check, the command reads everything and prints what it contains. It fails if records contradict each other, or if a timer would stop
the new cluster. For this, it writes temporary files to $TMPDIR.`,
		Example: `  fastqueue restore cluster.fqb --check
  fastqueue restore s3://backups/fastqueue --list
  fastqueue restore cluster.fqb.age --identity-file key.txt --check
  fastqueue restore cluster.fqb --data-dir /var/lib/fastqueue --node-name n1
  fastqueue restore /mnt/old-disk/fastqueue --data-dir /var/lib/fastqueue
  fastqueue restore /var/lib/fastqueue/standby --data-dir /var/lib/fastqueue/data
  fastqueue restore /var/lib/fastqueue --before-entry 4711 --check`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error { return r.run(c, args[0], &out) },
	}
	f := c.Flags()
	f.BoolVar(&r.check, "check", false, "check all records and print what SOURCE contains, but restore nothing")
	f.BoolVar(&r.list, "list", false, "list the scheduled backups in SOURCE, but restore nothing")
	f.StringVar(&r.identityFile, "identity-file", "", "file with the secret key for an encrypted backup, as age-keygen writes it")
	f.StringVar(&r.dataDir, "data-dir", "", "empty directory for the data of the new node; created if it does not exist")
	f.StringVar(&r.nodeName, "node-name", "", "name of the new node (default: that of the stopped node, or as for serve)")
	cli.AddChoice(f, &r.logStore, "log-store", "", "Raft log store: wal or bolt (default: that of the stopped node, or wal)", "wal", "bolt")
	f.BoolVar(&r.paused, "paused", true, "pause all queues, schedules and timers of the new cluster until \"fastqueue cluster resume\"; with --paused=false, overdue waits time out immediately")
	f.BoolVar(&r.resetTime, "reset-time", false, "set the time of the cluster back to this machine's clock, if a wrong clock has moved it ahead")
	f.Uint64Var(&r.beforeEntry, "before-entry", 0, "number of a log entry of the stopped node; drops this entry and all later ones")
	out.AddFlags(f)
	return c
}

func (r *restore) run(c *cobra.Command, source string, out *cli.Output) error {
	if c.Flags().Changed("before-entry") && (r.beforeEntry == 0 || r.list) {
		return cli.Usage(errors.New("--before-entry needs the number of a log entry, which is at least 1, and does not work with --list"))
	}
	if r.list {
		if r.check {
			return cli.Usage(errors.New("--list reads no backup: give either --list or --check"))
		}
		return listBackups(c, source, out)
	}
	if !r.check && r.dataDir == "" {
		return cli.Usage(errors.New("give an empty directory with --data-dir, or only look at the source with --check or --list"))
	}
	if err := r.complete(c.Context(), source); err != nil {
		return err
	}
	log := hclog.New(&hclog.LoggerOptions{Name: "fastqueue", Level: hclog.Error, Output: os.Stderr})
	open := func(work string) (io.ReadCloser, error) { return r.open(c, source, work, log) }
	limit := limitMemory().Limit
	if r.stopped != nil {
		r.stopped.Memory = limit
	}
	var found cluster.Restored
	var err error
	if r.check {
		found, err = cluster.CheckBackup(open, limit, log)
	} else {
		found, err = cluster.Restore(open, cluster.RestoreOptions{
			DataDir: r.dataDir, NodeName: r.nodeName, LogStore: r.logStore, Version: cli.Version(), Logger: log, JoinToken: r.secrets, ResetTime: r.resetTime,
			Paused: r.paused, Wall: wallClock(), Memory: limit,
		})
	}
	if err != nil {
		return fmt.Errorf("restore %s: %w", source, r.explain(c.ErrOrStderr(), err))
	}
	content := r.contentOf(found)
	err = out.Print(c.OutOrStdout(), content, func(w *tabwriter.Writer) {
		content.print(w)
		if r.check && len(content.Problems) == 0 && found.Rehearsal.Crash == nil {
			fmt.Fprintln(w, "problems\tnone")
		}
		if !r.check && found.Rehearsal.Crash == nil {
			fmt.Fprintf(w, "\n%s has this data now. Start the node %s there with \"fastqueue serve\". Other nodes join with empty data directories.\n"+
				"Keep the nodes of the old cluster off.\n", r.dataDir, r.nodeName)
			r.printConsequences(w, content.Time)
		}
	})
	if err := errors.Join(err, r.verdict(c.ErrOrStderr(), found)); err != nil || r.beforeEntry == 0 {
		return err
	}
	return r.checkCut(c.ErrOrStderr())
}

// complete finds out what the source is, and sets the defaults.
func (r *restore) complete(ctx context.Context, source string) error {
	err := checkScheme(source)
	if err != nil {
		return cli.Usage(err)
	}
	if r.identities, err = readIdentities(r.identityFile); err != nil {
		return cli.Usage(err)
	}
	if isFolder(source) {
		r.stopped, err = cluster.ReadStoppedNode(source)
		if err != nil && (cluster.CheckDirectory(source) != nil || !hasBackups(ctx, source)) {
			return cli.Usage(err)
		}
	}
	o := Options{nodeName: r.nodeName, advertiseCluster: defaultClusterAddr}
	if r.stopped != nil {
		setIfEmpty(&o.nodeName, r.stopped.Name)
		setIfEmpty(&r.logStore, r.stopped.LogStore)
		r.stopped.Before = r.beforeEntry
	} else if r.beforeEntry != 0 {
		return cli.Usage(fmt.Errorf("--before-entry needs the data directory of a stopped node, and %s is none. A backup has no log", source))
	}
	setIfEmpty(&r.logStore, "wal")
	if r.check {
		return nil
	}
	if r.stopped != nil && r.stopped.Owns(r.dataDir) {
		return cli.Usage(fmt.Errorf("--data-dir %s belongs to the source, which a restore never changes: choose an empty directory, "+
			"or move the files away and give their new place as SOURCE", r.dataDir))
	}
	if err := errors.Join(o.completeName(), CheckDataDir(r.dataDir), CheckGivenSecrets()); err != nil {
		return cli.Usage(err)
	}
	r.nodeName = o.nodeName
	return nil
}

func setIfEmpty(s *string, value string) {
	if *s == "" {
		*s = value
	}
}

// open returns the backup, or one of the stopped node.
func (r *restore) open(c *cobra.Command, source, work string, log hclog.Logger) (io.ReadCloser, error) {
	if r.stopped != nil {
		return r.stopped.Backup(work, cli.Version(), log)
	}
	stored, err := openBackup(c, source)
	if err != nil {
		return nil, err
	}
	plain, err := archive.Decrypt(stored, r.identities)
	switch {
	case errors.Is(err, archive.ErrNoIdentity):
		err = fmt.Errorf("%w: give the file with its secret key as --identity-file", err)
	case errors.Is(err, archive.ErrWrongIdentity):
		err = fmt.Errorf("%w than those in %s: give another --identity-file", err, r.identityFile)
	}
	if err != nil {
		return nil, errors.Join(err, stored.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, stored}, nil
}

// secrets returns the join token. It also copies the admin password, which is still valid.
func (r *restore) secrets() (string, error) {
	if r.stopped != nil {
		err := store.CopyFile(filepath.Join(r.stopped.Dir, cli.AdminPasswordFile), filepath.Join(r.dataDir, cli.AdminPasswordFile))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("copy admin password: %w", err)
		}
	}
	return Secret(cli.JoinTokenVariable, filepath.Join(r.dataDir, JoinTokenFile), transport.NewJoinToken)
}
