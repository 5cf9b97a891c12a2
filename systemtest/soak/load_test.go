//go:build system

package soak

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const burstsPerSecond = 2

// worker is a process with one App, and what the load knows about that App's "once" jobs.
type worker struct {
	*harness.Process
	keys atomic.Int64

	mu        sync.Mutex
	latencies []float64 // milliseconds from send to result, since the last sample
}

// load sends bursts of jobs to the workers in turn, and checks the results.
type load struct {
	t                 *testing.T
	config            client.Config
	results, failures atomic.Int64
}

// ok reports the first errors. The load goes on, because the samples are still useful.
func (l *load) ok(what string, err error) bool {
	if err != nil && l.t.Context().Err() == nil && l.failures.Add(1) <= 20 {
		l.t.Errorf("%s: %v", what, err)
	}
	return err == nil
}

// run sends until ctx ends, and then waits for the results. Every fifth burst has a new client.
func (l *load) run(ctx context.Context, steady *client.Client, workers []*worker) {
	var bursts sync.WaitGroup
	defer bursts.Wait()
	ticks := time.Tick(time.Second / burstsPerSecond)
	for i := 0; ctx.Err() == nil; i++ {
		bursts.Go(func() {
			w := workers[i%len(workers)]
			if i%5 != 0 {
				l.burst(steady, w)
			} else if c, err := client.New(l.config); l.ok("new client", err) {
				defer c.Close()
				l.burst(c, w)
			}
		})
		<-ticks
	}
}

// part returns the number of jobs in some percent of a burst.
func part(percent int) int { return max(1, *rate*percent/100/burstsPerSecond) }

// payloads returns a part of a burst. Each payload begins with a new key, which is also its group.
func payloads(percent int) []string {
	all := make([]string, part(percent))
	for i := range all {
		all[i] = strings.Repeat(rand.Text()+" ", 10)
	}
	return all
}

func keyOf(payload string) string { return payload[:strings.IndexByte(payload, ' ')] }

func (l *load) burst(c *client.Client, w *worker) {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	a := app.New("soak-" + w.Name)
	a.Use(c)
	type options = app.Options[string]
	type refs = []app.Ref[string]
	sender := func(name string, o options) func([]string) refs {
		o.Group = keyOf
		job := app.Remote[string, string](a, name, o)
		return func(items []string) refs {
			sent, err := job.SendBatch(ctx, items)
			if !l.ok("send to "+job.Queue(), err) {
				return nil
			}
			return sent
		}
	}
	once := sender("once", options{Key: keyOf, IfExists: client.IfExistsOnce})
	latest := sender("latest", options{Key: keyOf, Debounce: time.Second})
	flow := sender("flow", options{Key: keyOf, IfExists: client.IfExistsReplace})
	batch, flaky := sender("batch", options{}), sender("flaky", options{})

	began := time.Now()
	await := func(name string, sent refs, items []string) {
		var waits sync.WaitGroup
		for i, ref := range sent {
			waits.Go(func() {
				got, err := ref.Result(ctx)
				if err == nil && got != items[i] {
					err = fmt.Errorf("got %.30q, want %.30q", got, items[i])
				}
				if l.ok(fmt.Sprintf("result of %s in soak-%s.%s", ref.ID, w.Name, name), err) {
					l.results.Add(1)
				}
				if name == "once" {
					w.mu.Lock()
					defer w.mu.Unlock()
					w.latencies = append(w.latencies, time.Since(began).Seconds()*1000)
				}
			})
		}
		waits.Wait()
	}

	var kinds sync.WaitGroup
	kinds.Go(func() {
		items := payloads(50)
		sent := once(items)
		w.keys.Add(int64(len(sent)))
		await("once", sent, items)
		nodes.Pause(ctx, time.Until(began.Add(5*time.Second)))
		once(items) // must not run
	})
	kinds.Go(func() {
		items := payloads(14)
		latest(items) // is replaced
		await("latest", latest(items), items)
	})
	kinds.Go(func() {
		items := payloads(10)
		sent := flow(items)
		kinds.Go(func() { await("flow", sent, items) })
		nodes.Pause(ctx, time.Until(began.Add(2*time.Second)))
		for _, ref := range sent {
			kinds.Go(func() { l.ok("signal to "+w.Name, ref.Signal(ctx, "go", true)) })
		}
	})
	kinds.Go(func() {
		items := payloads(24)
		await("batch", batch(items), items)
	})
	items := payloads(2)
	await("flaky", flaky(items), items)
	kinds.Wait()
}
