package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/httpd/internal/api/job"
)

// The job with the rare wait comes after more plain jobs than one request reads.
func TestSampleReadsEveryOpenJob(t *testing.T) {
	a := newQueueAPI(t, "")
	wait := func(name string, seconds int) string {
		id, receipt := a.startJob("q", "")
		a.shows(a.beginWait(receipt, fmt.Sprintf(`"Kind":"sleep","Name":%q`, name), fmt.Sprintf(`,"DelaySeconds":%d`, seconds)), `{}`)
		return id
	}
	first, second, _ := wait("usual", 10), wait("usual", 20), wait("usual", 30)
	rare := wait("rare", 9000)
	running, receipt := a.startJob("q", "")
	a.shows(a.saveStep(receipt, `"Name":"a","Value":"1"`), `{}`)
	_, receipt = a.startJob("q", "")
	a.shows(a.saveStep(receipt, `"Name":"a","Value":"1"`), `{}`)
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"no","Dead":true`, receipt), `{"State":"dead"}`)
	for range 5 * job.SamplePages {
		a.shows(a.action("q", "SendMessage", `"MessageBody":%q,"DelaySeconds":600`, strings.Repeat("x", 250_000)), `{}`)
	}

	const want = `{"MessageIds":[%s],"Waiting":%d,"Others":1,"Dead":1}`
	page := a.action("q", "SampleMessages", `"Size":2`)
	a.shows(page, fmt.Sprintf(want, fmt.Sprintf("%q,%q,%q", running, first, second), 3))
	last := a.action("q", "SampleMessages", `"Size":2,"After":%q`, page.text("Next"))
	if last.body != fmt.Sprintf(want, `"`+rare+`"`, 4) {
		t.Errorf("the last response is %s", last.body)
	}
	a.rejectsWith(a.action("q", "SampleMessages", `"After":"e30x"`), 400, "invalid", "After must be the Next")
	a.rejectsWith(a.action("q", "SampleMessages", `"Size":0`), 400, "invalid", "Size must be")
}
