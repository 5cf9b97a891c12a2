package admin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func newAPIKeyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "api-key",
		Short: "Create, change, list and delete API keys (admins only)",
		Long: `Create, change, list and delete API keys, which are credentials for programs. Only admins can do this.

An API key needs no login. It belongs to no user, so it keeps working when people leave. Commands take it from --api-key-file or
FASTQUEUE_API_KEY.`,
		Example: `  fastqueue auth api-key create billing --can 'receive invoices' > billing-key
  fastqueue auth api-key list`,
	}
	c.AddCommand(newAPIKeyCreateCommand(), newAPIKeyUpdateCommand(), newAPIKeyListCommand(), newAPIKeyDeleteCommand())
	return c
}

func newAPIKeyCreateCommand() *cobra.Command {
	var out cli.Output
	var can canFlag
	var days int
	var forSQS bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "create NAME",
		Short: "Create an API key and print it",
		Long: `Create an API key and print it. The cluster does not store the key itself, so nobody can show it again.

Only the key goes to standard output, so you can redirect it to a file.

With --sqs, the key also works for Amazon SQS clients. The nodes must know that secret, so a stolen disk or backup reveals it.

` + rightsHelp,
		Example: `  fastqueue auth api-key create billing --can 'receive invoices' > billing-key
  fastqueue auth api-key create shop --can 'send orders.*' --can 'look *' --expires-in-days 90 -o json
  fastqueue auth api-key create worker --can 'manage *' --sqs > worker.env`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("expires-in-days") && days < 1 {
				return cli.Usage(fmt.Errorf("--expires-in-days %d: use 1 or more, or leave the flag out for a key that does not expire", days))
			}
			return checkRights(can)
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		k, err := admin.New(api).CreateAPIKeyWith(c.Context(), args[0], admin.APIKeySettings{Can: can, ExpiresInDays: days, SQS: forSQS})
		if err != nil {
			return fmt.Errorf("create API key %s: %w", args[0], err)
		}
		if !out.JSON() {
			c.PrintErrf("%s\nThe key is shown only now:\n", describeAPIKey(&k))
		}
		return out.Print(c.OutOrStdout(), k, func(t *tabwriter.Writer) {
			if forSQS {
				fmt.Fprintf(t, "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", k.AccessKeyID, k.SecretAccessKey)
				return
			}
			fmt.Fprintln(t, k.Key)
		})
	})
	can.addFlag(c.Flags())
	c.Flags().BoolVar(&forSQS, "sqs", false, "give the key a credential for Amazon SQS clients, and print it as environment variables")
	c.Flags().IntVar(&days, "expires-in-days", 0, daysUsage)
	return c
}

const daysUsage = "days until the key expires, from now on; 0 means never"

// describeAPIKey says what a key can do, and for how long.
func describeAPIKey(k *admin.APIKey) string {
	expires := "never expires"
	if k.Expires != nil {
		expires = "expires " + cli.ShownTime(k.Expires)
	}
	if k.SQS {
		expires += ", has an SQS credential"
	}
	return fmt.Sprintf("The API key %s, ID %s, %s and can: %s", k.Name, k.ID, expires, shownRights(k.Can))
}

func newAPIKeyUpdateCommand() *cobra.Command {
	var out cli.Output
	var can canFlag
	var days int
	var forSQS bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "update KEY-ID",
		Short: "Change what an API key can do, or when it expires",
		Long: `Change what an API key can do, or when it expires. The key itself stays the same, so programs need no new one.

The rights of --can replace all rights of the key. They apply to its next request.

--sqs=false revokes the credential for Amazon SQS clients at once and forever. Other programs keep working.

` + rightsHelp,
		Example: `  fastqueue auth api-key update 17 --can 'receive invoices' --can 'send emails'
  fastqueue auth api-key update 17 --expires-in-days 90
  fastqueue auth api-key update 17 --sqs=false`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(c *cobra.Command, args []string) error {
			switch typed := cli.IsTyped(c.Flag("sqs")); {
			case typed && forSQS:
				return cli.Usage(errors.New("--sqs can only be switched off, with --sqs=false: create another key for SQS clients"))
			case !typed && len(can) == 0 && !c.Flags().Changed("expires-in-days"):
				return cli.Usage(errors.New("nothing to change: give --can, --expires-in-days or --sqs=false"))
			}
			if err := checkKeyIDs(args); err != nil {
				return err
			}
			return checkRights(can)
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		change := admin.APIKeyUpdate{Can: can}
		if c.Flags().Changed("expires-in-days") {
			change.ExpiresInDays = &days
		}
		if cli.IsTyped(c.Flag("sqs")) {
			change.SQS = &forSQS
		}
		k, err := admin.New(api).UpdateAPIKey(c.Context(), args[0], change)
		if err != nil {
			return fmt.Errorf("update API key %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), k, func(t *tabwriter.Writer) { fmt.Fprintln(t, describeAPIKey(&k)) })
	})
	can.addFlag(c.Flags())
	c.Flags().BoolVar(&forSQS, "sqs", false, "with --sqs=false, revoke the credential for Amazon SQS clients")
	c.Flags().IntVar(&days, "expires-in-days", 0, daysUsage)
	return c
}

func newAPIKeyListCommand() *cobra.Command {
	var out cli.Output
	var createdBy string
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "list",
		Short: "List API keys, without the keys themselves",
		Example: `  fastqueue auth api-key list
  fastqueue auth api-key list --created-by ada`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		keys, err := cli.Collect(admin.New(api).APIKeys(c.Context(), createdBy))
		if err != nil {
			return fmt.Errorf("list API keys: %w", err)
		}
		return out.Print(c.OutOrStdout(), map[string][]admin.APIKey{"api_keys": keys}, func(t *tabwriter.Writer) { apiKeyTable(t, keys) })
	})
	c.Flags().StringVar(&createdBy, "created-by", "", "list only the API keys that this user has created")
	return c
}

// checkKeyIDs explains that several keys can have the same name.
func checkKeyIDs(ids []string) error {
	for _, id := range ids {
		if _, err := strconv.ParseUint(id, 10, 64); err != nil {
			return cli.Usage(fmt.Errorf("%q is not the ID of an API key, which is a number; `fastqueue auth api-key list` shows the IDs", id))
		}
	}
	return nil
}

// apiKeyTable has a column for owners only if a key has one.
func apiKeyTable(t *tabwriter.Writer, keys []admin.APIKey) {
	owned := slices.ContainsFunc(keys, func(k admin.APIKey) bool { return k.Owner != "" })
	row := func(columns, owner string) {
		if owned {
			columns += "\t" + cmp.Or(owner, "-")
		}
		fmt.Fprintln(t, columns)
	}
	row("ID\tNAME\tRIGHTS\tSQS\tBEGINS WITH\tCREATED\tEXPIRES\tLAST USED", "OWNER")
	for _, k := range keys {
		expires := cli.ShownTime(k.Expires)
		if k.Expired {
			expires += " (expired)"
		}
		sqs := "no"
		if k.SQS {
			sqs = "yes"
		}
		row(strings.Join([]string{k.ID, k.Name, shownRights(k.Can), sqs, k.Hint, cli.ShownTime(&k.Created), expires, cli.ShownTime(k.LastUsed)}, "\t"), k.Owner)
	}
}

func newAPIKeyDeleteCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:     "delete KEY-ID...",
		Short:   "Delete API keys, which stop working at once",
		Example: `  fastqueue auth api-key delete 17`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: func(_ *cobra.Command, args []string) error { return checkKeyIDs(args) },
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		for i, id := range args {
			if err := admin.New(api).DeleteAPIKey(c.Context(), id); err != nil {
				return cli.AfterSome(i, fmt.Errorf("delete API key %s: %w", id, err))
			}
			c.PrintErrf("Deleted the API key %s.\n", id)
		}
		return nil
	})
}
