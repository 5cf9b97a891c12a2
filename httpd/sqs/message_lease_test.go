package sqs

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const ready, leased = "ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"

// with returns the start of a request for a receipt handle.
func with(queue, handle string) string { return queue + `,"ReceiptHandle":"` + handle + `"` }

// overtaken sends a message, which one worker receives and, after the timeout, another. It returns both handles.
func (m *machine) overtaken(queue string) (slow, next string) {
	m.t.Helper()
	m.must("SendMessage", queue+`,"MessageBody":"x","MessageGroupId":"g"}`)
	slow = m.handle(queue)
	m.now += 31_000
	return slow, m.handle(queue)
}

func TestEarlierHandleDeletes(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", "")
	slow, next := m.overtaken(q)
	m.must("DeleteMessage", with(q, slow)+`}`)
	m.has(q, ready, "0", leased, "0")
	m.must("DeleteMessage", with(q, next)+`}`)

	slow, _ = m.overtaken(q)
	m.must("DeleteMessageBatch", q+`,"Entries":[{"Id":"a","ReceiptHandle":"`+slow+`"}]}`)
	m.has(q, ready, "0", leased, "0")
}

func TestLateHeartbeatLeavesTheOtherLease(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", "")
	slow, next := m.overtaken(q)
	for _, seconds := range []string{"0", "1"} {
		m.must("ChangeMessageVisibility", with(q, slow)+`,"VisibilityTimeout":`+seconds+`}`)
		m.now += 10_000
		if got := m.receive(q); len(got) > 0 {
			t.Fatalf("a timeout of %s s has shortened the other lease", seconds)
		}
	}
	m.must("ChangeMessageVisibility", with(q, next)+`,"VisibilityTimeout":0}`)
	m.has(q, ready, "1")
	m.must("ChangeMessageVisibility", with(q, next)+`,"VisibilityTimeout":30}`) // a heartbeat that was overtaken by the return
	m.rejects("ChangeMessageVisibility", with(q, next)+`,"VisibilityTimeout":43201}`, 400, "VisibilityTimeout must be an integer between 0 and 43200")
}

func TestReturnByIDVoidsHandles(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", "")
	slow, next := m.overtaken(q)
	byID := &fsmpb.ReturnMessage{Queue: "q", Returns: []*fsmpb.MessageReturn{{Receipt: &fsmpb.Receipt{Number: 1}}}}
	if _, err := m.Propose(t.Context(), &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: byID}}); err != nil {
		t.Fatal(err)
	}
	m.handle(q)
	for _, handle := range []string{slow, next} {
		m.must("DeleteMessage", with(q, handle)+`}`)
		m.rejects("ChangeMessageVisibility", with(q, handle)+`,"VisibilityTimeout":0}`, 400, "is not available for visibility timeout change")
	}
	m.has(q, leased, "1")
}

func TestEarlierHandleOfAFIFOQueueHasExpired(t *testing.T) {
	m := newMachine(t)
	q := m.create("q.fifo", `"FifoQueue":"true","ContentBasedDeduplication":"true"`)
	slow, _ := m.overtaken(q)
	for _, action := range []string{"DeleteMessage", "ChangeMessageVisibility"} {
		m.rejects(action, with(q, slow)+`,"VisibilityTimeout":0}`, 400, "Value "+slow+" for parameter ReceiptHandle is invalid. Reason: The receipt handle has expired.")
		got := m.json(action+"Batch", q+`,"Entries":[{"Id":"a","VisibilityTimeout":0,"ReceiptHandle":"`+slow+`"}]}`)
		if want := `"Code":"ReceiptHandleIsInvalid","Message":"The receipt handle has expired"`; !strings.Contains(string(got.Body), want) {
			t.Errorf("%sBatch: %s, want %s", action, got.Body, want)
		}
	}
	m.has(q, leased, "1")
}

// A success would hide that the program has mixed up its queues.
func TestHandleOfAnotherQueue(t *testing.T) {
	m := newMachine(t)
	_, handle := m.overtaken(m.create("q", ""))
	for _, other := range []string{m.create("other", ""), m.create("other.fifo", `"FifoQueue":"true"`)} {
		m.rejects("DeleteMessage", with(other, handle)+`}`, 404, "ReceiptHandleIsInvalid")
		m.rejects("ChangeMessageVisibility", with(other, handle)+`,"VisibilityTimeout":0}`, 404, "ReceiptHandleIsInvalid")
	}
}

// Two workers in one group could finish out of order.
func TestFIFOGroupWaitsForAllItsLeases(t *testing.T) {
	m := newMachine(t)
	q := m.create("q.fifo", `"FifoQueue":"true","ContentBasedDeduplication":"true"`)
	m.must("SendMessageBatch", q+`,"Entries":[{"Id":"a","MessageBody":"1","MessageGroupId":"g"},{"Id":"b","MessageBody":"2","MessageGroupId":"g"}]}`)
	both := m.receive(q + `,"MaxNumberOfMessages":2`)
	m.must("ChangeMessageVisibility", with(q, both[0].Handle)+`,"VisibilityTimeout":0}`)
	if got := m.receive(q); len(got) > 0 {
		t.Errorf("received %v while the second message is leased", got)
	}
	m.must("ChangeMessageVisibility", with(q, both[1].Handle)+`,"VisibilityTimeout":0}`)
	if got := m.receive(q); len(got) != 1 || got[0].Body != "1" {
		t.Errorf("received %v, want the first message", got)
	}
}
