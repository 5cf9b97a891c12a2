package httpd

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

const (
	streamLogin    = `{"username":"admin","password":"the password of the tests"}`
	streamPatience = 30 * time.Second
)

type rigTest struct {
	name string
	run  func(*rig)
}

func runOnRealNode(t *testing.T, tests []rigTest) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	pprof.SetGoroutineLabels(pprof.WithLabels(t.Context(), pprof.Labels("test", t.Name()))) // isRunning reads this label
	node, token := startRealNode(t), ""
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := &rig{testAPI: &testAPI{t: t, token: token, undocumented: true}, t: t, node: &hinderedNode{Node: node}}
			r.serve(Config{})
			if token == "" {
				token = r.must("POST", "/v1/auth/login", streamLogin).text("access_token")
				r.token = token
			}
			r.queue = strings.ReplaceAll(test.name, " ", "-")
			r.must("POST", "/v1/queues", fmt.Sprintf(`{"name":%q}`, r.queue))
			test.run(r)
		})
	}
}

func startRealNode(t *testing.T) *cluster.Node {
	const anyPort = "127.0.0.1:0"
	node := cluster.New(cluster.Config{
		DataDir: t.TempDir(), NodeName: "n1", LogStore: "wal", ClusterAddr: anyPort, AdvertiseCluster: anyPort,
		DiskReserve: cluster.DiskReserve{Bytes: 1 << 20},
		Exit:        func(_ int, reason string) { t.Error(reason) },
		Restart:     func(reason string) { t.Error(reason) },
	})
	_, err := node.Open()
	noError(t, err)
	t.Cleanup(func() { noError(t, node.Close()) })
	hash, err := auth.NewHasher().Hash(t.Context(), netip.Addr{}, "the password of the tests")
	noError(t, err)
	noError(t, node.Bootstrap(cluster.BootstrapOptions{JoinToken: transport.NewJoinToken(), AdminName: "admin", AdminPasswordHash: hash}))
	noError(t, node.WaitVoter(t.Context()))
	return node
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// hinderedNode is a real node with faults that a test turns on.
type hinderedNode struct {
	*cluster.Node
	stopping, broken     atomic.Bool
	upgrading            atomic.Bool  // its level is below that of every field, and its leader rejects each part with ReplayMs
	ahead                atomic.Int64 // of its clock
	election             atomic.Int64 // how long one can take
	silence              atomic.Int64 // of its leader; unless it is 0, reads wait
	stall                atomic.Int64 // after the next receive
	most                 atomic.Int64 // messages that the latest receive has asked for
	slow                 sync.RWMutex // while it is locked, writes get no results and reads wait
	merged, polls, reads atomic.Int64 // operations, receives and reads at the leader so far
	patient              atomic.Int64 // operations that nobody has waited for
	overdue              atomic.Int64 // reads that have lasted for the longest wait
	distant, stateless   atomic.Bool
	open, asked          atomic.Int64 // receives in progress, and the messages that they ask for
	onePoll              atomic.Bool  // its leader rejects the next long poll that overlaps another

	holdJobs atomic.Pointer[chan struct{}] // the next receive returns only when this is closed
}

func (n *hinderedNode) IsDistant() bool { return n.distant.Load() }

func (n *hinderedNode) Draining() bool { return n.stopping.Load() }

func (n *hinderedNode) Now() time.Time { return n.Node.Now().Add(time.Duration(n.ahead.Load())) }

func (n *hinderedNode) Contact() cluster.Contact {
	if n.stateless.Load() {
		return cluster.Contact{Stateless: true}
	}
	if silence := time.Duration(n.silence.Load()); silence > 0 {
		return cluster.Contact{Silence: silence, Election: time.Duration(n.election.Load())}
	}
	return n.Node.Contact()
}

func (n *hinderedNode) Level() uint32 {
	if n.upgrading.Load() {
		return 0
	}
	return n.Node.Level()
}

func (n *hinderedNode) Merge(by *fsmpb.Principal, part *fsmpb.Part, patient bool, deadline time.Time, done fsm.PartDone) {
	n.merged.Add(int64(len(part.Operations)))
	if patient {
		n.patient.Add(int64(len(part.Operations)))
	}
	isNew := func(o *fsmpb.Operation) bool { return o.Change.GetStep().GetReplayMs() > 0 }
	if n.upgrading.Load() && slices.ContainsFunc(part.Operations, isNew) {
		go done(nil, false, &errcode.Error{Code: errcode.UpgradeUnfinished})
		return
	}
	n.Node.Merge(by, part, patient, deadline, func(results []*fsmpb.OperationResult, doubt bool, err *errcode.Error) {
		go func() {
			n.slow.RLock()
			defer n.slow.RUnlock()
			done(results, doubt, err)
		}()
	})
}

func (n *hinderedNode) Receive(ctx context.Context, c *fsmpb.Command, wait time.Duration) (*fsmpb.Result, error) {
	n.most.Store(int64(c.GetReceiveMessage().GetMax()))
	n.polls.Add(1)
	n.asked.Add(int64(c.GetReceiveMessage().GetMax()))
	defer n.asked.Add(-int64(c.GetReceiveMessage().GetMax()))
	defer n.open.Add(-1)
	if n.open.Add(1) > 1 && n.onePoll.Swap(false) {
		return nil, &errcode.Error{Code: errcode.TooManyLongPolls}
	}
	defer time.Sleep(time.Duration(n.stall.Swap(0)))
	if release := n.holdJobs.Swap(nil); release != nil {
		defer func() { <-*release }()
	}
	return n.Node.Receive(ctx, c, wait)
}

func (n *hinderedNode) ReadStale(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	if n.broken.Load() {
		panic("a bug")
	}
	return n.Node.ReadStale(q)
}

func (n *hinderedNode) Read(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	n.reads.Add(1)
	for ; n.silence.Load() > 0; time.Sleep(time.Millisecond) {
		if ctx.Err() != nil {
			return nil, &errcode.Error{Code: cluster.CodeNoLeaderToRead}
		}
	}
	n.slow.RLock()
	defer n.slow.RUnlock()
	began := time.Now()
	result, err := n.Node.Read(ctx, q)
	if time.Since(began) >= limits.MaxWait-time.Second { // the server can subtract the time that it has used
		n.overdue.Add(1)
	}
	return result, err
}

// rig is a server of the real node, with the token of an admin.
type rig struct {
	*testAPI
	t     *testing.T
	node  *hinderedNode
	queue string
}

// serve opens another server and uses it from now on. After the test, its streams must have left nothing behind.
func (r *rig) serve(cfg Config) {
	cfg.Addr = "127.0.0.1:0"
	s := serverFor(cfg, r.node, routes)
	noError(r.t, s.Open())
	isFirst := r.server == nil
	r.server = s
	r.t.Cleanup(func() {
		closed := make(chan error, 1)
		go func() { closed <- s.Close(context.Background()) }()
		r.until("the end of Close", func() bool { return len(closed) == 1 })
		noError(r.t, <-closed)
		for name, q := range map[string]*quota.Quota{"bodies": s.bodies, "polls": s.polls.Quota, "streams": s.streams.Places, "small": s.responses.Small, "large": s.responses.Large} {
			r.until("the release of "+name, func() bool { return usersOf(q) == 0 })
		}
		r.until("gauges of 0", func() bool {
			return testutil.ToFloat64(s.metrics.Streams) == 0 && testutil.ToFloat64(s.metrics.Subscriptions) == 0 && testutil.ToFloat64(s.metrics.Connections) == 0
		})
		if isFirst {
			r.until("the end of all goroutines", func() bool { return !r.isRunning("") })
		}
	})
}

func usersOf(q *quota.Quota) int {
	users, _ := q.Usage()
	return users
}

// isRunning reports whether a goroutine is in a method of a stream whose name has this prefix. It ignores the goroutines of other tests.
func (r *rig) isRunning(prefix string) bool {
	var stacks bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 2) // writes to a buffer never fail
	test, _, _ := strings.Cut(r.t.Name(), "/")
	return slices.ContainsFunc(strings.Split(stacks.String(), "\n\n"), func(stack string) bool {
		isForeign := strings.Contains(stack, "{test: ") && !strings.Contains(stack, "{test: "+test+"}")
		return !isForeign && strings.Contains(stack, "stream.(*stream)."+prefix)
	})
}

func (r *rig) until(what string, condition func() bool) {
	r.t.Helper()
	for began := time.Now(); !condition(); time.Sleep(2 * time.Millisecond) {
		if time.Since(began) > streamPatience {
			r.t.Fatalf("still waiting for %s", what)
		}
	}
}

// slowDown holds back the results of the cluster until the returned function is called.
func (r *rig) slowDown() (resume func()) {
	r.node.slow.Lock()
	resume = sync.OnceFunc(r.node.slow.Unlock)
	r.t.Cleanup(resume)
	return resume
}

// newKey creates an API key that can use the queue, and returns it with its path.
func (r *rig) newKey() (key, path string) {
	created := r.must("POST", "/v1/auth/api-keys", fmt.Sprintf(`{"name":%q,"can":["send %[1]s","receive %[1]s"]}`, r.queue))
	return created.text("key"), "/v1/auth/api-keys/" + created.text("id")
}

func (r *rig) act(body string) reply { return r.must("POST", "/v1/queue/"+r.queue, body) }

// fill sends messages with requests.
func (r *rig) fill(count int) {
	r.act(`{"Action":"SendMessageBatch","Entries":[` + numbers(1, count, `{"Id":"m#","MessageBody":"x"}`) + `]}`)
}

func (r *rig) expectMessages(want int) {
	r.t.Helper()
	if got := r.must("GET", "/v1/queues/"+r.queue, "").fields["message_count"]; got != float64(want) {
		r.t.Errorf("the queue has %v messages, want %d", got, want)
	}
}

// numbers returns a list of JSON values, each with its number in place of #.
func numbers(first, count int, element string) string {
	all := make([]string, count)
	for i := range all {
		all[i] = strings.ReplaceAll(element, "#", fmt.Sprint(first+i))
	}
	return strings.Join(all, ",")
}
