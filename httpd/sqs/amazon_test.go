package sqs

import (
	"fmt"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Programs compare these texts, so they are those of Amazon SQS. TestErrors has the others.
func TestTextsOfAmazon(t *testing.T) {
	m := newMachine(t)
	m.create("dead", "")
	q := m.create("q", `"MaximumMessageSize":"1024","RedrivePolicy":"{\"deadLetterTargetArn\":\"a:dead\"}"`)
	fifo := m.create("q.fifo", `"FifoQueue":"true"`)
	m.must("SendMessage", q+`,"MessageBody":"x"}`)
	deleted := m.handle(q)
	m.must("DeleteMessage", q+`,"ReceiptHandle":"`+deleted+`"}`)
	permission := q + `,"Label":"L","AWSAccountIds":["123456789012"],"Actions":["SendMessage"]}`
	m.must("AddPermission", permission)
	m.rejects("StartMessageMoveTask", `{"SourceArn":"a:dead","DestinationArn":"a:missing"}`, 404, "The resource that you specified for the DestinationArn parameter doesn't exist.")
	m.rejects("ListMessageMoveTasks", `{"SourceArn":"a:missing"}`, 404, "The resource that you specified for the SourceArn parameter doesn't exist.")
	m.rejects("CancelMessageMoveTask", `{"TaskHandle":"OTk5OnE="}`, 404, "Task does not exist.")
	m.must("StartMessageMoveTask", `{"SourceArn":"a:dead"}`)
	body := func(n int) string { return `"MessageBody":"` + strings.Repeat("x", n) + `"` }
	for _, c := range [][3]string{
		{"CreateQueue", `{"QueueName":"q","Attributes":{"DelaySeconds":"1"}}`, "A queue already exists with the same name and a different value for attribute DelaySeconds"},
		{"CreateQueue", `{"QueueName":"r","Attributes":{"DeduplicationScope":"queue"}}`, "You can specify the DeduplicationScope only when FifoQueue is set to true."},
		{"CreateQueue", `{"QueueName":"r","Attributes":{"KmsMasterKeyId":"k","SqsManagedSseEnabled":"true"}}`, "You can use one type of server-side encryption (SSE) at one time"},
		{"SetQueueAttributes", fifo + `,"Attributes":{"FifoQueue":"false"}}`, "Invalid value for the parameter FifoQueue. Reason: Modifying queue type is not supported."},
		{"SetQueueAttributes", q + `,"Attributes":{"QueueArn":"a"}}`, "Unknown Attribute QueueArn."},
		{"SendMessage", q + `,` + body(1025) + `}`, "One or more parameters are invalid. Reason: Message must be shorter than 1024 bytes."},
		{"SendMessage", q + `,"MessageBody":"x","MessageDeduplicationId":"X"}`, "Value X for parameter MessageDeduplicationId is invalid. Reason: The request includes a parameter that is not valid for this queue type."},
		{"SendMessage", q + `,"MessageBody":"x","MessageAttributes":{"X":{"DataType":"String"}}}`, "Message (user) attribute 'X' must contain a non-empty value of type 'String'."},
		{"SendMessage", fifo + `,"MessageBody":"x","MessageGroupId":"g","DelaySeconds":2}`, "Value 2 for parameter DelaySeconds is invalid. Reason: The request include parameter that is not valid for this queue type."},
		{"SendMessage", fifo + `,"MessageBody":"x","MessageGroupId":"g"}`, "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly"},
		{"SendMessage", fifo + `,"MessageBody":"x","MessageGroupId":"g","MessageDeduplicationId":"a b"}`, "Value a b for parameter MessageDeduplicationId is invalid. Reason: MessageDeduplicationId can only include alphanumeric and punctuation characters. 1 to 128 in length."},
		{"SendMessageBatch", fifo + `,"Entries":[{"Id":"a","MessageBody":"x"}]}`, `InvalidParameterValueException","message":"The request must contain the parameter MessageGroupId.`},
		{"SendMessageBatch", q + `,"Entries":[]}`, "There should be at least one SendMessageBatchRequestEntry in the request."},
		{"SendMessageBatch", q + `,"Entries":[{"Id":"a.b","MessageBody":"x"}]}`, "A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long."},
		{"SendMessageBatch", q + `,"Entries":[{"Id":"a",` + body(1<<20+1) + `}]}`, "Batch requests cannot be longer than 1048576 bytes. You have sent 1048577 bytes."},
		{"ReceiveMessage", q + `,"WaitTimeSeconds":21}`, "Value 21 for parameter WaitTimeSeconds is invalid. Reason: Must be >= 0 and <= 20, if provided."},
		{"ReceiveMessage", q + `,"VisibilityTimeout":43201}`, "Value 43201 for parameter VisibilityTimeout is invalid. Reason: Must be between 0 and 43200, if provided."},
		{"ChangeMessageVisibility", q + `,"VisibilityTimeout":1,"ReceiptHandle":"` + deleted + `"}`, "Value " + deleted + " for parameter ReceiptHandle is invalid. Reason: Message does not exist or is not available for visibility timeout change."},
		{"StartMessageMoveTask", `{"SourceArn":"a:dead"}`, "There is already a task running. Only one active task is allowed for a source queue arn at a given time."},
		{"AddPermission", permission, "Value L for parameter Label is invalid. Reason: Already exists."},
		{"RemovePermission", q + `,"Label":"M"}`, "Value M for parameter Label is invalid. Reason: can't find label."},
	} {
		m.rejects(c[0], c[1], 400, c[2])
	}
	for want, got := range map[string]Response{
		"One or more parameters cannot be validated. Reason: Message must be shorter than 1024 bytes.": m.json("SendMessageBatch", q+`,"Entries":[{"Id":"a",`+body(1025)+`}]}`),

		"The action ListQueues is not valid for this endpoint.": m.query("/000000000000/q", "Action=ListQueues"),
		"UnknownOperationException":                             m.query("/", ""),
		"InvalidMessageContents":                                m.query("/000000000000/q", "Action=SendMessage&MessageBody=%ff"),
	} {
		if !strings.Contains(string(got.Body), want) {
			t.Errorf("%s, want %s", got.Body, want)
		}
	}
}

func TestCreateQueueCanBeRepeated(t *testing.T) {
	m := newMachine(t)
	m.create("dead", "")
	for range 2 {
		m.create("q", `"RedrivePolicy":"{\"deadLetterTargetArn\":\"arn:aws:sqs:us-east-2:123456789012:dead\",\"maxReceiveCount\":\"3\"}"`)
	}
}

func TestReceiveRequestAttemptID(t *testing.T) {
	m := newMachine(t)
	q := m.create("q.fifo", `"FifoQueue":"true","ContentBasedDeduplication":"true"`)
	m.must("SendMessage", q+`,"MessageBody":"1","MessageGroupId":"g","DelaySeconds":0}`)
	m.must("SendMessage", q+`,"MessageBody":"2","MessageGroupId":"g"}`)
	attempt := q + `,"AttributeNames":["All"],"ReceiveRequestAttemptId":"a"`
	first := m.must("ReceiveMessage", attempt+`}`)
	for range 2 { // each retry renews the lease of 30 s
		m.now += 20_000
		if again := m.must("ReceiveMessage", attempt+`}`); len(first) == 0 || !reflect.DeepEqual(again, first) {
			t.Fatalf("received %v, then %v", first, again)
		}
	}
	if other := m.must("ReceiveMessage", q+`,"ReceiveRequestAttemptId":"b"}`); len(other) > 0 {
		t.Errorf("another attempt received %v", other)
	}
	m.must("DeleteMessage", q+`,"ReceiptHandle":"`+m.handle(attempt)+`"}`)
	if next := m.json("ReceiveMessage", attempt+`}`); !strings.Contains(string(next.Body), `"Body":"2"`) {
		t.Errorf("after the delete, the attempt received %s", next.Body)
	}
	for range 28 { // until the result of the first receive has expired
		m.now += 20_000
		m.handle(attempt)
	}
}

func TestSenderAndTraceHeader(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", "")
	r := httptest.NewRequest("POST", "/000000000000/q", nil)
	r.Header.Set("X-Amzn-Trace-Id", "Root=1")
	m.serve(r, "Action=SendMessage&MessageBody=x")
	got := string(m.json("ReceiveMessage", q+`,"AttributeNames":["All"]}`).Body)
	if !strings.Contains(got, `"AWSTraceHeader":"Root=1"`) || !strings.Contains(got, `"SenderId":"1"`) {
		t.Error(got)
	}
}

const traced = `"MessageSystemAttributes":{"AWSTraceHeader":{"DataType":"String","StringValue":"Root=1"}}`

func TestTraceHeaderDoesNotCount(t *testing.T) {
	m := newMachine(t)
	for _, limit := range []int{1024, limits.MaxMessageBytes} {
		q := m.create(fmt.Sprint("q", limit), fmt.Sprintf(`"MaximumMessageSize":"%d"`, limit))
		message := `"MessageBody":"` + strings.Repeat("x", limit) + `",` + traced
		m.must("SendMessage", q+`,`+message+`}`)
		m.must("SendMessageBatch", q+`,"Entries":[{"Id":"a",`+message+`}]}`)
		r := httptest.NewRequest("POST", fmt.Sprint("/000000000000/q", limit), nil)
		r.Header.Set("X-Amzn-Trace-Id", "Root=1")
		m.serve(r, "Action=SendMessage&MessageBody="+strings.Repeat("x", limit))
		m.has(q, ready, "3")
		for range 3 {
			if got := m.receive(q + `,"AttributeNames":["All"],"MessageAttributeNames":["All"]`)[0]; got.System[traceHeader] != "Root=1" || len(got.Attributes) > 0 {
				t.Errorf("received %v and %v", got.System, got.Attributes)
			}
		}
	}
}
