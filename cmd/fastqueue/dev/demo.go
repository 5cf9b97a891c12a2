package dev

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// demoQueue is a queue of the shop of "fastqueue dev --demo".
type demoQueue struct {
	name      string
	settings  client.QueueSettings
	perSecond float64       // new jobs
	workers   int           // jobs at a time
	takes     time.Duration // on average
	failure   string        // of the jobs that fail
	failing   float64       // their share
	flood     int           // jobs of one customer at the start
	result    string        // of its jobs, with a verb for a number
	pages     int           // steps of the progress that its jobs report
}

const demoAttempts = 3

var (
	demoKeep = client.QueueSettings{KeepFinished: 3600, MaxFinished: 10_000}
	// demoInvoices gets its jobs in sets.
	demoInvoices = demoQueue{name: "invoices.render", settings: demoKeep, result: `{"file":"invoices/INV-%d.pdf"}`, pages: 8, workers: 6, takes: 6 * time.Second,
		failure: "template_error: the address has no country", failing: 0.02}
	demoQueues = []demoQueue{
		{name: "orders.place", perSecond: 8, workers: 8, takes: 80 * time.Millisecond},
		{name: "orders.fulfil", settings: client.QueueSettings{FIFO: true}, perSecond: 3, workers: 8, takes: 400 * time.Millisecond},
		{name: "payments.capture", settings: demoKeep, result: `{"capture":"CAP-%d","status":"settled"}`, perSecond: 6, workers: 16, takes: 300 * time.Millisecond, flood: 150,
			failure: "acquirer_timeout: POST /v2/captures answered 504", failing: 0.1},
		{name: "shipping.labels", settings: demoKeep, result: `{"carrier":"parcel-post","tracking":"PP%dDE"}`, perSecond: 2, workers: 4, takes: 600 * time.Millisecond,
			failure: "carrier_unavailable: the label service is in maintenance", failing: 0.01},
		{name: "webhooks.out", settings: client.QueueSettings{MaxLeasedPerGroup: 3}, perSecond: 8, workers: 16, takes: 700 * time.Millisecond, flood: 9_000},
		{name: "emails.send", perSecond: 4, workers: 4, takes: 150 * time.Millisecond},
		{name: "carts.remind", settings: client.QueueSettings{Delay: 300}, perSecond: 2, workers: 2, takes: 50 * time.Millisecond},
		{name: "search.index", perSecond: 10, workers: 4, takes: 40 * time.Millisecond},
		demoInvoices, demoOrders, demoParcels, demoRefunds,
		{name: "prices.import", perSecond: 0.5, flood: 120}, // nobody receives
	}
	demoSchedules = map[string]client.ScheduleSettings{
		"search-reindex": {Cron: "*/5 * * * *", Queue: "search.index"},
		"prices-import":  {Cron: "0 * * * *", Queue: "prices.import"},
		"weekly-digest":  {Cron: "30 7 * * 1", TimeZone: "Europe/Berlin", Queue: "emails.send"},
	}
	demoCustomers = []string{"lumen-lamps", "fjord-outdoor", "oak-and-iron", "nordlicht-yarns", "velo-atelier", "paper-harbour"}
)

// demoShop produces and runs the jobs of the demo.
type demoShop struct {
	api    *client.Client
	out    *lineWriter
	orders atomic.Int64
	doomed sync.Map // bodies of the jobs that fail until they are dead. A retry after that succeeds
}

// runDemo runs the shop until ctx ends.
func (d *devCluster) runDemo(ctx context.Context) error {
	api, err := d.connect()
	if err != nil {
		return err
	}
	defer api.Close()
	s := &demoShop{api: api, out: d.out}
	if err := s.create(ctx); err != nil {
		return fmt.Errorf("create the demo: %w", err)
	}
	var running sync.WaitGroup
	for _, q := range demoQueues {
		if q.name != demoParcels.name && q.name != demoRefunds.name { // orders send them
			running.Go(func() { s.report(ctx, q, s.produce(ctx, q)) })
		}
		if q.workers > 0 {
			running.Go(func() { s.report(ctx, q, s.work(ctx, q)) })
		}
	}
	<-ctx.Done()
	running.Wait()
	return nil
}

// create creates the queues and schedules, unless the data directory has them already.
func (s *demoShop) create(ctx context.Context) error {
	for _, q := range demoQueues {
		q.settings.MaxLength, q.settings.MaxAttempts = 100_000, demoAttempts
		if _, err := s.api.CreateQueue(ctx, q.name, q.settings); err != nil && !cli.HasCode(err, client.CodeQueueExists) {
			return err
		}
	}
	for name, settings := range demoSchedules {
		settings.Message.Body = `{"scope":"all"}`
		if _, err := s.api.CreateSchedule(ctx, name, settings); err != nil && !cli.HasCode(err, client.CodeScheduleExists) {
			return err
		}
	}
	return nil
}

// report says why a part of the shop has stopped, for example because its queue was deleted. The other parts continue.
func (s *demoShop) report(ctx context.Context, q demoQueue, err error) {
	if ctx.Err() == nil {
		s.out.line("demo", fmt.Sprintf("%s has stopped: %v", q.name, err))
	}
}

func (s *demoShop) newOrderID() string { return fmt.Sprint("ORD-", 8_860_000+s.orders.Add(1)) }

func (s *demoShop) newJob(q demoQueue, customer string) client.Message {
	m := client.Message{Group: customer, Attributes: map[string]client.Attribute{"version": client.StringAttribute("v1")},
		Body: fmt.Sprintf(`{"order":%q,"amount":%d,"currency":"EUR","shop":%q}`, s.newOrderID(), 490+100*rand.IntN(200), customer)}
	if rand.Float64() < q.failing {
		m.Attributes["version"] = client.StringAttribute("v2")
		s.doomed.Store(m.Body, demoAttempts)
	}
	return m
}

func (s *demoShop) produce(ctx context.Context, q demoQueue) error {
	switch q.name {
	case demoInvoices.name:
		return s.produceSets(ctx, q)
	case demoOrders.name:
		return s.produceOrders(ctx, q)
	}
	for left := q.flood; left > 0; left -= client.MaxBatch {
		batch := make([]client.Message, min(left, client.MaxBatch))
		for i := range batch {
			batch[i] = s.newJob(q, demoCustomers[0])
		}
		if _, err := s.api.SendBatch(ctx, q.name, batch); err != nil {
			return err
		}
	}
	for began := time.Now(); ; {
		perSecond := q.perSecond * (1 + 0.2*math.Sin(time.Since(began).Minutes()))
		if err := cli.PauseFor(ctx, time.Duration(rand.ExpFloat64()/perSecond*float64(time.Second))); err != nil {
			return err
		}
		_, err := s.api.Send(ctx, q.name, s.newJob(q, demoCustomers[rand.IntN(len(demoCustomers))]))
		if err != nil && !cli.HasCode(err, client.CodeQueueFull) {
			return err
		}
	}
}

// produceSets sends the invoices of one customer after the other as a set, whose message is an email.
func (s *demoShop) produceSets(ctx context.Context, q demoQueue) error {
	for i := 0; ; i++ {
		customer := demoCustomers[i%len(demoCustomers)]
		name := "invoices-" + time.Now().UTC().Format("0102-150405") + "-" + customer
		email := client.Message{Group: customer, Body: fmt.Sprintf(`{"template":"invoices-ready","shop":%q}`, customer)}
		if _, err := s.api.CreateSet(ctx, name, client.SetSettings{Queue: "emails.send", Message: &email}); err != nil {
			return err
		}
		batch := make([]client.Message, 30+rand.IntN(30))
		for i := range batch {
			batch[i] = s.newJob(q, customer)
			batch[i].Set = name
		}
		if _, err := s.api.SendBatch(ctx, q.name, batch); err != nil {
			return err
		}
		if _, err := s.api.SealSet(ctx, name); err != nil {
			return err
		}
		if _, err := s.api.WaitForSet(ctx, name, nil); err != nil && !cli.HasCode(err, client.CodeSetNotFound) { // the user can delete it
			return err
		}
		if err := cli.PauseFor(ctx, time.Second); err != nil { // names differ by their seconds
			return err
		}
	}
}

func (s *demoShop) work(ctx context.Context, q demoQueue) error {
	options := client.WorkerOptions{
		Concurrency: q.workers, DrainTime: time.Millisecond, OnError: func(error) {},
	}
	if q.name == demoOrders.name {
		return s.api.Work(ctx, q.name, options, s.checkOut)
	}
	return s.api.Work(ctx, q.name, options, func(ctx context.Context, job client.Delivery) error {
		steps, takes := max(q.pages, 1), q.takes/2+rand.N(q.takes)
		for step := range steps {
			if q.pages > 0 {
				_ = job.SetProgress(fmt.Sprintf("page %d of %d", step+1, q.pages)) // it is short enough
			}
			if err := cli.PauseFor(ctx, takes/time.Duration(steps)); err != nil {
				return err
			}
		}
		if q.result != "" {
			job.SetResult(fmt.Sprintf(q.result, 1_000_000+rand.IntN(9_000_000)))
		}
		left, fails := s.doomed.LoadAndDelete(job.Body)
		if !fails {
			return nil
		}
		if left.(int) > 1 {
			s.doomed.Store(job.Body, left.(int)-1)
		}
		return errors.New(q.failure)
	})
}
