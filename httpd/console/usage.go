package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// usageRows is how many teams and callers the page shows.
	usageRows = 10
	// nearLimit is the share of a quota at which the alert FastQueueQuotaNearLimit fires, too.
	nearLimit = 0.8
)

// size uses binary units, so that a quota of 5GiB appears as it was typed.
func size(bytes int64) string { return humanize.IBytes(uint64(max(0, bytes))) }

// Bytes returns the size of the open and finished jobs.
func (q *queue) Bytes() int64 { return q.OpenBytes + q.FinishedBytes }

// storage describes the queues that the user may look at, including temporary ones.
type storage struct {
	Largest []*queue // without empty ones
	Bytes   int64    // of all queues
}

// storage reads all queues, because the largest one can be beyond the maxItems that the frame has.
func (p *page) storage() (all storage, err error) {
	for after, more := "", true; more; {
		list := &fsmpb.ListQueues{After: after, Limit: queryItems, WithTemporary: true}
		found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListQueues{ListQueues: list}})
		if err != nil {
			return all, err
		}
		for _, info := range found.GetQueues().GetQueues() {
			after = info.Name
			if q := (&queue{QueueInfo: info, page: p}); q.Bytes() > 0 {
				all.Largest, all.Bytes = append(all.Largest, q), all.Bytes+q.Bytes()
			}
		}
		more = found.GetQueues().GetMore()
	}
	slices.SortStableFunc(all.Largest, func(a, b *queue) int { return cmp.Compare(b.Bytes(), a.Bytes()) })
	return all, nil
}

// team is the queues whose names are the same up to their first dot, such as "ads.". Names without a dot have no prefix.
type team struct {
	Prefix string
	Queues int
	Bytes  int64
}

// Teams returns the largest ones, or none if no name has a prefix.
func (s storage) Teams() []team {
	byPrefix := map[string]team{}
	for _, q := range s.Largest {
		prefix := q.Name[:strings.Index(q.Name, ".")+1]
		byPrefix[prefix] = team{prefix, byPrefix[prefix].Queues + 1, byPrefix[prefix].Bytes + q.Bytes()}
	}
	teams := slices.SortedFunc(maps.Values(byPrefix), func(a, b team) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Prefix, b.Prefix))
	})
	if len(teams) == 1 && teams[0].Prefix == "" {
		return nil
	}
	return first(usageRows, teams)
}

// fullQuotaOf returns the prefix of a queue's quota if that rejects sends. The longest prefix applies.
func (p *page) fullQuotaOf(name string) string {
	for _, q := range slices.Backward(p.quotas.GetQuotas()) {
		if !strings.HasPrefix(name, q.Prefix) {
			continue
		}
		if q.Full || q.MaxBytes > 0 && q.OpenBytes >= q.MaxBytes {
			return q.Prefix
		}
		break
	}
	return ""
}

// quota is a row of the table of quotas.
type quota struct{ *fsmpb.QuotaInfo }

// Bytes returns the size of the open and finished jobs.
func (q quota) Bytes() int64 { return q.OpenBytes + q.FinishedBytes }

// Used returns the share of the nearer limit. Finished jobs do not count, because they give way.
func (q quota) Used() (used float64) {
	if q.MaxBytes > 0 {
		used = share(q.OpenBytes, q.MaxBytes)
	}
	if q.MaxObjects > 0 {
		used = max(used, share(q.Objects, q.MaxObjects))
	}
	return used
}

// Flag says whether the quota rejects or deletes something, or soon will.
func (q quota) Flag() flag {
	switch {
	case q.Full:
		return flag{"Marked full", "bad", 3}
	case q.Used() >= 1:
		return flag{"At its limit", "bad", 2}
	case q.Trimming:
		return flag{"Deleting results", "warn", 1}
	case q.Used() >= nearLimit:
		return flag{"Near its limit", "warn", 1}
	}
	return flag{}
}

// usagePage is the data of the page Usage.
type usagePage struct {
	Storage    storage
	Queues     table[*queue]
	Callers    cluster.CallerList
	Quotas     table[quota] // the fullest first
	IsCounting bool
}

func usage(p *page) (_ any, err error) {
	out := usagePage{Callers: p.callers()}
	if out.Storage, err = p.storage(); err != nil {
		return nil, err
	}
	out.Queues = paged(p, "queues", out.Storage.Largest)
	var quotas []quota
	for _, info := range p.quotas.GetQuotas() {
		quotas = append(quotas, quota{info})
	}
	slices.SortStableFunc(quotas, func(a, b quota) int {
		return cmp.Or(b.Flag().rank-a.Flag().rank, cmp.Compare(b.Used(), a.Used()))
	})
	out.Quotas, out.IsCounting = paged(p, "from", quotas), p.quotas.GetCounting()
	return out, err
}

// callers returns the busiest callers to an admin. Other users get only their own requests.
func (p *page) callers() (all cluster.CallerList) {
	if p.Callers != nil {
		all = p.Callers(p.ctx)
	}
	if p.Lacks("admin", "") != "" {
		isOther := func(c *cluster.CallerUsage) bool { return c.Id != p.User.GetId() }
		all.Callers = slices.DeleteFunc(all.Callers, isOther)
	}
	all.Callers = first(usageRows, all.Callers)
	return all
}
