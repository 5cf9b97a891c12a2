//go:build system

package cluster

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	guessingAddresses   = 4
	guessingConnections = 50 // from each address
	guesses             = 20 // on each connection
)

// loginFrom sends a login from one of the loopback addresses of this machine, and returns the
// status.
func loginFrom(ctx context.Context, h *http.Client, url, password string) (int, error) {
	body := strings.NewReader(`{"username":"admin","password":"` + password + `"}`)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url+"/v1/auth/login", body)
	if err != nil {
		return 0, err
	}
	response, err := h.Do(r)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

// clientFrom returns a client whose connections come from a loopback address.
func clientFrom(address net.IP) *http.Client {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: address}}
	return &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext, MaxIdleConnsPerHost: guessingConnections}, Timeout: harness.Patience}
}

// guess tries wrong passwords from some addresses and 200 connections at once. It returns how many
// were checked. On a slow machine, some guesses wait for too long (503) and are not checked either.
func guess(t *testing.T, url string) (checked int64) {
	var all sync.WaitGroup
	var wrong atomic.Int64
	for a := range guessingAddresses {
		h := clientFrom(net.IPv4(127, 0, 1, byte(a+1)))
		for range guessingConnections {
			all.Go(func() {
				for range guesses {
					switch status, err := loginFrom(t.Context(), h, url, "wrong horse"); {
					case status == http.StatusUnauthorized:
						wrong.Add(1)
					case err != nil || status != http.StatusTooManyRequests && status != http.StatusServiceUnavailable:
						t.Errorf("a guess got %d, %v; want 401, 429 or 503", status, err)
					}
				}
			})
		}
	}
	all.Wait()
	return wrong.Load()
}

// checkLoginsDuringGuesses wants correct logins to succeed while 200 connections guess the password
// of the same user.
func checkLoginsDuringGuesses(t *testing.T, url string) {
	guessing, done := context.WithCancel(t.Context())
	var checked int64
	go func() {
		defer done()
		checked = guess(t, url)
	}()
	h, logins := clientFrom(net.IPv4(127, 0, 0, 2)), 0
	for ; guessing.Err() == nil || logins == 0; logins++ {
		if status, err := loginFrom(t.Context(), h, url, harness.AdminPassword); status != http.StatusOK || err != nil {
			t.Errorf("a correct login during the attack got %d, %v", status, err)
		}
	}
	if most := int64(guessingAddresses * auth.MaxWrongPasswords); checked == 0 || checked > most {
		t.Errorf("%d of %d guesses were checked, want 1 to %d", checked, guessingAddresses*guessingConnections*guesses, most)
	}
	t.Logf("%d correct logins during the attack", logins)
}

func TestSystemGuessersDoNotBlockLogins(t *testing.T) {
	// Runs alone, because the guessed passwords take all CPUs.
	c := harness.StartCluster(t, 1)
	checkLoginsDuringGuesses(t, c.Members[0].URL())
}

// TestSystemGuessersBehindHAProxyDoNotBlockLogins, because HAProxy tells the node where a request
// comes from.
func TestSystemGuessersBehindHAProxyDoNotBlockLogins(t *testing.T) {
	// Runs alone, because the guessed passwords take all CPUs.
	c := harness.StartCluster(t, 1, "--trusted-proxies", "127.0.0.1")
	// HAProxy would try unused addresses until its first checks fail, and a login can use up its retries on them.
	node := c.Members[0].HTTP
	p := harness.StartProxy(t, [3]string{node, node, node})
	p.WaitReady()
	checkLoginsDuringGuesses(t, p.URL())
}
