package admin

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func newLoginCommand() *cobra.Command {
	var to cli.Connection
	var out cli.Output
	c := &cobra.Command{
		Use:   "login [USER]",
		Short: "Log in, so that other commands need no password",
		Long: `Log in, so that other commands need no password. "fastqueue auth logout" ends the login.

The command asks for the password, or takes it from --password-file or FASTQUEUE_PASSWORD. It stores the login in the file
fastqueue/login.json in your configuration directory, which only you can read. FASTQUEUE_LOGIN_DIR replaces the configuration
directory for that file. Other commands renew the login when they use it.

If you give several --url, all of them must be nodes of one cluster. Later commands need only one of them.`,
		Example: `  fastqueue auth login ada
  fastqueue auth login admin --url https://n1:9080 --url https://n2:9080 --password-file admin-password`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error { return logIn(c, &to, &out, args) },
	}
	to.AddFlags(c.Flags())
	out.AddFlags(c.Flags())
	return c
}

func logIn(c *cobra.Command, to *cli.Connection, out *cli.Output, args []string) error {
	store, err := cli.OpenLoginStore(to.URLs)
	if err != nil {
		return err
	}
	username, password, err := to.UserAndPassword(c, args)
	if err != nil {
		return err
	}
	store.Username = username
	api, err := to.Connect(client.Config{Username: username, Password: password, Tokens: store})
	if err != nil {
		return err
	}
	defer api.Close()
	if err := api.Login(c.Context()); err != nil {
		return fmt.Errorf("log in as %s: %w", username, err)
	}
	setting, err := cli.Overriding(c, username)
	if err != nil {
		return cli.Usage(err)
	}
	if setting != "" {
		c.PrintErrf("fastqueue: other commands will not use this login, because %s takes precedence: remove that setting\n", setting)
	}
	me, err := admin.New(api).Caller(c.Context())
	if err != nil {
		return cli.Partly(fmt.Errorf("logged in as %s; show rights: %w", username, err))
	}
	shown := map[string]any{"username": username, "can": me.Can, "urls": to.URLs, "file": store.Path()}
	return out.Print(c.OutOrStdout(), shown, func(t *tabwriter.Writer) {
		fmt.Fprintf(t, "Logged in as %s at %s. The login is stored in %s.\n%s\n", username, strings.Join(to.URLs, ", "), store.Path(), describeCaller(&me))
	})
}

func newLogoutCommand() *cobra.Command {
	var to cli.Connection
	var out cli.Output
	c := &cobra.Command{
		Use:   "logout",
		Short: "Log out and delete the stored login",
		Long: `Log out and delete the stored login.

If no node responds, the command still deletes the stored login, but it fails. The cluster then ends the login within a week.`,
		Example: `  fastqueue auth logout
  fastqueue auth logout --url https://n1:9080 --url https://n2:9080`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			store, err := cli.OpenLoginStore(to.URLs)
			if err != nil {
				return err
			}
			message, err := cli.EndLogin(c.Context(), &to, store)
			if err != nil {
				return err
			}
			return out.Print(c.OutOrStdout(), map[string]string{"message": message}, func(t *tabwriter.Writer) { fmt.Fprintln(t, message) })
		},
	}
	cli.AddURLFlag(c.Flags(), &to.URLs, "address of a node, as given to \"fastqueue auth login\"; one of several is enough")
	out.AddFlags(c.Flags())
	return c
}
