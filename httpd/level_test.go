package httpd

import (
	"context"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// upgradingNode rejects the commands that older nodes do not know, as a leader does during an upgrade.
type upgradingNode struct {
	*stateNode
}

func (upgradingNode) Level() uint32 { return fsm.MinLevel }

func (upgradingNode) HasLevel(level uint32) bool { return level <= fsm.MinLevel }

func (n upgradingNode) Propose(ctx context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	command, err := proto.Marshal(c)
	if err != nil {
		return nil, err
	}
	if !fsm.Known(command, fsm.MinLevel) {
		return nil, &errcode.Error{Code: errcode.UpgradeUnfinished}
	}
	return n.stateNode.Propose(ctx, c)
}

func newUpgradingAPI(t *testing.T) *testAPI {
	t.Helper()
	a := newStateAPIAt(t, Config{}, fsm.MinLevel)
	a.use(upgradingNode{a.server.node.(*stateNode)})
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	return a
}

// askingNode counts how often a server asks the leader for the level.
type askingNode struct {
	*stateNode
	asked int
}

func (n *askingNode) HasLevel(uint32) bool {
	n.asked++
	return true
}

// A follower may not have applied the raise yet, and operators wait for it before they upgrade their workers.
func TestViewOfTheClusterAsksForTheLevel(t *testing.T) {
	a := newStateAPI(t)
	n := &askingNode{stateNode: a.server.node.(*stateNode)}
	a.use(n)
	if a.must("GET", "/v1/cluster?consistency=stale", ""); n.asked != 0 {
		t.Error("a stale read has asked the leader")
	}
	if a.must("GET", "/v1/cluster", ""); n.asked != 1 {
		t.Errorf("the node has asked %d times", n.asked)
	}
}

// Only the operation with the new field fails, and not its neighbours in the frame.
func (r *rig) newFieldsDuringAnUpgrade() {
	_, receipt := r.startJob(r.queue, "")
	r.node.upgrading.Store(true)
	p := r.dial()
	const lease = `$Q,"ReceiptHandle":%[1]q,"VisibilityTimeout":60`
	p.send(`{$T,"RenewLease":[{"Number":1,`+lease+`,"Step":{"Name":"a"}},{"Number":2,`+lease+`,"Step":{"Name":"b","ReplayMs":1000}},
		{"Number":3,`+lease+`,"Step":{"Name":"c"}}]}`, receipt)
	p.expect(1, "")
	p.expect(2, errcode.UpgradeUnfinished)
	p.expect(3, "")
	r.showsJob(r.action(r.queue, "PeekMessage", `"Filter":{"State":"leased"}`), `"StepCount":2`)
}
