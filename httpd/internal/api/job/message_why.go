package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// why says why a job waits. The state machine knows what blocks a job. If nothing
// does, the cause is among the workers, which only the nodes know.
func (h *Handlers) why(r *api.Request, job *fsmpb.PeekedMessage, reason *fsmpb.WaitReason) (*wire.Why, error) {
	if reason.Blocker != "" {
		why := &wire.Why{Cause: reason.Blocker, Blocked: true, Until: wire.TimestampOrNull(reason.UntilMs)}
		if why.Detail = aboutBlocker(job, reason, h.Node.Now()); reason.Job != 0 {
			why.ID, why.Queue = jobid.Format(reason.Job), reason.JobQueue
		}
		switch reason.Blocker {
		case errcode.BlockedByLimiter:
			why.Queue, why.Limit = reason.Queue.GetSettings().GetLimitedBy(), reason.Limit
		case errcode.BlockedByFullTarget:
			why.Queue = reason.Queue.GetBlockedBy().GetQueue()
		case errcode.BlockedByWait:
			why.Detail += h.aboutChild(r, job)
		}
		if job.State == fsmpb.MessageState_DELAYED && (reason.Queue.GetSettings().GetPaused() != 0 || reason.Queue.GetPause() != nil) {
			why.Detail += " Its queue is also paused."
		}
		return why, nil
	}
	q, line := reason.Queue, aboutLine(job, reason)
	switch {
	case q.GetLongPolls() > 0 && line == "":
		return &wire.Why{Cause: "next", Detail: "It is next, and a worker asks for it."}, nil
	case q.GetLongPolls() > 0:
		return &wire.Why{Cause: "jobs_ahead", Detail: line + "."}, nil
	case q.Leased > 0 && q.BlockedBy != nil:
		detail := "The workers of its queue wait for room in " + q.BlockedBy.Queue + "."
		return &wire.Why{Cause: "workers_blocked", Queue: q.BlockedBy.Queue, Detail: detail}, nil
	}
	processes, missing, err := h.processesOf(r, q.Name)
	if err != nil {
		return nil, err
	}
	neighbour, running := busiestNeighbour(processes, q.Name)
	switch {
	case len(processes) > 0 && !slices.ContainsFunc(processes, func(p *cluster.Process) bool { return !p.Draining }):
		return &wire.Why{Cause: "no_workers", Detail: "All workers of its queue are draining, and take no more jobs."}, nil
	case running > q.Leased:
		detail := "The workers of its queue are busy with " + jobs(running) + " of " + neighbour + "."
		return &wire.Why{Cause: "workers_busy", Queue: neighbour, Detail: detail}, nil
	case q.Leased > 0 && len(processes) == 0: // a worker over HTTP has no connection while it is busy
		detail := "No worker is connected or asks for a job, and the workers that hold " + jobs(q.Leased) + " are busy, shutting down or gone."
		return &wire.Why{Cause: "workers_busy", Detail: detail}, nil
	case q.Leased > 0 && line != "":
		return &wire.Why{Cause: "jobs_ahead", Detail: line + ", and no worker asks for more than the " + jobs(q.Leased) + " under way."}, nil
	case q.Leased > 0:
		return &wire.Why{Cause: "workers_busy", Detail: "It is next, but no worker asks for more than the " + jobs(q.Leased) + " under way."}, nil
	case len(processes) > 0:
		return &wire.Why{Cause: "workers_busy", Detail: "Workers are connected to its queue, but none of them asks for a job."}, nil
	case len(missing) > 0:
		detail := "No worker asks its queue for jobs, but the node " + missing[0].Name + " has not reported its workers."
		return &wire.Why{Cause: "no_workers", Detail: detail}, nil
	}
	return &wire.Why{Cause: "no_workers", Detail: "No worker is connected to its queue, or asks it for jobs."}, nil
}

// aboutChild says why the first open child of a job's call waits. It returns "" if there is none, if
// that child runs, or if the caller may not see it. It does not go on to grandchildren.
func (h *Handlers) aboutChild(r *api.Request, job *fsmpb.PeekedMessage) string {
	var queue string
	var open []uint64
	for _, e := range job.Steps {
		if e.Kind == fsmpb.StepKind_CALL && e.VoidMs == 0 && e.Name == job.Waiting.GetName() {
			queue, open = e.Queue, slices.Clone(e.Children)
		} else if e.Kind == fsmpb.StepKind_CHILD && e.VoidMs == 0 {
			open = slices.DeleteFunc(open, func(n uint64) bool { return n == e.Child })
		}
	}
	if len(open) == 0 {
		return ""
	}
	peek := &fsmpb.PeekMessages{Queue: queue, Number: open[0], Explain: true}
	found, err := h.Peek(r.Ctx, &r.Caller, &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}})
	if err != nil || found.GetWhy() == nil {
		return ""
	}
	found.Messages[0].Steps = nil
	why, err := h.why(r, found.Messages[0], found.Why)
	if err != nil {
		return ""
	}
	return fmt.Sprintf(" Its child %x in %s waits, too: %s", open[0], queue, why.Detail)
}

// workersWait is how long an explanation waits for the workers of other nodes. A frozen node must not delay every peek.
const workersWait = 300 * time.Millisecond

// processesOf returns the worker processes of a queue, with those of their queues that the caller may see.
func (h *Handlers) processesOf(r *api.Request, queue string) ([]*cluster.Process, []cluster.MissingNode, error) {
	ctx, cancel := context.WithTimeout(r.Ctx, workersWait)
	defer cancel()
	connected := h.Node.Workers(ctx, queue, "", 1)
	if len(connected.Workers) == 0 {
		return nil, connected.Missing, nil
	}
	me, err := readWaiting(r.Ctx, &r.Caller, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel = context.WithTimeout(r.Ctx, workersWait)
	defer cancel()
	all := h.Node.Processes(ctx, me.GetCaller().GetCan(), "", cluster.MaxWorkers).Processes
	serving := slices.DeleteFunc(all, func(p *cluster.Process) bool {
		return !slices.ContainsFunc(p.Queues, func(q cluster.ProcessQueue) bool { return q.Name == queue })
	})
	if len(serving) == 0 { // the list of a large cluster is incomplete
		serving = append(serving, &cluster.Process{Name: connected.Workers[0].Name})
	}
	return serving, connected.Missing, nil
}

// busiestNeighbour returns the other queue of which these processes run the most jobs, or "".
func busiestNeighbour(processes []*cluster.Process, queue string) (busiest string, count uint64) {
	running := map[string]int64{}
	for _, p := range processes {
		for _, q := range p.Queues {
			if running[q.Name] += q.Running; q.Name != queue && running[q.Name] > running[busiest] {
				busiest = q.Name
			}
		}
	}
	return busiest, uint64(running[busiest])
}

// aboutLine says which ready jobs come before a job, or returns "" if none does.
func aboutLine(job *fsmpb.PeekedMessage, r *fsmpb.WaitReason) string {
	ahead := jobs(r.Ahead)
	if r.Ahead == limits.MaxCountedAhead {
		ahead = "at least " + ahead
	}
	switch {
	case r.Ahead == 0 && r.Others == 0:
		return ""
	case r.Others == 0:
		return "It is behind " + ahead
	case r.Ahead == 0:
		return "It takes turns with " + jobs(r.Others) + " of other groups"
	case job.Message.GetGroup() == "":
		return "It is behind " + ahead + " without a group, which take turns with " + jobs(r.Others) + " in groups"
	}
	return "It is behind " + ahead + " of its group, which takes turns with " + jobs(r.Others) + " of other groups"
}

func jobs(n uint64) string {
	if n == 1 {
		return "1 job"
	}
	return fmt.Sprint(n, " jobs")
}

var waitKinds = map[fsmpb.StepKind]string{
	fsmpb.StepKind_SLEEP: "the end of its sleep", fsmpb.StepKind_SIGNAL: "the signal", fsmpb.StepKind_CALL: "the child jobs of its call",
}

// aboutBlocker returns the sentence for a job that is blocked.
func aboutBlocker(job *fsmpb.PeekedMessage, r *fsmpb.WaitReason, now time.Time) string {
	settings, group := r.Queue.GetSettings(), job.Message.GetGroup()
	left := max(time.Second, time.UnixMilli(r.UntilMs).Sub(now).Round(time.Second))
	period := time.Duration(cmp.Or(settings.GetRatePeriodS(), uint32(setting.Named("rate_period").Default))) * time.Second
	switch r.Blocker {
	case errcode.BlockedByClusterPause:
		return "The cluster is paused after a restore, until an admin resumes it."
	case errcode.BlockedByKey:
		return "Its key is in use by " + aboutOtherJob(r, "an earlier job, or by the compensations of one") + "."
	case errcode.BlockedByWait:
		return fmt.Sprintf("It waits for %s %q.", waitKinds[job.Waiting.GetKind()], job.Waiting.GetName())
	case errcode.BlockedByBackoff:
		return fmt.Sprintf("Its last attempt has failed, and the next one is due in %s.", left)
	case errcode.BlockedByIsolation:
		return fmt.Sprintf("It has lost a lease, so it must run alone in a worker, in case it crashes that. "+
			"A busy worker has put it off for another %s. An idle worker would run it.", left)
	case errcode.BlockedByDelay:
		return fmt.Sprintf("It is delayed for another %s.", left)
	case errcode.BlockedByQueuePause:
		return "Its queue is paused until somebody resumes it."
	case errcode.BlockedByJobPause:
		return fmt.Sprintf("A job has paused its queue for another %s.", left)
	case errcode.BlockedByGroupPause:
		return fmt.Sprintf("A job has paused its group %q for another %s.", group, left)
	case errcode.BlockedByFIFO:
		return fmt.Sprintf("Its FIFO group %q waits for %s.", group, aboutOtherJob(r, "an earlier job, or for the compensations of one"))
	case errcode.BlockedByQuota:
		return "Its queue is over its quota, and first has to finish " + aboutOtherJob(r, "the jobs that have begun") + "."
	case errcode.BlockedByGroupLeases:
		return fmt.Sprintf("Its group %q has reached max_leased_per_group, which allows %s at a time.", group, jobs(settings.GetMaxLeasedPerGroup()))
	case errcode.BlockedByGroupRate:
		return fmt.Sprintf("Its group %q has used up its rate of %s in %s, and continues in %s.",
			group, jobs(uint64(settings.GetMaxPerPeriodPerGroup())), period, left)
	case errcode.BlockedByLeases:
		return fmt.Sprintf("Its queue has reached max_leased, which allows %s at a time.", jobs(cmp.Or(settings.GetMaxLeased(), limits.MaxLeasesPerQueue)))
	case errcode.BlockedByRate:
		return fmt.Sprintf("Its queue has used up its rate of %s, and continues in %s.", aboutRates(settings, period), left)
	case errcode.BlockedByLimiter:
		return aboutLimiter(r, group, left)
	case errcode.BlockedByFullTarget:
		target := cmp.Or(r.Queue.GetBlockedBy().GetQueue(), "another queue")
		return "Its queue runs at most one job at a time until there is room in " + target + ", which its jobs have filled under a limiter."
	}
	return "It is blocked by " + r.Blocker + "." // the leader is newer than this node
}

func aboutRates(settings *fsmpb.QueueSettings, period time.Duration) string {
	var rates []string
	if n := settings.GetMaxPerSecond(); n > 0 {
		rates = append(rates, jobs(uint64(n))+" per second")
	}
	if n := settings.GetMaxPerPeriod(); n > 0 {
		rates = append(rates, fmt.Sprintf("%s in %s", jobs(uint64(n)), period))
	}
	return strings.Join(rates, " and ")
}

// aboutOtherJob describes the job in the way, or returns unknown if the caller cannot see one.
func aboutOtherJob(r *fsmpb.WaitReason, unknown string) string {
	if r.Job == 0 {
		return unknown
	}
	state := wire.StateName(r.JobState)
	if line, _, _ := strings.Cut(r.JobError, "\n"); line != "" {
		state += fmt.Sprintf(" after the error %.80q", line)
	}
	if r.JobQueue != "" {
		return fmt.Sprintf("job %x in %s, which holds the group for a rollback and is %s", r.Job, r.JobQueue, state)
	}
	return fmt.Sprintf("job %x, which is %s", r.Job, state)
}

// aboutLimiter returns the sentence for a job that waits for the limiter of its queue. It has no
// values of the limits, because the caller may lack the permission to see the limiter.
func aboutLimiter(r *fsmpb.WaitReason, group string, left time.Duration) string {
	limiter := "limiter " + r.Queue.GetSettings().GetLimitedBy()
	switch r.Limit {
	case errcode.BlockedByQueuePause:
		return fmt.Sprintf("The %s is paused until somebody resumes it.", limiter)
	case errcode.BlockedByJobPause:
		return fmt.Sprintf("A job has paused the %s for another %s.", limiter, left)
	case errcode.BlockedByLeases:
		return fmt.Sprintf("The queues of the %s have together reached its max_leased.", limiter)
	case errcode.BlockedByRate:
		return fmt.Sprintf("The %s has used up its rate, and continues in %s.", limiter, left)
	case errcode.BlockedByGroupPause:
		return fmt.Sprintf("A job has paused the group %q in the %s for another %s.", group, limiter, left)
	case errcode.BlockedByGroupLeases:
		return fmt.Sprintf("Its group %q has reached max_leased_per_group of the %s.", group, limiter)
	case errcode.BlockedByGroupRate:
		return fmt.Sprintf("Its group %q has used up its rate in the %s, and continues in %s.", group, limiter, left)
	case errcode.BlockedByTurn:
		return fmt.Sprintf("The queues of the %s take turns, and another queue comes first.", limiter)
	}
	return fmt.Sprintf("It waits for the %s.", limiter)
}
