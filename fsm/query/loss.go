package query

import (
	"cmp"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Before a purge or a shorter retention, a node asks what the change would delete. A query counts
// that, because a command has no time to read a whole queue. Queue.protected_ms covers what the query
// cannot see: compensations that arrive before the purge, and once keys that outlast their jobs.

// maxLossWork limits a count to about a second. A state costs 1, and a content at least 10.
// Beyond the limit, the count assumes the worst.
const maxLossWork = 2_000_000

func (v *View) countLosses(by *access.Caller, c *fsmpb.CountLosses) *fsmpb.QueryResult {
	v.freeze()
	q, err := v.queueFor(by, fsmpb.Verb_MANAGE, c.Queue)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	losses := &fsmpb.Losses{CheckedMs: v.now()}
	if old := q.Settings.GetRetentionS(); c.RetentionS == 0 && v.holdsProtectedJob(q) {
		return &fsmpb.QueryResult{Error: errcode.Reject(errcode.NeedsForce)}
	} else if c.RetentionS != 0 && (old == 0 || c.RetentionS < old) {
		losses.Count = v.countExpiring(q, max(c.NowMs, v.now()), int64(c.RetentionS)*1000)
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Losses{Losses: losses}}
}

// holdsProtectedJob reports whether a job of a queue holds a compensation, is an unfinished
// compensation, is in its commit, or has a once key. All such jobs have a stored state.
func (v *View) holdsProtectedJob(q *fsmpb.Queue) (found bool) {
	work := 0
	lower, upper := store.States(q.Id)
	v.Scan(lower, upper, func(key, value []byte) bool {
		m, ok := jobstate.Decode(store.Number(key), value)
		if !ok {
			v.reader.fatal(fmt.Errorf("message state under %q is damaged", key))
		}
		isOpen := m.State <= jobstate.Dead
		found = isOpen && m.IsUnsettled() || m.Once && !m.FreesOnceKey(m.State)
		if !found && isOpen && m.Kept {
			found = codec.ContentOf(v.Message(q.Id, m.Number).GetContent()).Compensates != nil
			work += 10 + int(m.Size)/1_000
		}
		work++
		found = found || work > maxLossWork
		return !found
	})
	return found
}

// countExpiring returns how many messages a retention would delete immediately, or before their
// delay ends. It follows expireMessage.
func (v *View) countExpiring(q *fsmpb.Queue, nowMS, retentionMS int64) (count uint64) {
	work := 0
	lower, upper := store.Messages(q.Id)
	v.Scan(lower, upper, func(key, value []byte) bool {
		content := &fsmpb.Message{}
		if err := codec.Decode(value, content); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		m, lastMS := v.messageState(q.Id, store.Number(key)), nowMS
		if m.State == jobstate.Delayed {
			lastMS = max(nowMS, m.At)
		}
		neverExpires := m.State >= jobstate.Dead || m.Kept || m.Began || m.WaitsFor != 0 || m.AwaitsKey()
		if !neverExpires && cmp.Or(content.DeadLetterMs, content.SentMs)+retentionMS <= lastMS {
			count++
		}
		if work += 10 + len(value)/1_000; work > maxLossWork {
			count = q.Ready + q.Delayed + q.Leased
			return false
		}
		return content.SentMs+retentionMS <= nowMS || q.Delayed > 0 // later messages are younger
	})
	return count
}
