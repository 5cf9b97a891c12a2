package bench

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var customerSchedules = flag.Int64("customer-schedules", 1_000_000, "the schedules in the benchmarks of customer schedules")

// customerZones have offsets of whole hours, so an expression with only a minute is due in all of them together.
var customerZones = []string{"UTC", "Europe/Berlin", "America/New_York", "America/Sao_Paulo", "Asia/Tokyo", "Australia/Sydney"}

// scheduleCustomers gives each customer a schedule in the queue "digests", through the leader.
func scheduleCustomers(b *testing.B, c *nodes.Cluster, cron func() string) {
	leader, err := c.WaitLeader(b.Context())
	must(b, err)
	api := harness.NewClient(b, c, client.Config{URLs: []string{leader.URL()}, Token: c.Token()})
	began := time.Now()
	var taken atomic.Int64
	var senders sync.WaitGroup
	for range 200 {
		senders.Go(func() {
			for i := taken.Add(1); i <= *customerSchedules && !b.Failed(); i = taken.Add(1) {
				id := fmt.Sprintf("customer-%08x@example.com", uint32(i*2_654_435_761)) // distinct, and in no order
				_, err := api.ScheduleFor(b.Context(), "digests", id, client.CustomerScheduleSettings{
					Cron: cron(), TimeZone: customerZones[i%int64(len(customerZones))], Message: client.Message{Body: fmt.Sprint(i), Group: id},
				})
				if err != nil {
					b.Error(err)
				}
			}
		})
	}
	if senders.Wait(); b.Failed() {
		b.FailNow()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(*customerSchedules)/time.Since(began).Seconds(), "created/s")
}

// BenchmarkDueCustomerSchedules measures how long three nodes need to send the jobs of schedules that are all due, and how late
// another team's ordinary and customer schedules are meanwhile. It needs -benchtime 1x.
//
// The creation takes longer than a minute, so a full queue holds the schedules back until all of them are due.
func BenchmarkDueCustomerSchedules(b *testing.B) {
	ctx, c := b.Context(), harness.StartBenchCluster(b, 3)
	api := harness.AdminClient(b, c)
	must(b, c.CreateQueue(ctx, "digests", client.QueueSettings{MaxSchedules: *customerSchedules, MaxLength: 1}))
	_, err := api.Send(ctx, "digests", client.Message{Body: "takes the room"})
	must(b, err)
	// Each schedule runs once an hour, at the minute that begins after its request.
	soon := func() time.Time { return time.Now().UTC().Add(2 * time.Second).Truncate(time.Minute).Add(time.Minute) }
	scheduleCustomers(b, c, func() string { return fmt.Sprintf("%d * * * *", soon().Minute()) })
	must(b, c.CreateQueue(ctx, "other", client.QueueSettings{MaxSchedules: 1}))
	tick := client.Message{Body: "tick"}
	_, err = api.ScheduleFor(ctx, "other", "ada", client.CustomerScheduleSettings{Cron: "* * * * *", Message: tick})
	must(b, err)
	_, err = api.CreateSchedule(ctx, "other", client.ScheduleSettings{Cron: "* * * * *", Queue: "other", Message: tick})
	must(b, err)

	// The other team is next due a second after the start, when nearly all schedules that were due before still wait.
	start := soon().Add(-time.Second)
	nodes.Pause(ctx, time.Until(start))
	_, err = api.UpdateQueue(ctx, "digests", client.QueueUpdate{MaxLength: new(2 * *customerSchedules)})
	must(b, err)
	for sent := int64(0); sent < *customerSchedules; {
		nodes.Pause(ctx, 250*time.Millisecond)
		q, err := api.Queue(ctx, "digests")
		must(b, err)
		if sent = q.MessageCount - 1; sent > *customerSchedules || time.Since(start) > 10*time.Minute {
			b.Fatalf("%d jobs were sent after %s", sent, time.Since(start))
		}
	}
	b.ReportMetric(time.Since(start).Seconds(), "s-until-all-are-sent")
	nodes.Pause(ctx, 3*time.Second)
	var late []time.Duration
	for job, err := range api.Peek(ctx, "other", client.Filter{}) {
		if must(b, err); job.Planned.After(start) {
			late = append(late, job.Sent.Sub(job.Planned))
		}
	}
	if len(late) < 2 {
		b.Fatalf("the other team has sent %d jobs", len(late))
	}
	// The API has no fractions of a second, so 0 means less than a second.
	b.ReportMetric(slices.Max(late).Seconds(), "whole-s-late-for-others")
}

// BenchmarkIdleCustomerSchedules measures what schedules that are not due cost three nodes: their log entries in 20 seconds, and
// the most memory that a node has more than before. It needs -benchtime 1x.
//
// After the creation, that memory includes the caches that any such number of writes fills, so it is measured again after a restart.
func BenchmarkIdleCustomerSchedules(b *testing.B) {
	ctx, c := b.Context(), harness.StartBenchCluster(b, 3)
	must(b, c.CreateQueue(ctx, "digests", client.QueueSettings{MaxSchedules: *customerSchedules}))
	memory := func(n *nodes.Node) float64 { return nodeMetrics(b, n)("process_resident_memory_bytes") / 1e6 }
	before := map[*nodes.Node]float64{}
	for _, n := range c.Nodes {
		before[n] = memory(n)
	}
	growth := func() (most float64) {
		for _, n := range c.Nodes {
			most = max(most, memory(n)-before[n])
		}
		return most
	}
	inHalfAYear := fmt.Sprintf("0 9 1 %d *", time.Now().AddDate(0, 6, 0).Month())
	scheduleCustomers(b, c, func() string { return inHalfAYear })
	nodes.Pause(ctx, 2*time.Second)
	entries := func() float64 { return nodeMetrics(b, c.Nodes[0])("fastqueue_raft_commit_index") }
	first := entries()
	nodes.Pause(ctx, 20*time.Second)
	b.ReportMetric(entries()-first, "log-entries")
	b.ReportMetric(growth(), "MB-after-creation")
	for _, n := range c.Nodes {
		must(b, n.Terminate())
		must(b, nodes.Until(ctx, harness.Patience, "the node has stopped", func() error {
			if n.Running() {
				return errors.New("it runs")
			}
			return nil
		}))
		must(b, n.Start())
		must(b, n.WaitReady(ctx))
	}
	nodes.Pause(ctx, 5*time.Second)
	b.ReportMetric(growth(), "MB-after-restart")
}
