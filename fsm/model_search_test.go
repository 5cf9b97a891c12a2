package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

func eraseJob(queue string, number uint64, isNote bool) *fsmpb.Command {
	c := cancelJob(queue, number)
	c.GetDeleteMessage().Erase, c.GetDeleteMessage().Receipts[0].Ended = true, isNote
	return c
}

// cancelOrErase cancels a job. Or it erases that job, or another job or note of its queue.
func (s *speaker) cancelOrErase(t *rapid.T, queue string, number uint64) *fsmpb.Command {
	q := s.model.queues[queue]
	if q == nil || number == 0 || !rarely(t, "erase", 4) {
		return cancelWith(queue, number, s.cancelOptions(t))
	}
	if all := slices.Concat(q.messages, q.finished); len(all) > 0 && rapid.Bool().Draw(t, "another job") {
		number = one(t, "erased", all).number
	}
	return eraseJob(queue, number, rapid.Bool().Draw(t, "or its note"))
}

// erase leaves nothing of a job, unless that could lose a compensation or change a commit.
func (m *model) erase(q *modelQueue, r *fsmpb.Receipt) (code string) {
	x := cmp.Or(q.find(r.Number), q.findFinished(r.Number))
	switch {
	case x == nil || x.place == "moved" && !r.Ended:
		return errcode.MessageNotFound
	case x.isFinished() || x.place == "moved":
	case x.cannotFinish() || x.shielded || x.kept && codec.ContentOf(x.content).Compensates != nil:
		return errcode.CompensationsHeld
	default:
		m.cancel(q, x, nil, "")
	}
	if kept := q.findFinished(r.Number); kept != nil {
		m.note("an erasure removes a finished job", true)
		m.removeEarly(q, kept)
	}
	return ""
}

// pauseAfterErasure keeps the ready successors of an erased FIFO job from their workers. erased can be nil.
func (m *model) pauseAfterErasure(q *modelQueue, erased *modelMessage) {
	isSuccessor := func(x *modelMessage) bool { return x.group == erased.group && x.place == "ready" }
	if erased == nil || erased.group == "" || q.settings.Fifo == 0 {
		return
	}
	r := cmp.Or(q.groupRates[erased.group], &modelGroupRate{})
	switch hasMore := slices.ContainsFunc(q.messages, isSuccessor); {
	case hasMore && m.level < erasurePauseLevel:
		m.pauseBy(q, erased, &fsmpb.PauseRequest{Group: true, Seconds: 60})
	case hasMore:
		r.erasureMS, q.groupRates[erased.group] = m.now+60_000, r
		m.lookAtGroup(q, erased.group)
	case r.erasureMS != 0:
		r.erasureMS = 0
		m.lookAtGroup(q, erased.group)
	}
}

// wantSearch compares the pages and the counts of a search with the peeks of the model. The caller
// may receive from some of the queues, and look at all of them.
func (m *model) wantSearch(t *rapid.T, f *FSM, filter *fsmpb.MessageFilter) {
	pattern := one(t, "searcher", []string{"*", "a", "b*"})
	c := &fsmpb.SearchJobs{Filter: filter, WithFinished: rapid.Bool().Draw(t, "with finished"), Limit: one(t, "page", []uint32{1, 3, 1_000})}
	work := one(t, "work", []int{1, 200, query.MaxSearchWork})
	filters := []*fsmpb.MessageFilter{filter}
	if c.WithFinished && filter.State == nil {
		filters = append(filters, proto.CloneOf(filter))
		filters[1].State = fsmpb.MessageState_FINISHED.Enum()
	}
	jobs, wantCounts := map[uint64]string{}, map[string]uint32{}
	for name, q := range m.queues {
		for _, f := range filters {
			for _, number := range q.peek(f, m.idOfSet(f.Set), m.level) {
				if rights.Matches(pattern, name) {
					jobs[number] = name + " " + q.job(number).place
					wantCounts[jobs[number]]++
				}
			}
		}
	}
	var got, want []string
	for _, number := range sortedKeys(jobs) {
		want = append(want, fmt.Sprint(number, jobs[number]))
	}
	v, counts := f.View(), map[string]uint32{}
	defer v.Close()
	by := &access.Caller{Can: parseRights("look *", "receive "+pattern), Origins: v}
	for _, c.Count = range []bool{false, true} {
		for more := true; more; more = c.After != 0 {
			page := v.SearchQueues(by, c, work).GetSearch()
			for _, p := range page.Jobs {
				got = append(got, fmt.Sprint(p.Number, p.Queue+" "+placeOf(p.State)))
			}
			for _, n := range page.Counts {
				counts[n.Queue+" "+placeOf(n.State)] += n.Count
			}
			if page.Next != 0 && page.Next <= c.After {
				t.Fatalf("the search {%v} does not advance", c)
			}
			c.After = page.Next
		}
	}
	if !slices.Equal(got, want) || !maps.Equal(counts, wantCounts) {
		t.Fatalf("the search {%v} of %s finds %v and counts %v, the model has %v", c, pattern, got, counts, want)
	}
}
