package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/internal/input"
)

const (
	// leaderWait is how long a page waits for the leader before it reads the state of this node.
	leaderWait = 2 * time.Second
	// pageRows is the number of rows that a table shows at once.
	pageRows = 50
	// queryItems is the number of items in one query, and maxItems the number that a page reads of a list.
	queryItems = 1_000
	maxItems   = 10_000
)

// page is one request with what all templates need. Templates use the exported fields and methods.
type page struct {
	*Request
	ctx      context.Context
	response *Response

	Route   string // the path without /console
	Title   string
	Query   url.Values
	Form    url.Values // nil: the request is no POST
	Now     time.Time  // in the time zone of the browser
	Range   timeRange  // for charts, failures and run times
	Cluster cluster.View
	Stale   bool // the leader does not respond

	User      *fsmpb.Caller
	Queues    []*queue // those that need attention first
	Total     *queue   // the sum of all queues
	Tasks     []*fsmpb.Task
	Schedules string // their number
	Queue     *queue // of a page about one queue

	quotas           *fsmpb.QuotaList
	listedMS         int64                         // see Listed
	allProcesses     *processes                    // nil until the page needs them
	processesByQueue map[string][]*cluster.Process // likewise
	lastMinutes      [2]history.Sample             // a buffer for newQueue, which can run 10,000 times
	sortBy           func(*queue) float64          // the column by which the list of queues is sorted; nil: none

	Data    any // of the route
	Action  *action
	Toast   toast
	Warning string // about the last action
	Refusal string // why a button is disabled
}

func newPage(ctx context.Context, r *Request) *page {
	p := &page{Request: r, ctx: ctx, Cluster: r.Node.Cluster(), Query: r.HTTP.URL.Query(), Now: r.Node.Now().UTC()}
	for _, values := range p.Query {
		for i, v := range values {
			values[i] = strings.ToValidUTF8(v, "?")
		}
	}
	p.Route = strings.TrimSuffix(strings.TrimPrefix(r.HTTP.URL.Path, Path), "/")
	p.Range = rangeOf(p.Query.Get("minutes"))
	p.Total = &queue{QueueInfo: &fsmpb.QueueInfo{}, page: p}
	p.Stale = p.Cluster.Leader == ""
	if zone, err := cron.Zone(p.cookie("zone")); err == nil {
		p.Now = p.Now.In(zone)
	}
	p.response = &Response{Status: http.StatusOK, Header: http.Header{
		"Content-Type": {"text/html; charset=utf-8"}, "Content-Security-Policy": {policy}, "Cache-Control": {"no-store"},
		"X-Content-Type-Options": {"nosniff"}, "Referrer-Policy": {"same-origin"},
	}}
	return p
}

// load reads what the frame of every page shows.
func (p *page) load() error {
	user, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{Admins: true}}})
	if err != nil {
		return err
	}
	p.User = user.GetCaller()
	tasks, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListTasks{ListTasks: &fsmpb.ListTasks{Limit: limits.MaxTasks}}})
	if err != nil {
		return err
	}
	p.Tasks = p.currentTasks(tasks.GetTasks().GetTasks())
	found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListSchedules{ListSchedules: &fsmpb.ListSchedules{Limit: 99}}})
	if err != nil {
		return err
	}
	if p.Schedules = number(len(found.GetSchedules().GetSchedules())); found.GetSchedules().GetMore() {
		p.Schedules += "+"
	}
	p.takeToast()
	return p.loadQueues()
}

// isUpdate reports whether the script has sent the request for a live update.
func (p *page) isUpdate() bool { return p.HTTP.Header.Get("Live-Update") != "" }

// read runs a query. Live updates try the state of this node first, which spares the leader.
func (p *page) read(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	if p.isUpdate() {
		if result, err := p.Caller.ReadStale(p.ctx, q); err == nil {
			return result, nil
		}
	}
	return p.askLeader(q)
}

// askLeader runs a query on the leader, or on this node if the leader does not respond.
func (p *page) askLeader(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	if !p.Stale {
		ctx, cancel := context.WithTimeout(p.ctx, leaderWait)
		defer cancel()
		result, err := p.Caller.Read(ctx, q)
		if result != nil || p.ctx.Err() != nil || errcode.Has(err, errcode.UpgradeUnfinished) {
			return result, err
		}
		p.Stale = true
	}
	return p.Caller.ReadStale(p.ctx, q)
}

// collect reads a list up to maxItems. next returns the items after the last one, which is nil at first.
func collect[T any](next func(last *T) (items []*T, more bool, err error)) (all []*T, err error) {
	var last *T
	for {
		items, more, err := next(last)
		if all = append(all, items...); err != nil || !more || len(items) == 0 || len(all) >= maxItems {
			return all, err
		}
		last = all[len(all)-1]
	}
}

// Lacks returns why the user does not have a right, such as "send" on a queue. It is empty if the user has it.
func (p *page) Lacks(verb, queue string) string {
	right := &fsmpb.Right{Verb: verbOf(verb), Pattern: queue}
	onSomeQueue := func(r *fsmpb.Right) bool { return rights.Includes(r, right.Verb, r.Pattern) }
	if rights.MayAllow(p.User.GetCan(), right.Verb, queue) || queue == "" && slices.ContainsFunc(p.User.GetCan(), onSomeQueue) {
		return ""
	}
	return p.needs(rights.Text(right))
}

func verbOf(name string) fsmpb.Verb { return fsmpb.Verb(fsmpb.Verb_value[strings.ToUpper(name)]) }

func (p *page) needs(right string) string {
	return fmt.Sprintf("This needs the right %q. Ask %s.", right, p.Admins())
}

// Admins says whom to ask for a right. People who come through an issuer do not learn the names of users.
func (p *page) Admins() string { return cmp.Or(list(p.User.GetAdmins(), "or"), "an admin") }

// link returns the address of a page. Names and values of parameters alternate, and empty values are left out.
func link(route string, pairs ...string) string { return withQuery(Path+route, valuesOf(pairs)) }

func valuesOf(pairs []string) url.Values {
	values := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			values.Add(pair[0], pair[1])
		}
	}
	return values
}

func withQuery(path string, query url.Values) string {
	return strings.TrimSuffix(path+"?"+query.Encode(), "?")
}

// With returns the address of this page with other values for some parameters.
func (p *page) With(pairs ...string) string {
	query := maps.Clone(p.Query)
	for pair := range slices.Chunk(pairs, 2) {
		query.Del(pair[0])
	}
	maps.Copy(query, valuesOf(pairs))
	return withQuery(Path+p.Route, query)
}

// table is the visible part of a list.
type table[T any] struct {
	Rows           []T
	Count          int    // of all rows
	Previous, Next string // links; empty: there is no such page
}

// paged returns the rows that a parameter of the page selects.
func paged[T any](p *page, parameter string, all []T) table[T] {
	from := int(min(whole(p.Query.Get(parameter)), uint64(max(0, len(all)-1))))
	t := table[T]{Rows: all[from:min(from+pageRows, len(all))], Count: len(all)}
	if from > 0 {
		t.Previous = p.With(parameter, strconv.Itoa(max(0, from-pageRows)))
	}
	if from+pageRows < len(all) {
		t.Next = p.With(parameter, strconv.Itoa(from+pageRows))
	}
	return t
}

// whole reads a number from a link or a field. Other texts are 0.
func whole(text string) uint64 {
	n, err := input.Whole(text)
	if err != nil || n < 0 {
		return 0
	}
	return uint64(n)
}
