package bench

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	quietJobs    = "billing.jobs"
	quietResults = "billing.results"
	quietBody    = "invoice"
	keptResults  = 40
	probePause   = 10 * time.Millisecond // on average
)

var probes = []string{"send", "status", "peek"}

// latencies has milliseconds for each of the probes. Under "lag", it has the time by which the
// pauses between probes were too long, which shows how long the client itself waits for a CPU.
type latencies map[string][]float64

// quietTeam makes small HTTP requests. Each client knows one node, so no retry hides an error.
type quietTeam struct {
	b       *testing.B
	clients []*client.Client
	kept    []string // IDs of the finished jobs, which are also their results

	mu     sync.Mutex
	sent   []string // IDs of the confirmed sends
	errors []error
}

func newQuietTeam(b *testing.B, c *nodes.Cluster) *quietTeam {
	q, key := &quietTeam{b: b}, teamKey(b, c, "billing")
	for _, n := range c.Nodes {
		config := client.Config{URLs: []string{n.URL()}, APIKey: key.Key, Protocol: client.OnlyHTTP}
		q.clients = append(q.clients, harness.NewClient(b, c, config))
	}
	ctx, api := b.Context(), q.clients[0]
	must(b, c.CreateQueue(ctx, quietJobs, client.QueueSettings{}))
	must(b, c.CreateQueue(ctx, quietResults, client.QueueSettings{}))
	sendCopies(b, api, quietResults, client.Message{Body: quietBody, Keep: time.Hour}, keptResults)
	jobs, err := api.Receive(ctx, quietResults, client.ReceiveOptions{Max: keptResults})
	if err != nil || len(jobs) != keptResults {
		b.Fatalf("received %d jobs: %v", len(jobs), err)
	}
	for _, job := range jobs {
		must(b, api.DeleteWithResult(ctx, quietResults, job.ReceiptHandle, job.MessageID))
		q.kept = append(q.kept, job.MessageID)
	}
	sendCopies(b, api, quietResults, client.Message{Body: quietBody}, 10) // for peeks
	return q
}

func teamKey(b *testing.B, c *nodes.Cluster, team string) admin.APIKey {
	can := []string{"manage " + team + ".*", "look *"}
	key, err := admin.New(c.Nodes[0].API()).CreateAPIKey(b.Context(), team, can, 0)
	must(b, err)
	return key
}

func sendCopies(b *testing.B, api *client.Client, queue string, m client.Message, count int) {
	for ; count > 0; count -= client.MaxBatch {
		batch := slices.Repeat([]client.Message{m}, min(count, client.MaxBatch))
		results, err := api.SendBatch(b.Context(), queue, batch)
		must(b, err)
		for _, r := range results {
			must(b, r.Err)
		}
	}
}

// measure repeats each probe while a function runs. A probe visits the nodes in turn, so a slow node
// has as many samples as a fast one. Random pauses keep the probes out of step with the log entries.
func (q *quietTeam) measure(while func()) latencies {
	measured, done := latencies{}, make(chan struct{})
	var probing sync.WaitGroup
	defer probing.Wait()
	defer close(done)
	for _, name := range probes {
		probing.Go(func() {
			for {
				for _, api := range q.clients {
					due := time.Now().Add(rand.N(2 * probePause))
					time.Sleep(time.Until(due))
					began := time.Now()
					q.note(q.probe(name, api))
					took := time.Since(began)
					q.mu.Lock()
					measured[name] = append(measured[name], took.Seconds()*1e3)
					measured["lag"] = append(measured["lag"], began.Sub(due).Seconds()*1e3)
					q.mu.Unlock()
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	while()
	return measured
}

func (q *quietTeam) probe(name string, api *client.Client) error {
	ctx := q.b.Context()
	switch name {
	case "send":
		sent, err := api.Send(ctx, quietJobs, client.Message{Body: quietBody})
		if err == nil {
			q.mu.Lock()
			defer q.mu.Unlock()
			q.sent = append(q.sent, sent.MessageID)
		}
		return err
	case "status":
		_, err := api.PeekOne(ctx, quietResults, client.ByID(q.kept[0]))
		return err
	default:
		for _, err := range api.Peek(ctx, quietResults, client.Filter{}) {
			return err
		}
		return errors.New("a peek found no job")
	}
}

func (q *quietTeam) note(err error) {
	if err != nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.errors = append(q.errors, err)
	}
}

// createObjects notes an error if the cluster has no room for a queue, a set or a schedule.
func (q *quietTeam) createObjects() {
	const name = "billing.new"
	ctx, api := q.b.Context(), q.clients[0]
	_, err := api.CreateQueue(ctx, name, client.QueueSettings{})
	q.note(err)
	_, err = api.CreateSet(ctx, name, client.SetSettings{Queue: name})
	q.note(err)
	_, err = api.CreateSchedule(ctx, name, client.ScheduleSettings{
		Cron: "0 0 29 2 *", Queue: name, Message: client.Message{Body: quietBody},
	})
	q.note(err)
}

// countLost returns how many jobs and results are missing or have changed.
func (q *quietTeam) countLost() (lost int) {
	ctx, api := q.b.Context(), q.clients[0]
	bodies, results := map[string]string{}, map[string]string{}
	for job, err := range api.Peek(ctx, quietJobs, client.Filter{State: client.Ready}) {
		must(q.b, err)
		bodies[job.MessageID] = job.Body
	}
	for job, err := range api.Peek(ctx, quietResults, client.Filter{State: client.Done}) {
		must(q.b, err)
		results[job.MessageID] = job.Result
	}
	for _, id := range q.sent {
		if bodies[id] != quietBody {
			lost++
		}
	}
	for _, id := range q.kept {
		if results[id] != id {
			lost++
		}
	}
	return lost
}
