package stream

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// A delivery has no message if its queue was purged before the leader read the content.
func TestPurgedJobsAreNotPushed(t *testing.T) {
	received := &fsmpb.ReceiveResult{Deliveries: []*fsmpb.Delivery{{Number: 1}, {Number: 2, Message: &fsmpb.Message{}}}}
	text, err := appendJobs(nil, withoutPurged(received), jobid.NewReceipts(make([]byte, 32)), nil)
	if err != nil || strings.Count(string(text), "MessageId") != 1 || !strings.Contains(string(text), `[{"MessageId":"`+jobid.Format(2)) {
		t.Errorf("%s, %v", text, err)
	}
}
