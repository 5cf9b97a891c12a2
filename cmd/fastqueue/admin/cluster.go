package admin

import (
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func NewClusterCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Show the cluster, remove nodes and transfer leadership",
		Example: `  fastqueue cluster status
  fastqueue cluster join-token create`,
	}
	c.AddCommand(newClusterStatusCommand(), newClusterRemoveCommand(), newClusterTransferCommand(), newClusterResumeCommand(),
		newJoinTokenCommand(), newRotateKeysCommand(), newClusterCallersCommand(), newClusterAdvanceCommand())
	return c
}

func newClusterRemoveCommand() *cobra.Command {
	var yes bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node from the cluster",
		Long: `Remove a node from the cluster, so that it no longer counts towards the quorum.

The command fails if the remaining nodes would have no quorum. A leader transfers the leadership first. Do not remove a node
that is only down for a while.

Stop the removed node afterwards. It can only return with an empty data directory, by "fastqueue join". Before you delete
the old directory, copy the file admin-password: it may be the only copy of that password.`,
		Example: `  fastqueue cluster remove node3
  fastqueue cluster remove node3 --yes --url https://n1:9080 --api-key-file key`,
		Args: cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		name := args[0]
		if !yes {
			if err := cli.Confirm(c, "remove the node "+name+" from the cluster", name); err != nil {
				return err
			}
		}
		if err := admin.New(api).RemoveMember(c.Context(), name); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		fmt.Fprintf(c.OutOrStdout(), "%s is no longer a member of the cluster. Stop it if it runs. It can only return with an empty data directory.\n"+
			"Before you delete the old directory, copy the file %s: it may be the only copy of that password.\n", name, cli.AdminPasswordFile)
		return nil
	})
	cli.AddYesFlag(c, &yes)
	return c
}

func newClusterTransferCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "transfer [NODE]",
		Short: "Transfer the leadership to another node",
		Long: `Transfer the leadership to the named node, or to the most up-to-date voter.

Requests wait during the transfer, and none is lost. The former leader stays a member and may be elected again.`,
		Example: `  fastqueue cluster transfer
  fastqueue cluster transfer node2`,
		Args: cobra.MaximumNArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		name := ""
		if len(args) > 0 {
			name = args[0]
		}
		leader, err := admin.New(api).TransferLeadership(c.Context(), name)
		if err != nil {
			return fmt.Errorf("transfer leadership: %w", err)
		}
		return out.Print(c.OutOrStdout(), map[string]string{"leader": leader}, func(w *tabwriter.Writer) {
			fmt.Fprintf(w, "%s leads the cluster.\n", leader)
		})
	})
}

func newClusterResumeCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "resume",
		Short: "End the pause of a restored cluster",
		Long: `End the pause that "fastqueue restore" has begun. Queues and schedules that are paused themselves stay so.

Leases, delays, waits and retention periods that have run out in the meantime end now, and each schedule that has missed a time
sends one message.`,
		Example: "  fastqueue cluster resume",
		Args:    cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		wasPaused, err := admin.New(api).ResumeCluster(c.Context())
		if err != nil {
			return fmt.Errorf("resume the cluster: %w", err)
		}
		return out.Print(c.OutOrStdout(), map[string]bool{"was_paused": wasPaused}, func(w *tabwriter.Writer) {
			if wasPaused {
				fmt.Fprintln(w, "The cluster runs jobs again. Queues and schedules that are paused themselves stay so.")
			} else {
				fmt.Fprintln(w, "The cluster is not paused, so nothing has changed.")
			}
		})
	})
}

func newJoinTokenCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "join-token",
		Short: "Create, list and revoke join tokens",
		Long: `Create, list and revoke join tokens, the secrets with which nodes join the cluster. Nodes that have joined stay
members when the token expires or you revoke it.`,
		Example: `  fastqueue cluster join-token create > join-token
  fastqueue cluster join-token list`,
	}
	c.AddCommand(newJoinTokenCreateCommand(), newJoinTokenListCommand(), newJoinTokenRevokeCommand())
	return c
}

func newJoinTokenCreateCommand() *cobra.Command {
	var out cli.Output
	var expiresIn time.Duration
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "create",
		Short: "Create another join token and print it",
		Long: `Create another join token and print it. The cluster does not store the token itself, so nobody can show it again. Earlier
tokens stay valid.`,
		Example: `  fastqueue cluster join-token create > join-token
  fastqueue join n1:9081 --token-file join-token --data-dir fastqueue-data-4`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		token, err := admin.New(api).CreateJoinToken(c.Context(), expiresIn)
		if err != nil {
			return fmt.Errorf("create join token: %w", err)
		}
		return out.Print(c.OutOrStdout(), token, func(w *tabwriter.Writer) { fmt.Fprintln(w, token.Token) })
	})
	c.Flags().DurationVar(&expiresIn, "expires-in", time.Hour, "how long the token is valid (0: forever)")
	return c
}

func newRotateKeysCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "rotate-keys",
		Short: "End all logins and revoke all join tokens",
		Long: `End all logins, revoke all join tokens and print a new one, which does not expire.

Use this command after the disk of a node was stolen or copied: first remove the node, then rotate the keys. All users log in
again. API keys and the members of the cluster stay valid.`,
		Example: `  fastqueue cluster remove node3
  fastqueue cluster rotate-keys > join-token`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		token, err := admin.New(api).RotateKeys(c.Context())
		if err != nil {
			return fmt.Errorf("rotate keys: %w", err)
		}
		return out.Print(c.OutOrStdout(), token, func(w *tabwriter.Writer) { fmt.Fprintln(w, token.Token) })
	})
}

func newJoinTokenListCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:     "list",
		Short:   "List the valid join tokens, without the secrets",
		Example: "  fastqueue cluster join-token list",
		Args:    cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		tokens, err := admin.New(api).JoinTokens(c.Context())
		if err != nil {
			return fmt.Errorf("list join tokens: %w", err)
		}
		return out.Print(c.OutOrStdout(), map[string][]admin.JoinToken{"join_tokens": tokens}, func(w *tabwriter.Writer) {
			fmt.Fprintln(w, "ID\tCREATED\tEXPIRES")
			for _, t := range tokens {
				created, expires := "with the cluster", "never"
				if t.Created != nil {
					created = t.Created.UTC().Format(time.RFC3339)
				}
				if t.Expires != nil {
					expires = t.Expires.UTC().Format(time.RFC3339)
				}
				fmt.Fprintf(w, "%s\t%s\t%s\n", t.ID, created, expires)
			}
		})
	})
}

func newJoinTokenRevokeCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:   "revoke ID",
		Short: "Revoke a join token",
		Long: `Revoke a join token, so that no other node can join with it. Nodes that have joined with it stay members.

If your nodes start with --peers, give them another token first: they need one to join with an empty data directory.`,
		Example: `  fastqueue cluster join-token list
  fastqueue cluster join-token revoke 1f0c9a2b`,
		Args: cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		if err := admin.New(api).RevokeJoinToken(c.Context(), args[0]); err != nil {
			return fmt.Errorf("revoke join token %s: %w", args[0], err)
		}
		fmt.Fprintf(c.OutOrStdout(), "Revoked the join token %s.\n", args[0])
		return nil
	})
}
