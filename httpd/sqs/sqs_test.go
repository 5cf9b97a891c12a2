package sqs

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// The sums come from recorded requests to Amazon SQS.
func TestMD5OfAttributes(t *testing.T) {
	text := func(kind, value string) attribute { return attribute{DataType: kind, StringValue: &value} }
	for want, attributes := range map[string]map[string]attribute{
		"":                                 nil,
		"befa18540a897f7d022bf07057754a03": {"test-key": text("String", "test-value")},
		"235c5c510d26fb653d073faed50ae77c": {"timestamp": text("Number", "1493147359900")},
		"d2cb8caac5b07dce8ba23c255c3fcf4c": {"a": text("Number.int", "5"), "b": {DataType: "Binary", BinaryValue: []byte{1, 2, 3}}, "c": text("String", "é")},
	} {
		if got := md5OfAttributes(attributes); got != want {
			t.Errorf("%v: %s, want %s", attributes, got, want)
		}
	}
}

func TestMessagesInJSON(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", "")
	sent := m.json("SendMessage", q+`,"MessageBody":"message","MessageAttributes":{"test-key":{"DataType":"String","StringValue":"test-value"}}}`)
	want := `{"MessageId":"00000000-0000-0000-0000-000000000001","MD5OfMessageBody":"78e731027d8fd50ed642340b7c9a63b3",` +
		`"MD5OfMessageAttributes":"befa18540a897f7d022bf07057754a03"}`
	if string(sent.Body) != want {
		t.Errorf("sent %s, want %s", sent.Body, want)
	}
	received := m.must("ReceiveMessage", q+`,"MessageSystemAttributeNames":["ApproximateReceiveCount"],"MessageAttributeNames":["test.*","test-key"]}`)
	got := received["Messages"].([]any)[0].(map[string]any)
	if got["Body"] != "message" || got["MD5OfMessageAttributes"] != "befa18540a897f7d022bf07057754a03" ||
		!reflect.DeepEqual(got["Attributes"], map[string]any{"ApproximateReceiveCount": "1"}) {
		t.Errorf("received %v", got)
	}
	// Some clients fail if an empty list is in the response.
	if empty := m.json("ReceiveMessage", q+`}`); string(empty.Body) != "{}" {
		t.Errorf("an empty queue gives %s", empty.Body)
	}
	deleted := m.json("DeleteMessage", q+`,"ReceiptHandle":"`+got["ReceiptHandle"].(string)+`"}`)
	if deleted.Status != 200 || len(deleted.Body) != 0 {
		t.Errorf("delete gives %d %q", deleted.Status, deleted.Body)
	}
}

// Older SDKs send forms to the URL of the queue and read XML.
func TestMessagesInTheQueryProtocol(t *testing.T) {
	m := newMachine(t)
	created := m.query("/", "Action=CreateQueue&QueueName=q&Attribute.1.Name=VisibilityTimeout&Attribute.1.Value=40&Tag.1.Key=a&Tag.1.Value=b")
	if !strings.Contains(string(created.Body), "<CreateQueueResult><QueueUrl>http://localhost:9080/000000000000/q</QueueUrl></CreateQueueResult>") {
		t.Fatalf("created %s", created.Body)
	}
	sent := m.query("/000000000000/q", "Action=SendMessageBatch&SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.1.MessageBody=1%0D%3C%26"+
		"&SendMessageBatchRequestEntry.2.Id=b&SendMessageBatchRequestEntry.2.MessageBody=2&SendMessageBatchRequestEntry.2.DelaySeconds=1000"+
		"&SendMessageBatchRequestEntry.1.MessageAttribute.1.Name=bytes&SendMessageBatchRequestEntry.1.MessageAttribute.1.Value.DataType=Binary"+
		"&SendMessageBatchRequestEntry.1.MessageAttribute.1.Value.BinaryValue=AAE%3D")
	for _, want := range []string{"<SendMessageBatchResultEntry><Id>a</Id><MessageId>", "<BatchResultErrorEntry><Id>b</Id><SenderFault>true</SenderFault><Code>InvalidParameterValue</Code>"} {
		if !strings.Contains(string(sent.Body), want) {
			t.Errorf("sent %s, want %s", sent.Body, want)
		}
	}
	received := string(m.query("/000000000000/q", "Action=ReceiveMessage&AttributeName.1=All&MessageAttributeName.1=All").Body)
	for _, want := range []string{
		"<Body>1&#xD;&lt;&amp;</Body>", "<Attribute><Name>ApproximateReceiveCount</Name><Value>1</Value></Attribute>",
		"<MessageAttribute><Name>bytes</Name><Value><DataType>Binary</DataType><BinaryValue>AAE=</BinaryValue></Value></MessageAttribute>",
		"<ResponseMetadata><RequestId>id</RequestId></ResponseMetadata></ReceiveMessageResponse>",
	} {
		if !strings.Contains(received, want) {
			t.Errorf("received %s, want %s", received, want)
		}
	}
	missing := m.query("/000000000000/missing", "Action=PurgeQueue")
	if missing.Status != 400 || !strings.Contains(string(missing.Body), "<Type>Sender</Type><Code>AWS.SimpleQueueService.NonExistentQueue</Code>"+
		"<Message>The specified queue does not exist for this wsdl version.</Message>") {
		t.Errorf("a missing queue gives %d %s", missing.Status, missing.Body)
	}
}

func TestFIFO(t *testing.T) {
	m := newMachine(t)
	q := m.create("q.fifo", `"FifoQueue":"true","ContentBasedDeduplication":"true"`)
	first := m.must("SendMessage", q+`,"MessageBody":"1","MessageGroupId":"g"}`)
	if again := m.must("SendMessage", q+`,"MessageBody":"1","MessageGroupId":"g"}`); !reflect.DeepEqual(again, first) || first["SequenceNumber"] == nil {
		t.Errorf("sent %v, then %v", first, again)
	}
	m.must("SendMessage", q+`,"MessageBody":"2","MessageGroupId":"g"}`)
	old := m.handle(q)
	if other := m.json("ReceiveMessage", q+`}`); string(other.Body) != "{}" {
		t.Errorf("a message of a group in flight was received: %s", other.Body)
	}
	m.now += 31_000
	m.rejects("DeleteMessage", q+`,"ReceiptHandle":"`+old+`"}`, 400, "The receipt handle has expired.")
	m.must("DeleteMessage", q+`,"ReceiptHandle":"`+m.handle(q)+`"}`)
	m.rejects("SendMessage", q+`,"MessageBody":"x"}`, 400, "The request must contain the parameter MessageGroupId.")
	m.rejects("SendMessage", q+`,"MessageBody":"x","MessageGroupId":"g","DelaySeconds":2}`, 400, "not valid for this queue type")
}

func TestErrors(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", "")
	entries := func(n int) string {
		var all []string
		for i := range n {
			all = append(all, fmt.Sprintf(`{"Id":"%d","MessageBody":"x"}`, i))
		}
		return q + `,"Entries":[` + strings.Join(all, ",") + `]}`
	}
	for _, c := range []struct {
		action, body string
		status       int
		contains     string
	}{
		{"NoSuchAction", `{}`, 400, "The action NoSuchAction is not valid for this endpoint."},
		{"GetQueueUrl", `{"QueueName":"missing"}`, 400, `AWS.SimpleQueueService.NonExistentQueue;Sender {"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"The specified queue does not exist."}`},
		{"CreateQueue", `{"QueueName":"a b"}`, 400, "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length"},
		{"CreateQueue", `{"QueueName":"q","Attributes":{"VisibilityTimeout":"31"}}`, 400, "QueueAlreadyExists;Sender"},
		{"CreateQueue", `{"QueueName":"r","Attributes":{"FifoQueue":"false"}}`, 400, "Unknown Attribute FifoQueue."},
		{"CreateQueue", `{"QueueName":"r","Attributes":{"Unknown":"1"}}`, 400, "Unknown Attribute Unknown."},
		{"SetQueueAttributes", q + `,"Attributes":{"DelaySeconds":"901"}}`, 400, "Invalid value for the parameter DelaySeconds."},
		{"SetQueueAttributes", q + `,"Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"a:missing\",\"maxReceiveCount\":1}"}}`, 400, "Dead letter target does not exist."},
		{"SendMessage", q + `}`, 400, "The request must contain the parameter MessageBody."},
		{"SendMessage", q + `,"MessageBody":"\u0000"}`, 400, "Invalid characters found."},
		{"SendMessage", q + `,"MessageBody":"x","MessageAttributes":{"a":{"DataType":"String","StringValue":""}}}`, 400, "must contain a non-empty value of type 'String'"},
		{"SendMessage", q + `,"MessageBody":"x","MessageGroupId":"a b"}`, 400, "MessageGroupId can only include alphanumeric and punctuation characters. 1 to 128 in length."},
		{"SendMessageBatch", entries(0), 400, "AWS.SimpleQueueService.EmptyBatchRequest;Sender"},
		{"SendMessageBatch", entries(11), 400, "Maximum number of entries per request are 10. You have sent 11."},
		{"SendMessageBatch", q + `,"Entries":[{"Id":"a","MessageBody":"x"},{"Id":"a","MessageBody":"x"}]}`, 400, "Id a repeated."},
		{"ReceiveMessage", q + `,"MaxNumberOfMessages":11}`, 400, "Value 11 for parameter MaxNumberOfMessages is invalid. Reason: Must be between 1 and 10, if provided."},
		{"DeleteMessage", q + `,"ReceiptHandle":"garbage"}`, 404, `The input receipt handle \"garbage\" is not a valid receipt handle.`},
		{"StartMessageMoveTask", `{"SourceArn":"a:q"}`, 400, "Source queue must be configured as a Dead Letter Queue."},
		{"StartMessageMoveTask", `{"SourceArn":"a:missing"}`, 404, "ResourceNotFoundException"},
		{"CancelMessageMoveTask", `{"TaskHandle":"?"}`, 400, "Value for parameter TaskHandle is invalid."},
		{"PurgeQueue", `{}`, 400, "The request must contain the parameter QueueUrl."},
		{"PurgeQueue", `{`, 400, "SerializationException"},
	} {
		m.rejects(c.action, c.body, c.status, c.contains)
	}
}

// Every SDK retries a 503. Other errors of the node must not look like errors of the client.
func TestErrorsOfTheNode(t *testing.T) {
	for code, want := range map[string]int{"no_leader": 503, "overloaded": 503, "timeout": 503, "outcome_unknown": 503, "internal": 500, "forbidden": 403, "queue_full": 403} {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.Header.Set(TargetHeader, targetPrefix+"SendMessage")
		if got := Fail(&Request{HTTP: r}, &errcode.Error{Code: code}); got.Status != want {
			t.Errorf("%s: %d %s, want %d", code, got.Status, got.Body, want)
		}
	}
}

func TestFullDisksAreNamed(t *testing.T) {
	explain := func(*errcode.Error) (int, string) { return http.StatusInsufficientStorage, "The disks are full." }
	got := Fail(&Request{HTTP: httptest.NewRequest(http.MethodPost, "/", nil), Explain: explain}, &errcode.Error{Code: "disk_low"})
	if got.Status != 503 || !strings.Contains(string(got.Body), "The disks are full.") {
		t.Errorf("%d %s", got.Status, got.Body)
	}
}
