package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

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
