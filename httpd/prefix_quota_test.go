package httpd

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
)

func TestQuotaChangesOnlyTheGivenFields(t *testing.T) {
	a := newQueueAPI(t, "")
	a.expect("GET", "/v1/quotas", "", 200, `{"quotas":[],"counting":false}`)
	a.startJob("q", "")
	a.must("PATCH", "/v1/quotas/q", `{"max_bytes":5000,"max_objects":7}`)
	a.shows(a.do("PATCH", "/v1/quotas/q", `{"full":true}`), `{"max_bytes":5000,"max_objects":7,"full":true}`)
	a.must("PATCH", "/v1/quotas/q", `{"max_objects":0}`)
	a.must("PATCH", "/v1/quotas/other.", `{}`)
	a.token = a.keyWith("manage q*")
	a.expect("GET", "/v1/quotas", "", 200, `{"quotas":[{"prefix":"q","max_bytes":5000,"max_objects":0,`+
		`"full":true,"bytes":103,"open_bytes":103,"finished_bytes":0,"objects":1,"version":"9213bdaeddbe2240"}],"counting":false}`)
}

func TestInvalidQuotas(t *testing.T) {
	a := newQueueAPI(t, "")
	a.rejectsWith(a.do("DELETE", "/v1/quotas/q", ""), 404, "quota_not_found", "exactly this prefix")
	for _, c := range [][3]string{
		{"ads.*", `{}`, "have no *"},
		{"", `{}`, "start of a queue name"},
		{"%2E%2E", `{}`, "start of a queue name"},
		{"a%20b", `{}`, "start of a queue name"},
		{strings.Repeat("a", 81), `{}`, "start of a queue name"},
		{"q", `{"max_bytes":-1}`, "max_bytes must be a whole number"},
		{"q", `{"max_bytes":"5GiB"}`, "max_bytes must be a whole number"},
		{"q", `{"max_objects":9007199254740992}`, "max_objects must be a whole number"},
		{"q", `{"bytes":1}`, "not a field"},
	} {
		a.undocumented = c[0] == ""
		a.rejectsWith(a.do("PATCH", "/v1/quotas/"+c[0], c[1]), 400, "invalid", c[2])
	}
}

func TestRejectionsNameTheQuota(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"t","topic":true}`)
	a.must("POST", "/v1/queues", `{"name":"ads.a","topics":["t"]}`)
	a.must("POST", "/v1/schedules", `{"name":"s","cron":"0 0 * * *","queue":"ads.a","message":{"MessageBody":"x"}}`)
	id, _ := a.startJob("ads.a", "")
	_, h := a.startJob("q", "")
	a.must("PATCH", "/v1/quotas/ads.", `{"max_bytes":30,"max_objects":2}`)

	const says = `The quota "ads." has 103 bytes of unfinished jobs, and its max_bytes is 30.`
	const body = `"MessageBody":"x"`
	rejects := func(r reply, start string) {
		t.Helper()
		a.rejectsWith(r, 429, "queue_full", start+says)
	}
	rejects(a.action("ads.a", "SendMessage", body), "")
	rejects(a.action("ads.a", "SignalMessage", `"MessageId":%q,"Name":"n"`, id), "")
	rejects(a.do("POST", "/v1/schedules/s/run", ""), "")
	rejects(a.action("t", "SendMessage", body), "ads.a has no room, so no subscriber got the message. ")
	rejects(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Send":[{"Queue":"ads.a",%s}]`, h, body),
		"Send[0] cannot be sent. ")
	rejects(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Queue":"ads.a"`, h),
		"not moved, because the queue ads.a has no room. ")
	rejects(a.beginWait(h, callOf("ads.a", "{"+body+"}"), ""),
		"No child was sent, because the queue ads.a has no room. ")
	a.rejectsWith(a.do("POST", "/v1/queues", `{"name":"ads.b"}`), 409, "limit_reached", `quota "ads." counts queues, schedules and open sets. It has 2,`)
	a.wantIn("POST", "/v1/queue/ads.a", `{"Action":"SendMessageBatch","Entries":[{"Id":"a",`+body+`}]}`,
		200, `"Code":"queue_full","Message":"The quota \"ads.\" has 103 bytes`)

	a.must("PATCH", "/v1/quotas/ads.", `{"full":true}`)
	a.rejectsWith(a.action("ads.a", "SendMessage", body), 429, "queue_full", `marked the quota "ads." as full`)
	key := a.must("POST", "/v1/auth/api-keys", `{"sqs":true,"name":"k","can":["send ads.*"]}`)
	r := a.signedWith(key, "QueueUrl=http://example.com/000000000000/ads.a&Action=SendMessage&MessageBody=x")
	if r.status != 403 || !strings.Contains(r.body, "OverLimit</Code><Message>An admin has marked the quota") {
		t.Errorf("an SQS client gets %d %s", r.status, r.body)
	}
}

func (r *rig) fullQuota() {
	r.must("POST", "/v1/queues", `{"name":"ads.a"}`)
	r.must("PATCH", "/v1/quotas/ads.", `{"max_bytes":1}`)
	p := r.dial()
	p.send(`{$T,"SendMessage":[%s]}`, numbers(1, 2, `{"Number":#,"QueueName":"ads.a","MessageBody":"x"}`))
	p.expect(1, "")
	if e := p.expect(2, "queue_full").Error; !strings.HasPrefix(e.Detail, `The quota "ads." has 103 bytes`) {
		r.t.Errorf("a send beyond the quota: %+v", e)
	}
}

// pausedNode belongs to a cluster that was restored with a pause.
type pausedNode struct{ *stateNode }

func (pausedNode) Cluster() cluster.View { return cluster.View{Paused: true} }

func TestQueueShowsDemandAndStall(t *testing.T) {
	a := newQueueAPI(t, `,"max_leased":2`)
	_, h := a.startJob("q", "")
	for range 3 {
		a.shows(a.action("q", "SendMessage", `"MessageBody":"x"`), `{"status":"sent"}`)
	}
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"bytes":412,"stalled":false,"demand":2}`)
	a.must("PATCH", "/v1/quotas/q", `{"max_bytes":1}`)
	a.shows(a.saveStep(h, `"Name":"a"`), `{}`)
	a.shows(a.saveStep(h, `"Name":"b"`), `{}`) // the first one has used up the headroom
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"stalled":true,"demand":1}`)
	a.must("DELETE", "/v1/quotas/q", "")
	a.use(pausedNode{a.server.node.(*stateNode)})
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"stalled":false,"demand":1}`)
	a.shows(a.do("GET", "/v1/queues?details=true", ""), `{"queues":[{"demand":1}]}`)
}

func TestQueueShowsHeldBackJobs(t *testing.T) {
	a := newQueueAPI(t, "")
	_, first := a.startJob("q", "")
	_, second := a.startJob("q", "")
	for range 3 {
		a.shows(a.action("q", "SendMessage", `"MessageBody":"x"`), `{"status":"sent"}`)
	}
	a.must("PATCH", "/v1/quotas/q", `{"max_bytes":250}`)
	for _, h := range []string{first, second} {
		a.shows(a.beginWait(h, `"Kind":"signal","Name":"go"`, ""), `{"State":"delayed"}`)
	}
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"stalled":false,"held_back":3,"demand":0}`)
	a.must("DELETE", "/v1/quotas/q", "")
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"held_back":0,"demand":3}`)
}
