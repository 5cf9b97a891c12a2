package httpd

import (
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/httpd/console"
)

// shownPage is a page of the console, rendered from the real state machine.
type shownPage struct {
	*api
	html, text string
}

// openPage follows redirects. The address can lack its first part, /console.
func (a *api) openPage(address string) shownPage {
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
	for range 101 {
		a.sendTo("q", "")
	}
	first := a.openPage("/queue?name=q")
	second := first.follow("Next page")
	back := second.follow("Next page").follow("Back")
	if back.text != second.text || back.follow("Back").text != first.text {
		t.Errorf("back from the third page: %s", back.text)
	}
}
