package httpd

import (
	"strings"
	"testing"
)

func (a *testAPI) sendTo(queue, fields string) (id string) {
	a.t.Helper()
	return a.shows(a.action(queue, "SendMessage", `"MessageBody":"x"%s`, fields), `{"status":"sent"}`).text("MessageId")
}

func (a *testAPI) explain(id string) reply {
	a.t.Helper()
	return a.action("q", "PeekMessage", `"MessageId":%q,"Explain":true`, id)
}

func TestWhyAJobWaits(t *testing.T) {
	const group = `,"MessageGroupId":"acme"`
	for _, test := range []struct{ settings, first, second, want string }{
		{``, ``, ``, `"Cause":"workers_busy","Blocked":false,"Detail":"It is next, but no worker asks for more than the 1 job under way."`},
		{``, ``, `,"DelaySeconds":90`, `"Cause":"delay","Blocked":true`},
		{`,"max_leased":1`, ``, ``, `"Cause":"max_leased","Detail":"Its queue has reached max_leased, which allows 1 job at a time."`},
		{`,"max_leased_per_group":1`, group, group, `"Cause":"max_leased_per_group","Blocked":true`},
		{`,"max_per_period":1,"rate_period":3600`, ``, ``, `"Cause":"rate","Blocked":true`},
		{`,"max_per_period_per_group":1,"rate_period":3600`, group, group, `"Cause":"group_rate","Blocked":true`},
		{`,"fifo":true,"deduplicate_content":true`, group + `,"MessageDeduplicationId":"a"`, group, `"Cause":"fifo","MessageId":"FIRST"`},
		{``, `,"MessageDeduplicationId":"a"`, `,"MessageDeduplicationId":"a","IfExists":"replace"`, `"Cause":"key","MessageId":"FIRST"`},
	} {
		a := newQueueAPI(t, test.settings)
		first, _ := a.startJob("q", test.first)
		a.showsJob(a.explain(a.sendTo("q", test.second)), `"Why":{`+strings.Replace(test.want, "FIRST", first, 1)+`}`)
		a.showsJob(a.explain(first), `"State":"leased","Why":null`)
	}
}

func TestWhyNoWorkerAsks(t *testing.T) {
	a := newQueueAPI(t, "")
	id := a.sendTo("q", "")
	a.showsJob(a.explain(id), `"Why":{"Cause":"workers_busy","Blocked":false}`)
	a.must("POST", "/v1/queues", `{"name":"deserted"}`)
	a.showsJob(a.action("deserted", "PeekMessage", `"MessageId":%q,"Explain":true`, a.sendTo("deserted", "")), `"Why":{"Cause":"no_workers"}`)
	a.showsJob(a.peekJob("q", id), `"Why":null`)
	a.must("PATCH", "/v1/queues/q", `{"paused":true}`)
	a.showsJob(a.explain(id), `"Why":{"Cause":"queue_paused","Blocked":true}`)
}

func TestWhyHidesTheJobsOfOthers(t *testing.T) {
	a := newQueueAPI(t, `,"fifo":true,"retry_delay":60`)
	head, receipt := a.startJob("q", `,"MessageGroupId":"g","MessageDeduplicationId":"a"`)
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"secret: card 4711"`, receipt), `{"State":"delayed"}`)
	var id string
	a.as(a.user("producer", "send q"), func() {
		id = a.sendTo("q", `,"MessageGroupId":"g","MessageDeduplicationId":"b"`)
		a.showsJob(a.explain(id), `"Why":{"Cause":"fifo","MessageId":null,"Detail":"Its FIFO group \"g\" waits for an earlier job, or for the compensations of one."}`)
		a.expectError(a.explain(head), 403, "forbidden")
	})
	if got := a.showsJob(a.explain(id), `"Why":{"MessageId":"`+head+`"}`); !strings.Contains(got.body, "delayed after the error") {
		t.Errorf("an operator does not learn that the head fails: %s", got.body)
	}
}
