package cluster

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// createKeepingQueue creates the queue "q", which keeps its finished jobs for an hour. A key is free as soon as its job has finished.
func (c *virtualCluster) createKeepingQueue() {
	c.t.Helper()
	create := createQueueCommand("q")
	create.GetCreateQueue().Settings.KeepFinishedS = 3600
	c.propose(0, create)
}

// leaseJob sends a job to the empty queue "q" and receives it.
func (c *virtualCluster) leaseJob(set string) *fsmpb.Receipt {
	c.t.Helper()
	send := sendCommand("q", "job")
	send.GetSendMessage().Messages[0].Set = set
	c.propose(c.leader(), send)
	received := c.propose(c.leader(), receiveCommand("q", 1)).GetReceive()
	if len(received.Deliveries) != 1 {
		c.t.Fatalf("received %v", received)
	}
	return &fsmpb.Receipt{Queue: received.Queue, Number: received.Deliveries[0].Number, Delivery: received.Deliveries[0].Delivery}
}

func finishCommand(job *fsmpb.Receipt, results ...string) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: "q", Receipts: []*fsmpb.Receipt{job}, Results: results}}}
}

func waitFor(peek *fsmpb.PeekMessages) *fsmpb.Query {
	peek.Queue = "q"
	return &fsmpb.Query{Principal: admin, WaitMs: limits.MaxWait.Milliseconds(), Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}
}

func waitForJob(job *fsmpb.Receipt) *fsmpb.Query {
	return waitFor(&fsmpb.PeekMessages{Number: job.Number})
}

// caller has the response to a wait as text, when there is one.
type caller chan string

func (c *virtualCluster) startWait(ctx context.Context, i int, q *fsmpb.Query) caller {
	response, n := make(caller, 1), c.nodes[i].Node
	go func() {
		result, err := n.Read(ctx, q)
		switch set := result.GetSet(); {
		case err != nil:
			response <- err.(*errcode.Error).Code
		case set != nil:
			response <- fmt.Sprintf("ended: %v, done: %d", set.EndedMs != 0, set.Done)
		default:
			m := result.GetPeek().GetMessages()[0]
			response <- m.State.String() + m.Result
		}
	}()
	return response
}

// waitEverywhere starts a wait through each node. It returns when the leader holds them.
func (c *virtualCluster) waitEverywhere(ctx context.Context, q *fsmpb.Query) (callers []caller) {
	c.t.Helper()
	for i := range c.nodes {
		callers = append(callers, c.startWait(ctx, i, q))
	}
	c.holds(len(callers))
	return callers
}

// holds returns when the leader has this number of waits, and nothing else.
func (c *virtualCluster) holds(waits int) {
	c.t.Helper()
	eventually(c.t, fmt.Sprint(waits, " waits on the leader"), func() bool {
		synctest.Wait()
		leader, held := c.nodes[c.leader()], 0
		for range leader.held.Range {
			held++
		}
		return held == waits && leader.replica.Load().Leadership().Waits() == waits
	})
}

// wantResponse checks that callers get a response within a time.
func (c *virtualCluster) wantResponse(want string, within time.Duration, callers ...caller) {
	c.t.Helper()
	late := time.After(within)
	for i, response := range callers {
		select {
		case got := <-response:
			if got != want {
				c.t.Errorf("caller %d gets %q, want %q", i, got, want)
			}
		case <-late:
			c.t.Fatalf("caller %d has no response after %s, want %q", i, within, want)
		}
	}
}

// atOnce is shorter than a heartbeat, with which a follower would learn of a commit.
const atOnce = time.Millisecond

func TestWaitEndsWithItsJob(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createKeepingQueue()
		for _, test := range []struct {
			want string
			end  func(*fsmpb.Receipt) *fsmpb.Command
		}{
			{"DONE 42", func(job *fsmpb.Receipt) *fsmpb.Command { return finishCommand(job, " 42") }},
			{"CANCELLED", func(job *fsmpb.Receipt) *fsmpb.Command { return finishCommand(&fsmpb.Receipt{Number: job.Number}) }},
			{"DEAD", func(job *fsmpb.Receipt) *fsmpb.Command {
				returns := []*fsmpb.MessageReturn{{Receipt: job, Error: "broken", Dead: true}}
				return &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Queue: "q", Returns: returns}}}
			}},
			{errcode.MessageNotFound, func(*fsmpb.Receipt) *fsmpb.Command {
				return &fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: "q"}}}
			}},
			{errcode.QueueNotFound, func(*fsmpb.Receipt) *fsmpb.Command {
				return &fsmpb.Command{Op: &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: "q"}}}
			}},
		} {
			job := c.leaseJob("")
			callers := c.waitEverywhere(c.t.Context(), waitForJob(job))
			c.propose(1, test.end(job))
			c.wantResponse(test.want, atOnce, callers...)
			c.wantResponse(test.want, atOnce, c.startWait(c.t.Context(), 2, waitForJob(job)))
			c.holds(0)
		}
	})
}

func TestWaitByKey(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createKeepingQueue()
		forKey, forEnd := waitFor(&fsmpb.PeekMessages{Key: "k", ForKey: true}), waitFor(&fsmpb.PeekMessages{Key: "k"})
		c.wantResponse(errcode.KeyNotTaken, atOnce, c.startWait(c.t.Context(), 1, forEnd))

		callers := c.waitEverywhere(c.t.Context(), forKey)
		send := sendCommand("q", "job")
		send.GetSendMessage().Messages[0].Key = "k"
		c.propose(1, send)
		c.wantResponse("READY", atOnce, callers...)

		callers = c.waitEverywhere(c.t.Context(), forEnd)
		c.propose(1, finishCommand(&fsmpb.Receipt{Key: "k"}))
		c.wantResponse("CANCELLED", atOnce, callers...)
		c.wantResponse(errcode.KeyNotTaken, atOnce, c.startWait(c.t.Context(), 1, forEnd))
	})
}

func TestWaitEndsWithItsSet(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateSet{CreateSet: &fsmpb.CreateSet{Name: "s", Queue: "q"}}})
		first, last := c.leaseJob("s"), c.leaseJob("s")
		c.wantResponse(errcode.NotKept, atOnce, c.startWait(c.t.Context(), 1, waitForJob(first)))
		callers := c.waitEverywhere(c.t.Context(), &fsmpb.Query{
			Principal: admin, WaitMs: limits.MaxWait.Milliseconds(), Op: &fsmpb.Query_GetSet{GetSet: &fsmpb.GetSet{Name: "s"}},
		})
		c.propose(1, &fsmpb.Command{Op: &fsmpb.Command_SealSet{SealSet: &fsmpb.SealSet{Name: "s"}}})
		c.propose(1, finishCommand(first))
		c.holds(3)
		c.propose(1, finishCommand(last))
		c.wantResponse("ended: true, done: 2", atOnce, callers...)
	})
}

func TestWaitDoesNotPassToANewSetWithItsName(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		create := func() {
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateSet{CreateSet: &fsmpb.CreateSet{Name: "s", Queue: "q"}}})
		}
		c.createQueue(0, "q")
		create()
		q, err := c.nodes[1].byID(c.t.Context(), &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_GetSet{GetSet: &fsmpb.GetSet{Name: "s"}}})
		if err != nil {
			c.t.Fatal(err)
		}
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_DeleteSet{DeleteSet: &fsmpb.DeleteSet{Name: "s"}}})
		create() // before the leader looks again
		if result, isOver := c.nodes[c.leader()].FSM().Look(q); !isOver || result.Error.GetCode() != errcode.SetNotFound {
			c.t.Errorf("the wait finds %v", result)
		}
	})
}

func TestWaitTimesOutWithoutLogEntries(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createKeepingQueue()
		job := c.leaseJob("")
		log := c.nodes[c.leader()].replica.Load()
		began, before := time.Now(), log.LastIndex()
		c.wantResponse("LEASED", time.Minute, c.waitEverywhere(c.t.Context(), waitForJob(job))...)
		between(c.t, "the waits end", time.Since(began), limits.MaxWait, limits.MaxWait+atOnce)
		if after := log.LastIndex(); after != before {
			c.t.Errorf("the log has grown from %d to %d entries", before, after)
		}
		c.holds(0)
	})
}

func TestWaitContinuesWithTheNextLeader(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createKeepingQueue()
		c.lead(0)
		job := c.leaseJob("")
		callers := c.waitEverywhere(c.t.Context(), waitForJob(job))
		time.Sleep(leaderWait + time.Second) // the time on a leader is no time without one
		c.lead(1)
		c.holds(3)
		time.Sleep(leaderWait + time.Second)
		c.crash(1)
		c.holds(2)
		c.propose(0, finishCommand(job))
		c.wantResponse("DONE", atOnce, callers[0], callers[2])
		c.wantResponse(CodeNoLeaderToRead, 2*leaderWait, callers[1])
	})
}

// A leader that is cut off must not say that a job still runs, because the others may have finished it.
func TestWaitOnLeaderThatIsCutOff(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createKeepingQueue()
		c.lead(0)
		job := c.leaseJob("")
		callers := c.waitEverywhere(c.t.Context(), waitForJob(job))
		short := waitForJob(job)
		short.WaitMs = 100 // it ends while the node still believes that it leads
		impatient := c.startWait(c.t.Context(), 0, short)
		c.holds(4)
		for _, other := range []int{1, 2} {
			c.network.hold(address(0), address(other), true)
			c.network.hold(address(other), address(0), true)
		}
		c.propose(1, finishCommand(job))
		c.wantResponse("DONE", time.Second, callers[1:]...)
		c.wantResponse(CodeNoLeaderToRead, 2*leaderWait, callers[0], impatient)
	})
}

func TestDrainEndsOnlyTheWaitsOfItsNode(t *testing.T) {
	t.Parallel()
	for _, stopping := range []int{0, 1} { // the leader, and a follower
		virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
			c.createKeepingQueue()
			c.lead(0)
			job := c.leaseJob("")
			callers := c.waitEverywhere(c.t.Context(), waitForJob(job))
			c.nodes[stopping].Drain(c.t.Context())
			c.wantResponse("LEASED", time.Second, callers[stopping], c.startWait(c.t.Context(), stopping, waitForJob(job)))
			c.holds(2)
			c.propose(2, finishCommand(job))
			c.wantResponse("DONE", atOnce, callers[1-stopping], callers[2])
		})
	}
}

func TestCallerThatLeavesFreesItsWait(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createKeepingQueue()
		c.lead(0)
		job := c.leaseJob("")
		began := time.Now()
		staying := c.waitEverywhere(c.t.Context(), waitForJob(job))
		ctx, leave := context.WithCancel(c.t.Context())
		leaving := []caller{c.startWait(ctx, 0, waitForJob(job)), c.startWait(ctx, 1, waitForJob(job))}
		c.holds(5)
		leave()
		c.wantResponse(CodeTimeout, atOnce, leaving...)
		c.holds(3)
		c.crash(2)
		c.holds(2)
		between(c.t, "the waits are free", time.Since(began), 0, time.Second)
		c.propose(0, finishCommand(job))
		c.wantResponse("DONE", atOnce, staying[:2]...)
		c.wantResponse(CodeNoLeaderToRead, 2*leaderWait, staying[2])
	})
}

// The operations of a stream share its context.
func TestWaitsWithOneContextEndSeparately(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		c.createKeepingQueue()
		job := c.leaseJob("")
		callers := []caller{c.startWait(c.t.Context(), 0, waitForJob(job)), c.startWait(c.t.Context(), 0, waitForJob(job))}
		c.holds(2)
		c.nodes[0].Drain(c.t.Context())
		c.wantResponse("LEASED", atOnce, callers...)
	})
}
