package query

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// SetCounters counts the sets after the last batch.
func (rd *Reader) SetCounters() published.SetCounters { return *rd.published.SetCounters.Load() }

// ExpiredSets counts the sets with members that have expired instead of sending their message.
func (rd *Reader) ExpiredSets() int64 { return rd.published.ExpiredSets.Load() }

// GetSet returns a set, if the caller may see it.
func (v *View) GetSet(by *access.Caller, c *fsmpb.GetSet) *fsmpb.QueryResult {
	rec := Get(v, store.SetKey(c.Name), &fsmpb.Set{})
	if rec == nil || c.Id != 0 && c.Id != rec.Id {
		return &fsmpb.QueryResult{Error: errcode.Reject(errcode.SetNotFound)}
	}
	if err := by.LacksSet(rec); err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Set{Set: queuestate.WithoutQueues(rec)}}
}

// listSets lists the sets to whose queues the caller may send.
func (v *View) listSets(by *access.Caller, c *fsmpb.ListSets) *fsmpb.QueryResult {
	out := &fsmpb.SetList{}
	lower, upper := store.SetsAfter(c.After)
	v.Scan(lower, upper, func(key, value []byte) bool {
		rec := &fsmpb.Set{}
		if err := codec.Decode(value, rec); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		if !by.MayOn(fsmpb.Verb_SEND, rec.Queue, rec.SelfRegistered) {
			return true
		}
		if out.More = len(out.Sets) == int(c.Limit); !out.More {
			out.Sets = append(out.Sets, queuestate.WithoutQueues(rec))
		}
		return !out.More
	})
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Sets{Sets: out}}
}

// setOfFilter is the writer's setOfFilter for a query.
func (v *View) setOfFilter(f *fsmpb.MessageFilter) uint64 {
	if f.GetSet() == "" {
		return 0
	}
	return Get(v, store.SetKey(f.Set), &fsmpb.Set{}).GetId()
}

// OpenMembers returns the number of members that have not ended.
func OpenMembers(t *fsmpb.Set) uint64 {
	return t.GetTotal() - t.GetDone() - t.GetDead() - t.GetCancelled() - t.GetExpired()
}
