package streamtest

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// FramesOfTheDocument returns the examples in sdk/stream.md. root is the path of the repository.
func FramesOfTheDocument(t testing.TB, root string) (frames []string) {
	page, err := os.ReadFile(root + "/sdk/stream.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllSubmatch(page, -1) {
		frames = append(frames, string(block[1]))
	}
	if len(frames) < 6 {
		t.Fatalf("only %d frames", len(frames))
	}
	return frames
}

// BadFrames close a stream. Each has the beginning of its reason.
var BadFrames = [][2]string{
	{``, "invalid_json: A frame must be one JSON object"},
	{`null`, "invalid_json: A frame must be one JSON object"},
	{`[]`, "invalid_json: A frame must be one JSON object"},
	{`{}{}`, "invalid_json: A frame must be one JSON object, with nothing after it"},
	{`{"Time":}`, "invalid_json: The frame is not valid JSON"},
	{`{$T,"SendMessage":[{"Number":1,$Q,"MessageBody":"x"}`, "invalid_json: "},
	{`{$T,"SendMessage":[{"Number":1,$Q,"MessageBody":"x"},{}]}`, "invalid: Each element of SendMessage must be an object with a Number"},
	{`{"Time":"now"}`, "invalid: Time must"},
	{`{"LowestOpen":-1}`, "invalid: LowestOpen must"},
	{`{"Action":"SendMessage"}`, "invalid: Action is neither"},
	{`{"` + strings.Repeat("ä\xff", 200) + `":1}`, "invalid: ä"},
	{`{"Heartbeat":[null]}`, "invalid: Each element"},
	{`{"Heartbeat":[{"Number":0}]}`, "invalid: Each element"},
	{`{"Heartbeat":[{"Number":1.5}]}`, "invalid: Each element"},
	{`{"Heartbeat":[{"Number":9007199254740992}]}`, "invalid: Each element"},
	{`{"SetCredit":[{"Number":1}]}`, "invalid: Credit must be given"},
	{`{"SetCredit":[{"Number":1,"Credit":1,"Ahead":-1}]}`, "invalid: Ahead must"},
	{`{$T,"SendMessage":[{"Number":2,$Q,"MessageBody":"x"}],"SetCredit":[{"Number":1,"Credit":"x"}]}`, "invalid: Credit must"},
	{`{"Unsubscribe":[{"Number":1,"Now":true}]}`, "invalid: Now is not a field"},
}

// BadOperations are invalid operations that must fail without affecting the rest of their frame.
// Each row has the action, its JSON fields, the expected error code and a part of the error message.
var BadOperations = [][4]string{
	{"PurgeQueue", `$Q`, "invalid", "PurgeQueue is not an operation"},
	{"SendMessage", `$Q,"MessageBody":"x","Colour":1`, "invalid", "Colour is not a field"},
	{"SendMessage", `$Q,"MessageBody":"x","MessageBody":"y"`, "invalid_json", "only once"},
	{"SendMessage", "$Q,\"MessageBody\":\"\xff\"", "invalid_json", "UTF-8"},
	{"SendMessage", `$Q,"MessageBody":"x","Priority":10`, "invalid", "Priority"},
	{"SendMessage", `$Q,"MessageBody":"x","Repeat":"yes"`, "invalid", "Repeat must be a whole number"},
	{"SendMessage", `$Q,"MessageBody":"x","Repeat":-1`, "invalid", "Repeat must be a whole number"},
	{"SendMessage", `$Q,"MessageBody":"x","IdempotencyKey":""`, "invalid", "Idempotency"},
	{"SendMessage", `"MessageBody":"x"`, "invalid", "QueueName"},
	{"SendMessage", `"QueueName":"a/b","MessageBody":"x"`, "queue_not_found", ""},
	{"DeleteMessage", `$Q`, "invalid", "ReceiptHandle"},
	{"DeleteMessage", `$Q,"MessageId":"00000000-0000-0000-0000-000000000001"`, "invalid", "MessageId is not a field"},
	{"DeleteMessage", `$Q,"ReceiptHandle":"x","Send":[{"MessageBody":"x"}]`, "invalid", "Send[0].Queue"},
	{"ReturnMessage", `$Q,"MessageId":"00000000-0000-0000-0000-000000000001"`, "invalid", "ReceiptHandle must"},
	{"RenewLease", `$Q,"ReceiptHandle":"x"`, "invalid", "VisibilityTimeout"},
	{"RenewLease", `$Q,"ReceiptHandle":"x","VisibilityTimeout":1,"Progress":"` + strings.Repeat("p", 1025) + `"`, "invalid", "Progress must be at most"},
	{"SendMessage", `$Q,"MessageBody":"x","KeepSeconds":-1`, "invalid", "KeepSeconds must"},
	{"SendMessage", `$Q,"MessageBody":"x","Set":"a\"b"`, "invalid", "Set must"},
	{"DeleteMessage", `$Q,"Result":"r"`, "invalid", "ReceiptHandle"},
	{"PeekMessage", `$Q`, "invalid", "MessageId must be given"},
	{"PeekMessage", `"MessageId":"1"`, "invalid", "QueueName"},
	{"PeekMessage", `$Q,"Filter":{"State":"any"}`, "invalid", "Filter is not a field"},
	{"PeekMessage", `$Q,"MessageId":"1","WaitTimeSeconds":21`, "invalid", "WaitTimeSeconds must"},
	{"PeekMessage", `$Q,"MessageId":"ffff","WaitTimeSeconds":1`, "message_not_found", ""},
	{"Subscribe", `$Q`, "invalid", "VisibilityTimeout"},
	{"Subscribe", `$Q,"VisibilityTimeout":0`, "invalid", "VisibilityTimeout"},
	{"Subscribe", `$Q,"VisibilityTimeout":1,"Slots":0`, "invalid", "Slots"},
	{"Subscribe", `$Q,"VisibilityTimeout":1,"Worker":"` + strings.Repeat("w", 129) + `"`, "invalid", "Worker"},
	{"Subscribe", `"QueueName":"missing","VisibilityTimeout":1`, "queue_not_found", ""},
	{"Heartbeat", `"ReceiptHandles":["x"]`, "invalid", "QueueName"},
	{"Heartbeat", `$Q,"ReceiptHandles":[` + strings.Repeat(`"",`, 1000) + `""]`, "invalid", "at most 1000"},
}
