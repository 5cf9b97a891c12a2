package httpd

import (
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// usedOf returns how much requests hold or wait for.
func usedOf(q *quota.Quota) int64 {
	_, n := q.Usage()
	return n
}

func TestOneUserLeavesLongPollsForOthers(t *testing.T) {
	a := newStateAPIWith(t, Config{Limits: Limits{Connections: 4}})
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	const poll = `{"Action":"ReceiveMessage","WaitTimeSeconds":1}`
	if !a.server.polls.TryTake(1, 3) { // long polls of the admin
		t.Fatal("three polls are not allowed")
	}
	a.expectError(a.do("POST", "/v1/queue/q", poll), 503, cluster.CodeOverloaded)
	a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`)
	a.as(a.user("bob"), func() { a.must("POST", "/v1/queue/q", poll) })
	a.server.polls.Release(1, 3)
	a.must("POST", "/v1/queue/q", poll)
}
