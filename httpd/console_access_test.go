package httpd

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestConsoleTellsKeysApart(t *testing.T) {
	a := newStateAPI(t)
	old := a.must("POST", "/v1/auth/api-keys", `{"name":"mailer","can":["look *"]}`)
	next := a.must("POST", "/v1/auth/api-keys", `{"name":"mailer","can":["look *"],"expires_in_days":365}`)
	v := a.browserOfAda("admin")
	page := html.UnescapeString(v.open("/console/access", "", 200, "").Body.String())
	press := func(kind string, key reply, want string) {
		t.Helper()
		button := regexp.MustCompile(`value="(` + kind + `\?[^"]*key=` + key.text("id") + `&[^"]*)"`).FindStringSubmatch(page)
		if button == nil {
			t.Fatalf("key %s has no button %s", key.text("id"), kind)
		}
		v.open("/console/access", "do="+url.QueryEscape(button[1]), 200, want)
	}
	for _, key := range []reply{old, next} {
		press("revoke-key", key, "This is the key "+key.text("hint")+"…, ID "+key.text("id"))
	}
	press("renew-key", old, `name="days" type="number" value="90"`)
	press("renew-key", next, `name="days" type="number" value="365"`)
	v.open("/console/access", "do=delete-user&name=admin", 200, "mailer (ID "+old.text("id")+") and mailer (ID "+next.text("id")+")")
}

func TestUsersChangeTheirPasswordInTheConsole(t *testing.T) {
	v := newStateAPI(t).browserOfAda("look *")
	const form = "do=change-password&confirmed=yes&password=a+better+one&old="
	v.open("/console", "", 200, `value="change-password"`)
	v.open("/console", form+"wrong", 401, "Nothing was changed")
	v.open("/console", form+"12345678", 303, "/console/login")
	v.isAnonymous()
	v.open("/console/login", adasLogin, 401, "")
	v.open("/console/login", "username=ada&password=a+better+one", 303, "/console")
}

func TestAuditTrailSaysWhoPausedAndWhichJob(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	id := a.must("POST", "/v1/queue/q", testSend).text("MessageId")
	a.as(a.user("bob", "manage *"), func() { a.must("PATCH", "/v1/queues/q", `{"paused":true}`) })
	a.node.advance(10 * time.Minute)
	a.must("PATCH", "/v1/queues/q", `{"max_length":7}`)
	a.must("POST", "/v1/queue/q", `{"Action":"DeleteMessage","MessageId":"`+id+`"}`)
	a.wantIn("GET", "/v1/audit?queue=q", "", 200, `"action":"pause_queue"`, `"changes":["max_length=7"]`, `"message_ids":["`+id+`"]`)

	a.undocumented = true
	for i := range 1_100 { // more than one query examines
		a.do("POST", fmt.Sprint("/v1/queues/other-", i, "/purge"), "")
	}
	v := a.browserOfAda("admin")
	const pause, setting = "paused the queue", "changed the queue: max_length=7"
	for filter, want := range map[string][2]bool{
		"queue=q": {true, true}, "by=bob+": {true, false}, "queue=q&since=5m": {false, true}, "until=5m": {true, false}, "queue=other-1": {},
		"user=bob": {true, false}, "action=update_queue": {false, true}, "key=99": {},
	} {
		page := v.open("/console/access?"+filter, "", 200, "").Body.String()
		_, page, _ = strings.Cut(page, ">Filter</button>") // the filter names all actions
		if got := [2]bool{strings.Contains(page, pause), strings.Contains(page, setting)}; got != want {
			t.Errorf("%s shows the pause and the setting: %v", filter, got)
		}
	}
	v.open("/console/access?since=soon", "", 200, "Enter a time such as")
	key := a.must("POST", "/v1/auth/api-keys", `{"name":"shop","can":["send q"]}`).text("id")
	v.open("/console/access?key="+key, "", 200, "created a key: granted send q")
	v.open("/console/access", "", 200, ">#"+key+"</a>")
}
