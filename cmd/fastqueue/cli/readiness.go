package cli

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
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
