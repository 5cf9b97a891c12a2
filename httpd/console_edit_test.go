package httpd

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

var formInput = regexp.MustCompile(`<input [^>]*?name="([^"]+)"[^>]*? value="([^"]*)"`)

// openForm is a form as a browser keeps it between requests.
type openForm struct {
	browser *visitor
	page    string
	values  url.Values
}

// openForm opens a page, or with a button its dialog.
func (v *visitor) openForm(page, button string) *openForm {
	v.t.Helper()
	f := &openForm{browser: v, page: page}
	f.take(v.open(page, button, 200, "").Body.String())
	return f
}

// take reads the inputs of the dialog, or else of the form of settings. It leaves out the lists.
func (f *openForm) take(page string) {
	_, form, _ := strings.Cut(page, `<form method="post" data-preview>`)
	form, _, _ = strings.Cut(form, "</form>")
	f.values = url.Values{}
	for _, input := range formInput.FindAllStringSubmatch(form, -1) {
		f.values.Set(input[1], html.UnescapeString(input[2]))
	}
	for name := range f.values {
		if list, isOld := strings.CutPrefix(name, "was."); isOld && !f.values.Has(list) {
			f.values.Set(list, f.values.Get(name))
		}
	}
}

// save changes some fields, and confirms the form. Names and values alternate.
func (f *openForm) save(status int, text string, pairs ...string) {
	f.browser.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		f.values.Set(pairs[i], pairs[i+1])
	}
	f.take(f.browser.open(f.page, f.values.Encode()+"&confirmed=yes", status, text).Body.String())
}

func (f *openForm) has(name, want string) {
	f.browser.t.Helper()
	if got := f.values.Get(name); got != want {
		f.browser.t.Errorf("the field %s has %q, want %q", name, got, want)
	}
}

// atBothLevels runs a test with a browser of an admin. The cluster has the queue q.
func atBothLevels(t *testing.T, test func(*testAPI, *visitor)) {
	for name, newAPI := range map[string]func(*testing.T) *testAPI{
		"today": func(t *testing.T) *testAPI { return newQueueAPI(t, "") }, "during an upgrade": newUpgradingAPI,
	} {
		t.Run(name, func(t *testing.T) {
			a := newAPI(t)
			test(a, a.browserOfAda("admin"))
		})
	}
}

func TestScheduleDialogSendsOnlyWhatItsUserHasChanged(t *testing.T) {
	atBothLevels(t, func(a *testAPI, v *visitor) {
		a.must("POST", "/v1/queues", `{"name":"other"}`)
		a.must("POST", "/v1/schedules", `{"name":"s","queue":"q","cron":"0 3 * * *","message":{"MessageBody":"old"}}`)
		const button = "do=edit-schedule%3Fname%3Ds%26queue%3Dq"
		f := v.openForm("/console/schedules", button)
		a.must("PATCH", "/v1/schedules/s", `{"cron":"0 4 * * *","time_zone":"Asia/Tokyo","queue":"other","message":{"MessageBody":"new"}}`)
		f.save(303, "", "key", "k")
		a.shows(a.do("GET", "/v1/schedules/s", ""),
			`{"cron":"0 4 * * *","time_zone":"Asia/Tokyo","queue":"other","message":{"MessageBody":"new","MessageDeduplicationId":"k"}}`)

		f = v.openForm("/console/schedules", button)
		f.has("queue", "other") // the button is from an old page
		a.must("PATCH", "/v1/schedules/s", `{"cron":"0 5 * * *"}`)
		f.save(409, "“Cron” has changed from “0 4 * * *” to “0 5 * * *”", "cron", "0 6 * * *", "key", "")
		f.has("cron", "0 6 * * *")
		a.shows(a.do("GET", "/v1/schedules/s", ""), `{"cron":"0 5 * * *","message":{"MessageDeduplicationId":"k"}}`)
		f.save(303, "")
		if got := a.shows(a.do("GET", "/v1/schedules/s", ""), `{"cron":"0 6 * * *"}`); strings.Contains(got.body, "Deduplication") {
			a.t.Errorf("the key stays: %s", got.body)
		}
	})
}

func TestRightsDialogRestoresNoRight(t *testing.T) {
	atBothLevels(t, func(a *testAPI, v *visitor) {
		id, _ := a.createKey("k")
		a.must("POST", "/v1/auth/register", `{"username":"bob","password":"12345678","can":[]}`)
		for _, one := range []struct{ button, list, name string }{
			{"do=user-rights&name=bob", "/v1/auth/users", "bob"}, {"do=key-rights&key=" + id, "/v1/auth/api-keys", id},
		} {
			a.must("PATCH", one.list+"/"+one.name, `{"can":["look a","manage b"]}`)
			f := v.openForm("/console/access", one.button)
			a.must("PATCH", one.list+"/"+one.name, `{"can":["look a"]}`)
			f.save(400, "You have not changed anything")
			f.save(409, "from “look a, manage b” to “look a” since you opened this form. Nothing was saved", "can", "look a, manage b, send c")
			f.has("can", "look a, manage b, send c")
			a.wantIn("GET", one.list, "", 200, `"can":["look a"]`)
			f.save(303, "", "can", "look a, send c")
			a.wantIn("GET", one.list, "", 200, `"can":["look a","send c"]`)
		}
		v.open("/console/access", "do=user-rights&name=nobody", 404, "This is not possible")
		v.open("/console/access", "do=key-rights&key=x", 404, "This is not possible")
	})
}

func TestExpiryDialogSaysWhatItHasSet(t *testing.T) {
	atBothLevels(t, func(a *testAPI, v *visitor) {
		id, _ := a.createKey("crew")
		v.openForm("/console/access", "do=renew-key&key="+id).save(303, "")
		v.open("/console/access", "", 200, "crew expires in 90 days")

		f := v.openForm("/console/access", "do=renew-key&key="+id)
		a.must("PATCH", "/v1/auth/api-keys/"+id, `{"expires_in_days":365}`)
		f.save(409, "“Expires” has changed")
		f.save(303, "", "days", "0")
		v.open("/console/access", "", 200, "crew never expires")
		a.wantIn("GET", "/v1/auth/api-keys", "", 200, `"expires":null`)
	})
}

func TestSettingsFormFollowsTheCluster(t *testing.T) {
	atBothLevels(t, func(a *testAPI, v *visitor) {
		const page = "/console/queue/settings?name=q"
		f := v.openForm(page, "")
		f.values.Set("max_attempts", "8")
		a.must("PATCH", "/v1/queues/q", `{"delay":5,"max_attempts":3}`)
		f.take(v.open(page, f.values.Encode(), 200, "changed to 3 meanwhile").Body.String()) // a live update
		f.has("delay", "5")
		f.save(409, "has changed from “0” to “3”")
		f.has("max_attempts", "8")
		a.queueHas("q", `{"max_attempts":3}`)
		a.must("PATCH", "/v1/queues/q", `{"delay":6,"retention":900}`)
		f.save(303, "", "retention", "15m") // the same value is no conflict
		a.queueHas("q", `{"max_attempts":8,"delay":6,"retention":900}`)
	})
}
