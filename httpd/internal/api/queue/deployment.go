package queue

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/gin-gonic/gin"
	"golang.org/x/sync/errgroup"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/api/schedule"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

const (
	// deploymentRequests is how many commands or queries one deployment has under way.
	deploymentRequests = 32
	// maxDeploymentRounds is reached only while another deployment keeps undoing the changes.
	maxDeploymentRounds = 24
	// maxDeclaredValues bounds the memory for decoding, because an empty element of a list takes only a few bytes of the body.
	maxDeclaredValues = 100_000
	// maxChangesInError limits the changes that the text of an error lists.
	maxChangesInError = 20
)

// DeploymentView is the response to POST /v1/deployments.
type DeploymentView struct {
	Changes    []string          `json:"changes"`
	Notes      []string          `json:"notes"`
	Ready      []string          `json:"ready"`
	Undeclared []plan.Undeclared `json:"undeclared"`
}

// deployment makes the cluster match the declarations of one request.
type deployment struct {
	*Handlers
	request  *api.Request
	declared plan.Declarations

	changes, notes []string
	unready        map[string]bool  // queues with a problem that the caller can live with
	rejected       map[stepKey]bool // the next round leaves these out
	taken          map[string]bool  // names of schedules that existed although the last round had not seen them
}

type stepKey struct {
	kind plan.Kind
	name string
	wave int
}

// Deploy plans and writes until a plan has no step. So of two deployments at once, the one that ends last leaves its whole
// declaration, and a lost race for a new queue is no error. An update applies only to the version that its plan has read.
func (h *Handlers) Deploy(ctx context.Context, r *api.Request) (any, error) {
	d := &deployment{Handlers: h, request: r, unready: map[string]bool{}, rejected: map[stepKey]bool{}, taken: map[string]bool{}}
	if err := d.decode(); err != nil {
		return nil, err
	}
	var began time.Time // of the last round that has written
	for round := range maxDeploymentRounds {
		hasJustWritten := round%2 == 1
		if !hasJustWritten {
			began = time.Now()
		}
		live, err := d.read(ctx)
		if err != nil {
			return nil, d.withChanges(err)
		}
		p := plan.Make(&d.declared, live)
		if i := slices.IndexFunc(p.Problems, func(one plan.Problem) bool { return !one.IsOptional }); i >= 0 && d.declared.Mode != plan.Preview {
			return nil, d.withChanges(errorOfProblem(p.Problems[i]))
		}
		steps := slices.DeleteFunc(p.Steps, func(s plan.Step) bool { return d.rejected[stepKey{s.Kind, s.Name, s.Wave}] })
		if len(steps) == 0 || d.declared.Mode == plan.Preview {
			return d.view(p, steps, live), nil
		}
		if hasJustWritten {
			// Two deployments keep swapping their settings unless one pauses for as long as the other one needs for a round.
			select {
			case <-time.After(rand.N(2*time.Since(began) + time.Duration(round)*10*time.Millisecond)):
			case <-ctx.Done():
			}
		} else if err := d.write(ctx, steps); err != nil {
			return nil, d.withChanges(err)
		}
	}
	return nil, d.withChanges(&errcode.Error{Code: cluster.CodeOverloaded,
		Detail: "Another deploy keeps changing the same queues or schedules. Run only one at a time, and try again."})
}

// decode checks all declarations before the first change.
func (d *deployment) decode() error {
	in := &d.declared
	if bytes.Count(d.request.Body, []byte{','}) > maxDeclaredValues {
		return &errcode.Error{Code: errcode.Invalid, Detail: fmt.Sprintf("The body must have at most %d commas. Split the App.", maxDeclaredValues)}
	}
	if err := decode.Strict(d.request.Body, in); err != nil {
		return err
	}
	if !slices.Contains([]plan.Mode{plan.Create, plan.Send, plan.Work, plan.Sync, plan.Prune, plan.Preview}, in.Mode) {
		return apierror.Invalid("mode", "be create, send, work, sync, prune or plan")
	}
	if err := errors.Join((&plan.Queue{App: in.App}).Check(), checkQueueNames("remote", in.Remote)); err != nil {
		return err
	}
	seen := map[stepKey]bool{}
	check := func(kind plan.Kind, name string, err error) error {
		if err == nil && seen[stepKey{kind: kind, name: name}] {
			err = apierror.Invalid("name", "be given only once")
		}
		seen[stepKey{kind: kind, name: name}] = true
		return cannotSetUp(kind, name, err)
	}
	var valid []plan.Queue
	for _, q := range in.Queues {
		err := cmp.Or(CheckDeclared(&q), in.CheckTags(&q))
		if q.NonblockingTopics != nil {
			err = apierror.Invalid("nonblocking_topics", "not be given here. Update the queue instead")
		}
		switch err = check(plan.OfQueue, q.Name, err); {
		case err == nil:
			valid = append(valid, q)
		case in.CanSkip(&q):
			d.notes, in.Remote = append(d.notes, api.Sentence(err).Error()), append(in.Remote, q.Name)
			for _, topic := range q.Topics {
				d.unready[topic] = true
			}
		default:
			return err
		}
	}
	in.Queues = valid
	for _, s := range in.Schedules {
		if _, err := schedule.Parse(jsonOf(s), d.Node.Now()); in.Covers(&s) {
			if err := check(plan.OfSchedule, s.Name, err); err != nil {
				return err
			}
		}
	}
	return nil
}

// jsonOf encodes what has been decoded from JSON, or comes from the cluster.
func jsonOf(value any) []byte {
	text, _ := json.Marshal(value)
	return text
}

// write carries out steps wave by wave. After an error it begins no further wave. That includes a step whose object has changed
// since the plan, because later steps can depend on it. The next round then plans again.
func (d *deployment) write(ctx context.Context, steps []plan.Step) error {
	var chain plan.VersionChain
	for len(steps) > 0 {
		n := 1
		for n < len(steps) && steps[n].Wave == steps[0].Wave {
			n++
		}
		warnings, errs := make([]string, n), make([]error, n)
		var group errgroup.Group
		group.SetLimit(deploymentRequests)
		for i, step := range steps[:n] {
			group.Go(func() error {
				errs[i] = chain.Do(step, func(fields plan.Fields) (version string, err error) {
					version, warnings[i], err = d.carryOut(ctx, step, fields)
					return version, err
				})
				return nil
			})
		}
		_ = group.Wait() // errs has them
		var failure error
		for i, step := range steps[:n] {
			if err := d.noteResult(step, warnings[i], errs[i]); failure == nil {
				failure = err
			}
		}
		if failure != nil || slices.ContainsFunc(errs, isOutdated) {
			return failure
		}
		steps = steps[n:]
	}
	return nil
}

func isOutdated(err error) bool { return errcode.Has(err, errcode.SettingsChanged) }

// carryOut gives a step to the handler of its route, which has all checks of the API. It returns the new version of a queue.
func (d *deployment) carryOut(ctx context.Context, step plan.Step, fields plan.Fields) (version, warning string, err error) {
	r := &api.Request{
		HTTP: d.request.HTTP, Ctx: d.request.Ctx, ID: d.request.ID, Caller: d.request.Caller,
		Queue: step.Name, Params: gin.Params{{Key: "name", Value: step.Name}}, Body: jsonOf(fields),
	}
	switch {
	case step.Kind == plan.OfQueue && step.IsNew:
		_, err = d.CreateQueue(ctx, r)
	case step.Kind == plan.OfQueue:
		var response any
		response, err = d.UpdateQueue(ctx, r)
		view, _ := response.(View)
		version = view.Version
	case step.IsNew:
		_, err = d.Schedules.CreateSchedule(ctx, r)
	default:
		_, err = d.Schedules.UpdateSchedule(ctx, r)
	}
	return version, strings.TrimSpace(r.Warning), err
}

// noteResult returns the error of a step if the deployment must end with it.
func (d *deployment) noteResult(step plan.Step, warning string, err error) error {
	e, _ := errors.AsType[*errcode.Error](err)
	switch {
	case err == nil:
		d.changes = append(d.changes, linesOf(step)...)
		if step.Note != "" {
			d.notes = append(d.notes, step.Note)
		}
		if warning != "" && !step.IsQuiet() {
			d.notes = append(d.notes, fmt.Sprintf("The %s %s: %s", step.Kind, step.Name, warning))
		}
		return nil
	case errcode.Has(err, errcode.QueueExists), isOutdated(err): // the next round reads what another caller has written
		return nil
	case errcode.Has(err, errcode.ScheduleExists) && !d.taken[step.Name]: // if it stays unseen, it belongs to a hidden queue
		d.taken[step.Name] = true
		return nil
	case e == nil || !step.IsOptional && !(step.IsQuiet() && e.Code == errcode.Forbidden) || isTemporary(e):
		return cannotSetUp(step.Kind, step.Name, err)
	}
	d.rejected[stepKey{step.Kind, step.Name, step.Wave}] = true
	d.unready[step.Queue] = true
	d.notes = append(d.notes, api.Sentence(cannotSetUp(step.Kind, step.Name, err)).Error())
	return nil
}

// isTemporary is false for a full disk, because only workers can make room, and they must be able to start.
func isTemporary(e *errcode.Error) bool {
	status, _, _ := apierror.Explain(e)
	return e.Unknown || apierror.MayRetry(status) && status != http.StatusInsufficientStorage
}

func linesOf(step plan.Step) (lines []string) {
	if step.IsNew {
		return []string{fmt.Sprintf("create %s %s", step.Kind, step.Name)}
	}
	for _, line := range step.Lines {
		lines = append(lines, fmt.Sprintf("update %s %s: %s", step.Kind, step.Name, line))
	}
	return lines
}

// view builds the response from the last plan, whose steps are not carried out.
func (d *deployment) view(p *plan.Plan, steps []plan.Step, live *plan.Cluster) DeploymentView {
	out := DeploymentView{Changes: d.changes, Notes: slices.Concat(d.notes, p.Notes), Undeclared: p.Undeclared}
	for _, step := range steps {
		out.Changes, d.unready[step.Queue] = append(out.Changes, linesOf(step)...), true
	}
	for _, name := range p.Unready {
		d.unready[name] = true
	}
	for _, problem := range p.Problems {
		out.Notes, d.unready[problem.Queue] = append(out.Notes, api.Sentence(errorOfProblem(problem)).Error()), true
	}
	for _, q := range d.declared.Queues {
		for _, topic := range q.Topics {
			d.unready[topic] = d.unready[topic] || d.unready[q.Name]
		}
		if target, _ := q.Settings["dead_letter_queue"].(string); target != "" && live.Queues[target] == nil && !live.Hidden[target] && d.declared.Mode != plan.Preview {
			out.Notes = append(out.Notes, fmt.Sprintf("There is no queue %s yet. Until you create it, the dead jobs of %s stay there.", target, q.Name))
		}
	}
	for _, q := range d.declared.Queues {
		have := live.Queues[q.Name] // a listener of Spring can name a topic by mistake
		isOtherKind := have != nil && have.Settings["topic"] == true && q.Settings["topic"] != true
		if !d.unready[q.Name] && !isOtherKind {
			out.Ready = append(out.Ready, q.Name)
		}
	}
	return out
}

func errorOfProblem(p plan.Problem) error {
	e := &errcode.Error{Code: p.Code, Names: []string{p.Text}}
	if p.Code != errcode.Forbidden {
		first, size := utf8.DecodeRuneInString(p.Text)
		e.Detail = string(unicode.ToUpper(first)) + p.Text[size:] + "."
	}
	return cannotSetUp(p.Kind, p.Name, e)
}

// cannotSetUp adds the object to the text of an error. err can be nil.
func cannotSetUp(kind plan.Kind, name string, err error) error {
	advice := ""
	if errcode.Has(err, errcode.Forbidden) {
		advice = ` Or let an operator give the export of your App to "fastqueue apply -f -".`
	}
	return reworded(err, fmt.Sprintf("Cannot set up the %s %s: ", kind, decode.Clip(name)), advice)
}

// withChanges adds what a deployment has done before its error.
func (d *deployment) withChanges(err error) error {
	if len(d.changes) == 0 {
		return err
	}
	listed := strings.Join(d.changes[:min(len(d.changes), maxChangesInError)], "; ")
	return reworded(err, "", fmt.Sprintf(" Changes made before that (%d): %s.", len(d.changes), listed))
}

func reworded(err error, before, after string) error {
	e, ok := errors.AsType[*errcode.Error](err)
	if !ok {
		return err
	}
	_, _, text := apierror.Explain(e)
	longer := *e
	longer.Detail = before + text + after
	return &longer
}

// CheckDeclared checks the declaration of a queue.
func CheckDeclared(q *plan.Queue) error {
	_, err := ParseSettings(jsonOf(q.Fields()))
	return cmp.Or(q.Check(), err)
}

// clusterReader collects what a plan needs, with the rights of the caller.
type clusterReader struct {
	*deployment
	mu   sync.Mutex // guards the maps of live
	live plan.Cluster
}

func (d *deployment) read(ctx context.Context) (*plan.Cluster, error) {
	c := &clusterReader{deployment: d}
	c.live = plan.Cluster{Queues: map[string]*plan.LiveQueue{}, Hidden: map[string]bool{}, Schedules: map[string]*plan.Schedule{}}
	c.live.HasRecordField = d.Node.Level() >= setting.RecordLevel
	for _, read := range []func(context.Context) error{c.readRights, c.readApps, c.readQueues, c.readSchedules} {
		if err := read(ctx); err != nil {
			return nil, err
		}
	}
	return &c.live, nil
}

func (c *clusterReader) readRights(ctx context.Context) error {
	result, err := c.request.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	c.live.Can = result.GetCaller().GetCan()
	return err
}

// readApps reads most queues of an App with one query. A sync also needs the topics that the App has declared before.
func (c *clusterReader) readApps(ctx context.Context) error {
	for _, app := range c.declared.Apps() {
		page := &fsmpb.ListQueues{Tag: &fsmpb.Tag{Name: plan.AppTag, Value: app}, Details: true, Limit: api.MaxPage}
		if c.declared.Mode == plan.Send { // a sender needs no undeclared queues, so it spares the leader a scan of all
			page.Prefix = plan.Prefix(app)
		}
		if err := c.readList(ctx, page); err != nil {
			return err
		}
		if c.declared.IsSync() {
			topics := &fsmpb.ListQueues{Prefix: plan.Prefix(app), Tag: &fsmpb.Tag{Name: plan.TopicTag(app)}, Details: true, Limit: api.MaxPage}
			if err := c.readList(ctx, topics); err != nil {
				return err
			}
		}
	}
	return nil
}

// readList reads all pages of a list of queues.
func (c *clusterReader) readList(ctx context.Context, page *fsmpb.ListQueues) error {
	for more := true; more; {
		result, err := c.request.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListQueues{ListQueues: page}})
		if err != nil {
			return err
		}
		for _, q := range result.GetQueues().GetQueues() {
			page.After = q.GetName()
			if err := c.addQueue(q); err != nil {
				return err
			}
		}
		more = result.GetQueues().GetMore()
	}
	return nil
}

func (c *clusterReader) readQueues(ctx context.Context) error {
	missing := map[string]bool{}
	for _, q := range c.declared.Queues {
		deadLetters, _ := q.Settings["dead_letter_queue"].(string)
		missing[q.Name], missing[deadLetters] = c.live.Queues[q.Name] == nil, deadLetters != "" && c.live.Queues[deadLetters] == nil
	}
	for _, name := range c.declared.Remote {
		missing[name] = missing[name] || c.declared.Mode != plan.Send && c.live.Queues[name] == nil
	}
	return readEach(ctx, missing, func(ctx context.Context, name string) error {
		result, err := c.request.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}})
		switch {
		case err == nil:
			return c.addQueue(result.GetQueue())
		case errcode.Has(err, errcode.Forbidden):
			c.mu.Lock()
			defer c.mu.Unlock()
			c.live.Hidden[name] = true
		case !errcode.Has(err, errcode.QueueNotFound):
			return err
		}
		return nil
	})
}

func (c *clusterReader) addQueue(q *fsmpb.QueueInfo) error {
	var live plan.LiveQueue
	err := json.Unmarshal(jsonOf(Details{Info: q}), &live)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.live.Queues[q.GetName()] = &live
	return err
}

// readSchedules reads the declared schedules, and those with the names of their queues. Only a sync also looks for others,
// because a cluster can have thousands.
func (c *clusterReader) readSchedules(ctx context.Context) error {
	mode := c.declared.Mode
	if mode == plan.Create || mode == plan.Send {
		return nil
	}
	names := map[string]bool{}
	for name, q := range c.live.Queues {
		names[name] = q.NeededBy.Schedules > 0
	}
	for _, s := range c.declared.Schedules {
		names[s.Name] = true
	}
	err := readEach(ctx, names, func(ctx context.Context, name string) error {
		s, err := schedule.Read(ctx, c.request.Caller.Read, name)
		if errcode.Has(err, errcode.ScheduleNotFound) {
			return nil
		} else if err != nil {
			return err
		}
		return c.addSchedule(s)
	})
	if err != nil || mode == plan.Work || !c.hasUnreadSchedules() {
		return err
	}
	page := &fsmpb.ListSchedules{Limit: api.MaxPage}
	for more := true; more; {
		result, err := c.request.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListSchedules{ListSchedules: page}})
		if err != nil {
			return err
		}
		for _, s := range result.GetSchedules().GetSchedules() {
			if page.After = s.GetName(); c.live.Queues[s.GetQueue()] != nil {
				if err := c.addSchedule(s); err != nil {
					return err
				}
			}
		}
		more = result.GetSchedules().GetMore()
	}
	return nil
}

func (c *clusterReader) hasUnreadSchedules() bool {
	unread := int64(0)
	for _, q := range c.live.Queues {
		unread += q.NeededBy.Schedules
	}
	for _, s := range c.live.Schedules {
		if c.live.Queues[s.Queue] != nil {
			unread--
		}
	}
	return unread > 0
}

func (c *clusterReader) addSchedule(s *fsmpb.Schedule) error {
	view, err := schedule.ViewOf(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.live.Schedules[view.Name] = &plan.Schedule{
		Name: view.Name, Queue: view.Queue, Cron: view.Cron, TimeZone: view.TimeZone, Message: jsonOf(view.Message), Paused: view.Paused,
		Version: view.Version,
	}
	return err
}

// readEach calls read for the names that are true, several at a time.
func readEach(ctx context.Context, names map[string]bool, read func(context.Context, string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(deploymentRequests)
	for name, isWanted := range names {
		if isWanted {
			group.Go(func() error { return read(ctx, name) })
		}
	}
	return group.Wait()
}
