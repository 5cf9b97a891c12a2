package admin

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func newClusterStatusCommand() *cobra.Command {
	var out cli.Output
	var wait bool
	var timeout time.Duration
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "status",
		Short: "Show the health of the cluster and its nodes",
		Long: `Show the health of the cluster in a sentence, and its nodes in a table. The exit code is 0 if a node has responded,
whatever the health is, so use --wait in scripts.

With --wait, the command returns when you can safely restart the next node: every node responds, votes, has caught up, has no
damaged file and is not stopping. Standbys do not count. It fails with exit code 5 if this takes
longer than --timeout.

The command works without a leader if you use an API key or a recent login. If no node accepts the credentials, the command shows
whether each --url is ready.

LAG is the number of log entries that a node has not applied yet, and SECONDS is their age. CLOCK is the difference between the
clock of a node and that of the node that responds.`,
		Example: `  fastqueue cluster status
  fastqueue cluster status --url https://n1:9080 --url https://n2:9080 --url https://n3:9080 --api-key-file key
  fastqueue cluster status -o json

  # restart all nodes, one after the other
  for n in n1 n2 n3; do ssh $n systemctl restart fastqueue && fastqueue cluster status --wait || break; done`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) (err error) {
		var view admin.Cluster
		if wait {
			view, err = waitUntilReady(c.Context(), admin.New(api).ClusterNow, timeout, c.ErrOrStderr())
		} else {
			view, err = admin.New(api).Cluster(c.Context())
		}
		if err != nil {
			return errors.Join(fmt.Errorf("cluster status: %w", err), reportReadiness(c, err))
		}
		return out.Print(c.OutOrStdout(), view, func(w *tabwriter.Writer) { statusTable(w, &view) })
	})
	c.Flags().BoolVar(&wait, "wait", false, "wait until you can safely restart the next node")
	cli.IgnoreSetting(c.Flags(), "wait") // FASTQUEUE_WAIT is how long "fastqueue receive" waits
	c.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "longest time that --wait waits")
	return c
}

// statusTable prints the summary of the cluster and one line for each node.
func statusTable(w *tabwriter.Writer, v *admin.Cluster) {
	fmt.Fprintf(w, "%s\n\n", v.Summary)
	fmt.Fprintln(w, "NODE\tROLE\tUP\tLAG\tSECONDS\tAPPLIED\tDISK FREE\tVERSION\tCLOCK\tAPI")
	var plain []string
	for i := range v.Members {
		m := &v.Members[i]
		if m.PlainHTTP {
			plain = append(plain, m.Name)
		}
		columns := []string{m.Name, role(m), yesNo(m.Up), "?", "?", "?", "?", "?", "?", m.HTTP}
		if m.LastContactMs >= 0 { // it had contact with the responding node since that started
			columns[3], columns[4], columns[5] = fmt.Sprint(m.Lag), fmt.Sprintf("%.1f", m.LagSeconds), fmt.Sprint(m.AppliedIndex)
			columns[6], columns[8] = diskFree(m), fmt.Sprintf("%+d ms", m.ClockDifferenceMs)
		}
		if m.Version != "" {
			columns[7] = shortVersion(m.Version)
		}
		fmt.Fprintln(w, strings.Join(columns, "\t"))
	}
	if len(plain) > 0 {
		fmt.Fprintf(w, "\nWithout HTTPS (--plain-http): %s.\n", strings.Join(plain, ", "))
	}
	fmt.Fprintf(w, "\nAs seen by %s.", v.Node)
	if v.Leader == "" {
		fmt.Fprintf(w, " Its last contact with a leader was %s ago.", (time.Duration(v.LeaderLastContactMs) * time.Millisecond).Round(time.Second))
	}
	fmt.Fprintln(w)
}

func role(m *admin.Member) string {
	name := "follower"
	switch {
	case m.Leader:
		name = "leader"
	case m.Standby:
		name = "standby"
	case !m.Voter:
		name = "joining" // it becomes a voter when it has caught up
	}
	if m.Draining {
		name += ", stopping"
	}
	return name
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "NO"
}

func diskFree(m *admin.Member) string {
	text := cli.ShownBytes(m.DiskFree)
	if m.DiskLow {
		text += " LOW"
	}
	return text
}

// shortVersion shortens the commit in a version.
func shortVersion(v string) string {
	name, commit, found := strings.Cut(v, " ")
	if !found {
		return v
	}
	return name + " " + commit[:min(len(commit), 7)]
}

// reportReadiness prints whether each node is ready, which needs neither credentials nor a leader.
// It prints nothing if cause has nothing to do with the state of the cluster.
func reportReadiness(c *cobra.Command, cause error) error {
	if e, ok := errors.AsType[*client.Error](cause); !ok || e.Status != 0 && e.Status < http.StatusInternalServerError {
		return nil
	}
	trusted := cli.ConnectionOf(c.Flags())
	config, configErr := trusted.TLSConfig()
	urls, err := c.Flags().GetStringSlice("url")
	if err = errors.Join(err, configErr); err != nil {
		return err
	}
	c.PrintErrln("No node could show the cluster. Readiness of each node:")
	for _, url := range urls {
		c.PrintErrf("  %s  %s\n", url, cli.Readiness(c.Context(), url, config))
	}
	return nil
}
