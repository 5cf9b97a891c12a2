package dev

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/term"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const (
	chaosQueue     = "chaos"
	chaosProducers = 16
	chaosSendPause = 20 * time.Millisecond // leaves CPU time for other programs
	chaosKillPause = 5 * time.Second
	chaosLease     = 5 * time.Second
)

// chaos counts the jobs of "fastqueue dev --chaos". Each job has its number as its body.
type chaos struct {
	api *client.Client

	mu           sync.Mutex
	sent         []string // confirmed jobs
	runs         map[string]int
	kills        int
	lastSend     time.Time
	longestPause time.Duration
}

// runChaos runs jobs while it kills leaders, and then compares what was confirmed with what has run.
func (d *devCluster) runChaos(ctx context.Context) error {
	api, err := d.connect()
	if err != nil {
		return err
	}
	defer api.Close()
	if _, err := api.CreateQueue(ctx, chaosQueue, client.QueueSettings{MaxLength: 1_000_000}); err != nil {
		return err
	}
	fmt.Printf("Jobs run on %d nodes for %s, and the leader is killed with SIGKILL every %s.\n", d.nodes, d.duration, chaosKillPause)
	fmt.Printf("Watch it at http://%s/console/cluster as %s, with the password %s\n\n", d.http(0), cli.AdminName, d.password)
	c, end := &chaos{api: api, runs: map[string]int{}, lastSend: time.Now()}, time.Now().Add(d.duration)
	all, ctx := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(ctx)
	all.Go(func() error {
		return cli.UnlessStopped(working, api.Work(working, chaosQueue, client.WorkerOptions{Concurrency: 32, VisibilityTimeout: chaosLease, OnError: func(error) {}}, c.run))
	})
	all.Go(func() error {
		c.showProgress(working, end, d.duration)
		return nil
	})
	all.Go(func() error {
		defer stop()
		load, loading := errgroup.WithContext(ctx)
		load.Go(func() error { return c.killLeaders(loading, d, end) })
		for i := range chaosProducers {
			load.Go(func() error { return c.produce(loading, i, end) })
		}
		if err := load.Wait(); err != nil {
			return err
		}
		return c.waitEmpty(ctx)
	})
	if err := all.Wait(); err != nil {
		return err
	}
	report, err := c.report()
	fmt.Print(report)
	return err
}

func (c *chaos) produce(ctx context.Context, number int, end time.Time) error {
	for ; time.Now().Before(end); number += chaosProducers {
		body := strconv.Itoa(number)
		if _, err := c.api.Send(ctx, chaosQueue, client.Message{Body: body}); err != nil {
			return fmt.Errorf("send a job: %w", err)
		}
		c.mu.Lock()
		c.sent, c.longestPause, c.lastSend = append(c.sent, body), max(c.longestPause, time.Since(c.lastSend)), time.Now()
		c.mu.Unlock()
		if err := cli.PauseFor(ctx, chaosSendPause); err != nil {
			return err
		}
	}
	return nil
}

func (c *chaos) run(_ context.Context, job client.Delivery) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.runs[job.Body]++
	return nil
}

// killLeaders waits for all nodes before each kill, so that only one is down at a time.
func (c *chaos) killLeaders(ctx context.Context, d *devCluster, end time.Time) error {
	for time.Until(end) > chaosKillPause {
		if err := cli.PauseFor(ctx, chaosKillPause); err != nil {
			return err
		}
		if err := d.waitReady(ctx); err != nil {
			return err
		}
		view, err := admin.New(c.api).ClusterNow(ctx)
		if err != nil {
			return fmt.Errorf("find the leader: %w", err)
		}
		for i := range d.nodes {
			if d.name(i) != view.Leader {
				continue
			}
			d.killed[i].Store(true)
			if err := syscall.Kill(int(d.pids[i].Load()), syscall.SIGKILL); err != nil {
				return fmt.Errorf("kill %s: %w", view.Leader, err)
			}
			c.mu.Lock()
			c.kills++
			c.mu.Unlock()
		}
	}
	return nil
}

func (c *chaos) waitEmpty(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, devReady)
	defer cancel()
	for {
		q, err := c.api.Queue(ctx, chaosQueue)
		if err != nil || q.MessageCount == 0 {
			return err
		}
		if err := cli.PauseFor(ctx, devPoll); err != nil {
			return fmt.Errorf("wait for the last %d jobs: %w", q.MessageCount, err)
		}
	}
}

// showProgress rewrites one line on a terminal, and otherwise prints a few lines.
func (c *chaos) showProgress(ctx context.Context, end time.Time, total time.Duration) {
	const width = 20
	interval, ending := 2*chaosKillPause, "\n"
	if term.IsTerminal(int(os.Stdout.Fd())) {
		interval, ending = devPoll, "\r"
		defer fmt.Println()
	}
	for cli.PauseFor(ctx, interval) == nil {
		left := int(width * max(0, time.Until(end)) / total)
		c.mu.Lock()
		line := fmt.Sprintf("  [%s%s] %d sent, %d done, %d leaders killed", strings.Repeat("#", width-left), strings.Repeat(".", left), len(c.sent), len(c.runs), c.kills)
		c.mu.Unlock()
		fmt.Print(line, ending)
	}
}

// report returns the result, and an error if a confirmed job never ran.
func (c *chaos) report() (string, error) {
	lost, twice := 0, 0
	for _, body := range c.sent {
		if c.runs[body] == 0 {
			lost++
		} else if c.runs[body] > 1 {
			twice++
		}
	}
	text := fmt.Sprintf("\n  leaders killed  %d\n  jobs sent       %d\n  lost            %d\n  done twice      %d\n  longest pause   %.1f s\n",
		c.kills, len(c.sent), lost, twice, c.longestPause.Seconds())
	if lost > 0 {
		return text, fmt.Errorf("%d confirmed jobs never ran; unless somebody deleted them, please report this as a bug", lost)
	}
	return text, nil
}
