package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// set is a set of jobs. Users see it if they have the right send on its queue.
type set struct {
	*fsmpb.Set
	Problem string   // why it cannot send its message
	Deaths  []deaths // only on the page of the set
}

func (p *page) newSet(rec *fsmpb.Set) set {
	s := set{Set: rec}
	if err := errcode.Of(rec.Error); err != nil {
		_, s.Problem = p.explain(err)
	}
	return s
}

var (
	setIsStuck    = flag{"Cannot send", "bad", 2}
	setIsOpen     = flag{"Open", "info", 1}
	setIsSealed   = flag{"Sealed", "leased", 1}
	setHasEnded   = flag{"Ended", "ok", 0}
	setHasExpired = flag{"Expired", "warn", 0}
)

// Flag returns the status of the set.
func (s set) Flag() flag {
	switch {
	case s.Error != nil:
		return setIsStuck
	case s.EndedMs != 0 && s.SealedMs != 0:
		return setHasEnded
	case s.EndedMs != 0:
		return setHasExpired
	case s.SealedMs != 0:
		return setIsSealed
	}
	return setIsOpen
}

// Link returns the address of the set's page.
func (s set) Link() string { return link("/set", "name", s.Name) }

// OpenJobs returns the number of members that have not ended.
func (s set) OpenJobs() uint64 { return query.OpenMembers(s.Set) }

// EndedJobs returns the number of the other members.
func (s set) EndedJobs() uint64 { return s.Total - s.OpenJobs() }

// MessageID returns the ID of the message that the set has sent, without leading zeros.
func (s set) MessageID() string { return strconv.FormatUint(s.Message, 16) }

// ExpiresMs returns when a set without its seal expires, unless it gets another member.
func (s set) ExpiresMs() int64 {
	return max(s.CreatedMs, s.JoinedMs) + limits.SetIdleTime.Milliseconds()
}

// part is the members of a set in one state.
type part struct {
	State string
	Count uint64
}

// Parts returns the counts in the order of the progress bar.
func (s set) Parts() []part {
	return []part{{"done", s.Done}, {"dead", s.Dead}, {"cancelled", s.Cancelled}, {"expired", s.Expired}, {"open", s.OpenJobs()}}
}

// setList shows the sets that cannot send first, then the running ones, and the newest first among equals.
func setList(p *page) (any, error) {
	all, err := collect(func(last *fsmpb.Set) ([]*fsmpb.Set, bool, error) {
		found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListSets{ListSets: &fsmpb.ListSets{After: last.GetName(), Limit: queryItems}}})
		return found.GetSets().GetSets(), found.GetSets().GetMore(), err
	})
	var rows []set
	running, stuck := 0, 0
	for _, rec := range all {
		s := set{Set: rec}
		if p.matches(s.Name + " " + s.Queue + " " + s.Flag().Text) {
			rows = append(rows, s)
		}
		if s.EndedMs == 0 {
			running++
		}
		if s.Error != nil {
			stuck++
		}
	}
	slices.SortFunc(rows, func(a, b set) int { return cmp.Or(cmp.Compare(b.Flag().rank, a.Flag().rank), cmp.Compare(b.Id, a.Id)) })
	return map[string]any{"Table": paged(p, "from", rows), "Count": len(all), "Running": running, "Stuck": stuck, "IsCut": len(all) >= maxItems}, err
}

func (p *page) setNamed(name string) (set, error) {
	found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_GetSet{GetSet: &fsmpb.GetSet{Name: name}}})
	if errcode.Has(err, errcode.SetNotFound) {
		return set{}, &errcode.Error{Code: "not_found", Detail: "There is no set with this name. A set stays for " + span(limits.SetLifetime) + " after its end, unless it is deleted."}
	} else if err != nil {
		return set{}, err
	}
	return p.newSet(found.GetSet()), nil
}

func oneSet(p *page) (any, error) {
	s, err := p.setNamed(p.Query.Get("name"))
	if err == nil {
		p.Title = s.Name
		s.Deaths, err = p.deathsOf(s)
	}
	return s, err
}

// deaths is the members of a set that have died, and that one queue still has.
type deaths struct {
	Queue, Link string
	Count       int
	IsExact     bool
}

// deathsOf finds the members that are dead now, or in a dead-letter queue. The set's own count can be
// higher, because it forgets no member that has left it or has outlived it.
func (p *page) deathsOf(s set) (all []deaths, err error) {
	if s.Dead == 0 {
		return nil, nil
	}
	letters := p.DeadLetterQueues()
	queues := p.queuesWith(func(q *queue) bool {
		return (q.Dead > 0 || slices.Contains(letters, q)) && p.Lacks("receive", q.Name) == ""
	})
	for _, q := range first(maxDeadQueues, queues) {
		f, to := &fsmpb.MessageFilter{Set: s.Name}, q.Link("", "q", "set:"+s.Name)
		if !slices.Contains(letters, q) {
			f.State, to = fsmpb.MessageState_DEAD.Enum(), link("/dead-letters", "q", "set:"+s.Name, "q", "queue:"+q.Name)
		}
		found, more, err := q.peek(f, nil, queryItems)
		if err != nil {
			return nil, err
		}
		found = slices.DeleteFunc(found, func(m *message) bool { return m.State != fsmpb.MessageState_DEAD && m.Source == "" })
		if len(found) > 0 {
			all = append(all, deaths{q.Name, to, len(found), more == nil})
		}
	}
	return all, nil
}

// OtherDeaths returns how many of the members that have died are not among Deaths.
func (s set) OtherDeaths() uint64 {
	left := s.Dead
	for _, d := range s.Deaths {
		left -= min(left, uint64(d.Count))
	}
	return left
}

func sealSet(a *action) error {
	name := a.in.Get("set")
	a.Title, a.Button, a.done.Text = "Seal "+name+"?", "Seal "+name, name+" is sealed"
	a.Text = "After the seal, only follow-up jobs and children of its members can join. The set ends when no member is open, which can be at once. Nobody can undo a seal."
	a.sends(http.MethodPost, apiPath("sets", name)+"/seal", nil, "set", "seal", name)
	return nil
}

func deleteSet(a *action) error {
	name := a.in.Get("set")
	a.Title, a.Button, a.Cancel, a.Danger = "Delete "+name+"?", "Delete "+name, "Keep it", true
	a.Text = "Its open jobs still run, but nothing counts them. If the set has not sent its message yet, it never will."
	a.sends(http.MethodDelete, apiPath("sets", name), nil, "set", "delete", name)
	a.done.Text, a.next = name+" is deleted", link("/sets")
	return nil
}

// cancelSet deletes a set and its open members. Their number stays the one that the dialog showed first.
func cancelSet(a *action) error {
	name := a.in.Get("set")
	if !a.in.Has("count") {
		s, err := a.page.setNamed(name)
		if err != nil {
			return err
		}
		a.in.Set("count", fmt.Sprint(s.OpenJobs()))
	}
	n := whole(a.in.Get("count"))
	if n >= confirmFrom {
		a.Confirm = fmt.Sprint(n)
	}
	a.Title, a.Button, a.Cancel, a.Danger = "Delete "+name+" and cancel "+count(n, "job")+"?", "Delete and cancel "+count(n, "job"), "Keep them", true
	a.Text = `This cancels all open jobs of the set, also those that join until you confirm, and the set sends no message. It needs the right "manage" on their queues.`
	a.Text += " Jobs that hold compensations are skipped. To roll those back, filter their queue by set:" + name +
		", select them, and choose Stop."
	a.sends(http.MethodDelete, apiPath("sets", name)+"?cancel=true", nil, "set", "delete", name, "--cancel")
	a.done.Text, a.next = name+" is deleted, and its open jobs are being cancelled", link("/sets")
	return nil
}
