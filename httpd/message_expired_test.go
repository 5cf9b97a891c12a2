package httpd

import (
	"fmt"
	"testing"
	"time"
)

// A consumer of the original API may let a lease expire instead of returning a message. The protection against jobs that crash
// their worker must neither delay such messages, nor deliver them one by one, nor limit their attempts.
func TestPlainConsumerGetsExpiredMessagesAtOnceAndTogether(t *testing.T) {
	const batch, rounds = 10, 30
	a := newQueueAPI(t, `,"max_length":1000,"visibility_timeout":30`)
	for range batch {
		a.must("POST", "/v1/queue/q", testSend)
	}
	var messages []any
	for round := 1; round <= rounds; round++ {
		r := a.action("q", "ReceiveMessage", `"MaxNumberOfMessages":%d`, batch)
		if messages, _ = r.fields["Messages"].([]any); len(messages) != batch || len(r.fields) != 1 {
			t.Fatalf("receive %d has %d messages: %s", round, len(messages), r.body)
		}
		if round < rounds {
			a.node.advance(30 * time.Second)
		}
	}
	a.shows(a.do("GET", "/v1/queues/q", ""), fmt.Sprintf(`{"leased":%d,"delayed":0,"dead":0,"max_attempts":0}`, batch))
	for _, m := range messages {
		fields := m.(map[string]any)
		if len(fields) != len([]string{"MessageId", "Body", "Attributes", "ReceiptHandle"}) {
			t.Errorf("a message has the fields %v", fields)
		}
		a.shows(a.action("q", "DeleteMessage", `"ReceiptHandle":%q`, fields["ReceiptHandle"]), `{}`)
	}
	a.expectStored("q", 0)
}

// The same leases of a worker show that the queue has the protection.
func TestJobsOfAWorkerBackOffAfterThreeExpiredLeases(t *testing.T) {
	const batch = 10
	c := &checkout{testAPI: newQueueAPI(t, `,"visibility_timeout":30`), features: levelFeatures}
	for range batch {
		c.must("POST", "/v1/queue/q", testSend)
	}
	for i, want := range []int{batch, batch, batch, 0} {
		r := c.work("ReceiveMessage", fmt.Sprintf(`"MaxNumberOfMessages":%d`, batch))
		if messages, ok := r.fields["Messages"].([]any); !ok || len(messages) != want {
			t.Fatalf("receive %d must have %d jobs: %s", i+1, want, r.body)
		}
		c.node.advance(30 * time.Second)
	}
	c.expectStored("q", batch)
}
