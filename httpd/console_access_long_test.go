//go:build long

package httpd

import (
	"html"
	"regexp"
	"strings"
	"testing"
)

var consoleLink = regexp.MustCompile(`<a [^>]*href="(/console[^"#]*)`)

func TestNoLinkLeadsToAPageThatNeedsAnotherRight(t *testing.T) {
	for _, right := range []string{"look *", "send *", "receive *", "manage @registered"} {
		t.Run(right, func(t *testing.T) {
			a := newStateAPI(t)
			fill := func(prefix string) {
				for _, queue := range []string{`"#q"`, `"#empty"`, `"#t","topic":true`, `"#l","limiter":true`} {
					a.must("POST", "/v1/queues", `{"name":`+strings.Replace(queue, "#", prefix, 1)+`}`)
				}
				a.must("POST", "/v1/queue/"+prefix+"q", testSend)
				a.must("POST", "/v1/schedules", `{"name":"`+prefix+`s","queue":"`+prefix+`q","cron":"0 * * * *","message":{"MessageBody":"x"}}`)
			}
			fill("private-")
			a.as(a.stranger("eve"), func() { fill("shared-") })
			v, seen := a.browserOfAda(right), map[string]bool{}
			for todo := []string{"/console", "/console/search?q=s"}; len(todo) > 0; todo = todo[1:] {
				page := v.open(todo[0], "", 200, "").Body.String()
				if right == "manage @registered" && strings.Contains(page, "private-") {
					t.Errorf("%s shows a queue of the admin", todo[0])
				}
				for _, found := range consoleLink.FindAllStringSubmatch(page, -1) {
					if link := html.UnescapeString(found[1]); !seen[link] && strings.Count(link, "=") < 3 {
						seen[link], todo = true, append(todo, link)
					}
				}
			}
			if !seen["/console/queue?name=shared-q"] || seen["/console/send"] == (right == "look *" || right == "receive *") {
				t.Errorf("the links are %v", seen)
			}
		})
	}
}
