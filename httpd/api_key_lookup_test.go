package httpd

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
)

// forgedKey has the format of an API key, but does not exist.
var forgedKey = "fqk_" + strings.Repeat("A", 43)

// countingNode counts queries. If answers is not nil, queries to the leader wait for it.
type countingNode struct {
	testNode
	mu        sync.Mutex
	questions int           // at the leader
	lookups   int           // in the state of this node
	behind    int           // how many of them find nothing, as if this node lagged
	asking    chan struct{} // gets an element for each waiting query
	answers   chan struct{} // each element continues one query
}

func (n *countingNode) Read(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	n.mu.Lock()
	n.questions++
	n.mu.Unlock()
	if n.answers != nil {
		n.asking <- struct{}{}
		<-n.answers
	}
	return n.testNode.Read(ctx, q)
}

func (n *countingNode) ReadStale(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	n.mu.Lock()
	n.lookups++
	behind := n.lookups <= n.behind
	n.mu.Unlock()
	if behind {
		return nil, &errcode.Error{Code: errcode.Unauthenticated}
	}
	return n.testNode.ReadStale(q)
}

// A forged key must not cause a log entry or a long poll on any route.
func TestForgedAPIKeysNeverReachTheLog(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	node := a.server.node.(*stateNode)
	before := node.index
	for _, target := range writeRoutes() {
		if strings.HasPrefix(target[1], "/v1/auth/") && !strings.Contains(target[1], "api-key") {
			continue // without a credential
		}
		for _, body := range []string{"", testSend, `{"Action":"ReceiveMessage","WaitTimeSeconds":20}`} {
			a.as(forgedKey, func() { a.expectError(a.do(target[0], target[1], body), 401, errcode.Unauthenticated) })
		}
	}
	if node.index != before {
		t.Errorf("%d log entries", node.index-before)
	}
}

// A known key needs no lookup until the state machine rejects it.
func TestKnownAPIKeysNeedNoLookup(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	_, key := a.createKey("ci")
	state := a.server.node.(*stateNode)
	node := &countingNode{testNode: state}
	a.use(node)
	send := func(status int, code string) {
		t.Helper()
		a.as(key, func() {
			if r := a.do("POST", "/v1/queue/q", testSend); r.status != status || r.text("code") != code {
				t.Errorf("%d %s, want %d", r.status, r.body, status)
			}
		})
	}
	for range 3 {
		send(200, "")
	}
	<-state.used // the use of the key is recorded in the background, which changes state.index
	if node.lookups != 1 || node.questions != 0 {
		t.Errorf("%d lookups and %d questions to the leader", node.lookups, node.questions)
	}
	a.must("DELETE", "/v1/auth/api-keys/"+a.keyNamed("ci"), "")
	send(401, errcode.Unauthenticated)
	rejected := state.index
	send(401, errcode.Unauthenticated)
	if state.index != rejected {
		t.Error("a deleted key reached the log twice")
	}
}

// Only a few lookups run at a time. A new key works as soon as the state of this node has it.
func TestLookupsAtTheLeaderAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newStateAPI(t)
		a.must("POST", "/v1/queues", `{"name":"q"}`)
		const atOnce = 4
		node := &countingNode{testNode: a.server.node.(testNode), asking: make(chan struct{}, atOnce), answers: make(chan struct{})}
		_, key := a.createKey("ci")
		a.use(node)
		var ended sync.WaitGroup
		for range atOnce {
			ended.Go(func() {
				_, _ = a.server.auth.LeaderKeys(t.Context())
			})
			<-node.asking
		}
		a.as(forgedKey, func() { a.expectError(a.do("POST", "/v1/queue/q", testSend), 503, cluster.CodeOverloaded) })
		node.behind = node.lookups + 1
		a.as(key, func() { a.must("POST", "/v1/queue/q", testSend) })
		if node.questions != atOnce {
			t.Errorf("%d questions at once", node.questions)
		}
		close(node.answers)
		ended.Wait()
	})
}

// This includes routes that must work without a leader.
func TestAPIKeysHaveTheirOwnQuota(t *testing.T) {
	a := newStateAPI(t)
	id, key := a.createKey("ci")
	for name, identify := range map[string]func(context.Context, *http.Request) (auth.Caller, error){
		"with a leader": a.server.auth.Identify,
		"without a leader": func(ctx context.Context, r *http.Request) (auth.Caller, error) {
			return a.server.auth.IdentifyWithoutLeader(ctx, r, nil)
		},
	} {
		r := httptest.NewRequest("GET", "/metrics", nil)
		r.Header.Set("X-Api-Key", key)
		if caller, err := identify(t.Context(), r); err != nil || api.FormatID(caller.ID) != id {
			t.Errorf("%s: caller %d, %v", name, caller.ID, err)
		}
	}
}

// unansweredNode has a state that is older than all credentials, and its leader gives no answer.
type unansweredNode struct {
	countingNode
	leaderErr error
}

func (n *unansweredNode) Read(context.Context, *fsmpb.Query) (*fsmpb.QueryResult, error) {
	return nil, n.leaderErr
}

// A 401 would make clients drop a valid credential, and send an operator to log in again.
func TestSlowLeaderMakesNoCredentialInvalid(t *testing.T) {
	a := newStateAPI(t)
	node := &unansweredNode{leaderErr: &errcode.Error{Code: cluster.CodeTimeout}}
	node.testNode, node.behind = a.server.node.(testNode), 100
	a.use(node)
	a.expectError(a.do("GET", "/v1/cluster", ""), 503, cluster.CodeTimeout)

	node.leaderErr = &errcode.Error{Code: cluster.CodeNoLeaderToRead} // so the node's own state decides
	a.expectError(a.do("GET", "/v1/cluster", ""), 401, errcode.Unauthenticated)
}
