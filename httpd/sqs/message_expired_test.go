package sqs

import (
	"fmt"
	"strconv"
	"testing"
)

// SQS clients retry a message by letting its visibility timeout end. The protection against jobs that crash their worker must
// neither delay such messages, nor deliver them one by one, nor limit their attempts.
func TestExpiredMessagesReturnAtOnceAndTogether(t *testing.T) {
	const batch = 10
	for name, c := range map[string]struct {
		queue, attributes string
		rounds, dead      int
	}{
		"standard": {"q", "", 30, 0},
		"FIFO":     {"q.fifo", `,"FifoQueue":"true","ContentBasedDeduplication":"true"`, 30, 0},
		"redrive":  {"q", "," + redriveTo("dead", 8), 8, batch},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			dead := m.create("dead", "")
			q := m.create(c.queue, `"VisibilityTimeout":"30"`+c.attributes)
			for i := range batch {
				m.must("SendMessage", q+fmt.Sprintf(`,"MessageBody":"%d","MessageGroupId":"g%d"}`, i, i%2))
			}
			const request = `,"MaxNumberOfMessages":10,"AttributeNames":["All"]`
			for round := 1; round <= c.rounds; round++ {
				got := m.receive(q + request)
				if len(got) != batch {
					t.Fatalf("receive %d has %d messages", round, len(got))
				}
				if count := got[0].System["ApproximateReceiveCount"]; count != strconv.Itoa(round) {
					t.Fatalf("receive %d has the count %s", round, count)
				}
				m.now += 30_000
			}
			if left, moved := len(m.receive(q+request)), len(m.receive(dead+request)); left != batch-c.dead || moved != c.dead {
				t.Errorf("%d messages are left, and %d have moved", left, moved)
			}
		})
	}
}
