//go:build long

package httpd

import (
	"crypto/rand"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// writeOutput renews a lease with output.
func (a *testAPI) writeOutput(queue, receipt string, offset int, text string) reply {
	a.t.Helper()
	return a.action(queue, "ChangeMessageVisibility", `"ReceiptHandle":%q,"VisibilityTimeout":600,"Output":{"Offset":%d,"Text":%s}`,
		receipt, offset, wire.Encoded(text))
}

func (r *rig) waitsForOutput() {
	id, h := r.startJob(r.queue, kept+`,"MessageDeduplicationId":"k"`)
	result := r.beginWait(`"MessageId":%q`, id)
	byID, byKey := r.beginWait(`"MessageId":%q,"OutputAfter":0`, id), r.beginWait(`"MessageDeduplicationId":"k","OutputAfter":0`)
	r.shows(r.writeOutput(r.queue, h, 0, "one\n"), `{}`)
	for _, response := range []func() reply{byID, byKey} {
		r.showsJob(response(), `"MessageId":"`+id+`","State":"leased","Output":[{"Attempt":1,"Missing":0,"Text":"one\n","End":4}]`)
	}

	next := r.beginWait(`"MessageId":%q,"OutputAfter":4`, id)
	r.shows(r.action(r.queue, "ReturnMessage", `"ReceiptHandle":%q,"Error":"e","DelaySeconds":0,"Output":{"Offset":6,"Text":"€"}`, h), `{}`)
	r.showsJob(next(), `"Output":[{"Attempt":1,"Missing":2,"Text":"€","End":9}]`)

	h = handle(r.t, r.action(r.queue, "ReceiveMessage", `"VisibilityTimeout":600`))
	next = r.beginWait(`"MessageId":%q,"OutputAfter":9`, id)
	r.shows(r.action(r.queue, "DeleteMessage", `"ReceiptHandle":%q,"Result":"r","Output":{"Offset":0,"Text":"two"}`, h), `{}`)
	r.showsJob(next(), `"State":"done","Output":[{"Attempt":2,"Missing":0,"Text":"two","End":12}],"OutputEnded":true`)
	r.showsJob(result(), `"State":"done","Result":"r"`)

	plain, h := r.startJob(r.queue, "")
	r.shows(r.writeOutput(r.queue, h, 0, "x"), `{}`)
	r.rejectsWith(r.beginWait(`"MessageId":%q,"OutputAfter":0`, plain)(), 400, errcode.Invalid, "KeepSeconds")
	r.showsJob(r.readOutput(r.queue, plain, 0), `"Output":[{"Text":"x"}]`)
}

func (r *rig) outputOnAStream() {
	id, h := r.startJob(r.queue, kept)
	p := r.dialAs(r.token, rand.Text())
	const follow = `{"PeekMessage":[{"Number":%d,$Q,"WaitTimeSeconds":20,"MessageId":%q,"OutputAfter":%d}]}`
	p.send(follow, 1, id, 0)
	p.send(`{$T,"RenewLease":[{"Number":2,$Q,"ReceiptHandle":%q,"VisibilityTimeout":600,"Output":{"Offset":0,"Text":"a"}}]}`, h)
	p.expect(2, "")
	p.expectJob(1, `"State":"leased","Output":[{"Attempt":1,"Missing":0,"Text":"a","End":1}]`)
	p.send(follow, 3, id, 1)
	p.send(`{$T,"DeleteMessage":[{"Number":4,$Q,"ReceiptHandle":%q,"Output":{"Offset":0,"Text":"ab"}}]}`, h)
	p.expect(4, "")
	p.expectJob(3, `"State":"done","Output":[{"Attempt":1,"Missing":0,"Text":"b","End":2}],"OutputEnded":true`)
}
