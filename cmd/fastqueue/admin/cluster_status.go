package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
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

const (
	// readyTime is how long all nodes must stay ready, so that a node that crashes soon after its
	// start does not count.
	readyTime = 5 * time.Second
	lookPause = 500 * time.Millisecond
)

// look returns the state of the cluster, with fresh data from all nodes.
type look func(context.Context) (admin.Cluster, error)

// waitUntilReady returns when the next node may be restarted: all nodes have been ready for
// readyTime. It prints what it waits for. Nodes that do not respond or reject the credentials may
// be starting, so it tries again.
func waitUntilReady(ctx context.Context, look look, timeout time.Duration, progress io.Writer) (admin.Cluster, error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var reason string           // why the cluster is not ready
	var since, denied time.Time // when it became ready, and when the nodes began to reject the request
	for {
		view, err := look(limited)
		now := time.Now()
		if limited.Err() == nil {
			before := reason
			if reason = unreadiness(&view, err); reason != "" && reason != before {
				fmt.Fprintf(progress, "Waiting: %s.\n", reason)
			}
		}
		since = sinceWhen(since, reason == "", now)
		denied = sinceWhen(denied, isRejected(err), now)
		switch {
		case ctx.Err() != nil:
			return view, cli.StoppedError{}
		case limited.Err() != nil:
			return view, cli.WithExitCode(notReadyError(reason, timeout), cli.ExitUnavailable)
		case !since.IsZero() && now.Sub(since) >= readyTime:
			return view, nil
		case !denied.IsZero() && now.Sub(denied) >= readyTime:
			return view, err
		}
		select {
		case <-time.After(lookPause):
		case <-limited.Done():
		}
	}
}

// isRejected reports whether a node responded with an error that may be permanent.
func isRejected(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return err != nil && (!ok || !e.Unavailable() && e.Status < http.StatusInternalServerError)
}

// sinceWhen returns when a condition became true; zero while it is false.
func sinceWhen(before time.Time, isTrue bool, now time.Time) time.Time {
	switch {
	case !isTrue:
		return time.Time{}
	case before.IsZero():
		return now
	}
	return before
}

func notReadyError(reason string, timeout time.Duration) error {
	if reason == "" {
		reason = fmt.Sprintf("all nodes must be ready for %s", readyTime)
	}
	return fmt.Errorf("not all nodes are ready after %s: %s. Do not restart another node before this is repaired", timeout, reason)
}

// unreadiness returns why the next node must not be restarted yet. It is empty if it can be.
func unreadiness(v *admin.Cluster, err error) string {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Detail != "" { // without the request ID, which changes each time
		return strings.TrimSuffix(e.Detail, ".")
	}
	if err != nil {
		return err.Error()
	}
	var reasons []string
	for i := range v.Members {
		m := &v.Members[i]
		switch {
		case m.Damaged && m.Voter && m.Up: // it can exit at any time, and sends no snapshot
			reasons = append(reasons, m.Name+" has a damaged file")
		case len(m.Unreachable) > 0:
			reasons = append(reasons, m.Name+" cannot reach "+strings.Join(m.Unreachable, " and "))
		case m.Ready, m.Standby:
		case m.Draining:
			reasons = append(reasons, m.Name+" is stopping")
		case !m.Up:
			reasons = append(reasons, m.Name+" does not respond")
		case !m.Voter:
			reasons = append(reasons, m.Name+" is joining")
		case m.WritesStalled:
			reasons = append(reasons, "writes through "+m.Name+" fail")
		default:
			reasons = append(reasons, m.Name+" has not caught up")
		}
	}
	if len(reasons) == 0 && v.Leader == "" {
		return "the cluster has no leader"
	}
	return strings.Join(reasons, ", ")
}
