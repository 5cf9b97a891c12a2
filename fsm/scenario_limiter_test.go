package fsm

import (
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// limiter shows the state of a limiter as it, or one of its members, shows it to the caller.
func (s *scenario) limiter(queue string) string {
	r := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: queue}}})
	q := r.GetQueue()
	l := q.GetLimiter()
	if l == nil {
		return "no limiter\n"
	}
	var out strings.Builder
	fmt.Fprintf(&out, "leased=%d ready=%d demand=%d", l.Leased, l.Ready, query.Demand(q, false))
	out.WriteString(markIf(l.Limit != "", " limit="+l.Limit) + markIf(l.UntilMs != 0, fmt.Sprint(" for ", s.until(l.UntilMs))))
	out.WriteString(markIf(l.WaitingGroups > 0, fmt.Sprint(" waiting-groups=", l.WaitingGroups)))
	out.WriteString(markIf(q.NeededBy.GetMembers() > 0, fmt.Sprint(" members=", q.NeededBy.GetMembers())) + "\n")
	for _, m := range l.Members {
		fmt.Fprintf(&out, "  %s leased=%d ready=%d%s\n", m.Queue, m.Leased, m.Ready, markIf(m.Limit != "", " limit="+m.Limit)+markIf(m.WaitingGroups > 0, " with waiting groups"))
	}
	return out.String()
}
