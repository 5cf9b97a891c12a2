//go:build system

package machines

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
)

func TestSystemMachinesFailOverWithoutNameServers(t *testing.T) {
	t.Parallel()
	if !sandbox.Enter(t, programs...) {
		return
	}
	c := startCluster(t, nil)
	c.prepareFailover()
	lookup := on("n1", `RES_OPTIONS="timeout:1 attempts:1" getent ahostsv4 n3`)
	c.shell.Run(lookup)
	c.silence(nameServers...)
	if _, err := c.shell.Try(lookup); err == nil {
		t.Fatal("a name server still answers")
	}
	c.kill("n2")
	c.awaitWrite("n1")
	c.awaitWrite("n3")
}

// BenchmarkFailover measures the time from the leader's death to the next confirmed write.
func BenchmarkFailover(b *testing.B) {
	for silent, name := range []string{"working DNS", "first name server silent", "silent DNS"} {
		b.Run(name, func(b *testing.B) {
			if !sandbox.Enter(b, programs...) {
				return
			}
			c := startCluster(b, nil)
			measure(b, func() time.Duration {
				c.prepareFailover()
				c.silence(nameServers[:silent]...)
				defer c.start("n2")
				defer c.heal()
				return timeOf(func() {
					c.kill("n2")
					c.awaitWrite("n1")
				})
			})
		})
	}
}

// prepareFailover makes n2 the leader. It then restarts n3, because the followers could otherwise
// vote over a connection from an earlier election.
func (c *cluster) prepareFailover() {
	c.t.Helper()
	c.lead("n2")
	c.kill("n3")
	c.start("n3")
	c.lead("n2")
}

func TestSystemMachinesSkipADeadFirstAddress(t *testing.T) {
	t.Parallel()
	if !sandbox.Enter(t, programs...) {
		return
	}
	c := startWithDeadFirstAddress(t)
	c.sendByCommand()

	// With this timeout, only a client that tries the next address by itself gets through.
	config := c.config(names...)
	config.Timeout = time.Hour
	library, err := client.New(config)
	must(t, err)
	defer library.Close()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	_, err = library.Send(ctx, queue, client.Message{Body: "from the library"})
	must(t, err)
	if got := c.admin("fastqueue peek " + queue); strings.Count(got, "from the") != 2 {
		t.Errorf("want each job once:\n%s", got)
	}
}

// BenchmarkFirstSend measures "fastqueue send" from its start to its end.
func BenchmarkFirstSend(b *testing.B) {
	for name, start := range map[string]func(testing.TB) *cluster{
		"all addresses work": func(t testing.TB) *cluster { return startCluster(t, nil) },
		"dead first address": startWithDeadFirstAddress,
	} {
		b.Run(name, func(b *testing.B) {
			if !sandbox.Enter(b, programs...) {
				return
			}
			c := start(b)
			measure(b, func() time.Duration { return timeOf(c.sendByCommand) })
		})
	}
}

func startWithDeadFirstAddress(t testing.TB) *cluster {
	t.Helper()
	c := startCluster(t, nil)
	c.lead("n2")
	c.unplug("n1")
	return c
}

func (c *cluster) sendByCommand() {
	c.t.Helper()
	c.admin("FASTQUEUE_API_KEY=" + c.apiKey + " fastqueue send " + queue + " 'from the command'")
}

// measure reports the mean and the maximum of the times that the rounds return.
func measure(b *testing.B, round func() time.Duration) {
	var sum, slowest time.Duration
	for b.Loop() {
		took := round()
		sum, slowest = sum+took, max(slowest, took)
	}
	b.ReportMetric(float64(sum)/float64(b.N), "ns/op")
	b.ReportMetric(slowest.Seconds(), "max-s")
}

func timeOf(action func()) time.Duration {
	start := time.Now()
	action()
	return time.Since(start)
}
