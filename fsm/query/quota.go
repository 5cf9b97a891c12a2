package query

import (
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// Bytes returns the bytes of the jobs in all queues.
func (rd *Reader) Bytes() int64 { return rd.published.AllBytes.Load() }

// Quotas returns all quotas with their usage.
func (rd *Reader) Quotas() *fsmpb.QuotaList {
	return rd.QuotasFor([]*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}})
}

// QuotasFor returns the quotas of all names that a caller with these rights may look at.
func (rd *Reader) QuotasFor(can []*fsmpb.Right) *fsmpb.QuotaList {
	u := rd.published.Usage.Load()
	var covering []int // the quotas whose prefix is shorter than a pattern
	for _, r := range can {
		name := strings.TrimSuffix(r.Pattern, rights.AnyQueue)
		for n := len(name); n > 0 && rights.VerbIncludes(r.Verb, fsmpb.Verb_LOOK); n-- {
			if i, ok := queuestate.PositionOfQuota(u.Quotas, name[:n]); ok {
				covering = append(covering, i)
				break
			}
		}
	}
	list := &fsmpb.QuotaList{Counting: u.Counting}
	for i, t := range u.Quotas {
		if rights.Allows(can, fsmpb.Verb_LOOK, t.Rec.Load().Prefix) || slices.Contains(covering, i) {
			info := t.Info()
			info.Trimming = rd.Now() < t.TrimmingUntilMS.Load()
			list.Quotas = append(list.Quotas, info)
		}
	}
	return list
}

// CanTrim reports whether TrimFinished with these spare_bytes would remove a job.
func (rd *Reader) CanTrim(spareBytes int64) bool {
	if rd.published.Usage.Load().Counting {
		return rd.FinishedJobs() > 0
	}
	return rd.published.FinishedBytes.Load() > spareBytes
}

// blocker returns the limit for which the workers of a queue wait, or nil.
func (rd *Reader) blocker(queue string) *fsmpb.Blocker {
	b := rd.published.Queue(queue).Blocked.Load()
	if b == nil || rd.Now() >= b.UntilMS {
		return nil
	}
	all := rd.published.Usage.Load().Quotas
	i, exists := queuestate.PositionOfQuota(all, b.By.Quota)
	if b.By.Quota != "" && !(exists && all[i].IsAt(queuestate.ForSends)) { // an admin has raised or deleted it
		return nil
	}
	return b.By
}
