package httpd

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

const digestSchedules = "/v1/queues/q/schedules"

func digestFor(id, more string) string {
	quoted, _ := json.Marshal(id)
	return `{"id":` + string(quoted) + `,"cron":"0 9 * * *","message":{"MessageBody":"x","MessageGroupId":"g"}` + more + `}`
}

func TestCustomerSchedules(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.wantIn("POST", digestSchedules, digestFor("ada", ""), 409, `"code":"limit_reached"`, "max_schedules is 0")
	a.must("PATCH", "/v1/queues/q", `{"max_schedules":2}`)
	const odd = "../ü &?#/%2F"
	const ada = `{"id":"ada","queue":"q","cron":"0 9 * * *","time_zone":"Asia/Tokyo","message":{"MessageBody":"x","MessageGroupId":"g"},` +
		`"next":"2027-01-16T00:00:00Z","last":null,"error":""}`
	a.expect("POST", digestSchedules, digestFor("ada", `,"time_zone":"asia/tokyo"`), 200, ada)
	a.wantIn("POST", digestSchedules, digestFor(odd, ""), 200, `"time_zone":"UTC"`, `"next":"2027-01-15T09:00:00Z"`)
	a.wantIn("GET", "/v1/queues/q", "", 200, `"schedules":2`)
	a.expect("GET", "/v1/schedules", "", 200, `{"schedules":[]}`)
	next := a.must("GET", digestSchedules+"?limit=1", "").text("next")
	for _, query := range []string{"?after=" + url.QueryEscape(next), "?id=ada", "?id=ada&group=g"} {
		a.expect("GET", digestSchedules+query, "", 200, `{"schedules":[`+ada+`]}`)
	}
	a.expect("GET", digestSchedules+"?group=other", "", 200, `{"schedules":[]}`)

	a.node.advance(48 * time.Hour)
	a.token = a.adminToken()
	a.expect("POST", digestSchedules, digestFor("ada", `,"time_zone":"Asia/Tokyo"`), 200, ada) // it stays due
	a.wantIn("DELETE", "/v1/queues/q/if-unused", "", 409, `"code":"queue_in_use"`)
	for _, existed := range []string{"true", "false"} {
		a.expect("DELETE", digestSchedules+"?id="+url.QueryEscape(odd), "", 200, `{"existed":`+existed+`}`)
	}
}

func TestBadCustomerSchedules(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","max_schedules":9}`)
	for body, want := range map[string]string{
		digestFor("", ""):                                                                "id must",
		digestFor("a\x00", ""):                                                           "id must",
		digestFor(strings.Repeat("a", 129), ""):                                          "id must",
		digestFor("a", `,"time_zone":"Mars/Olympus"`):                                    "time_zone must",
		digestFor("a", `,"time_zone":"EST"`):                                             "America/New_York",
		digestFor("a", `,"paused":true`):                                                 "paused",
		`{"id":"a","message":{"MessageBody":"x"}}`:                                       "cron must",
		`{"id":"a","cron":"0 9 * * *"}`:                                                  "message must",
		strings.Replace(digestFor("a", ""), "9", "25", 1):                                "cron must",
		strings.Replace(digestFor("a", ""), "* *", "31 2", 1):                            "never comes",
		strings.Replace(digestFor("a", ""), `"x"`, `"`+strings.Repeat("x", 1025)+`"`, 1): "at most 1024 bytes",
	} {
		a.wantIn("POST", digestSchedules, body, 400, want)
	}
	for _, query := range []string{"?id=", "?group=", "?limit=0", "?ID=a", "?id=a&id=b"} {
		a.wantIn("GET", digestSchedules+query, "", 400)
		a.wantIn("DELETE", digestSchedules+query, "", 400)
	}
	a.wantIn("DELETE", digestSchedules, "", 400, "id must")
	a.wantIn("POST", "/v1/queues/missing/schedules", digestFor("a", ""), 404, "queue_not_found")
	a.wantIn("GET", "/v1/queues/q", "", 200, `"schedules":0`)
}

// slowClockNode has a clock that is a day behind that of the cluster.
type slowClockNode struct{ *stateNode }

func (n slowClockNode) Now() time.Time { return n.stateNode.Now().Add(-24 * time.Hour) }

func TestCustomerScheduleNeverBeginsInThePast(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","max_schedules":1}`)
	setNode(a.server, slowClockNode{a.server.node.(*stateNode)})
	a.wantIn("POST", digestSchedules, digestFor("ada", ""), 200, `"next":"2027-01-15T09:00:00Z"`)
}

func TestScheduledJobsShowTheirPlannedTime(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/schedules", `{"name":"s","cron":"0 9 * * *","time_zone":"Asia/Tokyo","queue":"q","message":{"MessageBody":"x"}}`)
	id := a.must("POST", "/v1/schedules/s/run", "").text("MessageId")
	const planned = `"Planned":"2027-01-15T17:00:00+09:00"`
	a.wantIn("POST", "/v1/queue/q", `{"Action":"PeekMessage","MessageId":"`+id+`"}`, 200, planned)
	a.wantIn("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`, 200, planned)
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x"}`)
	if body := a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`).body; strings.Contains(body, "Planned") {
		t.Errorf("a job that no schedule has sent is %s", body)
	}
	state := a.server.node.(*stateNode).fsm
	reader := &fsmpb.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_RECEIVE, Pattern: rights.AnyQueue}}}
	if runs := state.ScheduleRuns(reader, []string{"s"}, 9)["s"].Jobs; len(runs) == 0 || jobid.Format(runs[len(runs)-1].Number) != id {
		t.Errorf("the runs of the schedule are %v, want also %s", runs, id)
	}
}

func TestSyncRefusesARenameThatStrandsCustomerSchedules(t *testing.T) {
	a := newStateAPI(t)
	a.deploy("sync", "", jobType("digest", `,"max_schedules":9`))
	a.must("POST", "/v1/queues/shop.digest/schedules", digestFor("ada", ""))
	renamed := jobType("daily_digest", `,"max_schedules":9`)
	a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", renamed)), 409, confirmationNeeded, "1 customer schedules")
	a.notes(a.deploy("prune", "", renamed), "No job type handles shop.digest, which has 0 open jobs and 1 customer schedules")
	a.queueHas("shop.digest", `{"schedules":1}`)
}
