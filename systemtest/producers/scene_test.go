//go:build system

package producers

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestSystemProducerContract(t *testing.T) {
	t.Parallel()
	c := harness.StartNodes(t, harness.Program(t), 1, "--disk-reserve=64MiB")
	admin := harness.AdminClient(t, c)
	run := func(name string, rule func(*scene)) {
		t.Run(name, func(t *testing.T) {
			forEachLibrary(t, func(t *testing.T, l library) { rule(newScene(t, l, admin, c.Nodes[0].HTTP)) })
		})
	}
	var slow sync.WaitGroup
	defer slow.Wait()
	slow.Go(func() { run("repeats end", repeatsEnd) })
	run("same caller", repeatsAsSameCaller)
	run("rejected repeat", doubtOutlastsRejection)
	run("signal", signalIsStoredOnce)
	run("wrong address", wrongAddressFailsAtOnce)
	run("dead machines", deadMachinesAreSkipped("http"))
	run("dead machines with TLS", deadMachinesAreSkipped("https"))
	run("slow address", slowAddressGetsItsTurn)
	run("pages", pagesAreOutages)
	run("pages and waits", waitsOutlivePages)
	run("size", sizeIsThatOfTheNode)
	run("connections", connectionsAreBounded)
	run("line in an outage", lineFailsTogether)
	run("batch gets 403", rejectedBatchGoesAlone(403))
	run("batch gets a redirect", rejectedBatchGoesAlone(302))
	run("batch gets 403 without a queue", rejectedBatchGetsErrorOfNode(true))
	run("batch gets 403 without permission", rejectedBatchGetsErrorOfNode(false))
	run("batch action is banned", bannedBatchGoesAlone)
	run("batch and probe get 403", firstMessageReplacesProbe(403))
	run("batch with keys is hidden and probe gets 403", firstMessageReplacesProbe(404))
	run("batch whose first message stays hidden", hiddenFirstMessageIsInDoubt)
	run("batch with a blocked send", blockedSendWaitsAlone)
	run("batch that may be stored", storedBatchStaysTogether)
	run("batch with a replaced response", replacedResponseStoresOnce(false))
	run("batch before an outage of the proxy", replacedResponseStoresOnce(true))
	run("batch that stays hidden", hiddenBatchIsStoredOnce(false))
	run("batch and probe that stay hidden", hiddenBatchIsStoredOnce(true))
	run("batch with keys that stays hidden", hiddenBatchWithKeysGoesAlone)
	run("send behind hanging ones", sendPassesHangingOnes)
}

// scene is one rule for one library: a queue, an API key, a proxy and a driver.
type scene struct {
	*testing.T
	*driver
	library library
	admin   *client.Client
	queue   string
	key     admin.APIKey
	proxy   *proxy

	retryTimeout time.Duration // of a driver behind a gateway; 0: forever
	hasKeys      bool          // sendBody gives each message its own deduplication key
}

var names atomic.Int64

func newName() string { return fmt.Sprint("name-", names.Add(1)) }

func newScene(t *testing.T, l library, admin *client.Client, node string) *scene {
	s := &scene{T: t, library: l, admin: admin, queue: newName(), proxy: startProxy(t, node)}
	_, err := admin.CreateQueue(t.Context(), s.queue, client.QueueSettings{KeepFinished: 3600})
	must(t, err)
	s.newKey()
	return s
}

func (s *scene) newKey() string {
	var err error
	s.key, err = admin.New(s.admin).CreateAPIKey(s.Context(), newName(), []string{"manage " + s.queue}, 0)
	must(s.T, err)
	return s.key.Key
}

// forever is a retry timeout that no test waits for.
const forever = time.Hour

// start starts the driver, which reaches the node with a first message.
func (s *scene) start(retryTimeout time.Duration) {
	s.driver = startDriver(s.T, s.library, s.proxy.url, s.key.Key, retryTimeout)
	s.expect("first send", s.send("send"), success)
}

// sends are the calls that send messages.
var sends = []string{"send", "batch"}

func (s *scene) send(kind string) chan result {
	return s.begin(call{Call: kind, Queue: s.queue, Messages: []fields{{"MessageBody": "a"}}})
}

// heldSend begins a send, and returns when the proxy holds its response.
func (s *scene) heldSend(kind, marker string) chan result {
	s.proxy.hold(marker)
	pending := s.send(kind)
	until(s.T, "a response with "+marker, func() bool { return s.proxy.held.Load() > 0 })
	return pending
}

func (s *scene) hasMessages(want int) {
	s.Helper()
	q, err := s.admin.Queue(s.Context(), s.queue)
	if must(s.T, err); q.MessageCount != int64(want) {
		s.Fatalf("the queue has %d messages, want %d", q.MessageCount, want)
	}
}

// runningJob returns a wait for a new job, and a function that finishes the job.
func (s *scene) runningJob() (wait call, finish func()) {
	sent, err := s.admin.Send(s.Context(), s.queue, client.Message{Body: "a", Priority: 9})
	must(s.T, err)
	jobs, err := s.admin.Receive(s.Context(), s.queue, client.ReceiveOptions{Max: 1, VisibilityTimeout: new(time.Hour)})
	must(s.T, err)
	return call{Call: "wait", Queue: s.queue, Name: sent.MessageID}, func() {
		must(s.T, s.admin.DeleteWithResult(s.Context(), s.queue, jobs[0].ReceiptHandle, "done"))
	}
}

// openSet returns a wait for a new set, and a function that ends the set.
func (s *scene) openSet() (wait call, end func()) {
	name := newName()
	_, err := s.admin.CreateSet(s.Context(), name, client.SetSettings{Queue: s.queue})
	must(s.T, err)
	return call{Call: "wait_for_set", Queue: s.queue, Name: name}, func() {
		_, err := s.admin.SealSet(s.Context(), name)
		must(s.T, err)
	}
}
