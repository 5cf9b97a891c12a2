package fsm

import (
	"cmp"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func putQuota(c *fsmpb.PutQuota) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_PutQuota{PutQuota: c}}
}

func limitBytes(prefix string, most int64) *fsmpb.Command {
	return putQuota(&fsmpb.PutQuota{Prefix: prefix, MaxBytes: &most})
}

func deleteQuota(prefix string) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_DeleteQuota{DeleteQuota: &fsmpb.DeleteQuota{Prefix: prefix}}}
}

func trimExcept(spareBytes int64) *fsmpb.Command {
	trim := &fsmpb.TrimFinished{Percent: 50, SpareBytes: spareBytes}
	return &fsmpb.Command{Op: &fsmpb.Command_TrimFinished{TrimFinished: trim}}
}

// quotaCommand runs a command about quotas, or shows the bytes of a queue.
func (s *scenario) quotaCommand(verb string, args []string, a arguments) string {
	switch verb {
	case "quotas":
		return s.listQuotas()
	case "delete-quota":
		return s.outcome(deleteQuota(args[0]))
	case "bytes":
		v := s.fsm.View()
		defer v.Close()
		q := v.Queue(args[0])
		marks := markIf(q.Stalled, " stalled") + markIf(q.HeldBack > 0, fmt.Sprint(" held-back=", q.HeldBack))
		if by := q.BlockedBy; by != nil {
			marks += fmt.Sprintf(" blocked by %s of %s", by.Limit, by.Queue)
		}
		return fmt.Sprintf("open=%d finished=%d%s\n", q.OpenBytes, q.FinishedBytes, marks)
	}
	c := &fsmpb.PutQuota{Prefix: args[0], IfVersion: s.ifVersion(a)}
	for name, field := range map[string]**int64{"bytes": &c.MaxBytes, "objects": &c.MaxObjects} {
		if a.options[name] != "" {
			*field = new(int64(s.number(a, name, 0)))
		}
	}
	if full, ok := a.options["full"]; ok {
		c.Full = new(full == "true")
	}
	return s.outcome(putQuota(c))
}

func (s *scenario) listQuotas() (lines string) {
	query := &fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_ListQuotas{ListQuotas: &fsmpb.ListQuotas{}}}
	list := s.fsm.Query(query).GetQuotas()
	for _, q := range list.Quotas {
		lines += fmt.Sprintf("%s has %d+%d of %d bytes, %d of %d objects%s\n",
			q.Prefix, q.OpenBytes, q.FinishedBytes, q.MaxBytes, q.Objects, q.MaxObjects, markIf(q.Full, ", full"))
	}
	return cmp.Or(lines, "no quotas\n") + markIf(list.Counting, "counting\n")
}

func quotaMarks(e *fsmpb.Error) string {
	return markIf(e.Quota != "", fmt.Sprintf(" (quota %s has %d of %d)", e.Quota, e.Count, e.Limit))
}

func markIf(applies bool, mark string) string {
	if applies {
		return mark
	}
	return ""
}
