package cluster

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/cluster/internal/pressure"
	"github.com/fastqueue/fastqueue/cluster/internal/probe"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// A merged command has at most this many operations and bytes, but always one part.
	maxMergedOperations = 2_000
	maxMergedBytes      = 512 << 10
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

	follows []*flight // the commands in flight that have earlier operations of its session
}

// merger has the parts that wait for a command. It needs no timer: the next command of a lane takes
// all that has gathered in the meantime.
type merger struct {
	propose   func([]byte, lane, time.Time, *partDeadlines) ([]*fsmpb.OperationResult, *errcode.Error)
	explain   func(*errcode.Error) *errcode.Error
	prober    *probe.Prober
	isDistant func() bool

	mu    sync.Mutex
	lanes map[lane]*laneParts // only those with a command under way

	sends atomic.Int32 // calls of proposeSend
}

// Merge applies operations in one command with those of other clients of the same caller. Either all operations are
// sends (see IsSend), or none is. It retries like Propose until the deadline, and calls done once, in another goroutine. The caller limits how
// many operations wait. With patient, the client does not wait for the operations, and they have no order (see patient.go).
func (n *Node) Merge(by *fsmpb.Principal, operations *fsmpb.Part, patient bool, deadline time.Time, done fsm.PartDone) {
	if stage := n.diskStage(); stage != pressure.Normal {
		if operations, done = n.partUnderPressure(stage, by, operations, done); operations == nil {
			return
		}
	}
	l := lane{
		apiKey: string(by.GetApiKey()), signingKey: by.GetSigningKey(), user: by.GetUser(), version: by.GetVersion(), family: by.GetFamily(),
		sends: IsSend(operations.Operations[0]), numbered: operations.Session == "", patient: patient && n.blocksNobody(operations),
	}
	if by.GetSubject() != nil {
		encoded, _ := by.Subject.MarshalVT() // never fails
		l.subject = string(encoded)
	}
	p := part{operations, operations.SizeVT(), deadline, n.publishPace.paced(operations, deadline, done), TooNew(n.Level(), operations.Operations...), nil}
	n.merger.add(by, l, p)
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

// proposeParts applies parts as one command, and hands out its results. Operations whose copies did not fit into the log entry get
// another command before the lane goes on, so they keep their order. So do those whose probe was not rejected.
// If the command follows another one, these operations return to the lane instead.
func (m *merger) proposeParts(by *fsmpb.Principal, l lane, parts []part) (returned []part) {
	mayProbe := l.sends
	overlaps := slices.ContainsFunc(parts, func(p part) bool { return p.follows != nil })
	for parts = failExpired(parts); len(parts) > 0; parts = failExpired(parts) {
		parts = m.proposeCommand(by, l, parts, mayProbe)
		if overlaps {
			return parts
		}
		mayProbe = false
	}
	return nil
}

// failExpired fails the parts whose deadlines have passed, and returns the others.
func failExpired(parts []part) []part {
	now := time.Now()
	left := make([]part, 0, len(parts))
	for _, p := range parts {
		if now.Before(p.deadline) {
			left = append(left, p)
		} else {
			p.done(nil, false, &errcode.Error{Code: CodeExpired})
		}
	}
	return left
}

// proposeCommand proposes parts once, and returns those that need another command.
func (m *merger) proposeCommand(by *fsmpb.Principal, l lane, parts []part, mayProbe bool) (again []part) {
	merged := &fsmpb.Merged{Parts: make([]*fsmpb.Part, len(parts))}
	starts := make([]int, len(parts)+1) // where the results of each part begin
	for i, p := range parts {
		merged.Parts[i], starts[i+1] = p.Part, starts[i]+len(p.Operations)
	}
	if mayProbe {
		merged.Parts = m.prober.Shorten(by, merged.Parts)
	}
	for i, p := range parts {
		merged.Parts[i] = withAfter(merged.Parts[i], p.follows)
	}
	c := &fsmpb.Command{Principal: by, Op: &fsmpb.Command_Merged{Merged: merged}}
	if l.sends {
		c.Op = &fsmpb.Command_MergedSends{MergedSends: merged}
	}
	command, err := encodeCommand(c)
	deadlines := watchDeadlines(parts, m.explain)
	var results []*fsmpb.OperationResult
	if err == nil {
		last := slices.MaxFunc(parts, byDeadline).deadline
		results, err = m.propose(command, l, last, deadlines)
	}
	timedOut, doubt := deadlines.stop()
	if err == nil && len(results) != starts[len(parts)] {
		err = orUnknown(errRefused("a merged command has the wrong number of results"), true)
	}
	if l.numbered { // the session of the node has the result of an earlier attempt
		doubt = err != nil && err.Unknown
	}
	for i, p := range parts {
		var own []*fsmpb.OperationResult
		if err == nil {
			own = results[starts[i]:starts[i+1]]
		}
		if l.sends && !timedOut[i] {
			m.prober.ObservePart(by, p.Part, own, err)
		}
		switch {
		case timedOut[i]:
		case err == errPartsChanged:
			again = append(again, p)
		case err != nil:
			p.done(nil, doubt, new(*orUnknown(err, doubt))) // its receiver may change it
		case slices.ContainsFunc(own, isPutOff):
			again = append(again, p.rest(own, doubt))
		default:
			p.done(own, doubt, nil)
		}
	}
	return again
}

// proposeMerged returns the results of a merged command. The sessions of the clients make retries safe, or that of the node if the
// command is numbered.
func (n *Node) proposeMerged(command []byte, l lane, deadline time.Time, parts *partDeadlines) ([]*fsmpb.OperationResult, *errcode.Error) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	if l.patient {
		ctx = patiently(ctx)
	}
	try := parts.guard(n.proposeOnce)
	var result *fsmpb.Result
	var err *errcode.Error
	if l.numbered {
		result, err = n.retryNumbered(ctx, n.sessions[commandSession], command, false, try, n.pause)
	} else {
		result, err = n.retryUntilAnswered(ctx, command, try, n.pause)
	}
	if err != nil {
		return nil, n.explain(err)
	}
	rejected, _ := errcode.Of(result.GetError()).(*errcode.Error)
	return result.GetMerged().GetResults(), rejected
}
