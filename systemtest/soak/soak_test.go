//go:build system

package soak

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var (
	duration = flag.Duration("duration", 0, "time under load, such as 45m; 0 skips the test")
	rate     = flag.Int("rate", 100, "jobs a second, without children, duplicates and replaced jobs")
)

const (
	samplePeriod = 10 * time.Second
	// Sessions and idempotency keys pile up for ten minutes, which must fit into the first third.
	minJudged = 36 * time.Minute
)

// With the defaults, the Raft log and Pebble's memtables would fill for most of the run. These
// flags give about two snapshots a minute, and each snapshot also flushes the memtables.
var nodeFlags = []string{
	"--snapshot-bytes=3MiB", "--trailing-logs=1000", "--segment-bytes=1MiB",
	"--disk-reserve=64MiB", "--metrics-open",
}

func TestMain(m *testing.M) {
	if os.Args[len(os.Args)-1] == "go-worker" {
		log.Fatal(workInGo())
	}
	harness.Main(m)
}

func TestSystemSoak(t *testing.T) {
	t.Parallel()
	if *duration == 0 {
		t.Skip("needs -duration")
	}
	deadline, limited := t.Deadline()
	if *duration < time.Minute || limited && time.Until(deadline) < *duration+5*time.Minute {
		t.Fatal("use a -duration of at least a minute, and -timeout 0")
	}
	cluster := harness.NewNodes(t, harness.Program(t), 3, nodeFlags...)
	for _, n := range cluster.Nodes {
		// By default, a node's garbage varies between 11 and 64 MiB, which would hide a leak.
		n.Env = append(n.Env, "GOGC=30")
	}
	harness.Must(t, cluster.Open(t.Context()))
	asAdmin := harness.AdminClient(t, cluster)
	_, err := admin.New(asAdmin).SetQuota(t.Context(), "soak-", admin.QuotaUpdate{MaxBytes: new(int64(1 << 30))})
	harness.Must(t, err)
	permissions := []string{"manage soak-*", "send soak-*", "receive soak-*"}
	key, err := admin.New(asAdmin).CreateAPIKey(t.Context(), "soak", permissions, 0) // a token would expire
	harness.Must(t, err)
	config := client.Config{URLs: cluster.URLs(0), APIKey: key.Key, RetryTimeout: 30 * time.Second}
	steady := harness.NewClient(t, cluster, config)
	workers := startWorkers(t, config)
	awaitEmptyQueues(t, steady, workers)

	total := func(metric string) (most float64) {
		for _, n := range cluster.Nodes {
			most = max(most, sum(metrics(t, n), "fastqueue_"+metric))
		}
		return most
	}
	firstTerm := total("raft_term ")
	l, h := &load{t: t, config: config}, history{}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var sending sync.WaitGroup
	t.Cleanup(sending.Wait)
	sending.Go(func() { l.run(ctx, steady, workers) })
	nodes.Pause(ctx, 400*time.Millisecond) // so that samples fall between bursts
	began, ticks := time.Now(), time.Tick(samplePeriod)
	for time.Since(began) < *duration {
		<-ticks
		h.take(t, time.Since(began), cluster.Nodes, workers)
	}
	stop()
	sending.Wait()

	grown := h.report(t)
	elections, snapshots := total("raft_term ")-firstTerm, total("snapshot_seconds_count ")
	t.Logf("%d results, %d errors, %.0f log entries, %.0f snapshots, %.0f elections",
		l.results.Load(), l.failures.Load(), total("raft_applied_index "), snapshots, elections)
	switch {
	case *duration < minJudged:
		t.Logf("no verdict on growth: that needs a -duration of %s", minJudged)
	case snapshots < 14:
		t.Error("no verdict on growth: each window needs three snapshots, so raise -rate")
	case len(grown) > 0:
		t.Errorf("above the limit: %s", strings.Join(grown, "; "))
	}
	if total("queue_trimmed_jobs_total{") == 0 {
		t.Error("no queue has reached max_finished")
	}
	for _, w := range workers {
		checkRuns(t, w, elections > 0)
	}
	awaitEmptyQueues(t, steady, workers)
}

// startWorkers uses the libraries of the checkout, so it needs their "check.sh install".
func startWorkers(t *testing.T, config client.Config) (workers []*worker) {
	root, err := nodes.Repository(t.Context())
	harness.Must(t, err)
	dir := t.TempDir()
	harness.Must(t, os.CopyFS(dir, os.DirFS("testdata")))
	harness.Must(t, os.Mkdir(dir+"/node_modules", 0o755))
	harness.Must(t, os.Symlink(root+"/sdk/typescript", dir+"/node_modules/fastqueue"))
	env := []string{
		"FASTQUEUE_URL=" + strings.Join(config.URLs, ","),
		"FASTQUEUE_API_KEY=" + config.APIKey,
		"PYTHONPATH=" + dir,
		fmt.Sprint("SOAK_MAX_FINISHED=", 15*part(50)), // the "once" jobs of 30 seconds
	}
	start := func(name, binary string, args ...string) {
		workers = append(workers, &worker{Process: harness.StartProcess(t, name, binary, env, args)})
	}
	python := root + "/sdk/python/.venv/bin/python"
	start("python", python, "-m", "fastqueue", "work", "worker:threads")
	start("asyncio", python, "-m", "fastqueue", "work", "worker:tasks")
	// Without limits, V8 enlarges its heap in rare, large steps, which would look like a leak.
	start("typescript", "node",
		"--max-semi-space-size=2", "--max-old-space-size=128", dir+"/worker.mjs")
	start("go", os.Args[0], "go-worker")
	return workers
}

// awaitEmptyQueues waits until all queues exist, and have neither open nor dead jobs.
func awaitEmptyQueues(t *testing.T, c *client.Client, workers []*worker) {
	for _, w := range workers {
		for _, job := range strings.Fields("once latest flow child batch flaky cron") {
			name := "soak-" + w.Name + "." + job
			harness.Eventually(t, name+" is empty", func() error {
				q, err := c.Queue(t.Context(), name)
				if err == nil && q.MessageCount > 0 {
					return fmt.Errorf("%d jobs are left, and %d of them dead", q.MessageCount, q.Dead)
				}
				return err
			})
		}
	}
}

// checkRuns reads what the handlers have printed. After an election, the same job may run again.
func checkRuns(t *testing.T, w *worker, election bool) {
	output, jobOfKey, twice := w.Output(), map[string]string{}, 0
	runs := regexp.MustCompile(`ran ([A-Z2-7]+) as (\S+)\n`).FindAllStringSubmatch(output, -1)
	for _, run := range runs {
		key, job := run[1], run[2]
		if earlier, ran := jobOfKey[key]; ran && (earlier != job || !election) {
			twice++
		}
		jobOfKey[key] = job
	}
	fired := strings.Count(output, "cron fired\n")
	t.Logf("%s: %d runs of %d once keys, %d of cron", w.Name, len(runs), len(jobOfKey), fired)
	if twice > 0 || len(jobOfKey) != int(w.keys.Load()) {
		t.Errorf("%s: %d keys were accepted, and %d ran twice", w.Name, w.keys.Load(), twice)
	}
	if minutes := int(duration.Minutes()); fired < minutes {
		t.Errorf("%s: cron has fired %d times in %d minutes", w.Name, fired, minutes)
	}
}
