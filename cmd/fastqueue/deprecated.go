package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/bench"
)

// addDeprecated adds the commands, flags and forms of release 5412592 that others have replaced. Scripts
// can use them, but help and completion do not show them.
func addDeprecated(root *cobra.Command) {
	find := func(path string) *cobra.Command {
		c, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			panic("no command " + path) // a programming error
		}
		return c
	}
	find("auth").AddCommand(newSetRoleCommand())
	addOwnPassword(find("auth delete"))
	addOfToList(find("auth api-key list"))
	addOfToDelete(find("auth api-key delete"))
	addConnections(find("bench"))
}

const (
	ofFlag          = "of"
	connectionsFlag = "connections"
)

// isDeprecatedSetting reports whether variables and the configuration file can set a hidden flag.
func isDeprecatedSetting(name string) bool { return name == ofFlag || name == connectionsFlag }

// prevails reports whether a deprecated flag decides instead of the one that has replaced it. The command
// line takes precedence over settings, and among settings the newer name.
func prevails(old, current *pflag.Flag) (bool, error) {
	if isTyped(old) && isTyped(current) {
		return false, usage(fmt.Errorf("--%s is the old name of --%s: give only one of them", old.Name, current.Name))
	}
	return isTyped(old) || old.Changed && !current.Changed, nil
}

// runFirst makes a command run a step before its own work.
func runFirst(c *cobra.Command, step func(c *cobra.Command, args []string) error) {
	work := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := step(c, args); err != nil {
			return err
		}
		return work(c, args)
	}
}

func newSetRoleCommand() *cobra.Command {
	var out output
	return newAPICommand(&cobra.Command{
		Use:     "set-role USER admin|user",
		Hidden:  true,
		Short:   "Make a user an admin, or an admin a user who can 'manage *' (deprecated: use \"fastqueue auth rights\")",
		Example: `  fastqueue auth set-role ada admin`,
		Args:    cobra.ExactArgs(2),
		PreRunE: func(_ *cobra.Command, args []string) error {
			if args[1] != "admin" && args[1] != "user" {
				return usage(fmt.Errorf("role %q: use admin or user", args[1]))
			}
			return nil
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		//lint:ignore SA1019 This command is as deprecated as the method.
		if err := api.SetRole(c.Context(), args[0], client.Role(args[1])); err != nil {
			return fmt.Errorf("set role of %s: %w", args[0], err)
		}
		return out.print(c.OutOrStdout(), map[string]string{"username": args[0], "role": args[1]}, func(t *tabwriter.Writer) {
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
		to := connectionOf(c.Flags())
		if len(args) == 0 && to.username == "" {
			return wrongArguments(c, args, errors.New("no user"))
		}
		var denied error
		if len(args) > 0 && !to.hasPasswordOf(args[0]) {
			if denied = asAdmin(c, args); exitCode(denied) != exitDenied {
				return denied
			}
		}
		username, password, err := to.userAndPassword(c, args)
		if err != nil {
			return cmp.Or(denied, err)
		}
		return deleteOwnUser(c, to, username, password)
	}
}

// hasPasswordOf reports whether the only credential of a command is a password that can be a user's own.
func (c *connection) hasPasswordOf(username string) bool {
	if key, _, _ := c.apiKey(); key != "" {
		return false
	}
	password, _, _ := c.password() // the command reports these errors when it uses the secrets
	return c.username == username && password != "" || c.username == "" && c.passwordFile != ""
}

func deleteOwnUser(c *cobra.Command, to *connection, username, password string) error {
	api, err := to.openAs(username, password)
	if err != nil {
		return err
	}
	defer api.Close()
	if err := api.DeleteUser(c.Context(), username, password); err != nil {
		return fmt.Errorf("delete user %s: %w", username, err)
	}
	out := output{format: c.Flag("output").Value.String()}
	return out.print(c.OutOrStdout(), map[string]string{"message": "User deleted successfully", "username": username}, func(t *tabwriter.Writer) {
		fmt.Fprintf(t, "Deleted the user %s and all logins of this user.\n", username)
	})
}

// addOfToList makes --of another name of --created-by.
func addOfToList(c *cobra.Command) {
	of := c.Flags().String(ofFlag, "", "user whose API keys to list")
	c.Flag(ofFlag).Hidden = true
	runFirst(c, func(c *cobra.Command, _ []string) error {
		if ok, err := prevails(c.Flag(ofFlag), c.Flag("created-by")); !ok {
			return err
		}
		return c.Flags().Set("created-by", *of)
	})
}

// addOfToDelete makes "api-key delete --of" delete nothing unless all keys are those of this user. The
// command checks this itself, because nodes of release 2e21edc would delete the key of any user.
func addOfToDelete(c *cobra.Command) {
	of := c.Flags().String(ofFlag, "", "user whose API keys to delete")
	c.Flag(ofFlag).Hidden = true
	runFirst(c, func(c *cobra.Command, ids []string) error {
		if *of == "" {
			return nil
		}
		api, err := connectionOf(c.Flags()).open()
		if err != nil {
			return err
		}
		defer api.Close()
		keys, err := collect(api.APIKeys(c.Context(), *of))
		if err != nil {
			return fmt.Errorf("list API keys of %s: %w", *of, err)
		}
		for _, id := range ids {
			if !slices.ContainsFunc(keys, func(k client.APIKey) bool { return k.ID == id }) {
				return exitError{fmt.Errorf("--of %s: this user has no API key %s, so nothing was deleted", *of, id), exitNotFound}
			}
		}
		return nil
	})
}

// addConnections makes "bench --connections N" mean N callers with a connection each. Mode fill keeps
// the Go client, because it sent batches.
func addConnections(c *cobra.Command) {
	f := c.Flags()
	f.Int(connectionsFlag, 0, "number of connections, each with one request at a time")
	connections := c.Flag(connectionsFlag)
	connections.Hidden = true
	runFirst(c, func(c *cobra.Command, _ []string) error {
		if ok, err := prevails(connections, c.Flag("callers")); !ok {
			return err
		}
		if !f.Changed("http") && c.Flag("mode").Value.String() != bench.ModeFill {
			if err := f.Set("http", "true"); err != nil {
				return err
			}
		}
		return f.Set("callers", connections.Value.String())
	})
}

// MarshalJSON also writes the commands of a setting under their old name.
func (s shownSetting) MarshalJSON() ([]byte, error) {
	type fields shownSetting // without this method
	return json.Marshal(struct {
		fields
		Verbs []string `json:"verbs"`
	}{fields(s), s.Commands})
}
