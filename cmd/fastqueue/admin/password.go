package admin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/internal/input"
)

func newChangePasswordCommand() *cobra.Command {
	var out cli.Output
	var fresh cli.NewPasswordFlag
	c := newOwnUserCommand(&cobra.Command{
		Use:   "change-password [USER]",
		Short: "Change the password of a user",
		Long: `Change the password of a user. This ends the logins of the user. API keys stay valid.

The command asks for the current and the new password, or takes them from --password-file (FASTQUEUE_PASSWORD) and
--new-password-file (FASTQUEUE_NEW_PASSWORD). If the password is lost, use "fastqueue auth reset-password".`,
		Example: `  fastqueue auth change-password ada
  fastqueue auth change-password ada --password-file old --new-password-file new`,
		Args: cobra.MaximumNArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, username, old string) error {
		password, err := fresh.Take(c, username)
		if err != nil {
			return err
		}
		if err := admin.New(api).ChangePassword(c.Context(), username, old, password); err != nil {
			return fmt.Errorf("change password of %s: %w", username, err)
		}
		return out.Print(c.OutOrStdout(), map[string]string{"username": username}, func(t *tabwriter.Writer) {
			fmt.Fprintf(t, "Changed the password of %s. Earlier logins have ended, API keys stay valid.\n", username)
		})
	})
	fresh.AddFlag(c)
	return c
}

// resetOptions are the flags of "auth reset-password".
type resetOptions struct {
	urls     []string
	dataDir  string
	password cli.NewPasswordFlag
}

func newResetPasswordCommand() *cobra.Command {
	var o resetOptions
	c := &cobra.Command{
		Use:   "reset-password USER",
		Short: "Replace a lost password, on the machine of a node",
		Long: `Replace a lost password. Earlier logins of the user end. API keys stay valid.

Run this command on the machine of a running node, as a user who can read its data directory. A secret in that directory
proves this to the node. The cluster needs a leader.

An admin who is logged in can also replace passwords from other machines, with POST /v1/auth/reset-password.`,
		Example: `  sudo fastqueue auth reset-password admin --data-dir /var/lib/fastqueue
  fastqueue auth reset-password admin --data-dir ./fastqueue-data --new-password-file new-password`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := resetPassword(c, &o, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(c.OutOrStdout(), "%s has a new password. Earlier logins have ended.\n", args[0])
			return nil
		},
	}
	f := c.Flags()
	cli.AddURLFlag(f, &o.urls, "address of the node on this machine")
	f.StringVar(&o.dataDir, "data-dir", cli.DefaultDataDir, "data directory of that node")
	o.password.AddFlag(c)
	return c
}

func resetPassword(c *cobra.Command, o *resetOptions, user string) error {
	if len(o.urls) != 1 {
		return cli.Usage(fmt.Errorf("%d addresses are set, and this command needs only that of the node on this machine, for example --url %s", len(o.urls), cli.DefaultURL))
	}
	// Check this before the user chooses a password. The secret changes with each use, so it is
	// read again afterwards.
	if _, err := readLocalSecret(o.dataDir); err != nil {
		return err
	}
	password, err := o.password.Take(c, user)
	if err != nil {
		return err
	}
	secret, err := readLocalSecret(o.dataDir)
	if err != nil {
		return err
	}
	api, err := client.New(client.Config{URLs: o.urls})
	if err != nil {
		return cli.Usage(err)
	}
	defer api.Close()
	if err := resetLocally(c.Context(), api, secret, user, password); err != nil {
		return fmt.Errorf("reset password of %s: %w", user, err)
	}
	return nil
}

func resetLocally(ctx context.Context, api *client.Client, secret, user, password string) error {
	err := admin.New(api).ResetPasswordLocally(ctx, secret, user, password)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusUnauthorized {
		return fmt.Errorf("%w Check that --data-dir and --url belong to the same node, and that there is no proxy in between", err)
	}
	return err
}

// readLocalSecret reads the secret that a running node keeps in its data directory.
func readLocalSecret(dataDir string) (string, error) {
	path := filepath.Join(dataDir, cli.LocalSecretFile)
	text, err := input.ReadFile(path)
	switch {
	case errors.Is(err, syscall.ENOTDIR):
		return "", cli.Usage(fmt.Errorf("--data-dir %s is not a directory: give the data directory of a node that runs on this machine", dataDir))
	case errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("%s does not exist: give the data directory of a node that runs on this machine with --data-dir", path)
	case errors.Is(err, fs.ErrPermission):
		return "", cli.WithExitCode(fmt.Errorf("%w: run this command as the same user as the node, or with sudo", err), cli.ExitDenied)
	case err != nil:
		return "", fmt.Errorf("local secret: %w", err)
	}
	return strings.TrimSpace(text), nil
}

// newOwnUserCommand completes a command that logs in as a user, named by its argument or by
// --username, with the current password. It changes this user.
func newOwnUserCommand(c *cobra.Command, out *cli.Output, run func(c *cobra.Command, api *client.Client, username, password string) error) *cobra.Command {
	var to cli.Connection
	to.AddFlags(c.Flags())
	out.AddFlags(c.Flags())
	c.RunE = func(c *cobra.Command, args []string) error {
		username, password, err := to.UserAndPassword(c, args)
		if err != nil {
			return err
		}
		api, err := to.OpenAs(username, password)
		if err != nil {
			return err
		}
		defer api.Close()
		return run(c, api, username, password)
	}
	return c
}
