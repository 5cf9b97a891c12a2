package query

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// listGroups lists the groups with ready or leased messages. The time of the oldest message is stored with its
// content, so a page ends early if it has read many bytes.
func (v *View) listGroups(by *access.Caller, c *fsmpb.ListGroups) *fsmpb.QueryResult {
	v.freeze() // all records must match
	q, err := v.queueFor(by, fsmpb.Verb_LOOK, c.Queue)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	out, oldest := &fsmpb.GroupList{}, v.searchOldest(q)
	add := func(g *fsmpb.Group) bool {
		if out.More = len(out.Groups) == int(c.Limit) || oldest.read >= limits.MaxPeekBytes; out.More {
			return false
		}
		one := &fsmpb.GroupInfo{Name: g.Name, Ready: g.Ready, Leased: g.Held - g.Delayed}
		if g.Limited || g.Paused {
			r := Get(v, store.GroupRateKey(q.Id, jobstate.HashOfGroup(g.Name)), &fsmpb.GroupRate{})
			if one.Pause = r.GetPause(); !g.Paused {
				one.LimitedUntilMs = r.GetDueMs()
			}
			if r.GetErasureMs() > one.Pause.GetUntilMs() {
				one.Pause = &fsmpb.JobPause{UntilMs: r.ErasureMs}
			}
		}
		if g.Name == "" {
			one.Pause = q.PlainPause
		}
		v.addLimiterState(q, one)
		if g.Ready > 0 {
			oldest.addGroup(jobstate.HashOfGroup(g.Name), g)
			one.OldestMs = oldest.take()
		}
		out.Groups = append(out.Groups, one)
		return true
	}
	lower, upper := store.Groups(q.Id)
	if c.After != "" {
		lower = append(store.GroupKey(q.Id, jobstate.HashOfGroup(c.After)), 0)
	}
	v.Scan(lower, upper, func(key, value []byte) bool {
		g := &fsmpb.Group{}
		if err := codec.Decode(value, g); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		return add(g)
	})
	if !out.More && q.Plain.GetReady()+q.Plain.GetHeld() > 0 {
		add(q.Plain)
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Groups{Groups: out}}
}
