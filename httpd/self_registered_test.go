package httpd

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// stranger registers without a credential, and returns an access token.
func (a *testAPI) stranger(name string) (token string) {
	a.t.Helper()
	account := `{"username":"` + name + `","password":"12345678"}`
	a.as("", func() {
		a.must("POST", "/v1/auth/register", account)
		token = a.must("POST", "/v1/auth/login", account).text("access_token")
	})
	return token
}

func TestSelfRegisteredUsersSeeOnlyTheirQueues(t *testing.T) {
	a := newStateAPI(t)
	fill := func(name string) {
		a.must("POST", "/v1/queues", `{"name":"`+name+`"}`)
		a.must("POST", "/v1/queue/"+name, `{"Action":"SendMessage","MessageBody":"x","MessageDeduplicationId":"k"}`)
		a.must("POST", "/v1/schedules", `{"name":"`+name+`","queue":"`+name+`","cron":"0 * * * *","message":{"MessageBody":"x"}}`)
		a.must("POST", "/v1/sets", `{"name":"`+name+`","queue":"`+name+`"}`)
		a.must("POST", "/v1/queue/"+name, `{"Action":"DeleteMessage","Filter":{"State":"ready"}}`)
	}
	fill("private")
	a.as(a.stranger("producer"), func() { fill("shared") })
	a.token = a.stranger("consumer")
	for _, path := range []string{"/v1/queues", "/v1/schedules", "/v1/sets", "/v1/tasks", "/v1/jobs?key=k", "/v1/jobs", "/v1/jobs?count=true"} {
		if got := a.must("GET", path, "").body; !strings.Contains(got, "shared") || strings.Contains(got, "private") {
			t.Errorf("%s: %s", path, got)
		}
	}
	for _, path := range []string{"/v1/queues/#", "/v1/queues/#/groups", "/v1/queues/#/workers", "/v1/history?queue=#", "/v1/sets/#", "/v1/tasks?queue=#"} {
		a.must("GET", strings.Replace(path, "#", "shared", 1), "")
		a.expectError(a.do("GET", strings.Replace(path, "#", "private", 1), ""), 403, errcode.Forbidden)
	}
	a.expectError(a.do("GET", "/metrics", ""), 403, errcode.Forbidden)
	a.expectError(a.do("POST", "/v1/auth/api-keys", `{"name":"k","can":["look shared"]}`), 403, errcode.Forbidden)
	a.expectError(a.do("POST", "/v1/queues", `{"name":"private"}`), 409, errcode.QueueExists)
	a.expectError(a.do("DELETE", "/v1/queues/missing", ""), 404, errcode.QueueNotFound)
}

func TestSQSKeyWithThePatternSeesOnlySelfRegisteredQueues(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.as(a.stranger("eve"), func() { a.must("POST", "/v1/queues", `{"name":"shared"}`) })
	key := a.must("POST", "/v1/auth/api-keys", `{"name":"k","can":["manage @registered"],"sqs":true}`)
	if got := a.signedWith(key, sqsList).body; !strings.Contains(got, "/shared<") || strings.Contains(got, "/q<") {
		t.Errorf("the queues are %s", got)
	}
	if r := a.signedWith(key, sqsSend); r.status != 403 {
		t.Errorf("a send gets %d %s", r.status, r.body)
	}
}

// Each sync writes the tag of its App if it does not see it, so a stranger must not be able to prepare the tag.
func TestSyncCannotAdoptASelfRegisteredQueue(t *testing.T) {
	a := newStateAPI(t)
	const tag = `"tags":{"fastqueue.app":"shop/go"}`
	a.as(a.stranger("eve"), func() {
		a.must("POST", "/v1/queues", `{"name":"shop.pay",`+tag+`}`)
		a.wantIn("GET", "/v1/queues/shop.pay", "", 200, tag)
		a.must("PATCH", "/v1/queues/shop.pay", "{"+tag+"}")
	})
	a.wantIn("GET", "/v1/queues/shop.pay", "", 200, `"tags":{}`)
	a.wantIn("GET", "/v1/queues?details=true", "", 200, `"tags":{}`)
	a.wantIn("PATCH", "/v1/queues/shop.pay", "{"+tag+"}", 400, "A self-registered user has created the queue shop.pay")
}

func TestOnlyOtherUsersMustNotAdoptASelfRegisteredQueue(t *testing.T) {
	a := newStateAPI(t)
	a.as(a.stranger("eve"), func() {
		a.must("POST", "/v1/queues", `{"name":"q"}`)
		if got := a.must("GET", "/v1/queues/q", "").body; !strings.Contains(got, `"self_registered":true`) || strings.Contains(got, "refusal") {
			t.Errorf("its creator sees %s", got)
		}
	})
	for _, path := range []string{"/v1/queues/q", "/v1/queues?details=true"} {
		a.wantIn("GET", path, "", 200, `"refusal":"A self-registered user has created the queue q,`)
	}
	key := a.must("POST", "/v1/auth/api-keys", `{"name":"k","can":["manage *"],"sqs":true}`)
	if r := a.signedWith(key, "Action=CreateQueue&QueueName=q"); r.status != 400 || !strings.Contains(r.body, "self-registered") {
		t.Errorf("CreateQueue of SQS gets %d %s", r.status, r.body)
	}
	a.wantIn("POST", "/v1/queues", `{"name":"q"}`, 409, "Queue with the given name already exists.")
	a.sendTo("q", "")
	if page := a.openPage("/queue?name=q"); !strings.Contains(page.text, "This queue is public") {
		t.Errorf("the console shows %s", page.text)
	}
}
