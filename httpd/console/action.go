package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// maxFormBytes limits all forms but that of a message, and the requests that a page shows as commands.
const maxFormBytes = 64 << 10

// actionKind is what a button can do. The right only disables the button, because the API checks each request.
type actionKind struct {
	right    string
	describe func(*action) error
}

var actionKinds = map[string]actionKind{
	"create-queue":    {"manage", createQueue},
	"update-queue":    {"manage", updateQueue},
	"pause":           {"manage", pauseQueues},
	"resume":          {"manage", pauseQueues},
	"purge":           {"manage", purgeQueue},
	"delete-queue":    {"manage", deleteQueue},
	"create-topic":    {"manage", createTopic},
	"delete-topic":    {"manage", deleteTopic},
	"subscribe":       {"manage", subscribe},
	"add-subscriber":  {"receive", subscribe},
	"unsubscribe":     {"manage", unsubscribe},
	"create-limiter":  {"manage", createLimiter},
	"delete-limiter":  {"manage", deleteLimiter},
	"add-member":      {"send", addMember},
	"send":            {"send", sendMessages},
	"retry":           {"manage", changeMessages},
	"start":           {"manage", changeMessages},
	"return":          {"manage", changeMessages},
	"edit":            {"manage", editJob},
	"rerun":           {"manage", changeMessages},
	"redo":            {"manage", changeMessages},
	"move":            {"manage", changeMessages},
	"stop":            {"manage", changeMessages},
	"delete":          {"manage", changeMessages},
	"signal":          {"send", signalJob},
	"end-wait":        {"manage", endWait},
	"stop-job":        {"manage", stopJob},
	"cancel-job":      {"manage", cancelJob},
	"change-task":     {"manage", changeTask},
	"create-schedule": {"manage", createSchedule},
	"edit-schedule":   {"manage", editSchedule},
	"change-schedule": {"manage", changeSchedule},
	"seal-set":        {"send", sealSet},
	"delete-set":      {"send", deleteSet},
	"cancel-set":      {"manage", cancelSet},
	"create-key":      {"admin", createKey},
	"renew-key":       {"admin", renewKey},
	"key-rights":      {"admin", setKeyRights},
	"revoke-key":      {"admin", revokeKey},
	"create-user":     {"admin", createUser},
	"user-rights":     {"admin", setUserRights},
	"reset-password":  {"admin", resetPassword},
	"change-password": {"", changePassword},
	"delete-user":     {"admin", deleteUser},
	"erase":           {"manage", eraseGroup},
	"delete-issuer":   {"admin", deleteIssuer},
	"add-node":        {"admin", addNode},
	"transfer":        {"admin", transferLeadership},
	"resume-cluster":  {"admin", resumeCluster},
	"remove-node":     {"admin", removeNode},

	"create-customer-schedule": {"send", createCustomerSchedule},
	"delete-customer-schedule": {"send", deleteCustomerSchedule},
}

// action is a dialog or form with the requests that it sends when the user confirms it.
type action struct {
	page *page
	Kind string
	in   url.Values // the values of the button and the form

	Title, Text    string // without a title, the form is part of its page
	Cancel, Button string
	Danger         bool
	Fields         []field
	Confirm        string // what the user must type; empty: nothing

	calls    []call
	skips    []string // error codes of a call after which the action continues
	done     toast
	warning  string       // of the node, about calls that have succeeded
	next     string       // the page after it; empty: the same one
	finished func(*reply) // may change done, next and Secret, or set a Problem

	Secret      string // is shown once
	MoreSecrets []pair // below it, with their names
	Problem     string
	Details     []string // lines below the problem
	Request     string   // ID of the request with the problem
	Unsure      bool     // the outcome is unknown
	Checking    bool     // the script sends the form again to find out the outcome
}

// field is an input of a dialog.
type field struct {
	Name, Label, Hint, Value string
	Type                     string // of the input, or textarea
	Rows                     int    // of a textarea; 0: a few
	Choices                  []pair // of radio buttons: value and label
	Options                  []pair // of a list, likewise
}

// ask adds a field and returns what the user has entered, or the field's default.
func (a *action) ask(f field) string {
	if a.in.Has(f.Name) {
		f.Value = a.text(f.Name)
	}
	a.Fields = append(a.Fields, f)
	return f.Value
}

// text returns a value of the form. Browsers send each line break as CR LF.
func (a *action) text(name string) string { return strings.ReplaceAll(a.in.Get(name), "\r\n", "\n") }

// Hidden returns the values that a dialog passes on without showing them.
func (a *action) Hidden() url.Values {
	hidden := maps.Clone(a.in)
	maps.DeleteFunc(hidden, func(name string, _ []string) bool {
		return name == "confirmed" || name == "typed" || slices.ContainsFunc(a.Fields, func(f field) bool { return f.Name == name })
	})
	return hidden
}

// Do returns the attributes of a button that starts an action. More names and values can follow the queue.
func (p *page) Do(kind, queue string, pairs ...string) template.HTMLAttr {
	value := withQuery(kind, valuesOf(append(pairs, "queue", queue)))
	return template.HTMLAttr(markup(`form="act" name="do" value="%s" `, value)) + p.Needs(actionKinds[kind].right, queue)
}

// DoAll is Do for all jobs of this page's list that match some conditions. More names and values
// can follow, such as "all" with the number of jobs that the page shows.
func (p *page) DoAll(kind, queue string, conditions []string, pairs ...string) template.HTMLAttr {
	pairs = slices.Concat(each("q", conditions), pairs, []string{"all", "yes"})
	for _, moment := range p.Listed() {
		pairs = append(pairs, moment.Name, moment.Value)
	}
	return p.Do(kind, queue, pairs...)
}

// Needs returns the attributes that disable a button if the user lacks a right or the cluster has no leader.
func (p *page) Needs(verb, queue string) template.HTMLAttr {
	why := p.Lacks(verb, queue)
	if why == "" && p.Stale {
		why = "The cluster has no leader, so it accepts no changes."
	}
	if why == "" {
		return ""
	}
	p.Refusal = cmp.Or(p.Refusal, why)
	return template.HTMLAttr(markup(`disabled title="%s"`, why))
}

// Href returns the attributes of a link to a page that needs a right. Without it, the link is disabled.
func (p *page) Href(verb, queue, to string) template.HTMLAttr {
	if why := p.Lacks(verb, queue); why != "" {
		return template.HTMLAttr(markup(`role="link" aria-disabled="true" title="%s"`, why))
	}
	return template.HTMLAttr(markup(`href="%s"`, to))
}

// act shows the dialog of an action or carries it out. It returns the next page if the action has succeeded.
func (p *page) act() (next string) {
	name, arguments, _ := strings.Cut(p.Form.Get("do"), "?")
	if name == "logout" {
		return p.logout()
	}
	a := &action{page: p, Kind: name, in: maps.Clone(p.Form), Cancel: "Not now"}
	p.Action = a
	values, err := url.ParseQuery(arguments)
	maps.Copy(a.in, values)
	a.in.Set("do", name)
	a.in.Set("nonce", cmp.Or(a.in.Get("nonce"), rand.Text()))
	if kind, ok := actionKinds[name]; !ok || err != nil {
		err = invalid("This node does not know the action. Load the page again.")
	} else if name != "send" && name != "edit" && len(p.Body) > maxFormBytes {
		a.in, err = url.Values{}, invalid("The form is too large.")
	} else {
		err = kind.describe(a)
	}
	switch confirmed := a.in.Has("confirmed"); {
	case err != nil && a.Button == "":
		a.Title, a.Text, a.Cancel = "This is not possible", "", "Close"
		fallthrough
	case err != nil && confirmed:
		p.response.Status, a.Problem = p.explain(err)
	case !confirmed:
	case strings.ReplaceAll(a.in.Get("typed"), ",", "") != a.Confirm:
		p.response.Status, a.Problem = http.StatusBadRequest, "Type "+a.Confirm+" to confirm."
	case a.carryOut() && a.Secret == "":
		values := []string{"text", clip(300, a.done.Text), "link", a.done.Link, "warning", clip(700, a.warning)}
		p.setCookie("toast", valuesOf(values).Encode(), time.Minute)
		return cmp.Or(a.next, p.With())
	}
	return ""
}

// Attempt returns the idempotency key of a request whose outcome is unknown, or an empty text.
func (a *action) Attempt() string { return a.in.Get("attempt") }

// idempotencyKey stays the same if a user confirms a form again, because its response was lost.
// A form gets its nonce when it opens, and a new one after its success.
func (a *action) idempotencyKey() string {
	sum := sha256.New()
	for _, c := range a.calls {
		body, _ := c.json() // the call reports an error
		fmt.Fprintln(sum, a.in.Get("nonce"), c.path, body)
	}
	return fmt.Sprintf("%.16x", sum.Sum(nil))
}

// carryOut sends the requests and reports whether all have succeeded.
func (a *action) carryOut() bool {
	isRetry, attempt := a.Attempt() != "", cmp.Or(a.Attempt(), a.idempotencyKey())
	a.in.Del("attempt")
	for i, c := range a.calls {
		if a.Kind == "send" || a.Kind == "signal" || a.Kind == "stop-job" {
			c.idempotencyKey = attempt
		}
		got := a.page.call(c)
		hasSucceeded := got.status < 300 && (len(got.Failed) == 0 || len(got.Successful) > 0)
		if hasSucceeded || slices.Contains(a.skips, got.Code) || isRetry && c.method == http.MethodDelete && got.status == http.StatusNotFound {
			a.warning = cmp.Or(a.warning, got.warning())
			if a.finished != nil {
				a.finished(got)
			}
			continue
		}
		if got.Code == "confirmation_needed" && !a.in.Has("loss") { // the dialog asks again, and names the loss
			loss, _, _ := strings.Cut(got.Detail, ". ")
			a.in.Set("loss", loss+".")
			a.calls, a.page.response.Status = nil, got.status
			if actionKinds[a.Kind].describe(a) == nil {
				return false
			}
		}
		a.page.response.Status, a.Problem, a.Request = max(got.status, http.StatusBadRequest), got.problem(), got.RequestID
		a.Unsure = got.Outcome == "unknown" || isRetry && got.status >= http.StatusInternalServerError
		switch {
		case a.Unsure && (c.method != http.MethodPost || c.idempotencyKey != ""):
			a.Checking = true
			a.in.Set("attempt", attempt)
		case a.Unsure:
			a.Problem += " Close this dialog and look at the page before you try again."
		case a.in.Has("only") && (got.Code == errcode.JobChanged || got.Code == errcode.MessageNotFound):
			m, _ := a.openJob()
			a.Button, a.Text, a.Problem = "", "", movedOn(m)
		case got.Code == errcode.StopTooLate: // its text says that nothing was changed
			a.Button, a.Text = "", ""
		case got.Code == errcode.SettingsChanged:
			a.Problem = "Another change arrived at the same moment, so yours was not saved. Try again."
		case i > 0:
			a.Problem += " Before that, " + count(i, "request") + " succeeded."
		case !isRetry:
			a.Problem += " Nothing was changed."
		}
		return false
	}
	return a.Problem == ""
}

// toast says what an action has done.
type toast struct{ Text, Link string }

// takeToast shows the result of the last action once.
func (p *page) takeToast() {
	if values, err := url.ParseQuery(p.cookie("toast")); err == nil && len(values) > 0 && !p.isUpdate() && p.Form == nil {
		p.Toast = toast{values.Get("text"), localPath(values.Get("link"))}
		p.Warning = values.Get("warning")
		p.setCookie("toast", "", -time.Second)
	}
}

// logout ends the login on all nodes. If the cluster cannot do that, only this browser forgets it, and the next page says so.
func (p *page) logout() (next string) {
	ctx, cancel := context.WithTimeout(p.ctx, 2*leaderWait)
	defer cancel()
	p.setCookie(CookieName(p.Cluster.ClusterID), "", -time.Second)
	if p.Caller.Logout(ctx) != nil {
		return link("/login", "logout", "local")
	}
	return link("/login")
}
