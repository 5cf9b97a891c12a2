package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/store/storepb"
)

func NewBackupCommand() *cobra.Command {
	var stale, follow bool
	var keys []string
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "backup FILE|-",
		Short: "Download a backup of the whole cluster while it works",
		Long: `Download a backup of the whole cluster while it works. It includes every write that was confirmed before. "fastqueue restore" makes a
new cluster of it.

The command writes a temporary file that ends with .part, checks it and renames it to FILE. This replaces a symbolic link,
unless you give --follow-links. With "-", it writes to standard output.

A backup contains all messages and the hashes of all passwords and API keys. The hash of an API key that has SQS switched on is a
working SQS credential, so store a backup like a password, or encrypt it with --backup-recipient. A backup does not contain the keys
with which the cluster signs logins.`,
		Example: `  fastqueue backup cluster.fqb
  fastqueue backup cluster.fqb.age --backup-recipient recipients.txt`,
		Args: cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		recipients, err := readRecipients(keys)
		if err != nil {
			return cli.Usage(err)
		}
		if scheme := schemeOf(args[0]); scheme != "" {
			return cli.Usage(fmt.Errorf(`%s:// is not a file: give the name of a file, or pipe "fastqueue backup -" to a program that uploads it`, scheme))
		}
		if args[0] == "-" {
			if term.IsTerminal(int(os.Stdout.Fd())) {
				return cli.Usage(errors.New("a backup is not text: give the name of a file, or redirect the output"))
			}
			if _, err := download(c.Context(), api, os.Stdout, stale, recipients); err != nil {
				return fmt.Errorf("backup: %w", err)
			}
			return nil
		}
		path := args[0]
		if target, err := os.Readlink(path); err == nil && !isStream(path) {
			if !follow {
				c.PrintErrf("fastqueue: the backup replaces the link %s, and %s is not updated; to write there, use --follow-links\n", path, target)
			} else if path, err = followLinks(path); err != nil {
				return fmt.Errorf("backup: %w", err)
			}
		}
		var m *storepb.Manifest
		err = writeBackupFile(c.Context(), path, func(w io.Writer) (err error) {
			m, err = download(c.Context(), api, w, stale, recipients)
			return err
		})
		if err != nil {
			return fmt.Errorf("backup: %w", err)
		}
		if isStream(args[0]) { // it can be the standard output
			c.SetOut(c.ErrOrStderr())
		}
		fmt.Fprintf(c.OutOrStdout(), "%s is a complete backup as of %s.\n", args[0], time.UnixMilli(m.Backup.CreatedMs).UTC().Format(time.RFC3339))
		if len(recipients) > 0 {
			fmt.Fprintln(c.OutOrStdout(), `It is encrypted. "fastqueue restore" needs --identity-file to read it.`)
		} else if strings.HasSuffix(args[0], archive.EncryptedSuffix) {
			c.PrintErrf("fastqueue: %s is not encrypted, because --%s is missing\n", args[0], recipientFlag)
		}
		return nil
	})
	c.Flags().BoolVar(&stale, "stale", false, "back up what the node knows, without asking the leader")
	c.Flags().BoolVar(&follow, "follow-links", false, "if FILE is a symbolic link, replace its target instead of the link")
	addRecipientFlag(c.Flags(), &keys)
	return c
}

// download writes a backup to w and checks it. An encrypted one gets its last chunk only after the check, so that age rejects a
// failed download.
func download(ctx context.Context, api *client.Client, w io.Writer, stale bool, recipients []age.Recipient) (*storepb.Manifest, error) {
	finish := func() error { return nil }
	if len(recipients) > 0 {
		encrypted, err := age.Encrypt(w, recipients...)
		if err != nil {
			return nil, fmt.Errorf("encrypt: %w", err)
		}
		w, finish = encrypted, encrypted.Close
	}
	v := store.NewVerifier()
	if err := admin.New(api).Backup(ctx, io.MultiWriter(w, v), stale); err != nil {
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = fmt.Errorf(`%w: "fastqueue cluster status" shows whether the node has found a damaged file`, err)
		}
		return nil, err
	}
	m, err := v.Close()
	if err != nil {
		return nil, fmt.Errorf("%w: try again, or use another node", err)
	}
	return m, finish()
}
