package admin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// addDeprecatedAuth adds the commands, flags and forms of version 0.1 that others have replaced. Scripts
// can use them, but help and completion do not show them.
func addDeprecatedAuth(auth *cobra.Command) {
	find := func(path string) *cobra.Command {
		c, rest, err := auth.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			panic("no command " + path) // a programming error
		}
		return c
	}
	auth.AddCommand(newSetRoleCommand())
	addOwnPassword(find("delete"))
	addOfToList(find("api-key list"))
	addOfToDelete(find("api-key delete"))
}

func newSetRoleCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:     "set-role USER admin|user",
		Hidden:  true,
		Short:   "Make a user an admin, or an admin a user who can 'manage *' (deprecated: use \"fastqueue auth rights\")",
		Example: `  fastqueue auth set-role ada admin`,
		Args:    cobra.ExactArgs(2),
		PreRunE: func(_ *cobra.Command, args []string) error {
			if args[1] != "admin" && args[1] != "user" {
				return cli.Usage(fmt.Errorf("role %q: use admin or user", args[1]))
			}
			return nil
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		//lint:ignore SA1019 This command is as deprecated as the method.
		if err := api.SetRole(c.Context(), args[0], client.Role(args[1])); err != nil {
			return fmt.Errorf("set role of %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), map[string]string{"username": args[0], "role": args[1]}, func(t *tabwriter.Writer) {
			fmt.Fprintf(t, "%s has the role %s now.\n", args[0], args[1])
		})
	})
}

// addOwnPassword lets "auth delete" work with the password of the user. It asks for that password
// only if the caller is not an admin.
func addOwnPassword(c *cobra.Command) {
	asAdmin := c.RunE
	c.Args = cobra.MaximumNArgs(1)
	c.RunE = func(c *cobra.Command, args []string) error {
		to := cli.ConnectionOf(c.Flags())
		if len(args) == 0 && to.Username == "" {
			return cli.WrongArguments(c, args, errors.New("no user"))
		}
		var denied error
		if len(args) > 0 && !to.HasPasswordOf(args[0]) {
			if denied = asAdmin(c, args); cli.ExitCode(denied) != cli.ExitDenied {
				return denied
			}
		}
		username, password, err := to.UserAndPassword(c, args)
		if err != nil {
			return cmp.Or(denied, err)
		}
		return deleteOwnUser(c, to, username, password)
	}
}

func deleteOwnUser(c *cobra.Command, to *cli.Connection, username, password string) error {
	api, err := to.OpenAs(username, password)
	if err != nil {
		return err
	}
	defer api.Close()
	if err := api.DeleteUser(c.Context(), username, password); err != nil {
		return fmt.Errorf("delete user %s: %w", username, err)
	}
	out := cli.Output{Format: c.Flag("output").Value.String()}
	return out.Print(c.OutOrStdout(), map[string]string{"message": "User deleted successfully", "username": username}, func(t *tabwriter.Writer) {
		fmt.Fprintf(t, "Deleted the user %s and all logins of this user.\n", username)
	})
}

// addOfToList makes --of another name of --created-by.
func addOfToList(c *cobra.Command) {
	of := c.Flags().String(cli.OfFlag, "", "user whose API keys to list")
	c.Flag(cli.OfFlag).Hidden = true
	cli.RunFirst(c, func(c *cobra.Command, _ []string) error {
		if ok, err := cli.Prevails(c.Flag(cli.OfFlag), c.Flag("created-by")); !ok {
			return err
		}
		return c.Flags().Set("created-by", *of)
	})
}

// addOfToDelete makes "api-key delete --of" delete nothing unless all keys are those of this user. The
// command checks this itself, because nodes of version 0.2 would delete the key of any user.
func addOfToDelete(c *cobra.Command) {
	of := c.Flags().String(cli.OfFlag, "", "user whose API keys to delete")
	c.Flag(cli.OfFlag).Hidden = true
	cli.RunFirst(c, func(c *cobra.Command, ids []string) error {
		if *of == "" {
			return nil
		}
		api, err := cli.ConnectionOf(c.Flags()).Open()
		if err != nil {
			return err
		}
		defer api.Close()
		keys, err := cli.Collect(api.APIKeys(c.Context(), *of))
		if err != nil {
			return fmt.Errorf("list API keys of %s: %w", *of, err)
		}
		for _, id := range ids {
			if !slices.ContainsFunc(keys, func(k client.APIKey) bool { return k.ID == id }) {
				return cli.WithExitCode(fmt.Errorf("--of %s: this user has no API key %s, so nothing was deleted", *of, id), cli.ExitNotFound)
			}
		}
		return nil
	})
}
