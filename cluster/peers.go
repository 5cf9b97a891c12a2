package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	pollInterval = time.Second
	pollTimeout  = 800 * time.Millisecond
	// aliveTimeout is the time without a response after which a member is down.
	aliveTimeout = 3 * time.Second
)

// memberStatus is the last response of a member and its time.
type memberStatus struct {
	*clusterpb.StatusResult
	at      time.Time
	clockMS int64 // how far its clock is ahead of this node's clock
}

// status returns what this node reports to other members.
func (n *Node) status(r *replica.Replica) *clusterpb.StatusResult {
	s := &clusterpb.StatusResult{
		Member: n.self(), LeaderId: r.Leader(), Term: r.Term(),
		AppliedIndex: r.AppliedIndex(), LastIndex: r.LastIndex(),
		WallMs: n.config.Wall().UnixMilli(), Draining: n.Draining(),
		UptimeMs: time.Since(n.started).Milliseconds(), PlainHttp: n.config.PlainHTTP, Membership: n.membership(r),
	}
	s.DiskWriteP99Us = n.config.Metrics.Replica.WriteP99().Microseconds()
	s.DiskWriteMedianUs, s.DiskSlow = r.WriteMedian().Microseconds(), n.diskSlow.Load()
	s.ReadWaitPercent = r.ReadWaitPercent()
	s.Unreachable, s.Lags = n.links.broken(), n.lags.Load()
	s.Damaged = r.FSM().Store().Damage() != nil
	s.WritesStalled = r.WritesStalled() || n.writes.isFailing.Load() && s.LeaderId != ""
	if r.Leadership() != nil { // it has applied the entries of all earlier terms
		s.Level = n.Level()
	}
	d := n.disk.Load()
	s.DiskFree, s.DiskReserve, s.DiskLow = d.free, d.reserve, d.low
	for _, h := range r.FSM().Hashes() {
		s.Hashes = append(s.Hashes, &clusterpb.ReplicaHash{Index: h.Index, Hash: h.Hash})
	}
	return s
}

// pollMembers asks all members for their status every second, which also tells them this node's
// address. The first round starts immediately, because all addresses may have changed during a
// restart.
func (n *Node) pollMembers(ctx context.Context) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	var warned time.Time
	var goal uint64
	for {
		n.pollOnce(ctx)
		r := n.replica.Load()
		n.recordProgress(r)
		n.updateLag(r)
		goal = n.noteLag(r, goal)
		n.followClocks(r)
		n.logTimeAhead(r, &warned)
		n.forgetFormerMembers(r)
		n.compareHashes(r)
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) pollOnce(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, m := range n.members() {
		if m.Id == n.directory.ID {
			continue
		}
		all.Go(func() { n.poll(ctx, m.Id) })
	}
}

// poll asks one member. It returns nil if the member does not respond in time.
func (n *Node) poll(ctx context.Context, id string) *clusterpb.StatusResult {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	asked := n.config.Wall()
	status := &clusterpb.Status{Sender: n.self(), Padding: pollPadding}
	resp, err := n.port.Call(ctx, id, &clusterpb.Request{Op: &clusterpb.Request_Status{Status: status}})
	if errors.Is(err, transport.ErrRemoved) {
		n.setRemoved(true)
	}
	hasAnswered := err == nil && resp.GetStatus().GetMember().GetId() == id
	n.links.record(id, hasAnswered)
	if !hasAnswered {
		return nil
	}
	s := resp.GetStatus()
	answered := n.config.Wall()
	middle := asked.Add(answered.Sub(asked) / 2)
	n.updateAddress(s.Member)
	if s.LeaderId == id {
		n.setRemoved(false)
	}
	n.mu.Lock()
	n.statuses[id] = memberStatus{StatusResult: s, at: time.Now(), clockMS: s.WallMs - middle.UnixMilli()}
	n.mu.Unlock()
	n.learnLevel(s.Level)
	return s
}

// recordProgress records the length of the log.
func (n *Node) recordProgress(r *replica.Replica) {
	last := n.lastIndex(r)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.progress.record(time.Now(), last)
}

// setRemoved records whether the leader considers this node removed.
func (n *Node) setRemoved(removed bool) {
	if n.removed.Swap(removed) != removed && removed {
		n.log.Error(removedText)
	}
}

// removedText describes a removed node.
const removedText = "this node was removed from the cluster; stop it, and copy the file admin-password before you delete its data directory; it can return only with an empty one"

// updateAddress stores what a member reports about itself. keepAddresses writes it to disk, because
// the caller may be reading the member's stream.
func (n *Node) updateAddress(m *fsmpb.Member) {
	if m.GetId() == "" || m.GetId() == n.directory.ID {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if proto.Equal(n.addresses[m.Id], m) {
		return
	}
	n.addresses[m.Id] = m
	n.addressesChanged()
}

// addressesChanged makes keepAddresses write members.json.
func (n *Node) addressesChanged() {
	select {
	case n.unsaved <- struct{}{}:
	default: // keepAddresses has not taken the last token yet
	}
}

// keepAddresses writes members.json after each change until ctx ends.
func (n *Node) keepAddresses(ctx context.Context) {
	for {
		select {
		case <-n.unsaved:
			n.saveAddresses()
		case <-ctx.Done():
			if len(n.unsaved) > 0 {
				n.saveAddresses()
			}
			return
		}
	}
}

// aliveStatus returns the last status of a member and whether it is recent.
func (n *Node) aliveStatus(id string) (memberStatus, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s, ok := n.statuses[id]
	return s, ok && time.Since(s.at) < aliveTimeout
}

// callIfAlive returns the response of another member, or nil if that member is down.
func (n *Node) callIfAlive(ctx context.Context, id string, req *clusterpb.Request) *clusterpb.Response {
	if _, alive := n.aliveStatus(id); !alive {
		return nil
	}
	resp, _ := n.port.Call(ctx, id, req) // every error means down
	return resp
}

// compareHashes compares the state hashes of this node with those of the other members.
func (n *Node) compareHashes(r *replica.Replica) {
	for _, own := range r.FSM().Hashes() {
		n.compareHash(own)
	}
}

// compareHash ends the process if two other members agree on another state and no member agrees
// with this one.
func (n *Node) compareHash(own fsm.Hash) {
	agree, differ := n.hashesAt(own)
	for _, others := range differ {
		if own.Index > n.mismatchAt.Load() {
			n.mismatchAt.Store(own.Index)
			n.config.Metrics.HashMismatches.Inc()
		}
		what := fmt.Sprintf("the state at log index %d differs from that of %d other members", own.Index, others)
		if others >= 2 && agree == 0 {
			n.config.Exit(ExitDiverged, what+"; move the data directory away and join again")
		}
		n.log.Error("replicas differ: "+what, "agreeing", agree)
	}
}

// hashesAt counts the members with the same hash at an index, and those with each other hash.
func (n *Node) hashesAt(own fsm.Hash) (agree int, differ map[uint64]int) {
	differ = map[uint64]int{}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, s := range n.statuses {
		for _, h := range s.Hashes {
			switch {
			case h.Index != own.Index:
			case h.Hash == own.Hash:
				agree++
			default:
				differ[h.Hash]++
			}
		}
	}
	return agree, differ
}

// maxProgress limits the samples to one hour of a constantly growing log.
const maxProgress = 3_600

// progress records when the log had which length, to convert a lag in entries to seconds. Samples
// are in order of time. While the log does not grow, the last one moves along.
type progress struct {
	samples []progressSample
}

type progressSample struct {
	at   time.Time // when this was last the end of the log
	last uint64
}

func (p *progress) record(at time.Time, last uint64) {
	if k := len(p.samples) - 1; k >= 0 && p.samples[k].last >= last {
		p.samples[k].at = at
		return
	}
	if len(p.samples) >= maxProgress {
		p.samples = slices.Delete(p.samples, 0, maxProgress/2)
	}
	p.samples = append(p.samples, progressSample{at, last})
}

// behind returns how old the entry at applied was at a moment. It interpolates between samples. For
// older entries than the first sample, the result is a lower bound.
func (p *progress) behind(at time.Time, applied uint64) time.Duration {
	i, _ := slices.BinarySearchFunc(p.samples, applied, func(s progressSample, applied uint64) int {
		if s.last > applied {
			return 1
		}
		return -1
	})
	switch {
	case i == len(p.samples):
		return 0
	case i == 0:
		return max(0, at.Sub(p.samples[0].at))
	}
	from, to := p.samples[i-1], p.samples[i]
	share := float64(applied-from.last) / float64(to.last-from.last)
	then := from.at.Add(time.Duration(share * float64(to.at.Sub(from.at))))
	return max(0, at.Sub(then))
}

// keepsUp reports whether the entry at applied is known to have been less than a second old at a moment.
func (p *progress) keepsUp(at time.Time, applied uint64) bool {
	return len(p.samples) > 0 && applied >= p.samples[0].last && p.behind(at, applied) < time.Second
}

// updateLag records how far the slowest member lags, so that the log keeps the entries for it. It
// ignores members that are down or lag by less than a second, and all members while the disk is
// low.
func (n *Node) updateLag(r *replica.Replica) {
	last, lag, low := n.lastIndex(r), uint64(0), n.disk.Load().low
	for _, m := range n.members() {
		if s, ok := n.aliveStatus(m.Id); ok && !low && n.lagTime(s) > time.Second {
			lag = max(lag, last-min(last, s.AppliedIndex))
		}
	}
	r.KeepLog(lag, low)
}

func (n *Node) lagTime(s memberStatus) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.progress.behind(s.at, s.AppliedIndex)
}

// followClocks reads the clocks of the voters that are alive.
func (n *Node) followClocks(r *replica.Replica) {
	voters := r.Voters()
	var clocks []int64
	now := time.Now()
	for _, id := range voters {
		if id == n.directory.ID {
			clocks = append(clocks, n.config.Wall().UnixMilli())
		} else if s, ok := n.aliveStatus(id); ok {
			clocks = append(clocks, s.WallMs+now.Sub(s.at).Milliseconds())
		}
	}
	r.FollowClocks(now, clocks, len(voters))
}
