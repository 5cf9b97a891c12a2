//go:build system

package console

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

func plainRequests(b *browser) {
	stays := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	login, _ := b.request(stays, "/console/login?next=//evil.example/", "username=admin&password="+url.QueryEscape(password), "X-Forwarded-Proto", "https")
	cookie := login.Cookies()[0]
	b.check(cookie.HttpOnly && cookie.Secure && cookie.SameSite == http.SameSiteStrictMode && cookie.Path == Path && login.Header.Get("Location") == Path, login.Header)
	expect := func(path, form string, status int, text string, headers ...string) {
		b.Helper()
		if got, body := b.request(stays, path, form, append(headers, "Cookie", cookie.Name+"="+cookie.Value)...); got.StatusCode != status || !strings.Contains(body, text) {
			b.Errorf("%s %s: %d, want %d with %q", path, form, got.StatusCode, status, text)
		}
	}
	b.queue("plain", 1)
	expect("/v1/queues", "", 401, "")
	expect("/console/export?name=plain", "", 200, "12345678901234567890")
	expect("/console/backup", "", 200, "")
	expect("/console?do=purge&queue=plain&confirmed=yes", "", 200, "")
	expect(Path, "do=purge&queue=plain&confirmed=yes", 403, "", "Sec-Fetch-Site", "same-site")
	expect(Path, "do=purge&queue=plain", 200, "Purge 1 job from plain?")
	expect(Path, "do=delete&queue=plain&all=yes&opened=4102444800000&q=queue:other&confirmed=yes", 400, "names another queue")
	expect(Path, "do=delete&queue=plain&all=yes&opened=4102444800000&q=text:123&q=text:order", 200, "Only those with the text 123 and the text order.")
	expect(Path, "do=move&queue=plain&id=1&to="+strings.Repeat("x", maxFormBytes), 400, "too large")
	b.has("plain", 1, 0)
	expect(Path, "do=purge&queue=plain&confirmed=yes", 303, "")
	b.has("plain", 0, 0)
	for range 2 { // as after an unknown outcome
		expect("/console/send", "do=send&queue=plain&body=x&attempt=1&confirmed=yes", 303, "")
	}
	b.has("plain", 1, 0)
	for kind := range actionKinds {
		got, body := b.request(stays, "/console/send", "do="+kind, "Cookie", cookie.Name+"="+cookie.Value)
		b.check(got.StatusCode < 500, kind+body)
	}
	expect(Path, "do=logout", 303, "")
	expect(Path, "", 303, "")
	for _, path := range []string{"/console/backup", "/console/export?name=orders"} {
		got, _ := b.request(b.plainClient("ada"), path, "")
		b.check(got.StatusCode/100 == 4, path)
	}
}

// hostileJobs adds a set with a finished and a running job to another queue. It returns the parameters of their pages.
func (b *browser) hostileJobs(name, evil string) (finished, running string) {
	queue := "x" + name[1:]
	b.queue(queue, 0)
	b.set(name, queue)
	b.send(queue, 2, client.Message{Body: evil, Set: name, Keep: time.Hour})
	jobs := b.lease(queue, 2, evil)
	b.must(b.api.DeleteWithResult(b.Context(), queue, jobs[0].ReceiptHandle, evil))
	b.progress(queue, jobs[1], evil)
	return "name=" + queue + "&id=" + jobs[0].MessageID, "name=" + queue + "&id=" + jobs[1].MessageID
}

// hostilePages fills every page with markup and long names. No page may run the markup, violate a rule of axe, or be wider than
// the window.
func hostilePages(b *browser) {
	evil, queue := `"'></textarea></pre><img/src=x/onerror=alert(1)>`+strings.Repeat("w", 60), strings.Repeat("w", 80)
	b.queue(queue, 0)
	b.send(queue, 4, client.Message{Body: `{"<img src=x>":"` + evil[1:] + `"}`, Group: evil, Attributes: map[string]client.Attribute{"a": client.StringAttribute(evil)}})
	b.send(queue, 1, client.Message{Body: evil, Group: evil, Key: evil})
	id := b.kill(queue, 2, evil+": "+evil)
	b.lease(queue, 1, evil)
	finished, running := b.hostileJobs(queue, evil)
	b.subscribe(0, queue, "\u202e\n"+evil, 1)
	_, err := b.api.UpdateQueue(b.Context(), queue, client.QueueUpdate{Tags: map[string]string{"team": evil}})
	b.must(err)
	_, err = admin.New(b.api).CreateAPIKey(b.Context(), evil, []string{"send " + queue}, 1)
	b.must(err)
	topic, temporary := b.hostileTopic(queue)
	axe, of := b.axe(), "?name="+queue+"&id="+id+"&copy="+id
	for _, page := range []string{
		"/login", "", "/queues", "/queue" + of, "/queue/metrics" + of, "/queue/groups" + of, "/queue/workers" + of, "/queue/settings" + of,
		"/queue/message" + of, "/send" + of, "/schedules", "/cluster", "/usage", "/access", "/missing", "/search?q=" + url.QueryEscape(evil),
		"/queue/message?" + b.hostileRun(queue, evil),
		"/queue?name=" + topic, "/queue/settings?name=" + topic, "/queue/topics?name=" + temporary, "/queue/topics" + of,
		"/workers", "/sets", "/set?name=" + queue, "/queue?q=finished&" + finished, "/queue/message?" + finished, "/queue?" + running, "/dead-letters?q=queue:" + queue,
	} {
		b.open(page)
		b.examine(axe, page)
	}
	b.click("Delete 2 messages", "The same as a command")
	b.examine(axe, "dialog")
	b.check(b.eval("($('#action').append(element('button')), await axe.run({preload: false})).violations.length") != "0", "axe accepts a button without a name")
	b.check(b.eval("(document.body.append(element('script', {}, 'window.ran = true')), window.ran)") == "undefined", "inline scripts run")
}

// examine checks the open page with axe in both themes, and at four widths.
func (b *browser) examine(axe, page string) {
	b.eval("live = false")
	_, err := chromedp.Run(b.tab, chromedp.Evaluate[bool](axe+"\n;true"))
	b.must(err)
	for _, theme := range []string{"light", "dark"} {
		b.eval("root.dataset.theme = '" + theme + "'")
		if found := b.eval("(await axe.run({preload: false, resultTypes: ['violations']})).violations.map(v => v.id + ': ' + v.nodes[0].html + v.nodes[0].failureSummary)"); found != "" {
			b.Errorf("%.20s, %s: %s", page, theme, found)
		}
	}
	b.eval("$$('.axis span').forEach(tick => tick.style.setProperty('--at', '97%'))") // the ticks move with the time, up to there
	for _, width := range []int64{320, 400, 1024, 1440} {
		b.do(chromedp.EmulateViewport(width, 900))
		if b.eval("root.scrollWidth > root.clientWidth") != "false" {
			b.Errorf("%.20s is wider than %d px: %s", page, width, b.eval("$$('body *').findLast(e => Math.abs(e.getBoundingClientRect().right - root.scrollWidth) < 1)?.outerHTML.slice(0, 200)"))
		}
	}
	b.check(b.eval("document.images.length") == "0", page+" runs markup")
}
