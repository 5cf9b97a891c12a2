package httpd

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
)

// lateFollower learns of the end of an upgrade only when it asks the leader.
type lateFollower struct {
	*stateNode
	level uint32
}

func (n *lateFollower) Level() uint32 { return n.level }

func (n *lateFollower) HasLevel(uint32) bool {
	n.level = fsm.MaxLevel
	return true
}

func TestFollowerAsksForTheLevel(t *testing.T) {
	a := newStateAPI(t)
	n := &lateFollower{stateNode: a.server.node.(*stateNode)}
	a.use(n)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, path := range []string{"/v1/cluster", "/v1/jobs?key=k", "/v1/queues?temporary=true"} {
		n.level = fsm.MinLevel
		a.must("GET", path, "")
		if n.level != fsm.MaxLevel {
			t.Errorf("%s has used the old level", path)
		}
	}
	n.level = fsm.MinLevel
	if a.must("GET", "/v1/cluster?consistency=stale", ""); n.level != fsm.MinLevel {
		t.Error("a stale read has asked the leader")
	}
	a.rejectsWith(a.action("q", "SendMessage", `"MessageBody":"x","KeepSeconds":-1`), 400, fsm.CodeInvalid, "KeepSeconds must")
}

// restartedNode has a state from before the end of an upgrade, and has not found the leader yet.
type restartedNode struct{ Node }

func (restartedNode) HasLevel(level uint32) bool { return level < fsm.WorkflowLevel }
func (restartedNode) Contact() cluster.Contact   { return cluster.Contact{LevelUnknown: true} }

// A node that dropped the list would let the job die of signals_not_reported.
func TestNodeThatCannotKnowTheLevelDropsNoUnreadSignals(t *testing.T) {
	for name, followUps := range map[string]string{"plain": "", "follow-up": `,"Send":[{"Queue":"q","MessageBody":"x"}]`} {
		t.Run(name, func(t *testing.T) {
			a := newQueueAPI(t, "")
			a.sendUnique("1", "signal")
			a.sendUnique("2", "signal")
			h := handle(t, a.showsJob(a.receiveCounting(), `"Body":"1"`))
			finish := func() reply {
				return a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"UnreadSignals":[]%s`, h, followUps)
			}
			current := a.server.node
			a.server.node = restartedNode{current}
			a.rejectsWith(finish(), 503, "no_leader", "")
			a.server.node = current
			a.shows(finish(), `{}`)
			a.shows(a.do("GET", "/v1/queues/q", ""), `{"dead":0,"leased":0}`)
		})
	}
}

// overtakenNode has got no response about the level, but another request has got one right after it.
type overtakenNode struct{ Node }

func (overtakenNode) HasLevel(uint32) bool { return false }

func TestLevelFromAnotherRequestCounts(t *testing.T) {
	a := newQueueAPI(t, "")
	a.sendUnique("1", "signal")
	a.sendUnique("2", "signal")
	h := handle(t, a.receiveCounting())
	a.server.node = overtakenNode{a.server.node}
	a.shows(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"UnreadSignals":[]`, h), `{}`)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"dead":0,"leased":0}`)
}

// A node that dropped the key would let the retry of a return take the job from its next worker.
func TestNodeThatCannotKnowTheLevelDropsNoReturnKey(t *testing.T) {
	a := newQueueAPI(t, "")
	id, _ := a.startJob("q", "")
	giveBack := func() reply {
		body := fmt.Sprintf(`{"Action":"ReturnMessage","MessageId":%q}`, id)
		r := httptest.NewRequest("POST", "/v1/queue/q", strings.NewReader(body))
		r.Header.Set("Authorization", "Bearer "+a.token)
		r.Header.Set(returnKeyHeader, "k")
		return a.send(r)
	}
	a.shows(giveBack(), `{}`)
	handle(t, a.receiveCounting())

	current := a.server.node
	a.server.node = restartedNode{current}
	a.rejectsWith(giveBack(), 503, "no_leader", "")
	a.server.node = current
	a.shows(giveBack(), `{}`)
	a.showsJob(a.peekJob("q", id), `"State":"leased"`)
}

func (r *rig) unknownLevel() {
	p := r.dial()
	p.sendMessages(1, 1)
	p.expect(1, "")
	p.send(`{"Subscribe":[{"Number":2,$Q,"VisibilityTimeout":60,"Credit":1}]}`)
	p.expectJobs(1)
	finish := func(number int, repeat string) {
		p.send(`{$T,"DeleteMessage":[{"Number":%d,$Q,"ReceiptHandle":%q,"UnreadSignals":[]%s}]}`,
			number, p.jobs[0].ReceiptHandle, repeat)
	}
	r.node.upgrading.Store(true)
	r.node.starting.Store(true)
	finish(3, "")
	finish(4, `,"Repeat":1`)
	if first, repeat := p.result(3).Error, p.result(4).Error; first.Outcome != "not_applied" || repeat.Outcome != "unknown" {
		r.t.Errorf("a first attempt got %+v, and a repeat %+v", first, repeat)
	}
	r.node.starting.Store(false) // the cluster really has the lower level
	finish(5, "")
	p.expect(5, "")
	r.expectMessages(0)

	r.node.stateless.Store(true)
	r.expectHandshake(503, "move")
}
