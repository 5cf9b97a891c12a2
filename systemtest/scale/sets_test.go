//go:build system

package scale

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// BenchmarkSets keeps all sets open at the same time.
func BenchmarkSets(b *testing.B) {
	const members = 10
	jobs, ends := name(0), name(1)
	atBothSizes(b, 10_000, func(c *cluster, sets int) {
		c.createQueues(2)
		c.step("create a set", sets, func() { c.createSets(sets, ends) })
		c.step("send a member", sets*members, func() {
			c.each(sets*members, callers, func(ctx context.Context, i int) error {
				_, err := c.api.Send(ctx, jobs, client.Message{Body: fmt.Sprint(i), Set: name(i % sets)})
				return err
			})
		})
		c.step("seal a set", sets, func() { c.sealSets(sets) })
		c.idle()
		c.restart()
		c.step("list, for each set", sets, func() { c.expectSets(sets, "sealed", members, 0) })
		c.get("/metrics", "fastqueue_sets")
		c.step("run a member", sets*members, func() { c.work(jobs, sets*members) })
		c.waitFor("messages of sets", sets, c.messages) // only some sets end with one log entry
		c.expectSets(sets, "ended", members, members)
		bodies := c.work(ends, sets)
		for i := range sets {
			if !bodies[name(i)] {
				c.b.Fatalf("the message of set %s is missing", name(i))
			}
		}
	})
}

// BenchmarkSetLimit creates as many sets as a cluster can have.
func BenchmarkSetLimit(b *testing.B) {
	c := start(b, 1)
	admin, err := c.NewClient(client.Config{URLs: c.URLs(0), Token: c.Token(), RetryTimeout: patience})
	must(b, err)
	c.api, c.key = admin, c.Token() // other callers can have only three quarters of the sets
	c.createQueues(1)
	c.step("create a set", maxSets, func() { c.createSets(maxSets, name(0)) })
	c.rejects("/v1/sets", fmt.Sprintf(`{"name":"one-more","queue":%q}`, name(0)), http.StatusConflict, maxSets)
	c.step("end a set", maxSets, func() { c.sealSets(maxSets) })
	c.restart()
	c.expectSets(maxSets, "ended", 0, 0)
	c.step("replace an ended set", 10_000, func() {
		c.each(10_000, callers, surely(func(ctx context.Context, i int) error {
			_, err := c.api.CreateSet(ctx, name(maxSets+i), client.SetSettings{Queue: name(0)})
			return err
		}))
	})
}

func (c *cluster) createSets(count int, queue string) {
	c.each(count, callers, surely(func(ctx context.Context, i int) error {
		_, err := c.api.CreateSet(ctx, name(i), client.SetSettings{Queue: queue, Message: &client.Message{Body: name(i)}})
		return err
	}))
}

func (c *cluster) sealSets(count int) {
	c.each(count, callers, func(ctx context.Context, i int) error {
		_, err := c.api.SealSet(ctx, name(i))
		return err
	})
}

// expectSets lists all sets. Each must have this status and these counts.
func (c *cluster) expectSets(want int, status string, total, done int64) {
	listed := 0
	for set, err := range c.api.Sets(c.b.Context()) {
		if listed++; err != nil || set.Status != status || set.Total != total || set.Done != done {
			c.b.Fatalf("a set is %+v: %v", set, err)
		}
	}
	if listed != want {
		c.b.Fatalf("%d sets are listed, want %d", listed, want)
	}
}

// work receives and deletes this number of messages in batches, and returns their bodies, which must all differ.
func (c *cluster) work(queue string, count int) map[string]bool {
	const batch = 100
	var mu sync.Mutex
	bodies := map[string]bool{}
	c.each(count/batch, 8, func(ctx context.Context, _ int) error {
		got, err := c.api.Receive(ctx, queue, client.ReceiveOptions{Max: batch, Wait: 20 * time.Second})
		if err != nil || len(got) != batch {
			return fmt.Errorf("received %d messages: %v", len(got), err)
		}
		var handles []string
		mu.Lock()
		for _, d := range got {
			bodies[d.Body], handles = true, append(handles, d.ReceiptHandle)
		}
		mu.Unlock()
		return firstError(c.api.DeleteBatch(ctx, queue, handles))
	})
	if len(bodies) != count {
		c.b.Fatalf("%d messages have %d different bodies", count, len(bodies))
	}
	return bodies
}

// firstError returns the error of a batch or of one of its entries.
func firstError(results []client.EntryResult, err error) error {
	if i := slices.IndexFunc(results, func(r client.EntryResult) bool { return r.Err != nil }); i >= 0 {
		return errors.Join(err, results[i].Err)
	}
	return err
}
