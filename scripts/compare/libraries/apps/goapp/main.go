// Goapp is the application in Go. See ../../contender.py.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

type order struct {
	ID       int       `json:"id"`
	Customer string    `json:"customer"`
	Placed   time.Time `json:"placed"`
	Items    []struct {
		SKU      string   `json:"sku"`
		Name     string   `json:"name"`
		Quantity int      `json:"quantity"`
		Price    float64  `json:"price"`
		Discount float64  `json:"discount"`
		Tags     []string `json:"tags"`
	} `json:"items"`
}

type shop struct {
	client *client.Client
	first  *app.Job[order, app.None]
	build  *app.Job[int, app.None]
	pause  time.Duration
	orders []order

	mu  sync.Mutex
	ran map[int]int // guarded by mu
}

func main() {
	ctx := context.Background()
	hasFeatures := os.Getenv("FEATURES") != ""
	var defaults app.Defaults
	if hasFeatures {
		defaults = app.Defaults{Labels: []string{"group"}, MaxSchedules: 1_000_000}
	}
	a := app.New("shop", defaults)
	s := &shop{pause: must(time.ParseDuration(os.Getenv("JOB_MS") + "ms")), ran: map[int]int{}}
	s.first = app.Define[order, app.None](a, "t0").Handle(s.handle)
	for n := 1; n < number(os.Getenv("TYPES")); n++ {
		app.Define[order, app.None](a, fmt.Sprint("t", n)).Handle(s.handle)
	}
	if hasFeatures {
		s.build = app.Define[int, app.None](a, "build").Handle(build)
	}
	s.client = must(a.Client())
	must(a.Sync(ctx))
	go func() { log.Fatal(a.Work(ctx, app.WorkOptions{Concurrency: 10})) }()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		fmt.Println(s.answer(ctx, strings.Fields(lines.Text())))
	}
}

func (s *shop) handle(_ context.Context, _ client.Delivery, o order) (app.None, error) {
	time.Sleep(s.pause)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ran[o.ID] = len(o.Items)
	return nil, nil
}

func build(_ context.Context, d client.Delivery, lines int) (app.None, error) {
	for line := 1; line <= lines; line++ {
		must(fmt.Fprintln(d.Output(), "compiling module", line))
	}
	return nil, nil
}

func (s *shop) answer(ctx context.Context, words []string) any {
	switch words[0] {
	case "read":
		must(0, json.Unmarshal(must(os.ReadFile(words[1])), &s.orders))
		return len(s.orders)
	case "send":
		return len(must(s.first.SendBatch(ctx, s.orders)))
	case "work":
		return s.work(number(words[1]))
	case "follow":
		var all strings.Builder
		for chunk, err := range must(s.build.Send(ctx, number(words[1]))).Output(ctx, 0) {
			all.WriteString(must(chunk, err).Text)
		}
		return strings.TrimSpace(all.String()[strings.LastIndex(all.String(), " "):])
	case "search":
		return length(s.client.Jobs(ctx, client.Filter{Group: words[1]}))
	case "count":
		return must(s.client.Count(ctx, client.Filter{Group: words[1]})).Total
	case "schedule":
		return s.schedule(ctx, words[1], number(words[2]), number(words[3]))
	case "schedules":
		return length(s.first.Schedules(ctx, client.ScheduleGroup(words[1])))
	case "erase":
		erased := must(s.client.Erase(ctx, words[1]))
		return erased.Jobs + erased.Schedules
	}
	return 0
}

func (s *shop) work(jobs int) (items int) {
	s.orders = nil
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.ran) < jobs {
		s.mu.Unlock()
		time.Sleep(5 * time.Millisecond)
		s.mu.Lock()
	}
	for _, count := range s.ran {
		items += count
	}
	clear(s.ran)
	return items
}

func (s *shop) schedule(ctx context.Context, group string, count, callers int) int64 {
	var saved atomic.Int64
	var all sync.WaitGroup
	options := app.ScheduleOptions{TimeZone: "Europe/Berlin", Group: group}
	for caller := range callers {
		all.Go(func() {
			for n := caller; n < count; n += callers {
				id, cron := fmt.Sprintf("%s-%d", group, n), fmt.Sprintf("%d %d 29 2 *", n%60, n%24)
				payload := order{ID: n, Customer: group, Placed: time.Now()}
				must(0, s.first.ScheduleFor(ctx, id, cron, payload, options))
				saved.Add(1)
			}
		})
	}
	all.Wait()
	return saved.Load()
}

func length[T any](items iter.Seq2[T, error]) (count int) {
	for item, err := range items {
		must(item, err)
		count++
	}
	return count
}

func number(text string) int { return must(strconv.Atoi(text)) }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
