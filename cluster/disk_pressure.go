package cluster

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/internal/pressure"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// stoppedPoll is the longest wait of a receive whose queue delivers nothing because of the disks.
const stoppedPoll = 2 * time.Second

// diskStage returns how full the disks of most voters are. Their reports are up to two seconds old,
// and workers can write much in that time. All nodes store the same, so the node reads its own disk
// each time, and assumes that the others have lost as much, down to its own free space.
func (n *Node) diskStage() pressure.Stage {
	if !n.mostDisksLow.Load() {
		return pressure.Normal
	}
	own, err := n.readDisk()
	if err != nil { // sampleDisk logs it
		own = *n.disk.Load()
	}
	reported := n.medianShare(n.replica.Load(), diskSpace.lastShare)
	lost := max(0, n.earlierDisk.Load().lastShare()-own.lastShare())
	share := max(reported-lost, min(reported, own.lastShare()))
	n.growth.Observe(share, pressure.LastReserve(own.reserve))
	if n.sendsRejected.Load() {
		return max(pressure.NoSends, pressure.StageOf(share))
	}
	return pressure.StageOf(share)
}

// logDiskStage reports a change of the stage. Only watchDisk calls it.
func (n *Node) logDiskStage(before pressure.Stage) pressure.Stage {
	stage := n.diskStage()
	if stage < pressure.NoNewJobs {
		stage = pressure.Normal // sampleDisk reports low disks
		n.growth.Observe(1, 0)
	}
	switch stage {
	case before:
	case pressure.Normal:
		n.log.Warn("the disks have room for the writes of workers again")
	case pressure.NoNewJobs:
		n.log.Error("less than a quarter of the disk reserve is free; rejecting follow-up jobs and child jobs, except small ones")
	default:
		n.log.Error("less than an eighth of the disk reserve is free; also rejecting steps and results, and small jobs")
	}
	return stage
}

// proposeUnderPressure is Propose for those writes of a command that the stage allows.
func (n *Node) proposeUnderPressure(ctx context.Context, stage pressure.Stage, c *fsmpb.Command) (*fsmpb.Result, error) {
	pressure.DropOutputOfCommand(c)
	rejected := n.judgeWrites(stage, c.Principal, pressure.OfCommand(c))
	// Workers create their queues when they start, and must learn that these exist.
	if !rejected.Any() || n.FSM().HasQueue(c.GetCreateQueue().GetName()) {
		return n.publishPace.propose(ctx, c)
	}
	if rejected.All() {
		return nil, errDiskLow()
	}
	result, err := n.publishPace.propose(ctx, rejected.Command(c))
	return rejected.Result(result), err
}

// partUnderPressure returns the operations that the stage allows, and a function that adds the
// errors of the others to their results. If it allows none, it returns nil and calls done.
func (n *Node) partUnderPressure(stage pressure.Stage, by *fsmpb.Principal, p *fsmpb.Part, done fsm.PartDone) (*fsmpb.Part, fsm.PartDone) {
	pressure.DropOutputOfPart(p)
	rejected := n.judgeWrites(stage, by, pressure.OfPart(p))
	if rejected.All() {
		go done(nil, false, errDiskLow())
		return nil, nil
	}
	return rejected.Part(p), func(results []*fsmpb.OperationResult, doubt bool, err *errcode.Error) {
		if err == nil {
			results = rejected.PartResults(results)
		}
		done(results, doubt, err)
	}
}

// judgeWrites returns which writes the stage rejects, and counts what the workers of each queue store.
func (n *Node) judgeWrites(stage pressure.Stage, by *fsmpb.Principal, writes []pressure.Write) pressure.Rejections {
	rejected := stage.Reject(writes)
	if stage < pressure.NoNewJobs {
		return rejected
	}
	for i, w := range writes {
		if w.JobBytes > 0 && !rejected[i] {
			rejected[i] = !n.isConsumer(by, w.Queue) || !n.growth.Admit(w)
		}
		if w.OutputBytes > 0 && n.isConsumer(by, w.Queue) && n.growth.Add(w, rejected[i]) {
			n.log.Warn("stopping the deliveries of a queue whose workers fill the disks", "queue", w.Queue)
		}
	}
	return rejected
}

// isConsumer reports whether a caller may receive from a queue. Nobody else may stop its deliveries.
func (n *Node) isConsumer(by *fsmpb.Principal, queue string) bool {
	check := &fsmpb.CheckPrincipal{Right: &fsmpb.Right{Verb: fsmpb.Verb_RECEIVE, Pattern: queue}}
	_, err := n.ReadStale(&fsmpb.Query{Principal: by, Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: check}})
	return err == nil && n.FSM().HasQueue(queue)
}

// receiveNothing is Receive for a queue whose deliveries have stopped. The leader still checks the
// caller, applies the deletes, and learns that a temporary queue has a consumer.
func (n *Node) receiveNothing(ctx context.Context, c *fsmpb.Command, wait time.Duration) (*fsmpb.Result, error) {
	empty := proto.CloneOf(c)
	empty.GetReceiveMessage().Max = 0
	result, err := n.leases.receive(ctx, empty, 0)
	if err == nil && len(result.GetReceive().GetDeliveries()) == 0 { // a repeated receive gets its messages
		select {
		case <-time.After(min(wait, stoppedPoll)):
		case <-n.draining.Done():
		case <-ctx.Done():
		}
	}
	return result, err
}
