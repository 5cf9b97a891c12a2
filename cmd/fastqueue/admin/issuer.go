package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func newIssuerCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "issuer",
		Short: "List, show and delete trusted issuers (admins only)",
		Long: `List, show and delete trusted issuers. Only admins can do this.

An issuer is a Kubernetes cluster or an OpenID Connect provider. Its tokens work like API keys, and its rules turn their claims into
rights. To create or change one, give "fastqueue apply" a file such as this:

  issuers:
    - name: kubernetes
      url: https://kubernetes.default.svc.cluster.local
      audience: fastqueue
      kubernetes: true
      rules:
        - {claims: {sub: "system:serviceaccount:shop:mailer"}, can: ["receive emails"]}`,
		Example: `  fastqueue auth issuer list
  fastqueue auth issuer show kubernetes`,
	}
	c.AddCommand(newIssuerListCommand(), newIssuerShowCommand(), newIssuerDeleteCommand())
	return c
}

func newIssuerListCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:     "list",
		Short:   "List trusted issuers",
		Example: "  fastqueue auth issuer list",
		Args:    cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		issuers, err := admin.New(api).Issuers(c.Context())
		if err != nil {
			return fmt.Errorf("list issuers: %w", err)
		}
		return out.Print(c.OutOrStdout(), map[string][]admin.Issuer{"issuers": issuers}, func(t *tabwriter.Writer) {
			fmt.Fprintln(t, "NAME\tAUDIENCE\tRULES\tURL")
			for _, i := range issuers {
				fmt.Fprintf(t, "%s\t%s\t%d\t%s\n", i.Name, i.Audience, len(i.Rules), i.URL)
			}
		})
	})
}

func newIssuerShowCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:     "show NAME",
		Short:   "Show the settings and rules of a trusted issuer",
		Example: "  fastqueue auth issuer show kubernetes",
		Args:    cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		issuers, err := admin.New(api).Issuers(c.Context())
		if err != nil {
			return fmt.Errorf("show issuer %s: %w", args[0], err)
		}
		var names []string
		for _, i := range issuers {
			if names = append(names, i.Name); i.Name == args[0] {
				return out.Print(c.OutOrStdout(), i, func(t *tabwriter.Writer) { issuerTable(t, &i) })
			}
		}
		hint := cmp.Or(cli.DidYouMean(args[0], names), "; `fastqueue auth issuer list` shows all")
		return cli.WithExitCode(fmt.Errorf("there is no issuer %q%s", args[0], hint), cli.ExitNotFound)
	})
}

func issuerTable(t *tabwriter.Writer, i *admin.Issuer) {
	keys, login := "from the URL", "no"
	switch {
	case i.Kubernetes:
		keys = "from the Kubernetes API server of each node"
	case i.CA != "":
		keys += ", with its own certificate authority"
	}
	if i.Login {
		login = "with the scopes " + strings.Join(append([]string{"openid"}, i.Scopes...), ", ")
	}
	fmt.Fprintf(t, "Name\t%s\nURL\t%s\nAudience\t%s\nKeys\t%s\nName claim\t%s\nConsole login\t%s\n", i.Name, i.URL, i.Audience, keys, i.NameClaim, login)
	if i.ClientSecretFingerprint != "" {
		fmt.Fprintf(t, "Client secret\tfingerprint %s\n", i.ClientSecretFingerprint)
	}
	for _, rule := range i.Rules {
		var claims []string
		for _, name := range slices.Sorted(maps.Keys(rule.Claims)) {
			claims = append(claims, fmt.Sprintf("%s is %q", name, rule.Claims[name]))
		}
		fmt.Fprintf(t, "Rule\tif %s: %s\n", strings.Join(claims, " and "), shownRights(rule.Can))
	}
}

func newIssuerDeleteCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:     "delete NAME...",
		Short:   "Delete trusted issuers, whose tokens stop working at once",
		Example: "  fastqueue auth issuer delete kubernetes",
		Args:    cobra.MinimumNArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		for i, name := range args {
			if err := admin.New(api).DeleteIssuer(c.Context(), name); err != nil {
				return cli.AfterSome(i, fmt.Errorf("delete issuer %s: %w", name, err))
			}
			c.PrintErrf("Deleted the issuer %s.\n", name)
		}
		return nil
	})
}
