//go:build long

package cluster

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// createCustomers creates a queue with a schedule for each of some customers.
func (c *virtualCluster) createCustomers(queue string, room uint64, customers int, expression, zone string) {
	c.t.Helper()
	create := createQueueCommand(queue)
	create.GetCreateQueue().Settings.MaxLength, create.GetCreateQueue().Settings.MaxSchedules = room, uint32(customers)
	c.propose(0, create)
	first, err := cron.Next(expression, zone, time.Now())
	if err != nil {
		c.t.Fatal(err)
	}
	for i := range customers {
		s := &fsmpb.Schedule{Name: fmt.Sprint(i), Cron: expression, TimeZone: zone, NextMs: first.UnixMilli(), Message: numbered(i)}
		put := &fsmpb.PutCustomerSchedule{Queue: queue, Schedule: s}
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_PutCustomerSchedule{PutCustomerSchedule: put}})
	}
}

// takeRuns receives and deletes the ready jobs of a queue, and adds their planned times to those of each customer.
func (c *virtualCluster) takeRuns(queue string, runs map[string][]string) (jobs int) {
	c.t.Helper()
	received := c.receiveAll(queue)
	c.nodes[c.leader()].FSM().FillMessages(received)
	deletion := &fsmpb.DeleteMessage{Queue: queue}
	for _, d := range received.GetDeliveries() {
		content := c.contentOf(d)
		runs[content.Body] = append(runs[content.Body], content.Planned)
		deletion.Receipts = append(deletion.Receipts, &fsmpb.Receipt{Queue: received.Queue, Number: d.Number, Delivery: d.Delivery})
	}
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: deletion}})
	return len(deletion.Receipts)
}

// wantRuns takes all jobs of a queue. Each customer must have exactly these planned times.
func (c *virtualCluster) wantRuns(queue string, customers int, planned ...string) {
	c.t.Helper()
	runs := map[string][]string{}
	for c.takeRuns(queue, runs) > 0 {
	}
	for i := range customers {
		if got := runs[fmt.Sprint(i)]; !slices.Equal(got, planned) {
			c.t.Fatalf("the customer %d of %s has the runs %v, want %v", i, queue, got, planned)
		}
	}
}

// The customers need two commands, so that a leader can also crash between them.
func TestCustomerSchedulesSurviveLeaderCrashes(t *testing.T) {
	t.Parallel()
	const customers = 1_100
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		time.Sleep(time.Until(nextMinute()))
		c.createCustomers("q", 10_000, customers, "* * * * *", "UTC")
		var planned []string
		for _, offset := range []time.Duration{-time.Millisecond, 0, time.Millisecond, 3 * time.Millisecond} {
			planned = append(planned, nextMinute().UTC().Format(time.RFC3339))
			time.Sleep(time.Until(nextMinute()) + offset)
			leader := c.leader()
			c.crash(leader)
			c.leader()
			c.restart(leader)
		}
		time.Sleep(10 * time.Second)
		c.wantRuns("q", customers, planned...)
	})
}

// The workers take a third of the jobs that the schedules would send. The leader changes meanwhile.
func TestCustomersOfAFullQueueTakeTurns(t *testing.T) {
	t.Parallel()
	const room, customers, rounds = 4, 12, 6
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		time.Sleep(time.Until(nextMinute()))
		c.createCustomers("q", room, customers, "* * * * *", "UTC")
		c.createCustomers("other", 100, 1, "* * * * *", "UTC")
		runs := map[string][]string{}
		for round := range rounds {
			time.Sleep(time.Until(nextMinute()) + 100*time.Millisecond)
			c.wantRuns("other", 1, time.Now().Truncate(time.Minute).UTC().Format(time.RFC3339))
			c.takeRuns("q", runs)
			if round == 1 {
				leader := c.leader()
				c.crash(leader)
				c.leader()
				c.restart(leader)
			}
		}
		for i := range customers {
			if planned := runs[fmt.Sprint(i)]; len(planned) == 0 || len(slices.Compact(slices.Clone(planned))) != len(planned) {
				c.t.Errorf("the customer %d has the runs %v", i, planned)
			}
		}
	})
}

func TestCustomerSchedulesCauseNoWritesWhileTheyWait(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, measured, func(c *virtualCluster) {
		c.createCustomers("later", 100, 3, "0 0 1 7 *", "UTC")
		c.createCustomers("full", 1, 3, "* * * * *", "UTC")
		time.Sleep(time.Until(nextMinute()) + 10*time.Second)
		index := c.lastEntry()
		time.Sleep(3 * time.Minute)
		if written := c.lastEntry() - index; written != 0 {
			c.t.Errorf("%d entries were written", written)
		}
		ages := gaugesByQueue(c.t, c.nodes[0].registry(), "fastqueue_queue_oldest_due_schedule_age_seconds")
		if want := map[string]int{"full": 190, "later": 0}; !maps.Equal(ages, want) {
			c.t.Errorf("the oldest due schedules have the ages %v, want %v", ages, want)
		}
	})
}

func gaugesByQueue(t testing.TB, from prometheus.Gatherer, name string) map[string]int {
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]int{}
	for _, family := range families {
		for _, m := range family.Metric {
			if family.GetName() == name {
				values[m.Label[0].GetValue()] = int(m.Gauge.GetValue())
			}
		}
	}
	return values
}

// Virtual time begins in the year 2000, when Berlin skipped 02:30 on 26 March, and had it twice on 29 October. The nodes are down
// between the moments that matter.
func TestPlannedTimesAroundDaylightSavingTime(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, nil, func(c *virtualCluster) {
		c.createCustomers("q", 100, 2, "30 2 * * *", "Europe/Berlin")
		s := &fsmpb.Schedule{Name: "s", Cron: "30 2 * * *", TimeZone: "Europe/Berlin", Queue: "q", NextMs: nextMinute().UnixMilli(), Message: numbered(2)}
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: s}}})
		for _, step := range [][]string{
			{"2000-03-25T12:00:00Z", "2000-03-25T02:30:00+01:00"},
			{"2000-03-26T01:29:00Z"},
			{"2000-03-26T01:31:00Z", "2000-03-26T03:30:00+02:00"},
			{"2000-10-29T00:31:00Z", "2000-10-29T02:30:00+02:00"},
			{"2000-10-29T01:31:00Z"},
			{"2000-10-30T01:31:00Z", "2000-10-30T02:30:00+01:00"},
		} {
			at, _ := time.Parse(time.RFC3339, step[0])
			c.crash(0)
			time.Sleep(time.Until(at))
			c.restart(0)
			c.leader()
			time.Sleep(time.Second)
			c.wantRuns("q", 3, step[1:]...)
		}
	})
}
