package httpd

import (
	"html"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/console"
)

// shownDialog is the response to a button. Its text is the toast if the action has succeeded.
type shownDialog struct {
	shownPage
	address string
}

// addHiddenInputs adds the hidden inputs of some HTML to a form, and then names and values.
func addHiddenInputs(form url.Values, source string, pairs []string) url.Values {
	for _, input := range regexp.MustCompile(`type="hidden"(?: form="act")? name="([^"]*)" value="([^"]*)"`).FindAllStringSubmatch(source, -1) {
		form.Add(input[1], html.UnescapeString(input[2]))
	}
	for i := 0; i < len(pairs); i += 2 {
		form.Add(pairs[i], pairs[i+1])
	}
	return form
}

// pressButton presses the first button of an action. Names and values of checkboxes can follow.
func (p shownPage) pressButton(action string, pairs ...string) shownDialog {
	p.t.Helper()
	found := regexp.MustCompile(`name="do" value="(` + action + `\?[^"]*)"`).FindStringSubmatch(p.html)
	if found == nil {
		p.t.Fatalf("no button %q in: %s", action, p.text)
	}
	inputs := strings.Join(regexp.MustCompile(`<input [^>]*form="act"[^>]*>`).FindAllString(p.html, -1), "")
	return p.postDialog("/queues", addHiddenInputs(url.Values{"do": {html.UnescapeString(found[1])}}, inputs, pairs))
}

// checkboxes returns the names and values with which a form selects all rows.
func (p shownPage) checkboxes() (pairs []string) {
	for _, box := range regexp.MustCompile(`name="id" value="([^"]*)"`).FindAllStringSubmatch(p.html, -1) {
		pairs = append(pairs, "id", box[1])
	}
	return pairs
}

// confirm presses the main button. Names and values of fields can follow.
func (d shownDialog) confirm(pairs ...string) shownDialog {
	return d.postDialog(d.address, addHiddenInputs(url.Values{"confirmed": {"yes"}}, d.html, pairs))
}

func (a *testAPI) postDialog(address string, form url.Values) shownDialog {
	r, w := httptest.NewRequest("POST", console.Path+address, strings.NewReader(form.Encode())), httptest.NewRecorder()
	r.AddCookie(&http.Cookie{Name: console.CookieName("c1"), Value: a.token})
	if a.server.Handler().ServeHTTP(w, r); w.Code == http.StatusSeeOther {
		toast, _ := url.QueryUnescape(w.Header().Get("Set-Cookie")) // a test then misses its text
		return shownDialog{shownPage{a, "", toast}, address}
	}
	_, dialog, _ := strings.Cut(w.Body.String(), `<dialog id="action"`)
	dialog, _, _ = strings.Cut(dialog, "</dialog>")
	text := html.UnescapeString(regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(dialog, " "))
	return shownDialog{shownPage{a, dialog, text}, address}
}

// finishBulkOperations does what the leader does for the running tasks.
func (a *testAPI) finishBulkOperations() {
	a.t.Helper()
	n := a.server.node.(*stateNode)
	for _, task := range n.fsm.RunningTasks() {
		numbers, total := n.fsm.FindMessages(a.t.Context(), task)
		step := &fsmpb.StepTask{Id: task.Id, After: task.Position, Numbers: numbers, Total: total, Last: true}
		if _, err := n.Propose(a.t.Context(), &fsmpb.Command{Op: &fsmpb.Command_StepTask{StepTask: step}}); err != nil {
			a.t.Fatal(err)
		}
	}
}

// deadJobs lets a new job of the queue q die of each error, and returns their IDs.
func (a *testAPI) deadJobs(reasons ...string) (ids []string) {
	a.t.Helper()
	for _, reason := range reasons {
		ids = append(ids, a.sendTo("q", ""))
		a.failNext("q", reason)
	}
	return ids
}

func TestAllMeansTheListThatWasShown(t *testing.T) {
	for _, address := range []string{"/queue?name=q", "/queue?name=q&q=dead", "/dead-letters"} {
		a := newQueueAPI(t, "")
		ids := a.deadJobs("down", "down", "down")
		list := a.openPage(address)

		a.pass(time.Second)
		a.shows(a.action("q", "ReturnMessage", `"MessageId":%q`, ids[0]), `{}`)
		handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`))
		a.deadJobs("down")
		a.sendTo("q", "")
		dialog := list.pressButton("delete", "all", "3")
		dialog.says("Delete 2 messages", "1 job of your list has changed")

		a.pass(time.Second)
		a.shows(a.action("q", "ReturnMessage", `"MessageId":%q`, ids[1]), `{}`)
		dialog.confirm().says("Started")
		a.finishBulkOperations()
		a.shows(a.do("GET", "/v1/queues/q", ""), `{"ready":2,"leased":1,"dead":1}`)
		list.pressButton("delete", "all", "3").says("Every job of your list has changed")
	}
}

// The state that a follower shows can be older than its clock.
func TestAllCountsFromTheStateThatWasRead(t *testing.T) {
	a := newQueueAPI(t, "")
	a.sendTo("q", "")
	a.node.advance(time.Minute)
	list := a.openPage("/queue?name=q")
	a.node.advance(-30 * time.Second)
	a.sendTo("q", "")
	list.pressButton("delete", "all", "all").says("Delete 1 message")
}

func TestAllNeedsTheTimeOfItsList(t *testing.T) {
	a := newQueueAPI(t, "")
	a.sendTo("q", "")
	form := url.Values{"do": {"delete"}, "queue": {"q"}, "all": {"1"}, "confirmed": {"yes"}}
	a.postDialog("/queues", form).says("Load the page again")
}

func TestAnActionTakesExactlyOneCause(t *testing.T) {
	const timeout, stolen = "charge card: dial tcp: i/o timeout", "charge card: card was declined as stolen"
	for _, level := range []uint32{fsm.MinLevel, fsm.MaxLevel} {
		a := newStateAPIAt(t, Config{}, level)
		a.must("POST", "/v1/queues", `{"name":"q"}`)
		a.deadJobs(timeout, timeout, timeout, stolen, timeout+" in the refund", "order 100: bank timeout", "order 101: bank timeout")

		causes := a.openPage("/dead-letters").says("3 have the same error", stolen+" in q", "order *: bank timeout in q")
		causes.follow("List the messages").says("3 of 7")
		dialog := causes.pressButton("delete")
		dialog.says("Delete 3 messages")
		if strings.Contains(dialog.text, "ErrorPattern") != (level >= fsm.ErrorPatternLevel) {
			t.Errorf("at level %d, the dialog says: %s", level, dialog.text)
		}
		dialog.confirm()
		a.finishBulkOperations()
		a.openPage("/dead-letters").says("4 dead letters. 2 have a similar error", stolen, "in the refund")
	}
}

func TestLossesCountFinishedJobs(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":600`)
	a.sendMany("q", 120, `"MessageBody":"x"`)
	a.shows(a.action("q", "DeleteMessage", `"Filter":{"State":"ready"}`), `{}`)
	a.finishBulkOperations()
	page := a.openPage("/queue?name=q").says("Purge 120 jobs")
	for _, action := range []string{"purge", "delete-queue"} {
		dialog := page.pressButton(action)
		dialog.says("120 jobs", "0 open and 120 finished jobs")
		dialog.confirm().says("Type 120 to confirm.")
	}

	save := url.Values{"do": {"update-queue"}, "was.max_finished": {"1000000"}, "max_finished": {"10"}, "confirmed": {"yes"}}
	contested := maps.Clone(save)
	contested["was.max_attempts"], contested["max_attempts"] = []string{"77"}, []string{"3"}
	a.browserOfAda("admin").open("/console/queue/settings?name=q", contested.Encode(), 409, "since you opened this form")

	dialog := a.postDialog("/queue/settings?name=q", save)
	dialog.says("Delete 110 finished jobs?")
	dialog.confirm().says("Type 110 to confirm.")
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"finished":120,"max_finished":1000000}`)
	dialog.confirm("typed", "110").says("1 setting of q changed")
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"max_finished":10}`)
}

func TestTheBannerOfABulkOperationIsTrue(t *testing.T) {
	a := newQueueAPI(t, "")
	a.deadJobs(slices.Repeat([]string{"down"}, 8)...)
	a.openPage("/dead-letters").pressButton("retry").confirm()
	a.finishBulkOperations()
	a.openPage("/queue?name=q").says("5 are ready again.").omits("It was started")
	a.shows(a.action("q", "ReceiveMessage", `"MaxNumberOfMessages":5,"VisibilityTimeout":3600`), `{}`)

	dialog := a.openPage("/dead-letters").pressButton("retry")
	a.pass(time.Second)
	for _, id := range []string{"6", "7", "8"} {
		a.shows(a.action("q", "ReturnMessage", `"MessageId":%q`, id), `{}`)
		a.failNext("q", "down")
	}
	dialog.confirm()
	a.finishBulkOperations()
	a.openPage("/queue?name=q").says("0 are ready again.", "up to 3 jobs, but found 0", "changed since").omits("failed again")
	a.pass(2 * time.Minute)
	a.openPage("/queue?name=q").omits("ready again")
}
