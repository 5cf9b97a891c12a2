//go:build system

package libraries

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	checkoutQueue = "shop.checkout"
	refundQueue   = "shop.refund"
	fulfilQueue   = "shop.fulfil" // of the programs with a child job
)

// troubles end the names of orders. See services.
var troubles = []string{
	"charge-refused", "charge-mute", "ship-refused", "ship-mute", "ship-down", "mail-down",
	"fine", "fine", "fine", "fine", "fine", "fine", "fine",
}

// badDay runs a shop while workers and nodes are killed, code is deployed and a quota is reached.
type badDay struct {
	*cluster
	t        *testing.T
	services *services
	url      string
	versions shopVersions
	workers  [2]*nodes.Process
	random   *rand.Rand

	withdrawn sync.Map // for each stopped order, whether the stop was confirmed before the approval was sent
	rejected  atomic.Int64
}

func startBadDay(t *testing.T, versions shopVersions) *badDay {
	d := &badDay{t: t, versions: versions, random: rand.New(rand.NewPCG(1, 1))}
	d.cluster = startCluster(t, harness.Program(t), 3, checkoutQueue, refundQueue, fulfilQueue)
	for queue, attempts := range map[string]int64{checkoutQueue: 3, refundQueue: 0, fulfilQueue: 3} {
		_, err := d.admin.UpdateQueue(t.Context(), queue, client.QueueUpdate{
			MaxAttempts: &attempts, VisibilityTimeout: new(int64(4)),
			RetryDelay: new(int64(1)), MaxRetryDelay: new(int64(1)), KeepFinished: new(int64(3600)),
		})
		must(t, err)
	}
	key, err := admin.New(d.admin).CreateAPIKey(t.Context(), "shop", []string{"manage shop.*"}, 0)
	must(t, err)
	d.services = &services{random: rand.New(rand.NewPCG(2, 2)), ledgers: map[string]*ledger{}}
	server := httptest.NewServer(d.services)
	t.Cleanup(server.Close)
	d.key, d.url = key.Key, server.URL
	d.startWorker(0, versions.first)
	d.startWorker(1, versions.first)
	return d
}

func (d *badDay) startWorker(i int, p shopProgram) {
	d.workers[i] = d.start(d.t, p.dir, p.with("SERVICES="+d.url).line...)
}

// run places orders, and causes faults until the last customer has left. It returns when all jobs
// are finished or dead.
func (d *badDay) run(orders int) {
	var next atomic.Int64
	var customers sync.WaitGroup
	d.t.Cleanup(customers.Wait)
	for range min(40, orders/4) {
		customers.Go(func() {
			for n := int(next.Add(1)); n <= orders && d.t.Context().Err() == nil; n = int(next.Add(1)) {
				if err := d.customer(n); err != nil {
					d.t.Errorf("order %d: %v", n, err)
				}
			}
		})
	}
	faults := []func(){d.killWorker, d.reachQuota, d.deploy, d.killNode, d.retryDead, d.killWorker}
	faults = slices.Repeat(faults, max(1, orders/500))
	if d.versions.renamed.line != nil {
		faults = append(faults, d.renameAndRevert)
	}
	for i, fault := range faults {
		harness.EventuallyWithin(d.t, 2*time.Minute, "customers order", func() error {
			if n := int(next.Load()); n < orders*(i+1)/(len(faults)+1) {
				return fmt.Errorf("%d have", n)
			}
			return nil
		})
		fault()
	}
	customers.Wait()
	d.waitIdle()
}

// customer orders, and then approves, withdraws, does both in either order, or never answers.
func (d *badDay) customer(n int) (err error) {
	ctx := client.WithWarnings(d.t.Context(), func(client.Warning) {}) // of late stops
	random := rand.New(rand.NewPCG(uint64(n), 3))
	order := fmt.Sprintf("%d-%s", n, troubles[n%len(troubles)])
	m := client.Message{Body: `"` + order + `"`}
	sent, err := d.admin.Send(ctx, checkoutQueue, m)
	for ; hasCode(err, client.CodeQueueFull); sent, err = d.admin.Send(ctx, checkoutQueue, m) {
		d.rejected.Add(1)
		nodes.Pause(ctx, 200*time.Millisecond)
	}
	// A stop before the first charge finds nothing to undo, and on a busy machine Spring can take half a minute to start.
	for end := time.Now().Add(90 * time.Second); err == nil && ctx.Err() == nil && time.Now().Before(end); {
		if _, ok := d.services.begun.Load(order); ok {
			break
		}
		nodes.Pause(ctx, 50*time.Millisecond)
	}
	plans := [][]string{{"approve"}, {"approve"}, {"approve", "stop"}, {"stop", "approve"}, {"stop"}, {}}
	for i, action := range plans[n%len(plans)] {
		nodes.Pause(ctx, time.Duration(random.IntN(2000>>(3*i)))*time.Millisecond)
		switch {
		case err != nil:
		case action == "approve":
			_, err = d.admin.Signal(ctx, checkoutQueue, client.ByID(sent.MessageID), "approval", `"ada"`)
		default:
			_, err = d.admin.Stop(ctx, checkoutQueue, client.ByID(sent.MessageID), "withdrawn")
			d.withdrawn.Store(order, err == nil && i == 0)
		}
	}
	if hasCode(err, client.CodeMessageNotFound) || hasCode(err, client.CodeQueueFull) {
		return nil // the job has ended, or the quota has rejected the approval
	}
	return err
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Code == code
}

func (d *badDay) endWorker(i int, signal syscall.Signal) {
	if d.workers[i].Exited() {
		d.t.Fatalf("a worker has ended by itself: %s", d.workers[i].Result())
	}
	must(d.t, d.workers[i].Signal(signal))
	_, err := d.workers[i].Wait(d.t.Context())
	must(d.t, err)
}

// killWorker starts the first version again, so both versions share the jobs after a deploy.
func (d *badDay) killWorker() {
	d.endWorker(0, syscall.SIGKILL)
	d.startWorker(0, d.versions.first)
}

func (d *badDay) deploy() {
	d.endWorker(1, syscall.SIGTERM)
	d.startWorker(1, d.versions.second)
}

func (d *badDay) killNode() {
	leader, err := d.WaitLeader(d.t.Context())
	must(d.t, err)
	d.killLeader(d.t, leader)
	d.restart(d.t, leader)
}

// reachQuota keeps the shop far above its quota, until customers have been rejected for a while.
func (d *badDay) reachQuota() {
	before := d.rejected.Load()
	_, err := admin.New(d.admin).SetQuota(d.t.Context(), "shop.", admin.QuotaUpdate{MaxBytes: new(int64(1024))})
	must(d.t, err)
	harness.EventuallyWithin(d.t, time.Minute, "the quota rejects orders", func() error {
		if n := d.rejected.Load() - before; n < 200 {
			return fmt.Errorf("it has rejected %d", n)
		}
		return nil
	})
	must(d.t, admin.New(d.admin).DeleteQuota(d.t.Context(), "shop."))
}

func (d *badDay) deadOrders() []client.Peeked {
	return d.messages(d.t, checkoutQueue, client.Filter{State: "dead"})
}

func (d *badDay) retryDead() {
	for _, job := range d.deadOrders() {
		d.retry(job)
	}
}

func (d *badDay) retry(job client.Peeked) {
	_, err := d.admin.Return(d.t.Context(), checkoutQueue, client.ByID(job.MessageID), client.ReturnOptions{})
	if !hasCode(err, client.CodeMessageNotFound) { // a customer has just stopped it
		must(d.t, err)
	}
}

// settleDead does what the guide tells an operator to do with each dead job.
func (d *badDay) settleDead() {
	for _, job := range d.deadOrders() {
		givesUp := d.random.IntN(2) == 0 || d.beganUnderRename(job)
		if givesUp && d.services.cancelParcel(job.MessageID) {
			_, err := d.admin.ForceStop(d.t.Context(), checkoutQueue, client.ByID(job.MessageID), "no parcel")
			must(d.t, err)
		} else {
			d.retry(job)
		}
	}
	d.waitIdle()
}

func (d *badDay) waitIdle() {
	harness.EventuallyWithin(d.t, 3*time.Minute, "all jobs end", func() error {
		for _, name := range []string{checkoutQueue, fulfilQueue, refundQueue} { // senders first
			q, err := d.admin.Queue(d.t.Context(), name)
			if err != nil {
				return err
			}
			if open := q.Ready + q.Delayed + q.Leased; open > 0 {
				return fmt.Errorf("%s has %d open jobs", q.Name, open)
			}
		}
		return nil
	})
}
