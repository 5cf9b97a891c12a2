package httpd

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// searchPage is a response to GET /v1/jobs.
type searchPage struct {
	Jobs   []struct{ Body, Queue, State string }
	Counts map[string]map[string]int
	Next   string
	More   bool
}

func (a *testAPI) searchPage(query, after string) (page searchPage) {
	a.t.Helper()
	if after != "" {
		query += "&after=" + after
	}
	if err := json.Unmarshal([]byte(a.must("GET", "/v1/jobs?"+query, "").body), &page); err != nil {
		a.t.Fatal(err)
	}
	return page
}

// finds compares the jobs of all pages, each as "queue body state".
func (a *testAPI) finds(query string, want ...string) {
	a.t.Helper()
	var got []string
	for page := a.searchPage(query, ""); ; page = a.searchPage(query, page.Next) {
		for _, job := range page.Jobs {
			got = append(got, job.Queue+" "+job.Body+" "+job.State)
		}
		if page.Next == "" {
			break
		}
	}
	if !slices.Equal(got, want) {
		a.t.Errorf("%s finds %q, want %q", query, got, want)
	}
}

func filterOf(text string) string { return "filter=" + url.QueryEscape(text) }

// sendMany sends n jobs with the same fields.
func (a *testAPI) sendMany(queue string, n int, fields string) {
	a.t.Helper()
	for ; n > 0; n -= limits.MaxBatchEntries {
		entries := make([]string, min(n, limits.MaxBatchEntries))
		for i := range entries {
			entries[i] = fmt.Sprintf(`{"Id":"e%d",%s}`, i, fields)
		}
		a.must("POST", "/v1/queue/"+queue, `{"Action":"SendMessageBatch","Entries":[`+strings.Join(entries, ",")+`]}`)
	}
}

func (a *testAPI) sendBody(queue, body, fields string) string {
	a.t.Helper()
	return a.must("POST", "/v1/queue/"+queue, fmt.Sprintf(`{"Action":"SendMessage","MessageBody":%q%s}`, body, fields)).text("MessageId")
}

// newShopAPI has jobs of the group c17 in several states and queues, and one of c170.
func newShopAPI(t *testing.T) *testAPI {
	a := newStateAPIAt(t, Config{}, fsm.MaxLevel)
	for _, name := range []string{"shop.pay", "shop.mail", "other"} {
		a.must("POST", "/v1/queues", `{"name":"`+name+`","keep_finished":3600}`)
	}
	const c17 = `,"MessageGroupId":"c17"`
	paid := a.sendBody("shop.pay", "pay", c17+`,"MessageAttributes":{"order":"4711"}`)
	a.sendBody("shop.mail", "grüße", c17+`,"MessageAttributes":{"order":"4711"},"DelaySeconds":60`)
	a.sendBody("shop.pay", "c17", `,"MessageGroupId":"c170","MessageAttributes":{"other":"4711"}`)
	a.sendBody("other", "log", c17)
	a.must("POST", "/v1/queue/shop.pay", `{"Action":"DeleteMessage","MessageId":"`+paid+`"}`)
	return a
}

func TestSearch(t *testing.T) {
	t.Parallel()
	a := newShopAPI(t)
	const pay, mail, stranger, log = "shop.pay pay cancelled", "shop.mail grüße delayed", "shop.pay c17 ready", "other log ready"
	a.finds("", pay, mail, stranger, log)
	a.finds("group=c17&limit=1", pay, mail, log)
	a.finds("group=c17&prefix=shop.", pay, mail)
	a.finds("queue=shop.pay", pay, stranger)
	a.finds("group=c17&"+filterOf(`{"State":"any"}`), pay, mail, log)
	a.finds("group=c17&"+filterOf(`{"State":"open"}`), mail, log)
	a.finds(filterOf(`{"State":"finished"}`), pay)
	a.finds(filterOf(`{"Attributes":{"order":"4711"}}`), pay, mail)
	a.finds(filterOf(`{"Text":"\u00fcß"}`), mail)
	a.finds(filterOf(`{"Text":"c17"}`), stranger)
	a.expect("GET", "/v1/jobs?group=c1", "", 200, `{"jobs":[]}`)
	a.expect("GET", "/v1/jobs?group=c1&count=true", "", 200, `{"counts":{}}`)
	a.shows(a.do("GET", "/v1/jobs?count=true&prefix=shop", ""), `{"counts":{"shop.mail":{"delayed":1},"shop.pay":{"cancelled":1,"ready":1}}}`)

	a.as(a.keyWith("look *", "send *", "receive shop.m*"), func() {
		a.finds("group=c17", mail)
		a.finds("prefix=shop.", mail)
		a.finds("prefix=shop.mail.x")
		a.expect("GET", "/v1/jobs?count=true", "", 200, `{"counts":{"shop.mail":{"delayed":1}}}`)
		for _, query := range []string{"prefix=shop.p", "prefix=missing", "queue=other", "queue=missing"} {
			a.expectError(a.do("GET", "/v1/jobs?"+query, ""), 403, errcode.Forbidden)
		}
	})
	a.as(a.keyWith("look *", "send *"), func() { a.expectError(a.do("GET", "/v1/jobs?group=c17", ""), 403, errcode.Forbidden) })
	a.expectError(a.do("GET", "/v1/jobs?queue=missing", ""), 404, errcode.QueueNotFound)
	if polls := usersOf(a.server.polls.Quota); polls != 0 {
		t.Errorf("%d callers still have a poll", polls)
	}
}

func TestSearchRejectsBadInput(t *testing.T) {
	t.Parallel()
	a := newShopAPI(t)
	next := a.searchPage("limit=1", "").Next
	for query, detail := range map[string]string{
		"group=": "group must", "group=%00": "group must", "prefix=": "prefix must", "prefix=a*": "prefix must",
		"queue=": "queue must", "queue=a&prefix=a": "queue must", "count=1": "count must", "count=true&limit=1": "limit must",
		"limit=0": "limit must", "limit=1001": "limit must", "limit=": "limit must", "state=dead": "not a parameter",
		"after=": "after must", "after=7": "after must", "after=" + next[1:]: "after must", "after=B" + next[1:]: "after must",
		"after=" + wire.SearchCursor(1<<64-1, 0): "after must", "after=" + wire.SearchCursor(1, limits.MaxCounted): "after must",
		"filter=": "filter must", "filter=dead": "filter must", filterOf(`[]`): "filter must", filterOf(`{}`): "have a condition",
		filterOf(`null`): "have a condition", filterOf(`{"Sate":"dead"}`): "Sate is not a field", filterOf(`{"State":"moved"}`): "State must",
		filterOf(`{"Text":""}`): "Text must", filterOf(`{"Text":5}`): "Text must", filterOf(`{"Attributes":{"a":null}}`): "Attributes",
		"group=a&" + filterOf(`{"MessageGroupId":"b"}`): "group must not", "key=k&" + filterOf(`{"State":"dead"}`): "not a parameter",
	} {
		a.rejectsWith(a.do("GET", "/v1/jobs?"+query, ""), 400, errcode.Invalid, detail)
	}
}

// A cursor that goes by state would miss the three jobs that are leased after the first page.
func TestSearchHasJobsThatAreLeasedBetweenPages(t *testing.T) {
	t.Parallel()
	a := newStateAPIAt(t, Config{}, fsm.MaxLevel)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for i := range 6 {
		a.sendBody("q", fmt.Sprint(i), "")
	}
	first := a.searchPage("queue=q&limit=2", "")
	a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","MaxNumberOfMessages":5}`)
	second := a.searchPage("queue=q", first.Next)
	const want = "[{0 q ready} {1 q ready} {2 q leased} {3 q leased} {4 q leased} {5 q ready}]"
	if got := fmt.Sprint(slices.Concat(first.Jobs, second.Jobs)); got != want || second.Next != "" {
		t.Errorf("the pages have %s and the next %q, want %s", got, second.Next, want)
	}
}

func TestCountStopsAtItsLimit(t *testing.T) {
	t.Parallel()
	a := newStateAPIAt(t, Config{}, fsm.MaxLevel)
	a.must("POST", "/v1/queues", `{"name":"q","max_length":20000}`)
	count := func() (total int, more bool) {
		for page := a.searchPage("count=true", ""); ; page = a.searchPage("count=true", page.Next) {
			total += page.Counts["q"]["ready"]
			if page.Next == "" {
				return total, page.More
			}
		}
	}
	a.sendMany("q", limits.MaxCounted, `"MessageBody":"x"`)
	if total, more := count(); total != limits.MaxCounted || more {
		t.Errorf("exactly the limit counts as %d, more: %t", total, more)
	}
	a.sendMany("q", 1, `"MessageBody":"x"`)
	if total, more := count(); total != limits.MaxCounted || !more {
		t.Errorf("one more counts as %d, more: %t", total, more)
	}
	a.expect("GET", "/v1/jobs?count=true&after="+wire.SearchCursor(5, limits.MaxCounted-3), "", 200, `{"counts":{"q":{"ready":3}},"more":true}`)
}
