package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// newLimiterAPI has the limiter api with these settings, and its members q and other.
func newLimiterAPI(t *testing.T, settings string) *testAPI {
	t.Helper()
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"api","limiter":true`+settings+`}`)
	a.must("POST", "/v1/queues", `{"name":"q","limited_by":"api"}`)
	a.must("POST", "/v1/queues", `{"name":"other","limited_by":"api"}`)
	return a
}

func TestDetailsOfALimiter(t *testing.T) {
	a := newLimiterAPI(t, `,"max_per_period":1`)
	a.startJob("other", "")
	a.sendTo("q", "")
	limiter := a.shows(a.do("GET", "/v1/queues/api", ""), `{"limiter":true,"ready":0,"needed_by":{"members":2},
		"limiter_state":{"leased":1,"ready":1,"limit":"rate","members":[{"queue":"other","leased":1},{"queue":"q","ready":1,"limit":"rate"}]}}`)
	if !strings.Contains(limiter.body, `"until":"`) {
		t.Errorf("the rate has no end: %s", limiter.body)
	}
	a.shows(a.do("GET", "/v1/queues?details=true&prefix=q", ""), `{"queues":[{"limited_by":"api","limiter_state":{"limit":"rate"}}]}`)
	a.shows(a.withRights("look api", "look q").do("GET", "/v1/queues/api", ""), `{"limiter_state":{"members":[{"queue":"q"}]}}`)

	a.must("PATCH", "/v1/queues/q", `{"limited_by":""}`)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"limited_by":"","limiter_state":null}`)
}

func TestWhyAJobWaitsForItsLimiter(t *testing.T) {
	const group = `,"MessageGroupId":"acme"`
	for _, test := range []struct{ change, limit, says string }{
		{`"paused":true`, "queue_paused", "The limiter api is paused"},
		{`"max_leased":1`, "max_leased", "have together reached its max_leased"},
		{`"max_leased_per_group":1`, "max_leased_per_group", "max_leased_per_group of the limiter api"},
		{`"max_per_period":1`, "rate", "The limiter api has used up its rate"},
		{`"max_per_period_per_group":1`, "group_rate", "has used up its rate in the limiter api"},
	} {
		a := newLimiterAPI(t, `,"max_per_period":9,"max_per_period_per_group":9`)
		a.startJob("other", group)
		a.must("PATCH", "/v1/queues/api", `{`+test.change+`}`)
		r := a.explain(a.sendTo("q", group))
		a.showsJob(r, `"Why":{"Cause":"limiter","Blocked":true,"Queue":"api","Limit":"`+test.limit+`"}`)
		if !strings.Contains(r.body, test.says) {
			t.Errorf("%s: %s", test.change, r.body)
		}
	}
}

func TestAJobPausesItsLimiter(t *testing.T) {
	for scope, want := range map[string]struct{ limit, field string }{
		"queue": {"paused_by_job", `"pause":`}, "group": {"group_paused", `"paused_groups":1`},
	} {
		const group = `,"MessageGroupId":"acme"`
		a := newLimiterAPI(t, "")
		_, h := a.startJob("other", group)
		a.shows(a.action("other", "ReturnMessage", `"ReceiptHandle":%q,"Pause":{"Scope":%q,"Seconds":60}`, h, scope), `{}`)
		id := a.sendTo("q", group)
		a.showsJob(a.explain(id), `"Why":{"Cause":"limiter","Limit":"`+want.limit+`"}`)
		if r := a.must("GET", "/v1/queues/api", ""); !strings.Contains(r.body, want.field) {
			t.Errorf("the limiter lacks %s: %s", want.field, r.body)
		}
		a.must("PATCH", "/v1/queues/api", `{"lift_pauses":true}`)
		a.showsJob(a.action("q", "ReceiveMessage", `"Worker":"w"`), `"MessageId":"`+id+`"`)
	}
}

func TestWhyAMemberWaitsForAFullQueue(t *testing.T) {
	a := newLimiterAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"full","max_length":1}`)
	a.sendTo("full", "")
	_, h := a.startJob("q", "")
	const next = `{"Queue":"full","MessageBody":"x"}`
	a.shows(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Overflow":true,"Send":[%s]`, h, next), `{"Sent":[{}]}`)
	_, h = a.startJob("q", "")
	a.shows(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Overflow":true,"Send":[%s]`, h, next), `{"Sent":[{}]}`)
	a.showsJob(a.explain(a.sendTo("q", "")), `"Why":{"Cause":"full_target","Blocked":true,"Queue":"full"}`)
}

func TestWrongUsesOfLimiters(t *testing.T) {
	a := newLimiterAPI(t, "")
	a.undocumented = true // some values are invalid
	const create = `POST /v1/queues {"name":"new",`
	for _, c := range []struct {
		request      string
		status       int
		code, detail string
	}{
		{create + `"limited_by":"none"}`, 404, errcode.QueueNotFound, "The limiter none does not exist"},
		{create + `"limited_by":"q"}`, 400, errcode.Invalid, "q is not one"},
		{create + `"limited_by":"a b"}`, 400, errcode.Invalid, "limited_by must be empty, or the name"},
		{create + `"limited_by":"api","limiter":true}`, 400, errcode.Invalid, "A limiter cannot have limited_by"},
		{create + `"limited_by":"api","topic":true}`, 400, errcode.Invalid, "limited_by would have no effect"},
		{create + `"limited_by":"api","delete_when_idle":60}`, 400, errcode.Invalid, "A temporary queue cannot"},
		{create + `"dead_letter_queue":"api"}`, 400, errcode.Invalid, "api is a limiter"},
		{`PATCH /v1/queues/api {"max_attempts":3}`, 400, errcode.Invalid, "A limiter cannot have max_attempts"},
		{`PATCH /v1/queues/q {"limiter":true}`, 400, errcode.Invalid, "cannot change"},
		{`DELETE /v1/queues/api`, 409, errcode.QueueInUse, "queues still use it (2)"},
		{`POST /v1/queue/api {"Action":"SendMessage","MessageBody":"x"}`, 400, errcode.Invalid, "api is a limiter"},
		{`POST /v1/queue/api {"Action":"ReceiveMessage"}`, 400, errcode.Invalid, "api is a limiter"},
	} {
		parts := append(strings.SplitN(c.request, " ", 3), "")
		a.rejectsWith(a.do(parts[0], parts[1], parts[2]), c.status, c.code, c.detail)
	}
	a.rejectsWith(a.withRights("manage new").do("POST", "/v1/queues", `{"name":"new","limited_by":"api"}`), 403, errcode.Forbidden, `"send api"`)

	for i := 2; i < limits.MaxLimiterMembers; i++ {
		a.must("POST", "/v1/queues", fmt.Sprintf(`{"name":"q%d","limited_by":"api"}`, i))
	}
	a.rejectsWith(a.do("POST", "/v1/queues", `{"name":"new","limited_by":"api"}`), 409, errcode.LimitReached, "has 100 members")
}

func TestSQSClientsCannotUseALimiter(t *testing.T) {
	a := newLimiterAPI(t, "")
	key := a.must("POST", "/v1/auth/api-keys", `{"sqs":true,"name":"k","can":["manage api"]}`)
	for form, says := range map[string]string{
		"SendMessage&MessageBody=x": "InvalidParameterValue</Code><Message>api is a limiter",
		"ReceiveMessage":            "InvalidParameterValue</Code><Message>api is a limiter",
		"DeleteQueue":               "queues still use it (2)",
	} {
		r := a.signedWith(key, "QueueUrl=http://example.com/000000000000/api&Action="+form)
		if r.status/100 != 4 || !strings.Contains(r.body, says) {
			t.Errorf("%s: %d %s", form, r.status, r.body)
		}
		select {
		case <-a.server.node.(*stateNode).used:
		default:
		}
	}
}

func TestLeavingALimiterWarns(t *testing.T) {
	a := newLimiterAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"next","limiter":true}`)
	move := func(caller *testAPI, queue, limiter, want string) {
		t.Helper()
		body := caller.must("PATCH", "/v1/queues/"+queue, `{"limited_by":"`+limiter+`"}`).body
		if !strings.Contains(body, want) || strings.Contains(body, "warning") != (want != "") {
			t.Errorf("%s moves to %q: got %s, want the warning %q", queue, limiter, body, want)
		}
	}
	move(a, "q", "api", "")
	move(a, "q", "next", "left the limiter api, which still has other members (1).")
	move(a, "other", "next", "")
	a.must("PATCH", "/v1/queues/next", `{"paused":true}`)
	move(a.withRights("manage q"), "q", "", "left the limiter next, whose limits and pauses no longer apply to it.")
	move(a, "other", "", "left the limiter next, which is paused.")
	move(a, "other", "api", "")
}

func TestWhyAMemberInTheListWaits(t *testing.T) {
	a := newLimiterAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"full","max_length":1}`)
	a.sendTo("full", "")
	for range 2 {
		_, h := a.startJob("q", "")
		a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Overflow":true,"Send":[{"Queue":"full","MessageBody":"x"}]`, h)
	}
	a.must("PATCH", "/v1/queues/other", `{"paused":true}`)
	a.shows(a.do("GET", "/v1/queues/api", ""), `{"limiter_state":{"members":[{"limit":"member_paused"},{"limit":"full_target"}]}}`)
}
