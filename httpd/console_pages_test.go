package httpd

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/httpd/console"
)

// shownPage is a page of the console, rendered from the real state machine.
type shownPage struct {
	*testAPI
	html, text string
}

// openPage follows redirects. The address can lack its first part, /console.
func (a *testAPI) openPage(address string) shownPage {
	a.t.Helper()
	r, w := httptest.NewRequest("GET", console.Path+strings.TrimPrefix(address, console.Path), nil), httptest.NewRecorder()
	r.AddCookie(&http.Cookie{Name: console.CookieName("c1"), Value: a.token})
	if a.server.Handler().ServeHTTP(w, r); w.Code == http.StatusSeeOther {
		return a.openPage(w.Header().Get("Location"))
	}
	_, content, _ := strings.Cut(w.Body.String(), "<main")
	content, _, _ = strings.Cut(content, "</main>")
	if content == "" {
		a.t.Fatalf("%s: %d %s", address, w.Code, w.Body)
	}
	return shownPage{a, content, html.UnescapeString(regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(content, " "))}
}

func (p shownPage) says(texts ...string) shownPage {
	p.t.Helper()
	for _, text := range texts {
		if !strings.Contains(p.text, text) {
			p.t.Errorf("%q is missing in: %s", text, p.text)
		}
	}
	return p
}

func (p shownPage) omits(text string) shownPage {
	p.t.Helper()
	if strings.Contains(p.text, text) {
		p.t.Errorf("%q is in: %s", text, p.text)
	}
	return p
}

// follow opens the first link whose text begins like this.
func (p shownPage) follow(text string) shownPage {
	p.t.Helper()
	found := regexp.MustCompile(`href="([^"]*)"[^>]*>` + regexp.QuoteMeta(text)).FindStringSubmatch(p.html)
	if found == nil {
		p.t.Fatalf("no link %q in: %s", text, p.text)
	}
	return p.openPage(html.UnescapeString(found[1]))
}

func TestConsoleAppliesWhatWasTyped(t *testing.T) {
	a := newQueueAPI(t, "")
	for body, group := range map[string]string{"red apple": "acme", "red pear": "acme", "green apple": "acme "} {
		a.shows(a.action("q", "SendMessage", `"MessageBody":%q,"MessageGroupId":%q`, body, group), `{}`)
	}
	a.openPage("/queue?name=q&q=red&typed=yes&q=apple+").says("text red", "text apple", "1 of 3", "red apple")
	a.openPage("/queue?name=q&typed=yes&q=group:+acme+ready").says("group acme state ready", "2 of 3")
	a.openPage("/queue?name=q&q=group:acme+").says("1 of 3", "green apple")
	a.openPage("/queue?name=q&q=group:other&q=group:acme").says("2 of 3").omits("group other")
	a.openPage("/queue?name=q&q=queue:other").says("This page lists only q.").omits("apple")
	a.openPage("/dead-letters?q=ready").says("This page lists only dead jobs.")
}

func TestFilterWithSeveralTexts(t *testing.T) {
	a := newQueueAPI(t, "")
	for _, body := range []string{"red pear", "green apple", "red apple"} {
		a.shows(a.action("q", "SendMessage", `"MessageBody":%q`, body), `{}`)
	}
	const filter = `"Filter":{"Text":"red","MoreTexts":["apple"]}`
	a.showsJob(a.action("q", "PeekMessage", filter), `"Body":"red apple"`)
	a.shows(a.action("q", "DeleteMessage", filter), `{}`)
	if tasks := a.must("GET", "/v1/tasks", ""); !strings.Contains(tasks.body, `"MoreTexts":["apple"]`) {
		t.Errorf("the task lacks a text: %s", tasks.body)
	}
	a.expectError(a.action("q", "DeleteMessage", `"Filter":{"State":"any","MoreTexts":["apple"]}`), 400, "invalid")
}

func TestConsoleGoesBackOnePage(t *testing.T) {
	a := newQueueAPI(t, "")
	for i := range 101 {
		a.sendTo("q", "")
		a.must("POST", "/v1/queues", fmt.Sprintf(`{"name":"q%d"}`, i))
	}
	for _, address := range []string{"/queue?name=q", "/access"} {
		first := a.openPage(address)
		second := first.follow("Next page")
		back := second.follow("Next page").follow("Back")
		if back.text != second.text || back.follow("Back").text != first.text {
			t.Errorf("back from the third page: %s", back.text)
		}
	}
}

// failNext lets the next job of a queue die.
func (a *testAPI) failNext(queue, reason string) {
	a.t.Helper()
	receipt := handle(a.t.(*testing.T), a.action(queue, "ReceiveMessage", `"Worker":"w"`))
	a.shows(a.action(queue, "ReturnMessage", `"ReceiptHandle":%q,"Error":%q,"Dead":true`, receipt, reason), `{}`)
}

func TestOverviewBeginsWithTheLargestProblem(t *testing.T) {
	a := newStateAPI(t)
	for _, name := range strings.Split("abcdez", "") {
		a.must("POST", "/v1/queues", `{"name":"`+name+`"}`)
		a.sendTo(name, "")
		a.failNext(name, "down")
	}
	a.sendTo("z", "")
	a.failNext("z", "down")
	a.openPage("").says("need attention. z has 2 dead letters")
	a.node.advance(10 * time.Minute)
	a.must("PATCH", "/v1/queues/z", `{"paused":true}`)
	a.openPage("").says("6 queues need attention", "z is paused, and has 2 dead letters")
}

func TestDeadLettersWithOtherMessagesAreOtherErrors(t *testing.T) {
	a := newQueueAPI(t, "")
	for _, reason := range []string{"ValueError: no order 17", "ValueError: no order 18", "ValueError: negative amount"} {
		a.sendTo("q", "")
		a.failNext("q", reason)
	}
	a.openPage("/dead-letters").says("2 have a similar error", "ValueError: negative amount in q").follow("List the messages").says("2 of 3")
	a.openPage("/dead-letters?by=group").says("no group").omits("List the messages")
}

func TestJourneyShowsWhatBecameOfACompensation(t *testing.T) {
	for _, settings := range []string{`{"keep_finished":0}`, `{"dead_letter_queue":"letters"}`} {
		c := newCheckout(t)
		c.must("POST", "/v1/queues", `{"name":"letters"}`)
		c.must("PATCH", "/v1/queues/refunds", settings)
		c.charge()
		c.returnAs("delayed", `"Wait":{"Kind":"signal","Name":"approval"}`)
		c.shows(c.byID("StopMessage"), `{}`)
		journey := "/queue/message?name=q&id=" + c.id
		c.openPage(journey).says("Rolled back, but 1 compensation has not finished", "which is still ready")
		c.failNext("refunds", "bank_closed")
		c.openPage(journey).says("Rolled back, but 1 compensation has died", "which has died: bank_closed")

		holder := map[bool]string{false: "refunds", true: "letters"}[strings.Contains(settings, "letters")]
		c.shows(c.action(holder, "ReturnMessage", `"MessageId":"2","Queue":"refunds"`), `{}`)
		c.finishJob("refunds", handle(t, c.action("refunds", "ReceiveMessage", `"Worker":"w"`)), "")
		c.openPage(journey).says("Rolled back.", "which has ended and is not kept")
	}
}

func TestJourneyBlamesTheWorkerOnlyForGivingUp(t *testing.T) {
	for reason, want := range map[string]string{"declined": "the worker gave up", `StepFailed: step "a" has failed: down`: "no attempts are left"} {
		a := newQueueAPI(t, `,"max_attempts":5`)
		id := a.sendTo("q", "")
		a.failNext("q", reason)
		a.openPage("/queue/message?name=q&id=" + id).says(want)
	}
}

func TestSchedulePageHasItsMessageAndActions(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/schedules", `{"name":"s","cron":"@daily","queue":"q","message":{"MessageBody":"close the books","MessageAttributes":{"region":"north"}}}`)
	a.openPage("/schedule?name=s").says("@daily in UTC", "Change times or key Pause Delete", "Sat 16 Jan 2027 00:00 UTC", "close the books", "region north")
}

func TestConsoleFollowsJobsToOtherQueues(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":600`)
	a.must("POST", "/v1/queues", `{"name":"letters"}`)
	a.must("POST", "/v1/queues", `{"name":"ship","dead_letter_queue":"letters"}`)
	a.must("POST", "/v1/sets", `{"name":"s","queue":"q"}`)
	const key = `,"MessageDeduplicationId":"order-1"`
	member := a.sendTo("ship", `,"Set":"s"`)
	a.failNext("ship", "down")
	a.openPage("/set?name=s").follow("Find its jobs").says("1 job of s", "in letters ready, died in ship")
	a.shows(a.action("letters", "ReturnMessage", `"MessageId":%q,"Queue":"q"`, member), `{}`)
	a.openPage("/queue/message?name=letters&id=" + member).says("The job has moved to q.")

	done := a.sendTo("letters", key)
	a.sendTo("q", key)
	a.openPage("/queue/message?name=letters&id="+done).follow("order-1").says("2 jobs with this key or ID", "in letters", "in q")
}

func TestConsoleFindsTheCopiesOfAnEvent(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"t","topic":true}`)
	for _, name := range []string{"bill", "mail"} {
		a.must("POST", "/v1/queues", `{"name":"`+name+`","topics":["t"]}`)
	}
	for _, body := range []string{"first", "second"} {
		a.shows(a.action("t", "SendMessage", `"MessageBody":%q`, body), `{}`)
	}
	a.failNext("mail", "down")
	copies := a.openPage("/queue/message?name=bill&id=2").follow("all copies").says("Job 2 in bill ready", "Job 3 in mail dead")
	if strings.Count(copies.text, "Job ") != 2 {
		t.Errorf("another event is among them: %s", copies.text)
	}
}

func TestUsageAddsUpATeamAndFlagsItsFullQuota(t *testing.T) {
	a := newStateAPI(t)
	for i := range 14 {
		a.must("POST", "/v1/queues", fmt.Sprintf(`{"name":"ads.%d"}`, i))
		a.sendTo(fmt.Sprint("ads.", i), "")
	}
	a.openPage("/usage").says("in 14 queues, 100 %", "ads.0", "ads.9", "ads.13")
	a.must("PATCH", "/v1/quotas/ads.", `{"max_bytes":100}`)
	a.must("PATCH", "/v1/quotas/ads.1", `{"max_bytes":100000}`)
	a.openPage("").says("ads.0 is over its quota")
	a.node.advance(time.Minute)
	a.openPage("/queue?name=ads.0").says("ads.0 No workers Over quota It rejects sends, because the quota ads. is full.")
	a.openPage("/queue?name=ads.1").omits("quota")
}

func TestReasonNamesThePauseAndTheChild(t *testing.T) {
	c := newCheckout(t)
	c.must("POST", "/v1/queues", `{"name":"deserted"}`)
	c.returnAs("delayed", `"Wait":{`+callOf("deserted", `{"MessageBody":"a"}`)+`}`)
	c.openPage("/queue/message?name=q&id=" + c.id).says("Its child 2 in deserted waits, too: No worker")

	later := c.sendTo("q", `,"DelaySeconds":90`)
	c.must("PATCH", "/v1/queues/q", `{"paused":true}`)
	c.showsJob(c.explain(later), `"Why":{"Cause":"delay","Detail":"It is delayed for another 1m30s. Its queue is also paused."}`)
}

func TestJourneyNamesTheOperator(t *testing.T) {
	a := newQueueAPI(t, "")
	id, other := a.sendTo("q", ""), a.sendTo("q", "")
	a.failNext("q", "down")
	a.as(a.user("grace"), func() { a.shows(a.action("q", "ReturnMessage", `"MessageId":%q`, id), `{}`) })
	a.openPage("/queue/message?name=q&id=" + id).says("grace returned messages in q")
	a.openPage("/queue/message?name=q&id=" + other).omits("grace")
}
