package cli

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cluster"
)

const (
	readinessLimit = 3 * time.Second // for one request
	maxReadiness   = 4 << 10         // bytes of a response
)

// IsReady is the result of readiness for a node that accepts requests.
const IsReady = "ready"

// Readiness asks a node whether it accepts requests. It returns IsReady, or the reason why not.
func Readiness(ctx context.Context, url string, config *tls.Config) string {
	ctx, cancel := context.WithTimeout(ctx, readinessLimit)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/readyz", nil)
	if err != nil {
		return err.Error()
	}
	h := http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true}}
	response, err := h.Do(r)
	if err != nil {
		return "not reachable: " + err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxReadiness))
	if err != nil {
		return "not reachable: " + err.Error()
	}
	if response.StatusCode == http.StatusOK {
		return IsReady
	}
	return fmt.Sprintf("not ready (%d): %s", response.StatusCode, strings.TrimSpace(string(body)))
}

// IsClusterPaused reports whether the cluster is known to be in the pause after a restore.
func IsClusterPaused(ctx context.Context, api *client.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, readinessLimit)
	defer cancel()
	view, err := admin.New(api).Cluster(ctx)
	return err == nil && view.Paused
}

// NoteClusterPause says so if the cluster is paused. Queues and schedules look active in that pause, because it is none of their settings.
func NoteClusterPause(c *cobra.Command, api *client.Client) {
	if IsClusterPaused(c.Context(), api) {
		c.PrintErrln(cluster.PausedText)
	}
}
