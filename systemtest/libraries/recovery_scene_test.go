//go:build system

package libraries

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	receiptQueue = "shop.receipt" // of plain jobs
	embedQueue   = "search.embed"
	digestQueue  = "news.digest"

	// patience limits the real time of a wait. It decides no result unless the work is stuck.
	patience = 2 * time.Minute
)

var appQueues = map[string][]string{
	"shop":   {checkoutQueue, refundQueue, receiptQueue},
	"search": {embedQueue},
	"news":   {digestQueue},
}

// scene is a node with a test clock, the services, and one worker of an app.
type scene struct {
	*cluster
	t        *testing.T
	language recoveryLanguage
	program  shopProgram // the healthy version
	api      *scriptedServices
	url      string

	app    string
	lease  int // seconds, which pass in real time
	worker *nodes.Process
}

func newScene(t *testing.T, l recoveryLanguage, program shopProgram) *scene {
	node := harness.StartNodes(t, harness.Program(t), 1, "--disk-reserve=64MiB", "--test-clock")
	asAdmin := harness.AdminClient(t, node)
	key, err := admin.New(asAdmin).CreateAPIKey(t.Context(), "application", []string{"manage *"}, 0)
	must(t, err)
	api := newScriptedServices()
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	return &scene{cluster: &cluster{node, asAdmin, key.Key}, t: t, language: l, program: program,
		api: api, url: server.URL, lease: 30}
}

// open starts the first worker of an app, which creates the queues.
func (s *scene) open(app string) {
	s.app = app
	s.startWorker(s.program)
	s.awaitWorker()
}

func (s *scene) startWorker(p shopProgram) {
	p = p.with("SERVICES="+s.url, "APP="+s.app, fmt.Sprint("LEASE=", s.lease))
	s.worker = s.start(s.t, p.dir, p.line...)
}

func (s *scene) awaitWorker() {
	s.t.Helper()
	_, err := s.admin.Advance(s.t.Context(), 0, client.AdvanceOptions{Timeout: patience, Workers: appQueues[s.app]})
	must(s.t, err)
}

// deploy replaces the worker gracefully.
func (s *scene) deploy(p shopProgram) {
	s.t.Helper()
	stop(s.t, s.worker)
	s.startWorker(p)
	s.awaitWorker()
}

// advance skips time, lets the worker do all that is due, and returns the node's time.
func (s *scene) advance(d time.Duration) time.Time {
	s.t.Helper()
	now, err := s.admin.Advance(s.t.Context(), d, client.AdvanceOptions{Timeout: patience})
	must(s.t, err)
	return now
}

func (s *scene) await(what string, condition func() bool) {
	s.t.Helper()
	harness.EventuallyWithin(s.t, patience, what, func() error {
		if !condition() {
			return fmt.Errorf("the services know %+v", s.api.bank.accounts())
		}
		return nil
	})
}

// awaitBegins waits until each order or text has met an action so many times.
func (s *scene) awaitBegins(action string, names []string, times int) {
	s.t.Helper()
	s.await(fmt.Sprintf("each %s has begun %d times", action, times), func() bool {
		begins := s.api.begins(action)
		return !slices.ContainsFunc(names, func(name string) bool { return begins[name] < times })
	})
}

func numbered(prefix string, count int) (names []string) {
	for n := range count {
		names = append(names, fmt.Sprint(prefix, n))
	}
	return names
}

func (s *scene) send(queue string, names ...string) {
	s.t.Helper()
	for part := range slices.Chunk(names, 100) {
		var messages []client.Message
		for _, name := range part {
			messages = append(messages, client.Message{Body: strconv.Quote(name)})
		}
		results, err := s.admin.SendBatch(s.t.Context(), queue, messages)
		must(s.t, err)
		for _, result := range results {
			must(s.t, result.Err)
		}
	}
}

// orderKey is the same for an order and its corrections, such as "ada.wrong" and "ada.right".
func orderKey(order string) string {
	key, _, _ := strings.Cut(order, ".")
	return key
}

func (s *scene) place(orders ...string) {
	s.t.Helper()
	for _, order := range orders {
		m := client.Message{Body: strconv.Quote(order), Key: orderKey(order), IfExists: client.IfExistsIgnore}
		_, err := s.admin.Send(s.t.Context(), checkoutQueue, m)
		must(s.t, err)
	}
}

func (s *scene) approve(orders ...string) {
	s.t.Helper()
	for _, order := range orders {
		_, err := s.admin.Signal(s.t.Context(), checkoutQueue, client.ByKey(orderKey(order)), "approval", `"ada"`)
		if err != nil {
			s.t.Errorf("approving %s: %v", order, err)
		}
	}
}

func (s *scene) pause(queue string, isPaused bool) {
	s.t.Helper()
	_, err := s.admin.UpdateQueue(s.t.Context(), queue, client.QueueUpdate{Paused: &isPaused})
	must(s.t, err)
}

// retryDead is all that an operator does after a cause has outlasted the attempts.
func (s *scene) retryDead() {
	s.t.Helper()
	for _, queue := range appQueues[s.app] {
		_, err := s.admin.ReturnAll(s.t.Context(), queue, client.Filter{State: "dead"}, client.TaskOptions{})
		must(s.t, err)
	}
	s.advance(0)
}

var (
	paidOrder     = account{charges: 1}
	shippedOrder  = account{charges: 1, parcels: 1}
	refundedOrder = account{charges: 1, refunds: 1}
)

func (s *scene) want(want account, orders ...string) {
	s.t.Helper()
	accounts := s.api.bank.accounts()
	for _, order := range orders {
		if accounts[order] != want {
			s.t.Errorf("the order %s has %+v, want %+v", order, accounts[order], want)
		}
	}
}

// wantDelivered checks that each mail was sent, or each text embedded, exactly once.
func (s *scene) wantDelivered(names ...string) {
	s.t.Helper()
	wrong := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return s.api.deliveries(name) == 1 })
	if len(wrong) > 0 {
		s.t.Errorf("%d of %d jobs lack exactly one effect: %s has %d",
			len(wrong), len(names), wrong[0], s.api.deliveries(wrong[0]))
	}
}

// wantNoJobs checks that nothing is left to run or to repair.
func (s *scene) wantNoJobs() {
	s.t.Helper()
	for _, queue := range appQueues[s.app] {
		if left := s.messages(s.t, queue, client.Filter{}); len(left) > 0 {
			s.t.Errorf("%s still has %d jobs, such as %+v", queue, len(left), left[0])
		}
	}
}
