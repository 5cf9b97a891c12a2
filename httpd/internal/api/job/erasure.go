package job

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"maps"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/input"
)

// These limits let a request of an erasure end well within wire.RequestTime.
const (
	ErasedPerPage = 200 // jobs or schedules. Each job can need its own command
	ErasurePages  = 10  // of schedules, and again of jobs
)

// ErasureRequest is the JSON of POST /v1/erasures.
type ErasureRequest struct {
	Group  string  `json:"group"`
	Prefix *string `json:"prefix"`
	After  string  `json:"after"`
}

// Erased is the response to POST /v1/erasures.
type Erased struct {
	Jobs      uint64      `json:"jobs"`
	Schedules uint64      `json:"schedules"`
	Kept      []NotErased `json:"kept"`
	Next      string      `json:"next,omitempty"`
}

// NotErased is the JSON of something that an erasure has left, with the reason.
type NotErased struct {
	Queue  string `json:"queue"`
	ID     string `json:"id,omitempty"`
	Reason string `json:"reason"`
}

// stillChanging is the kind of remnant of a group whose jobs come as fast as they are erased.
const stillChanging = "changing"

// keptReasons explains the kinds of remnants, and the errors of a delete.
var keptReasons = map[string]string{
	query.RemnantUnreadable: `You may not read this queue, which may have jobs of the group. Get the permission "manage" for it, or give a prefix.`,
	query.RemnantNotices:    "Notices of dead jobs wait for the queue on_dead. Create that queue or make room in it, and erase again.",
	query.RemnantSchedule:   "This ordinary schedule sends jobs with the group. Delete or change it, and erase again.",
	query.RemnantSet:        "This set will send a job with the group. Delete the set or let it end, and erase again.",
	stillChanging:           "New jobs of the group keep arriving. Stop whatever sends them, and erase again.",

	errcode.Forbidden:         `You may not delete in this queue. Get the permission "manage" for it, and erase again.`,
	errcode.IsCompensation:    "The job is a compensation, such as a refund. Let it finish, or delete it by its ID, and erase again.",
	errcode.CompensationsHeld: "The job holds compensations or is in its commit. Stop it or let it finish, and erase again.",
	errcode.ServesSaga:        "The job works for a workflow with compensations or a commit. Let it finish, or delete it by its ID, and erase again.",
}

// erasureCursor is the progress of an erasure, which the client holds between two requests.
type erasureCursor struct {
	Group, Prefix string

	AfterQueue     string // the last queue whose schedules are erased
	Queue, AfterID string // the position in a later queue
	AtJobs         bool   // all schedules are erased
	AfterJob       uint64
}

// erasure runs one request. It deletes the schedules first, because they send new jobs.
type erasure struct {
	by  *auth.Caller
	at  erasureCursor
	out Erased
}

// Erase answers POST /v1/erasures.
func (h *Handlers) Erase(ctx context.Context, r *api.Request) (any, error) {
	var in ErasureRequest
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	at, err := in.cursor()
	if err != nil {
		return nil, err
	}
	if err := h.Polls.Begin(r); err != nil {
		return nil, err
	}
	defer h.Polls.Release(r.Caller.ID, 1)
	e := &erasure{by: &r.Caller, at: at, out: Erased{Kept: []NotErased{}}}
	if in.After == "" {
		err = e.authorize(ctx)
	}
	if err == nil && !e.at.AtJobs {
		err = e.eraseSchedules(ctx)
	}
	isComplete := false
	if err == nil && e.at.AtJobs {
		isComplete, err = e.eraseJobs(ctx)
	}
	if err != nil || isComplete {
		return e.out, err
	}
	position, err := json.Marshal(e.at)
	e.out.Next = wire.Cursor(position)
	return e.out, err
}

// cursor validates the request.
func (in *ErasureRequest) cursor() (at erasureCursor, err error) {
	if !input.IsLabel(in.Group, limits.MaxGroupBytes) {
		return at, apierror.Invalid("group", "be 1 to %d bytes of printable text", limits.MaxGroupBytes)
	}
	if in.Prefix != nil && !decode.IsQueueName(*in.Prefix) {
		return at, apierror.Invalid("prefix", "be the start of a queue name, %s", decode.QueueNameRule)
	}
	start := erasureCursor{Group: in.Group, Prefix: *cmp.Or(in.Prefix, new(""))}
	if in.After == "" {
		return start, nil
	}
	position, ok := wire.ReadCursor(in.After)
	ok = ok && json.Unmarshal(position, &at) == nil && at.AfterJob <= math.MaxInt64
	if !ok || at.Group != start.Group || at.Prefix != start.Prefix {
		return at, apierror.Invalid("after", "be the next of an earlier response for this group and prefix")
	}
	return at, nil
}

// authorize refuses a caller who manages no queue with the prefix, and leaves a record in the audit
// trail. Each later command checks the rights again.
func (e *erasure) authorize(ctx context.Context) error {
	who, err := e.by.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	if err != nil {
		return err
	}
	right := query.RightWithin(who.GetCaller().GetCan(), fsmpb.Verb_MANAGE, e.at.Prefix)
	return e.by.Authorize(ctx, right, "erase", e.at.Prefix+rights.AnyQueue)
}

func (e *erasure) keep(why, queue, id string) {
	e.out.Kept = append(e.out.Kept, NotErased{Queue: queue, ID: id, Reason: keptReasons[why]})
}

// eraseSchedules continues with the customer schedules.
func (e *erasure) eraseSchedules(ctx context.Context) error {
	list := &fsmpb.ListQueues{Prefix: e.at.Prefix, After: e.at.AfterQueue, Limit: api.MaxPage, WithTemporary: true}
	result, err := e.by.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListQueues{ListQueues: list}})
	if err != nil {
		return err
	}
	pages := 0
	for _, q := range result.GetQueues().GetQueues() {
		if q.Name != e.at.Queue {
			e.at.Queue, e.at.AfterID = q.Name, ""
		}
		for more := q.Schedules > 0; more; more = e.at.AfterID != "" {
			if pages++; pages > ErasurePages {
				return nil
			}
			if err := e.eraseSchedulePage(ctx); err != nil {
				return err
			}
		}
		e.at.AfterQueue = q.Name
	}
	e.at.AtJobs = !result.GetQueues().GetMore()
	return nil
}

func (e *erasure) eraseSchedulePage(ctx context.Context) error {
	list := &fsmpb.ListCustomerSchedules{Queue: e.at.Queue, Group: e.at.Group, After: e.at.AfterID, Limit: ErasedPerPage}
	found, err := e.by.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListCustomerSchedules{ListCustomerSchedules: list}})
	// The last search reports the queues that the caller may not read.
	if err != nil && !errcode.Has(err, errcode.Forbidden) && !errcode.Has(err, errcode.QueueNotFound) {
		return err
	}
	e.at.AfterID = found.GetSchedules().GetNext()
	c := &fsmpb.DeleteCustomerSchedules{Queue: e.at.Queue, Group: e.at.Group}
	for _, one := range found.GetSchedules().GetSchedules() {
		c.Ids = append(c.Ids, one.Name)
	}
	if len(c.Ids) == 0 {
		return nil
	}
	result, err := e.by.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteCustomerSchedules{DeleteCustomerSchedules: c}})
	if errcode.Has(err, errcode.Forbidden) {
		for _, id := range c.Ids {
			e.keep(errcode.Forbidden, c.Queue, id)
		}
	} else if !errcode.Has(err, errcode.QueueNotFound) {
		e.out.Schedules += result.GetDeletedSchedules()
		return err
	}
	return nil
}

// eraseJobs continues with the jobs. A delete can cause a new job, such as the message of a set,
// which gets a higher number. So the erasure is complete only when a search finds nothing more.
func (e *erasure) eraseJobs(ctx context.Context) (isComplete bool, err error) {
	for page := 1; ; page++ {
		search := &fsmpb.SearchJobs{
			Filter: &fsmpb.MessageFilter{Group: e.at.Group}, WithFinished: true, Erasure: true,
			Prefix: e.at.Prefix, After: e.at.AfterJob, Limit: ErasedPerPage,
		}
		result, err := e.by.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_SearchJobs{SearchJobs: search}})
		if err != nil {
			return false, err
		}
		found := result.GetSearch()
		if found.Next != 0 || len(found.Jobs) > 0 && page < ErasurePages {
			if err := e.eraseJobPage(ctx, found); err != nil || found.Next != 0 {
				return false, err
			}
			continue
		}
		if len(found.Jobs) > 0 {
			e.keep(stillChanging, found.Jobs[0].Queue, "")
		}
		for _, r := range found.Remnants {
			e.keep(r.Kind, r.Queue, r.Name)
		}
		return true, nil
	}
}

// erasureBatch names the jobs of one command.
type erasureBatch struct {
	depth int // 0: they have no parent; 1: they are children; 2: grandchildren
	queue string
}

func (a erasureBatch) compare(b erasureBatch) int {
	return cmp.Or(cmp.Compare(a.depth, b.depth), cmp.Compare(a.queue, b.queue))
}

// jobInQueue tells a job from the notes that it has left in other queues.
type jobInQueue struct {
	queue  string
	number uint64
}

// eraseJobPage deletes the jobs of a search. A job that is gone may have moved to another queue, so
// the cursor stays before it.
//
// Parents go first, because the end of a child would let its parent run the code for failures.
// Otherwise the jobs of a queue go together, so that none of them starts when its predecessor is gone.
func (e *erasure) eraseJobPage(ctx context.Context, found *fsmpb.SearchResult) error {
	batches, depths := map[erasureBatch][]*fsmpb.Receipt{}, map[uint64]int{}
	for _, job := range found.Jobs { // oldest first, so a parent comes before its children
		if parent := job.Message.GetParent(); parent != nil {
			depths[job.Number] = depths[parent.Number] + 1
		}
		batch := erasureBatch{depths[job.Number], job.Queue}
		batches[batch] = append(batches[batch], &fsmpb.Receipt{Number: job.Number, Ended: job.State == fsmpb.MessageState_MOVED})
		e.at.AfterJob = job.Number
	}
	e.at.AfterJob = max(e.at.AfterJob, found.Next)
	refusals := map[jobInQueue]string{}
	for _, batch := range slices.SortedFunc(maps.Keys(batches), erasureBatch.compare) {
		if err := e.eraseIn(ctx, batch.queue, batches[batch], refusals); err != nil {
			return err
		}
	}
	for _, job := range found.Jobs {
		if code := refusals[jobInQueue{job.Queue, job.Number}]; code != "" && job.Number <= e.at.AfterJob { // the next search has the others again
			e.keep(code, job.Queue, jobid.Format(job.Number))
		}
	}
	return nil
}

// eraseIn deletes jobs of one queue, and adds the codes of those that have to stay to refusals.
func (e *erasure) eraseIn(ctx context.Context, queue string, jobs []*fsmpb.Receipt, refusals map[jobInQueue]string) error {
	c := &fsmpb.DeleteMessage{Queue: queue, Receipts: jobs, Erase: true}
	result, err := e.by.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}})
	isForbidden := errcode.Has(err, errcode.Forbidden)
	if err != nil && !isForbidden && !errcode.Has(err, errcode.QueueNotFound) {
		return err
	}
	for i, job := range jobs {
		code := errcode.MessageNotFound
		if isForbidden {
			code = errcode.Forbidden
		} else if err == nil {
			code = result.GetDelete().GetErrors()[i].GetCode()
		}
		switch {
		case code == errcode.MessageNotFound:
			e.at.AfterJob = min(e.at.AfterJob, job.Number-1)
		case code != "":
			refusals[jobInQueue{queue, job.Number}] = code
		case !job.Ended: // a note is no job
			e.out.Jobs++
		}
	}
	return nil
}
