package httpd

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

// newCustomerAPI has the labels order and group in the queue q, and none in the queue log.
func newCustomerAPI(t *testing.T) *testAPI {
	a := newQueueAPI(t, `,"labels":["order","group"],"keep_finished":600,"max_schedules":100`)
	a.must("POST", "/v1/queues", `{"name":"log","max_length":100000}`)
	return a
}

func (a *testAPI) scheduleCustomer(id, group string) {
	a.t.Helper()
	const schedule = `{"id":%q,"cron":"0 9 * * *","time_zone":"Asia/Tokyo","message":{"MessageBody":"digest","MessageGroupId":%q}}`
	a.must("POST", "/v1/queues/q/schedules", fmt.Sprintf(schedule, id, group))
}

func TestConsoleFindsOpenAndFinishedJobs(t *testing.T) {
	a := newCustomerAPI(t)
	const order = `,"MessageGroupId":"c17","MessageAttributes":{"order":"4711","color":"red"}`
	done := a.sendTo("q", order)
	a.finishJob("q", handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`)), "")
	a.sendTo("log", order+`,"DelaySeconds":60`)
	padded := a.sendTo("q", `,"MessageGroupId":"c17 "`)
	a.scheduleCustomer("ada", "c17")
	a.scheduleCustomer("bob", "c18")

	journey := a.openPage("/queue/message?name=q&id=" + done)
	if strings.Contains(journey.html, "color%3Dred") {
		t.Error("an attribute that is no label has a link")
	}
	byOrder := journey.follow("4711").says("2 jobs with order=4711 Job 1 in q done", "Job 2 in log delayed")
	byOrder.says("log 1 0 0 0 0 0 0 q 0 0 0 0 1 0 0").omits("Erase").omits("Schedule ada").follow("1<").says("1 of 1")
	journey.follow("c17").says("2 jobs of c17", "Schedule ada in q", "Erase this group").omits("bob")
	a.openPage("/queue/message?name=q&id="+padded).follow("c17 ").says("1 job of c17", "Job 3 in q")
	a.openPage("/search?q=group=+c17+").says("2 jobs of c17")
	a.openPage("/search?q=order=1").says("0 jobs with order=1")

	a.as(a.user("bob", "look *", "receive log"), func() {
		a.openPage("/search?q=group:c17").says("1 job of c17", "in log").omits("in q")
	})
	a.as(a.user("eve", "look *"), func() {
		a.openPage("/search?q=group:c17").says("You may not search for jobs of c17").omits("0 jobs")
	})
}

func TestConsoleFindsALateCustomer(t *testing.T) {
	a := newCustomerAPI(t)
	a.sendMany("log", 20_000, `"MessageBody":"x","MessageGroupId":"early","DelaySeconds":60`)
	a.sendMany("log", 60, `"MessageBody":"x","MessageGroupId":"late","DelaySeconds":60`)
	first := a.openPage("/search?q=group:late").says("60 jobs of late", "log 60 0").omits("At least")
	second := first.follow("Next page").says("60 jobs of late").omits("Next page")
	if one, two := strings.Count(first.text, " in log"), strings.Count(second.text, " in log"); one != 50 || two != 10 {
		t.Errorf("the pages have %d and %d jobs", one, two)
	}
	a.openPage("/search?q=group:early").says("At least 10,000 jobs of early", "counted so far")
}

func TestConsoleFindsACeleryTask(t *testing.T) {
	const id = "0b5f1c1e-7d1a-4c57-9d0e-3f6a2b8c9d10"
	a := newQueueAPI(t, "")
	a.sendTo("q", `,"MessageAttributes":{"id":"`+id+`"}`)
	a.openPage("/search?q=" + id).says("Job 1 in q")
	a.openPage("/search?q=id=" + id).says("Job 1 in q")
}

func TestConsoleErasesAGroup(t *testing.T) {
	a := newCustomerAPI(t)
	for _, group := range []string{"c17", "c18"} {
		a.sendTo("log", `,"MessageGroupId":"`+group+`"`)
		a.scheduleCustomer(group, group)
	}
	v := a.browserOfAda("manage *")
	const page, erase = "/console/search?q=group%3Ac17", "do=erase&group=c17&confirmed=yes"
	v.open(page, erase, 400, "Type erase to confirm.")
	v.open(page, "", 200, "1 job of c17")
	v.open(page, erase+"&typed=erase", 303, page)
	v.open(page, "", 200, "Erased 1 job and 1 schedule")
	a.openPage(page).says("0 jobs of c17").omits("Schedule c17")
	a.openPage("/search?q=group:c18").says("1 job of c18", "Schedule c18")

	a.must("POST", "/v1/schedules", `{"name":"nightly","queue":"q","cron":"@daily","message":{"MessageBody":"x","MessageGroupId":"c17"}}`)
	v.open(page, erase+"&typed=erase", 200, "q nightly: ")
}

func TestConsoleManagesCustomerSchedules(t *testing.T) {
	a := newCustomerAPI(t)
	for i := range 51 {
		a.scheduleCustomer(fmt.Sprintf("user-%02d", i), fmt.Sprint("c", i))
	}
	list := a.openPage("/queue?name=q").says("It indexes the labels group and order.", "Schedules 51").follow("Schedules")
	list.says("51 customer schedules, of at most 100", "user-49 Every day at 09:00 Asia/Tokyo c49 digest").omits("user-50")
	list.follow("Next page").says("user-50").omits("user-49")
	a.openPage("/queue/schedules?name=q&group=c7").says("user-07").omits("user-08")
	a.openPage("/queue/schedules?name=q&id=user").says("No schedule matches")

	v, id := a.browserOfAda("manage *"), url.QueryEscape("../a&b <i>")
	const page, create = "/console/queue/schedules?name=q", "do=create-customer-schedule&queue=q&confirmed=yes&id="
	v.open(page, create+id+"&cron=never", 400, "Nothing was changed")
	v.open(page, create+"user-07", 400, "already has a schedule with this ID")
	v.open(page, create+id, 303, "id="+id)
	v.open(page+"&id="+id, "", 200, "<bdi>../a&amp;b &lt;i&gt;</bdi>")
	v.open(page, "do=delete-customer-schedule&queue=q&confirmed=yes&id="+id, 303, page)
	a.openPage(page+"&id="+id).says("51 customer schedules", "No schedule matches")
	v.open(page, "do=delete-queue&queue=q&confirmed=yes", 400, "It also deletes 51 customer schedules.")
}

func TestConsoleCommandsDoNotTakeAScheduleIDForAFlag(t *testing.T) {
	a := newCustomerAPI(t)
	v := a.browserOfAda("manage *")
	const page = "/console/queue/schedules?name=q"
	v.open(page, "do=delete-customer-schedule&queue=q&id=ada", 200, "customer delete q ada")
	v.open(page, "do=delete-customer-schedule&queue=q&id=-h", 200, " -- q -h<")
	v.open(page, "do=create-customer-schedule&queue=q&id=-h", 200, " -- q -h<")
}

func TestConsoleChangesLabels(t *testing.T) {
	a := newCustomerAPI(t)
	v := a.browserOfAda("manage *")
	const page, save = "/console/queue/settings?name=q", "do=update-queue&confirmed=yes&labels="
	v.open(page, "", 200, `name="labels" value="group,order"`)
	v.open(page, save+"region,+order&was.labels=group,order&was.max_schedules=100&max_schedules=7", 303, page)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"labels":["order","region"],"max_schedules":7}`)
	v.open(page, save+"a,b,c,d,e&was.labels=order,region", 400, "at most 4 names")
	v.open(page, save+"&was.labels=order,region", 303, page)
	a.wantIn("GET", "/v1/queues/q", "", 200, `"labels":[]`)
}

func TestConsoleChangesTheLabelsOfATopic(t *testing.T) {
	a := newCustomerAPI(t)
	a.must("POST", "/v1/queues", `{"name":"t","topic":true,"labels":["order"]}`)
	v := a.browserOfAda("manage *")
	const page, save = "/console/queue/settings?name=t", "do=update-queue&was.labels=order&labels=group"
	v.open(page, "", 200, `name="labels" value="order"`)
	v.open(page, save, 200, "Only these labels pass")
	v.open(page, save+"&confirmed=yes", 303, page)
	a.shows(a.do("GET", "/v1/queues/t", ""), `{"labels":["group"]}`)
}

func TestJourneyShowsThePlannedTime(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/schedules", `{"name":"s","cron":"@daily","time_zone":"Asia/Tokyo","queue":"q","message":{"MessageBody":"x"}}`)
	id := a.must("POST", "/v1/schedules/s/run", "").text("MessageId")
	a.openPage("/queue/message?name=q&id="+id).says("Planned for 2027-01-", "+09:00")
	a.openPage("/queue/message?name=q&id=" + a.sendTo("q", "")).omits("Planned")
}
