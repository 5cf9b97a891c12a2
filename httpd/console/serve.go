package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// Path is the start of all paths of the console.
const Path = "/console"

// policy allows style attributes, because they place the parts of charts.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; style-src-attr 'unsafe-inline'; img-src 'self'; " +
	"connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// Node is what this node knows or finds out even if there is no leader.
type Node interface {
	Cluster() cluster.View
	History() *history.History
	Now() time.Time
	Workers(ctx context.Context, queue, after string, limit uint32) cluster.WorkerList
	Processes(ctx context.Context, can []*fsmpb.Right, after string, limit uint32) cluster.ProcessList
}

// Caller is the user of a login cookie.
type Caller interface {
	Read(ctx context.Context, query *fsmpb.Query) (*fsmpb.QueryResult, error)
	ReadStale(ctx context.Context, query *fsmpb.Query) (*fsmpb.QueryResult, error)
	Logout(ctx context.Context) error
}

// Request is a request of a browser.
type Request struct {
	HTTP    *http.Request // with the token of the cookie in its Authorization header
	Body    []byte
	Address string // scheme and host, as the browser sees them
	Caller  Caller // nil: nobody is logged in
	Node    Node
	API     http.Handler // the v1 API
	Login   func(name, password string) (token string, err error)
	Issuers Issuers
	Explain func(*errcode.Error) (status int, text string) // as in the v1 API
	Callers func(context.Context) cluster.CallerList       // of all nodes; nil: none are shown

	CookieErr error // why a login cookie gave no Caller
}

// Response is what the browser gets.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// route is a page. A route without a template is a download.
type route struct {
	title, template string
	data            func(*page) (any, error)
}

// routes has all pages that need a login. Queues and messages are parameters, because browsers change paths with names such as "..".
var routes = map[string]route{
	"":                 {"Overview", "overview", overview},
	"/queues":          {"Queues", "queues", queueList},
	"/queue":           {"Messages", "messages", messageList},
	"/queue/metrics":   {"Metrics", "metrics", metrics},
	"/queue/groups":    {"Groups", "groups", groups},
	"/queue/workers":   {"Workers", "workers", workers},
	topicsRoute:        {"Subscriptions", "topics", subscriptions},
	membersRoute:       {"Members", "limiter", limiterMembers},
	"/queue/settings":  {"Settings", "settings", settings},
	"/queue/schedules": {"Schedules", "customer_schedules", customerScheduleList},
	"/queue/message":   {"Message", "journey", journey},
	"/dead-letters":    {"Dead letters", "dead_letters", deadLetters},
	"/workers":         {"Workers", "processes", processList},
	"/schedules":       {"Schedules", "schedules", schedules},
	"/schedule":        {"Schedule", "schedule", oneSchedule},
	"/sets":            {"Sets", "sets", setList},
	"/set":             {"Set", "set", oneSet},
	"/send":            {"Send", "send", sendForm},
	"/usage":           {"Usage", "usage", usage},
	"/cluster":         {"Cluster", "cluster", members},
	"/access":          {"Access", "access", access},
	"/search":          {"Search", "search", search},
	"/export":          {"Export", "", export},
	"/body":            {"Body", "", downloadBody},
}

// Serve responds to a request. It returns an error only if it cannot render a page.
func Serve(ctx context.Context, r *Request) (*Response, error) {
	p := newPage(ctx, r)
	return p.response, p.serve()
}

func (p *page) serve() (err error) {
	if p.HTTP.Method == http.MethodPost {
		if p.Form, err = url.ParseQuery(string(p.Body)); err != nil {
			return &errcode.Error{Code: errcode.Invalid, Detail: "The body is not a valid form.", Cause: err}
		}
	}
	switch file, isFile := files()[p.Route]; {
	case p.HTTP.URL.Path == "/":
		return p.redirect(Path)
	case isFile:
		p.serveFile(file)
		return nil
	case p.Route == "/login":
		return p.login()
	case strings.HasPrefix(p.Route, beginRoute):
		return p.beginLogin(p.Route[len(beginRoute):])
	case strings.HasPrefix(p.Route, callbackRoute):
		return p.finishLogin(p.Route[len(callbackRoute):])
	case p.CookieErr != nil && !errcode.Has(p.CookieErr, errcode.Unauthenticated, auth.CodeTokenExpired):
		return p.awaitLeader()
	case p.Caller == nil:
		return p.askForLogin()
	}
	rt, ok := routes[p.Route]
	if !ok {
		rt = route{title: "Not found", data: func(*page) (any, error) {
			return nil, &errcode.Error{Code: "not_found", Detail: "The console has no page at this address."}
		}}
	}
	p.Title = rt.title
	if err := p.load(); err != nil && p.Stale {
		return p.awaitLeader()
	} else if errcode.Has(err, errcode.Unauthenticated) {
		return p.askForLogin()
	} else if err != nil {
		return p.fail(err)
	}
	if p.Form.Has("do") {
		if next := p.act(); next != "" {
			return p.redirect(next)
		}
	}
	if next := cmp.Or(p.pageOfTyped(), p.pageOfTopic(), p.pageOfLimiter()); next != "" {
		return p.redirect(next)
	}
	if p.Data, err = rt.data(p); err != nil {
		return p.fail(err)
	}
	if rt.template == "" {
		return nil
	}
	return p.render(rt.template)
}

// fail shows why a page has no data.
func (p *page) fail(err error) error {
	p.response.Status, p.Data = p.explain(err)
	return p.render("error")
}

func (p *page) explain(err error) (status int, text string) {
	e, ok := errors.AsType[*errcode.Error](err)
	if !ok {
		return http.StatusInternalServerError, err.Error()
	}
	status, text = p.Explain(e)
	if e.PublicCode() == errcode.Forbidden && len(e.Names) > 0 {
		text = p.needs(e.Names[0])
	}
	return status, text
}

func invalid(text string) error { return &errcode.Error{Code: errcode.Invalid, Detail: text} }

func (p *page) redirect(to string) error {
	p.response.Status = http.StatusSeeOther
	p.response.Header.Set("Location", to)
	return nil
}

// CookieName returns the name of the login cookie. Browsers share cookies between ports, so each cluster needs its own.
func CookieName(clusterID string) string { return "fastqueue-" + clusterID }

// setCookie sets a cookie that scripts cannot read. A negative life removes it.
func (p *page) setCookie(name, value string, life time.Duration) {
	p.addCookie(http.Cookie{Name: name, Value: value, Path: Path, SameSite: http.SameSiteStrictMode}, life)
}

func (p *page) addCookie(cookie http.Cookie, life time.Duration) {
	cookie.MaxAge, cookie.HttpOnly, cookie.Secure = int(life.Seconds()), true, strings.HasPrefix(p.Address, "https:")
	p.response.Header.Add("Set-Cookie", cookie.String())
}

// cookie returns the value of a cookie, or an empty text.
func (p *page) cookie(name string) string {
	if c, err := p.HTTP.Cookie(name); err == nil {
		return c.Value
	}
	return ""
}
