package httpd

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func (a *testAPI) readOutput(queue, id string, after int) reply {
	a.t.Helper()
	return a.action(queue, "PeekMessage", `"MessageId":%q,"OutputAfter":%d`, id, after)
}

func TestOutputIsValidated(t *testing.T) {
	t.Parallel()
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	id, h := a.startJob("q", kept)
	lease, longest := `"ReceiptHandle":"`+h+`","VisibilityTimeout":600,`, strings.Repeat("x", limits.MaxOutputWriteBytes)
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
		a.rejectsWith(a.action("q", c.action, "%s", c.fields), 400, errcode.Invalid, c.detail)
	}
	a.showsJob(a.readOutput("q", id, 0), `"State":"leased","Output":[]`)

	a.shows(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Output":{"Offset":0,"Text":"\ud83d"},"Send":[{"Queue":"q","MessageBody":"x"}]`, h), `{}`)
	a.showsJob(a.readOutput("q", id, 0), `"Output":[{"Text":"\ufffd","End":3}],"OutputEnded":true`)
}
