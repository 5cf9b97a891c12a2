package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// A merged command has at most this many operations and bytes, but always one part.
	maxMergedOperations = 2_000
	maxMergedBytes      = 512 << 10
	// mergedDeadlines is how far apart the deadlines of the parts of one command can be. The first one counts for all.
	mergedDeadlines = 100 * time.Millisecond
)

// lane identifies the operations that can share a command. Sends have lanes of their own, because a leader rejects them if disks
// are low.
type lane struct {
	apiKey, signingKey    string
	subject               string // encoded
	user, version, family uint64
	sends                 bool
	numbered              bool // the parts have no client session, so their command needs that of the node
	patient               bool // nobody waits for the parts, so no urgent one may wait behind them
}

// part is a call of Merge.
type part struct {
	*fsmpb.Part
	bytes    int
	deadline time.Time
	done     fsm.PartDone
	alone    bool // the leader may reject its command (see TooNew)
}

// laneParts are the parts of a lane that have no results yet.
type laneParts struct {
	current []part // in the command under way
	waiting []part
}

// merger has the parts that wait for a command. A lane has one command under way, so it keeps the order of its operations, and
// needs no timer: the next command takes all that has gathered in the meantime.
type merger struct {
	mu    sync.Mutex
	lanes map[lane]*laneParts // only those with a command under way
	// passing has a key for each client whose send passes its lane (merge_pass.go). The value has its later parts.
	passing map[laneClient][]part

	sends atomic.Int32 // calls of proposeSend
}

// Merge applies operations in one command with those of other clients of the same caller. Either all operations are
// sends (see IsSend), or none is. It retries like Propose until the deadline, and calls done once, in another goroutine. The caller limits how
// many operations wait. With patient, the client does not wait for the operations, and they have no order (see patient.go).
func (n *Node) Merge(by *fsmpb.Principal, operations *fsmpb.Part, patient bool, deadline time.Time, done fsm.PartDone) {
	l := lane{
		apiKey: string(by.GetApiKey()), signingKey: by.GetSigningKey(), user: by.GetUser(), version: by.GetVersion(), family: by.GetFamily(),
		sends: IsSend(operations.Operations[0]), numbered: operations.Session == "", patient: patient && n.blocksNobody(operations),
	}
	if by.GetSubject() != nil {
		encoded, _ := by.Subject.MarshalVT() // never fails
		l.subject = string(encoded)
	}
	p := part{operations, operations.SizeVT(), deadline, done, TooNew(n.Level(), operations.Operations...)}
	m := &n.merger
	m.mu.Lock()
	defer m.mu.Unlock()
	if !n.pass(by, l, p) {
		n.joinLane(by, l, p)
	}
}

// joinLane adds parts to a lane, and starts it if necessary. The caller holds the mutex of the merger.
func (n *Node) joinLane(by *fsmpb.Principal, l lane, parts ...part) {
	m := &n.merger
	if busy := m.lanes[l]; busy != nil {
		busy.waiting = append(busy.waiting, parts...)
		return
	}
	if m.lanes == nil {
		m.lanes = map[lane]*laneParts{}
	}
	m.lanes[l] = &laneParts{waiting: slices.Clone(parts)}
	go func() {
		for parts := m.take(l); parts != nil; parts = m.take(l) {
			n.proposeParts(by, l, parts)
		}
	}()
}

// IsSend reports whether an operation belongs into a command with sends. A signal does: it adds to the disk, and can make a
// job ready.
func IsSend(o *fsmpb.Operation) bool { return o.Send != nil || o.Signal != nil }

// TooNew reports whether operations have a field above a level. The leader rejects a whole command for such a field, so they
// must not share one with the operations of older programs.
func TooNew(level uint32, operations ...*fsmpb.Operation) bool {
	if level >= fsm.MaxLevel {
		return false
	}
	merged := &fsmpb.Merged{Parts: []*fsmpb.Part{{Operations: operations}}}
	command, _ := (&fsmpb.Command{Op: &fsmpb.Command_Merged{Merged: merged}}).MarshalVT() // never fails
	return !fsm.Known(command, level)
}

// take removes the parts of the next command from a lane. If there are none, the lane ends.
func (m *merger) take(l lane) []part {
	m.mu.Lock()
	defer m.mu.Unlock()
	own := m.lanes[l]
	waiting := own.waiting
	if len(waiting) == 0 {
		delete(m.lanes, l)
		return nil
	}
	count, operations, bytes := 0, 0, 0
	for _, p := range waiting {
		operations, bytes = operations+len(p.Operations), bytes+p.bytes
		if count > 0 && (operations > maxMergedOperations || bytes > maxMergedBytes || p.deadline.Sub(waiting[0].deadline).Abs() > mergedDeadlines) {
			break
		}
		if count > 0 && (p.alone || waiting[0].alone) {
			break
		}
		count++
	}
	if count == len(waiting) {
		own.current, own.waiting = waiting, nil
		return waiting
	}
	own.current, own.waiting = slices.Clone(waiting[:count]), waiting[count:]
	clear(waiting[:count]) // sends can be large
	return own.current
}

// proposeParts applies parts as one command, and hands out its results. Operations whose copies did not fit into the log entry get
// another command before the lane goes on, so they keep their order.
func (n *Node) proposeParts(by *fsmpb.Principal, l lane, parts []part) {
	merged, operations := &fsmpb.Merged{Parts: make([]*fsmpb.Part, len(parts))}, 0
	for i, p := range parts {
		merged.Parts[i] = p.Part
		operations += len(p.Operations)
	}
	c := &fsmpb.Command{Principal: by, Op: &fsmpb.Command_Merged{Merged: merged}}
	if l.sends {
		c.Op = &fsmpb.Command_MergedSends{MergedSends: merged}
	}
	results, doubt, err := n.proposeMerged(c, l, parts[0].deadline)
	if err == nil && len(results) != operations {
		err = orUnknown(errRefused("a merged command has the wrong number of results"), true)
	}
	var again []part
	for _, p := range parts {
		if err != nil {
			p.done(nil, doubt, new(*err)) // its receiver may change it
			continue
		}
		own := results[:len(p.Operations)]
		if results = results[len(own):]; slices.ContainsFunc(own, isPutOff) {
			again = append(again, p.rest(own, doubt))
		} else {
			p.done(own, doubt, nil)
		}
	}
	if len(again) > 0 {
		n.proposeParts(by, l, again)
	}
}

// proposeMerged returns the results of a merged command, and whether an attempt without a result may have been applied. The
// sessions of the clients make retries safe, or that of the node if the command is numbered.
func (n *Node) proposeMerged(c *fsmpb.Command, l lane, deadline time.Time) (results []*fsmpb.OperationResult, doubt bool, _ *fsm.Error) {
	if !time.Now().Before(deadline) {
		return nil, false, &fsm.Error{Code: CodeExpired}
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	if l.patient {
		ctx = patiently(ctx)
	}
	if l.numbered {
		result, err := n.proposeAlone(ctx, c)
		failure, _ := errors.AsType[*fsm.Error](err)
		return result.GetMerged().GetResults(), failure != nil && failure.Unknown, failure
	}
	result, err := n.retry(ctx, c, func(ctx context.Context, command []byte) (*fsmpb.Result, *fsm.Error) {
		result, err := n.proposeOnce(ctx, command)
		doubt = doubt || err != nil && err.Unknown
		return result, err
	}, n.pause)
	if err != nil {
		return nil, doubt, n.explain(err)
	}
	if rejected, ok := fsm.ErrorOf(result.GetError()).(*fsm.Error); ok {
		return nil, doubt, orUnknown(rejected, doubt)
	}
	return result.GetMerged().GetResults(), doubt, nil
}
