//go:build system

package machines

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
	"github.com/fastqueue/fastqueue/systemtest/traffic"
)

// In each case n1 is cut off, which is the node that the clients use first.
func TestSystemMachinesLoseNoJobInPartitions(t *testing.T) {
	t.Parallel()
	if !sandbox.Enter(t, programs...) {
		return
	}
	c := startCluster(t, nil)
	jobs := traffic.Start(t, c.config(names...))
	jobs.StartWorker()
	for _, partition := range []struct {
		what, leader string
		begin        func()
	}{
		{"the leader loses its cable", "n1", func() { c.unplug("n1") }},
		{"the leader reaches only its clients", "n1", func() { c.sever("n1", "n2"); c.sever("n1", "n3") }},
		{"a follower loses only the leader", "n2", func() { c.sever("n1", "n2") }},
	} {
		c.lead(partition.leader)
		jobs.During(partition.what, func() {
			partition.begin()
			c.await("n2 has a leader, and misses n1", func(s admin.Cluster) bool {
				missed := slices.ContainsFunc(s.Members, func(m admin.Member) bool { return m.Name == "n1" && !m.Up })
				return missed && s.Leader != "" && s.Leader != "n1"
			}, "n2")
			jobs.AwaitSends("library")
			c.heal()
			c.awaitHealth()
		})
	}
	jobs.Finish()
}

// With each of these faults, all nodes respond, but the loss of one more would stop all writes.
func TestSystemMachinesAdmitThatNoNodeCanBeLost(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*cluster){
		"wrong MTU":   func(c *cluster) { c.lowerMTU("n3") },
		"broken link": func(c *cluster) { c.sever("n2", "n3") },
	} {
		t.Run(name, func(t *testing.T) {
			if !sandbox.Enter(t, programs...) {
				return
			}
			c := startCluster(t, nil)
			c.lead("n2")
			begin(c)
			// The fault must show under writes, and for longer than the moment of an election.
			rounds := 0
			harness.EventuallyWithin(t, 2*harness.Patience, "no node promises a spare", func() error {
				err := errors.Join(traffic.Post(t.Context(), c.config("n1"), queue, strings.Repeat(rand.Text(), 400)), c.noSpare())
				time.Sleep(time.Second)
				if rounds++; err != nil {
					rounds = 0
				}
				if rounds < 5 {
					return errors.Join(err, fmt.Errorf("it held %d times in a row", rounds))
				}
				return nil
			})
			c.heal()
			c.awaitHealth()
		})
	}
}

// noSpare returns an error if a node's status or metric says that a node can be lost.
func (c *cluster) noSpare() error {
	for _, name := range names {
		status, err := c.status(name)
		if err != nil {
			return err
		}
		if strings.HasPrefix(status.Summary, "Healthy") || strings.Contains(status.Summary, "You can lose 1") {
			return fmt.Errorf("%s says %q", name, status.Summary)
		}
		if tolerance := c.metric(name, "fastqueue_failure_tolerance"); tolerance != "0" {
			return fmt.Errorf("%s has the failure tolerance %q", name, tolerance)
		}
	}
	return nil
}

// metric returns the value of a metric without labels.
func (c *cluster) metric(node, name string) string {
	c.t.Helper()
	config := c.config(node)
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, config.URLs[0]+"/metrics", nil)
	must(c.t, err)
	request.Header.Set("Authorization", "Bearer "+config.APIKey)
	transport := &http.Transport{TLSClientConfig: config.TLS, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, Timeout: harness.Patience}).Do(request)
	must(c.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(c.t, err)
	return strings.TrimSpace(strings.TrimPrefix(harness.Line(string(text), name), name))
}
