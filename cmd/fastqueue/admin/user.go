package admin

import (
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func NewAuthCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "auth",
		Short: "Log in and out, and manage users and API keys",
		Example: `  fastqueue auth login ada
  fastqueue auth rights
  fastqueue auth create bob --can 'manage orders.*'
  fastqueue auth api-key create billing --can 'receive invoices'`,
	}
	c.AddCommand(
		newLoginCommand(),
		newLogoutCommand(),
		newUserCreateCommand(),
		newUserListCommand(),
		newUserRightsCommand(),
		newWhoCommand(),
		newUserDeleteCommand(),
		newChangePasswordCommand(),
		newResetPasswordCommand(),
		newAPIKeyCommand(),
		newIssuerCommand(),
	)
	return c
}

func newUserCreateCommand() *cobra.Command {
	var to cli.Connection
	var out cli.Output
	var password cli.NewPasswordFlag
	var can canFlag
	c := &cobra.Command{
		Use:   "create USER",
		Short: "Create a user",
		Long: `Create a user. Only admins can do this, unless registration is open (see "fastqueue serve --help").

--can says what the user can do. Only admins can give it. Without it, the user gets the right 'manage @registered' if registration is
open to you: with --registration open, or by default on a node that other machines cannot reach. That right covers only the queues
that such users create. Otherwise the user can do nothing until an admin grants rights with "fastqueue auth rights".

The command asks for the password of the new user, or takes it from --new-password-file or FASTQUEUE_NEW_PASSWORD. The flags
--username and --password-file are the credentials of the admin.`,
		Example: `  fastqueue auth create ada --can 'manage orders.*' --can 'look *'
  fastqueue auth create ada --can 'look *' --new-password-file ada-password
  fastqueue auth create ada --new-password-file ada-password --username admin --password-file admin-password`,
		Args:    cobra.ExactArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return checkRights(can) },
		RunE: func(c *cobra.Command, args []string) error {
			if to.PasswordFile != "" && to.Username == "" {
				return cli.Usage(errors.New("--password-file is the password of --username; give the password of the new user with --new-password-file"))
			}
			secret, err := password.Take(c, args[0])
			if err != nil {
				return err
			}
			open := to.OpenAnonymous
			if len(can) > 0 {
				open = to.Open
			}
			api, err := open()
			if err != nil {
				return err
			}
			defer api.Close()
			if err := admin.New(api).Register(c.Context(), args[0], secret, can...); err != nil {
				return fmt.Errorf("create user %s: %w", args[0], err)
			}
			return out.Print(c.OutOrStdout(), map[string]string{"username": args[0]}, func(t *tabwriter.Writer) {
				if len(can) > 0 {
					fmt.Fprintf(t, "Created the user %s, who can: %s\n", args[0], shownRights(can))
					return
				}
				fmt.Fprintf(t, "Created the user %s. `fastqueue auth rights %[1]s` shows and changes what this user can do.\n", args[0])
			})
		},
	}
	to.AddFlags(c.Flags())
	out.AddFlags(c.Flags())
	password.AddFlag(c)
	can.addFlag(c.Flags())
	return c
}

func newUserListCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:     "list",
		Aliases: []string{"users"},
		Short:   "List the users (admins only)",
		Example: `  fastqueue auth list
  fastqueue auth list -o json`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		users, err := cli.Collect(admin.New(api).Users(c.Context()))
		if err != nil {
			return fmt.Errorf("list users: %w", err)
		}
		return out.Print(c.OutOrStdout(), map[string][]admin.User{"users": users}, func(t *tabwriter.Writer) {
			fmt.Fprintln(t, "USER\tRIGHTS\tCREATED")
			for _, u := range users {
				fmt.Fprintf(t, "%s\t%s\t%s\n", u.Username, shownRights(u.Can), cli.ShownTime(&u.Created))
			}
		})
	})
}

func newUserDeleteCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "delete USER",
		Short: "Delete a user with its logins (admins only)",
		Long: `Delete a user with its logins (admins only). Queues stay, and so do API keys unless the user is their owner.

The command lists the API keys that the user has created. Delete those that the user may have kept.`,
		Example: `  fastqueue auth delete ada`,
		Args:    cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		if err := admin.New(api).RemoveUser(c.Context(), args[0]); err != nil {
			return fmt.Errorf("delete user %s: %w", args[0], err)
		}
		keys, err := cli.Collect(admin.New(api).APIKeys(c.Context(), args[0]))
		if err != nil {
			return cli.Partly(fmt.Errorf("deleted the user %s; list the API keys that this user has created: %w", args[0], err))
		}
		return out.Print(c.OutOrStdout(), map[string]any{"username": args[0], "api_keys": keys}, func(t *tabwriter.Writer) {
			fmt.Fprintf(t, "Deleted the user %s and all logins of this user.\n", args[0])
			if len(keys) > 0 {
				fmt.Fprintf(t, "\nThese API keys still work. %s has created them, and may have a copy:\n\n", args[0])
				apiKeyTable(t, keys)
			}
		})
	})
}
