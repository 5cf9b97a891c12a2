package console

import (
	"encoding/json/v2"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// why is the reason for which a job waits, with a link to what is in its way.
type why struct {
	*wire.Why
	Link, LinkText string
}

// Why asks the API why the job waits. It returns nil if the page says that already, or the cluster cannot tell.
func (m *message) Why() *why {
	p := m.Queue.page
	isObvious := m.Waiting != nil && m.Waiting.Kind != fsmpb.StepKind_CALL || m.WaitsFor != 0
	if m.State > fsmpb.MessageState_DELAYED || isObvious && !m.Queue.HasPause() || p.Stale {
		return nil
	}
	got := p.call(messageCall(m.Queue.Name, object{"Action": "PeekMessage", "MessageId": m.ID(), "Explain": true}))
	var job struct{ Why *wire.Why }
	if len(got.Messages) == 0 || json.Unmarshal(got.Messages[0], &job) != nil || job.Why == nil {
		return nil
	}
	w := &why{Why: job.Why}
	w.LinkText, w.Link = m.linkFor(job.Why)
	return w
}

// linkFor returns the page that shows a cause, or nothing if the job's own page does.
func (m *message) linkFor(w *wire.Why) (text, address string) {
	q, group := m.Queue, "group:"+m.Message.Group
	if number, ok := jobid.Parse(w.ID); ok && number != 0 {
		if w.Queue != "" {
			return "Open job " + shortID(number), link("/queue/message", "name", w.Queue, "id", shortID(number))
		}
		return "Open job " + shortID(number), q.Link("/message", "id", shortID(number))
	}
	if w.Queue != "" && w.Cause == "workers_busy" {
		return "Show these jobs", link("/queue", "name", w.Queue, "q", "state:leased")
	}
	switch w.Cause {
	case "workers_blocked", errcode.BlockedByFullTarget:
		if w.Queue != "" {
			return "Open that queue", link("/queue", "name", w.Queue)
		}
	case errcode.BlockedByLimiter:
		return "Open the limiter", q.LimiterLink()
	case errcode.BlockedByClusterPause:
		return "Open the cluster", link("/cluster")
	case errcode.BlockedByQueuePause, errcode.BlockedByJobPause:
		return "Open the queue", q.Link("")
	case errcode.BlockedByGroupPause:
		return "Show the groups", q.Link("/groups")
	case errcode.BlockedByRate, errcode.BlockedByGroupRate:
		return "Open the settings", q.Link("/settings")
	case errcode.BlockedByQuota:
		return "Show the usage", link("/usage")
	case errcode.BlockedByFIFO:
		return "Show the group", q.Link("", "q", group)
	case errcode.BlockedByGroupLeases:
		return "Show the running jobs", q.Link("", "q", group, "q", "state:leased")
	case errcode.BlockedByLeases, "workers_busy", "jobs_ahead":
		if q.Leased > 0 {
			return "Show the running jobs", q.Link("", "q", "state:leased")
		}
		return "Show the workers", q.Link("/workers")
	case "no_workers", errcode.BlockedByIsolation:
		return "Show all workers", link("/workers")
	}
	return "", ""
}
