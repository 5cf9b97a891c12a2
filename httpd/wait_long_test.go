//go:build long

package httpd

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestWaits(t *testing.T) {
	t.Parallel()
	runOnRealNode(t, []rigTest{
		{"requests for jobs", endingEarly((*rig).waitsForJobs)},
		{"requests that cannot wait", endingEarly((*rig).rejectedWaits)},
		{"requests for sets", endingEarly((*rig).waitsForSets)},
		{"results on a stream", endingEarly((*rig).resultsOnAStream)},
		{"output over HTTP", endingEarly((*rig).waitsForOutput)},
		{"output on a stream", endingEarly((*rig).outputOnAStream)},
		{"end of a stream", endingEarly((*rig).peeksOfAStreamThatEnds)},
		{"drain", endingEarly((*rig).waitsOfADrainingNode)}, // last, because it cannot be undone
	})
}

func (r *rig) waitsForJobs() {
	appears := r.beginWait(`"MessageDeduplicationId":"k","WaitFor":"key"`)
	id, h := r.startJob(r.queue, kept+`,"MessageDeduplicationId":"k"`)
	r.showsJob(appears(), `"MessageId":"`+id+`"`)
	byID, byKey := r.beginWait(`"MessageId":%q`, id), r.beginWait(`"MessageDeduplicationId":"k"`)
	r.shows(r.action(r.queue, "ChangeMessageVisibility", `"ReceiptHandle":%q,"VisibilityTimeout":600,"Progress":"half"`, h), `{}`)
	r.showsJob(r.action(r.queue, "PeekMessage", `"MessageId":%q,"WaitTimeSeconds":1`, id), `"State":"leased","Progress":"half"`)
	r.finishJob(r.queue, h, "r")
	for _, response := range []func() reply{byID, byKey, r.beginWait(`"MessageId":%q`, id)} {
		r.showsJob(response(), `"State":"done","Result":"r"`)
	}

	id, h = r.startJob(r.queue, kept)
	dies := r.beginWait(`"MessageId":%q`, id)
	r.shows(r.action(r.queue, "ReturnMessage", `"ReceiptHandle":%q,"Error":"broken","Dead":true`, h), `{}`)
	r.showsJob(dies(), `"State":"dead","Failures":[{"Error":"broken"}]`)

	id, _ = r.startJob(r.queue, kept)
	purged := r.beginWait(`"MessageId":%q`, id)
	r.must("POST", "/v1/queues/"+r.queue+"/purge", "")
	r.expectError(purged(), 404, errcode.MessageNotFound)
}

func (r *rig) rejectedWaits() {
	plain, _ := r.startJob(r.queue, "")
	foreign, _ := r.startJob(r.queue, kept)
	r.rejectsWith(r.beginWait(`"MessageId":%q`, plain)(), 400, errcode.Invalid, "KeepSeconds")
	r.rejectsWith(r.beginWait(`"MessageId":"ffff"`)(), 404, errcode.MessageNotFound, "max_finished, a quota")
	r.expectError(r.beginWait(`"MessageDeduplicationId":"k"`)(), 404, errcode.MessageNotFound)

	r.token = r.must("POST", "/v1/auth/api-keys", `{"name":"producer","can":["send *"]}`).text("key")
	r.rejectsWith(r.beginWait(`"MessageId":%q`, foreign)(), 403, errcode.Forbidden, "receive "+r.queue)
	p := r.dialAs(r.token, rand.Text())
	p.wait(1, 1, foreign)
	p.expect(1, errcode.Forbidden)
	own := r.action(r.queue, "SendMessage", `"MessageBody":"x","MessageDeduplicationId":"k"`+kept).text("MessageId")
	p.wait(2, 1, own)
	cancelled := r.beginWait(`"MessageId":%q`, own)
	r.shows(r.action(r.queue, "DeleteMessage", `"MessageDeduplicationId":"k"`), `{}`)
	r.showsJob(cancelled(), `"State":"cancelled"`)
	p.expectJob(2, `"State":"cancelled"`)
}

func (r *rig) waitsForSets() {
	beginWait := func(name string) func() reply { return r.begin(r.t.Context(), "GET", "/v1/sets/"+name+"?wait=20", "") }
	r.expectError(beginWait("ends")(), 404, errcode.SetNotFound)
	for _, name := range []string{"ends", "deleted"} {
		r.must("POST", "/v1/sets", fmt.Sprintf(`{"name":%q,"queue":%q}`, name, r.queue))
	}
	_, h := r.startJob(r.queue, `,"Set":"ends"`)
	ends, deleted := beginWait("ends"), beginWait("deleted")
	r.must("POST", "/v1/sets/ends/seal", "")
	r.shows(r.do("GET", "/v1/sets/ends?wait=1", ""), `{"status":"sealed","open":1}`)
	r.finishJob(r.queue, h, "")
	r.shows(ends(), `{"status":"ended","done":1}`)

	member, _ := r.startJob(r.queue, kept+`,"Set":"deleted"`)
	r.fill(1)
	r.must("DELETE", "/v1/sets/deleted?cancel=true", "")
	r.expectError(deleted(), 404, errcode.SetNotFound)
	r.showsJob(r.beginWait(`"MessageId":%q`, member)(), `"State":"cancelled"`)
	r.expectMessages(1)
}

func (r *rig) resultsOnAStream() {
	r.must("POST", "/v1/sets", fmt.Sprintf(`{"name":"streamed","queue":%q}`, r.queue))
	p := r.dial()
	p.send(`{$T,"SendMessage":[{"Number":1,$Q,"MessageBody":"x","Set":"streamed"%s},{"Number":2,$Q,"MessageBody":"x","Set":"missing"}]}`, kept)
	p.expect(2, errcode.SetNotFound)
	id := p.expect(1, "").MessageID
	p.wait(3, 2, id)
	p.send(`{"Subscribe":[{"Number":5,$Q,"VisibilityTimeout":600}]}`)
	p.expectJobs(1)
	job := p.jobs[0]
	if job.SystemAttributes["KeepSeconds"] != "600" || job.SystemAttributes["Set"] != "streamed" {
		r.t.Errorf("system attributes: %v", job.SystemAttributes)
	}
	p.send(`{$T,"RenewLease":[{"Number":6,$Q,"ReceiptHandle":%q,"VisibilityTimeout":1,"Progress":"half"}]}`, job.ReceiptHandle) // the lease is longer
	p.expect(6, "")
	const finish = `{$T,"DeleteMessage":[{"Number":%d,$Q,"ReceiptHandle":%q,"Result":"%s"%s}]}`
	largest := strings.Repeat(`\u0001`, limits.MaxResultBytes)
	p.send(finish, 7, job.ReceiptHandle, largest+".", "")
	p.expect(7, errcode.Invalid)
	p.send(`{"PeekMessage":[{"Number":8,$Q,"MessageId":%q}]}`, id)
	if p.expectJob(8, `"State":"leased","Progress":"half"`); len(p.results) > 0 {
		r.t.Errorf("results before the end of the job: %v", p.results)
	}
	p.send(finish, 9, job.ReceiptHandle, largest, fmt.Sprintf(`,"Send":[{"Queue":%q,"MessageBody":"y","Set":"streamed"}]`, r.queue))
	p.expect(9, "")
	p.expectJob(3, `"State":"done","Result":"`+largest+`"`)
	p.expectJob(4, `"State":"done","Set":"streamed"`)
	r.shows(r.do("GET", "/v1/sets/streamed", ""), `{"total":2,"done":1}`)
}

// A wait does not delay the end of its stream, and ends with its caller.
func (r *rig) peeksOfAStreamThatEnds() {
	id, _ := r.startJob(r.queue, kept)
	noWaits := func() bool { return usersOf(r.server.polls.Quota) == 0 }
	ctx, leave := context.WithCancel(r.t.Context())
	response := r.begin(ctx, "POST", "/v1/queue/"+r.queue, `{"Action":"PeekMessage","WaitTimeSeconds":20,"MessageId":"`+id+`"}`)
	leave()
	response()

	p := r.dial()
	p.wait(1, 3, id)
	noError(r.t, p.ws.CloseNow())
	r.until("the end of the waits", noWaits)

	p = r.dial()
	p.wait(1, 3, id)
	p.send(`[]`)
	if p.expectClose(4400, "invalid_json: "); len(p.results) > 0 {
		r.t.Errorf("results: %v", p.results)
	}

	key, path := r.newKey()
	p = r.dialAs(key, rand.Text())
	p.wait(1, 1, id)
	r.must("DELETE", path, "")
	r.shows(r.action(r.queue, "DeleteMessage", `"MessageId":%q`, id), `{}`)
	if p.expectClose(4401, "unauthenticated: "); p.results[1].Messages != nil {
		r.t.Errorf("a revoked key has read %v", p.results[1].Messages)
	}
}

func (r *rig) waitsOfADrainingNode() {
	id, _ := r.startJob(r.queue, kept)
	r.must("POST", "/v1/sets", fmt.Sprintf(`{"name":"drained","queue":%q}`, r.queue))
	job, set := r.beginWait(`"MessageId":%q`, id), r.begin(r.t.Context(), "GET", "/v1/sets/drained?wait=20", "")
	p := r.dial()
	p.wait(1, 1, id)
	r.node.stopping.Store(true)
	r.node.Drain(r.t.Context())
	r.showsJob(job(), `"State":"leased"`)
	r.shows(set(), `{"status":"open"}`)
	p.expectJob(1, `"State":"leased"`)
	p.expectClose(4503, "move: ")
}
