package httpd

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// TestErrorsNameTheLimit sends each request at its limit and just above it. In a body, # is the part whose size is limited.
func TestErrorsNameTheLimit(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	text := func(n int) string { return strings.Repeat("a", n) }
	list := func(element string) func(int) string { return func(n int) string { return numbers(1, n, element) } }
	const messages, send, receive = "POST /v1/queue/q", `{"Action":"SendMessage","MessageBody":"x",`, `{"Action":"ReceiveMessage",`
	const issuer = `{"url":"https://issuer.test","audience":"a","rules":[#]}`
	for _, test := range []struct {
		limit         int
		part          func(int) string
		request, body string
	}{
		{limits.MaxMessageBytes, text, messages, `{"Action":"SendMessage","MessageBody":"#"}`},
		{limits.MaxBatchEntries, list(`{"Id":"e#","MessageBody":"x"}`), messages, `{"Action":"SendMessageBatch","Entries":[#]}`},
		{limits.MaxAttributes, list(`"a#":"x"`), messages, send + `"MessageAttributes":{#}}`},
		{limits.MaxPriority, strconv.Itoa, messages, send + `"Priority":#}`},
		{limits.MaxGroupBytes, text, messages, send + `"MessageGroupId":"#"}`},
		{limits.MaxKeyBytes, text, messages, send + `"MessageDeduplicationId":"#"}`},
		{int(limits.MaxDelay.Seconds()), strconv.Itoa, messages, send + `"DelaySeconds":#}`},
		{int(limits.MaxKeep.Seconds()), strconv.Itoa, messages, send + `"KeepSeconds":#}`},
		{limits.MaxReceive, strconv.Itoa, messages, receive + `"MaxNumberOfMessages":#}`},
		{int(limits.MaxWait.Seconds()), strconv.Itoa, messages, receive + `"WaitTimeSeconds":#}`},
		{int(limits.MaxVisibilityTimeout.Seconds()), strconv.Itoa, messages, receive + `"VisibilityTimeout":#}`},
		{limits.MaxWorkerBytes, text, messages, receive + `"Worker":"#"}`},
		{limits.MaxQueueNameBytes, text, "POST /v1/queues", `{"name":"#"}`},
		{limits.MaxTagNameBytes, text, "PATCH /v1/queues/q", `{"tags":{"#":"x"}}`},
		{limits.MaxTagValueBytes, text, "PATCH /v1/queues/q", `{"tags":{"a":"#"}}`},
		{limits.MaxAttributeBytes, text, "PATCH /v1/queues/q", `{"sqs_attributes":{"Policy":"#"}}`},
		{limits.MaxUserNameBytes, text, "POST /v1/auth/register", `{"username":"#","password":"a long password"}`},
		{limits.MaxAPIKeyNameBytes, text, "POST /v1/auth/api-keys", `{"can":["manage *"],"name":"#"}`},
		{limits.MaxAPIKeyDays, strconv.Itoa, "POST /v1/auth/api-keys", `{"can":["manage *"],"name":"days","expires_in_days":#}`},
		{limits.MaxRights, list(`"send q#"`), "POST /v1/auth/api-keys", `{"name":"rights","can":[#]}`},
		{limits.MaxIssuerRules, list(`{"claims":{"sub":"s#"},"can":["send q"]}`), "PUT /v1/auth/issuers/i", issuer},
		{limits.MaxScheduleBytes, text, "POST /v1/schedules", `{"name":"s","cron":"0 0 * * *","queue":"q","message":{"MessageBody":"#"}}`},
		{limits.MaxSetBytes, text, "POST /v1/sets", `{"name":"s","queue":"q","message":{"MessageBody":"#"}}`},
	} {
		method, path, _ := strings.Cut(test.request, " ")
		with := func(n int) reply { return a.do(method, path, strings.Replace(test.body, "#", test.part(n), 1)) }
		expectLimit(t, test.body, with(test.limit+1), test.limit)
		if r := with(test.limit); r.status >= 300 {
			t.Errorf("%s at the limit of %d: %d %s", test.body, test.limit, r.status, r.body)
		}
	}
}

func TestErrorsNameTheLimitOfAJobsText(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true
	for _, test := range []struct {
		limit         int
		action, field string
	}{
		{limits.MaxProgressBytes, "ChangeMessageVisibility", `"VisibilityTimeout":60,"Progress"`},
		{limits.MaxErrorBytes, "ReturnMessage", `"Error"`},
		{limits.MaxResultBytes, "DeleteMessage", `"Result"`},
	} {
		queue := test.action
		a.must("POST", "/v1/queues", fmt.Sprintf(`{"name":%q}`, queue))
		_, h := a.startJob(queue, `,"KeepSeconds":60`)
		with := func(n int) reply {
			return a.action(queue, test.action, `"ReceiptHandle":%q,%s:%q`, h, test.field, strings.Repeat("a", n))
		}
		expectLimit(t, test.field, with(test.limit+1), test.limit)
		if r := with(test.limit); r.status >= 300 {
			t.Errorf("%s at the limit of %d: %d %s", test.field, test.limit, r.status, r.body)
		}
	}
}

func TestFollowUpsAreLimited(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	_, h := a.startJob("q", "")
	finish := func(n int) reply {
		return a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Send":[%s]`, h, numbers(1, n, `{"Queue":"q","MessageBody":"#"}`))
	}
	expectLimit(t, "follow-up jobs", finish(limits.MaxFollowUps+1), limits.MaxFollowUps)
	finish(limits.MaxFollowUps)
	a.expectStored("q", limits.MaxFollowUps)
}

func TestIssuersAreLimited(t *testing.T) {
	a := newStateAPI(t)
	issuer := func(i int) (method, path, body string) {
		return "PUT", fmt.Sprint("/v1/auth/issuers/i", i), fmt.Sprintf(`{"url":"https://i%d.test","audience":"a","rules":[]}`, i)
	}
	for i := range limits.MaxIssuers {
		a.must(issuer(i))
	}
	expectLimit(t, "issuers", a.do(issuer(limits.MaxIssuers)), limits.MaxIssuers)
	a.must(issuer(0)) // a change needs no place
}

func TestDeadLetterChainsAreLimited(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true
	queue := func(i int) (method, path, body string) {
		return "POST", "/v1/queues", fmt.Sprintf(`{"name":"q%d","dead_letter_queue":"q%d"}`, i, i-1)
	}
	a.must("POST", "/v1/queues", `{"name":"q1"}`)
	for i := 2; i <= limits.MaxDeadLetterChain; i++ {
		a.must(queue(i))
	}
	expectLimit(t, "dead-letter queues", a.do(queue(limits.MaxDeadLetterChain+1)), limits.MaxDeadLetterChain)
}

// expectLimit checks that a response rejects its request and has the limit as a word.
func expectLimit(t *testing.T, what string, r reply, limit int) {
	t.Helper()
	words := " " + strings.NewReplacer(".", " ", ",", " ", ";", " ").Replace(r.text("detail")) + " "
	if r.status/100 != 4 || !strings.Contains(words, fmt.Sprintf(" %d ", limit)) {
		t.Errorf("%s above the limit of %d: %d %s", what, limit, r.status, decode.Clip(r.body))
	}
}
