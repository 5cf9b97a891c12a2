package replica

import (
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Receive responds now or when messages are ready. It proposes the receive only if a message is
// ready, or if an earlier attempt may have been applied.
func (l *Leadership) Receive(x *Receive) {
	l.noteReceive(x)
	switch {
	case x.Certain:
		l.polls.force(x)
	case l.polls.take(x):
	case l.mustPropose():
		l.polls.force(x)
	case time.Until(x.Until) > 0 && l.check(x).Error == nil:
		l.park(x)
	default:
		l.respondEmpty(x)
	}
}

// Cancel ends a long poll. It does not stop a receive that was proposed already.
func (l *Leadership) Cancel(x *Receive) {
	x.ended.Store(true)
	if l.polls.remove(x) {
		x.Respond(nil, NotLeader("its wait was ended"))
	}
}

// HasLongPolls reports whether any long poll waits.
func (l *Leadership) HasLongPolls() bool { return l.polls.any() }

// LongPolls returns the number of long polls of each queue.
func (l *Leadership) LongPolls() map[string]int { return l.polls.counts() }

func (l *Leadership) park(x *Receive) {
	if err := l.polls.park(x, l.respondEmpty); err != nil {
		x.Respond(nil, err)
	}
}

// mustPropose reports whether leases or delays have expired that the state does not know of yet.
func (l *Leadership) mustPropose() bool { return l.r.fsm.NextDue() <= l.clock.stamp() }

// respondEmpty responds without messages, after it has checked that no message was ready at some
// time during the request.
func (l *Leadership) respondEmpty(x *Receive) {
	l.reads.join(func(err *errcode.Error) {
		if err != nil {
			x.Respond(nil, err)
			return
		}
		// Propose it even if earlier receives are about to take the messages. Their messages may
		// have been subtracted already.
		if l.readyMessages(x.Queue) > 0 || l.mustPropose() {
			l.polls.force(x)
			return
		}
		checked := l.check(x)
		if l.ctx.Err() != nil {
			x.Respond(nil, NotLeader("the leader changed"))
			return
		}
		x.Respond(&fsmpb.Result{Error: checked.Error, Value: &fsmpb.Result_Receive{Receive: &fsmpb.ReceiveResult{}}}, nil)
	})
}

// check returns an error if the sender of a receive may not use the queue. Proposed receives are checked when they are applied.
func (l *Leadership) check(x *Receive) *fsmpb.QueryResult {
	right := &fsmpb.Right{Verb: fsmpb.Verb_RECEIVE, Pattern: x.Queue}
	return l.r.fsm.Query(&fsmpb.Query{Principal: x.Principal, Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{Right: right}}})
}

func (l *Leadership) proposeReceive(x *Receive) { l.submit(l.proposalOf(x)) }

// proposalOf returns the command of a receive. If it gets no message, it becomes a long poll again.
func (l *Leadership) proposalOf(x *Receive) proposal {
	return proposal{data: x.Command, deadline: x.Deadline, leases: x.taking, done: func(result *fsmpb.Result, err *errcode.Error) {
		defer l.polls.finished(x.Queue, x.taking, err == nil) // after it has its old place again
		messages := len(result.GetReceive().GetDeliveries())
		l.polls.noteResult(x, int64(messages))
		nothing := err == nil && result.Error == nil && messages == 0
		if nothing && time.Until(x.Until) > 0 && !x.ended.Load() {
			l.park(x) // another receive was faster, or the message is delayed or rejected
			return
		}
		x.Respond(result, err)
	}}
}

// addReceives appends the long polls that wait for the messages of an entry's sends. So a job reaches a waiting worker with one
// commit instead of two.
func (l *Leadership) addReceives(batch []proposal) []proposal {
	var arrivals map[string]int64
	first, leases := 0, int64(0)
	for i, p := range batch {
		leases += p.leases
		if len(p.arrivals) > 0 && arrivals == nil {
			arrivals, first = p.arrivals, i
		} else {
			for queue, n := range p.arrivals {
				arrivals[queue] += n
			}
		}
	}
	if arrivals == nil {
		return batch
	}
	done := batch[first].done
	batch[first].done = func(result *fsmpb.Result, err *errcode.Error) {
		l.polls.arrived(arrivals)
		done(result, err)
	}
	for _, x := range l.polls.expect(arrivals, maxEntryCommands-len(batch), maxEntryLeases-leases) {
		batch = append(batch, l.proposalOf(x))
	}
	return batch
}
