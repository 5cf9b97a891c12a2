package httpd

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// writeOutput renews a lease with output.
func (a *testAPI) writeOutput(queue, receipt string, offset int, text string) reply {
	a.t.Helper()
	return a.action(queue, "ChangeMessageVisibility", `"ReceiptHandle":%q,"VisibilityTimeout":600,"Output":{"Offset":%d,"Text":%s}`,
		receipt, offset, wire.Encoded(text))
}

func (a *testAPI) readOutput(queue, id string, after int) reply {
	a.t.Helper()
	return a.action(queue, "PeekMessage", `"MessageId":%q,"OutputAfter":%d`, id, after)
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
	r.rejectsWith(r.beginWait(`"MessageId":%q,"OutputAfter":0`, plain)(), 400, fsm.CodeInvalid, "KeepSeconds")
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

func TestOutputIsValidated(t *testing.T) {
	t.Parallel()
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	id, h := a.startJob("q", kept)
	lease, longest := `"ReceiptHandle":"`+h+`","VisibilityTimeout":600,`, strings.Repeat("x", fsm.MaxOutputWriteBytes)
	batch := `"Entries":[` + numbers(1, 5, `{"Id":"#","ReceiptHandle":"`+h+`",FIELDS"Output":{"Offset":0,"Text":"`+longest+`"}}`) + `]`
	for _, c := range []struct{ action, fields, detail string }{
		{"ChangeMessageVisibility", lease + `"Output":{"Text":"x"}`, "Output.Offset must be given"},
		{"ChangeMessageVisibility", lease + `"Output":{"Offset":-1,"Text":"x"}`, "Output.Offset must be a whole number"},
		{"ChangeMessageVisibility", lease + `"Output":{"Offset":0,"Text":"x` + longest + `"}`, "several parts"},
		{"DeleteMessage", `"ReceiptHandle":"` + h + `","Output":{"Offset":0,"Txet":"x"}`, "Txet"},
		{"DeleteMessage", `"MessageId":"` + id + `","Output":{"Offset":0,"Text":"x"}`, "only with ReceiptHandle"},
		{"ReturnMessage", `"MessageId":"` + id + `","Output":{"Offset":0,"Text":"x"}`, "only with ReceiptHandle"},
		{"ReturnMessage", `"Filter":{"State":"dead"},"Output":{"Offset":0,"Text":"x"}`, "only with ReceiptHandle"},
		{"ChangeMessageVisibilityBatch", strings.ReplaceAll(batch, "FIELDS", `"VisibilityTimeout":600,`), "Output.Text together"},
		{"ReturnMessageBatch", strings.ReplaceAll(batch, "FIELDS", ""), "Output.Text together"},
		{"PeekMessage", `"Filter":{"State":"any"},"OutputAfter":0`, "OutputAfter must be given only"},
		{"PeekMessage", `"MessageId":"` + id + `","Explain":true,"OutputAfter":0`, "OutputAfter must be given only"},
		{"PeekMessage", `"MessageId":"` + id + `","OutputAfter":-1`, "OutputAfter must be a whole number"},
	} {
		a.rejectsWith(a.action("q", c.action, "%s", c.fields), 400, fsm.CodeInvalid, c.detail)
	}
	a.showsJob(a.readOutput("q", id, 0), `"State":"leased","Output":[]`)

	a.shows(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Output":{"Offset":0,"Text":"\ud83d"},"Send":[{"Queue":"q","MessageBody":"x"}]`, h), `{}`)
	a.showsJob(a.readOutput("q", id, 0), `"Output":[{"Text":"\ufffd","End":3}],"OutputEnded":true`)
}
