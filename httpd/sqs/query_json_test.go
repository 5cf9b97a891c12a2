package sqs

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestQueryRespondsAsTheClientAccepts(t *testing.T) {
	const asJSON, entry = "application/json", "&SendMessageBatchRequestEntry."
	m := newMachine(t)
	m.create("q", "")
	for _, c := range []struct{ accept, form, want string }{
		{"", "ReceiveMessage", "<ReceiveMessageResult/>"},
		{"application/json, text/plain, */*", "ReceiveMessage", "<ReceiveMessageResult/>"},
		{asJSON, "", "<UnknownOperationException/>"},
		{asJSON, "ReceiveMessage", `{"ReceiveMessageResponse":{"ReceiveMessageResult":{"messages":null},"ResponseMetadata":{"RequestId":"id"}}}`},
		{asJSON, "TagQueue&Tag.Key=k&Tag.Value=v", `{"TagQueueResponse":{"ResponseMetadata":{"RequestId":"id"}}}`},
		{"Application/JSON; charset=utf-8", "ListQueueTags", `{"Tags":[{"Key":"k","Value":"v"}]}`},
		{asJSON, "ListQueues", `"queueUrls":["http://localhost:9080/000000000000/q"]`},
		{asJSON, "GetQueueAttributes&AttributeName=DelaySeconds", `{"Attributes":[{"Name":"DelaySeconds","Value":"0"}]}`},
		{asJSON, "SendMessage&MessageBody=x&MessageAttribute.Name=b&MessageAttribute.Value.DataType=Binary&MessageAttribute.Value.BinaryValue=AQID", `"SequenceNumber":null`},
		{asJSON, "ReceiveMessage&MessageAttributeName=All", `[{"Name":"b","Value":{"BinaryValue":"AQID","DataType":"Binary","StringValue":null}}]`},
		{asJSON, "SendMessageBatch" + entry + "1.Id=a" + entry + "1.MessageBody=x", `{"Failed":[],"Successful":[{"Id":"a","MD5OfMessageAttributes":null,`},
		{asJSON, "SendMessageBatch" + entry + "1.Id=a", `"SenderFault":true}],"Successful":[]}`},
		{asJSON, "Fly", `{"Error":{"Code":"InvalidAction","Message":"The action Fly is not valid for this endpoint.","Type":"Sender"},"RequestId":"id"}`},
		{asJSON, "%ff", "The action \ufffd is not valid"},
	} {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.Header.Set("Accept", c.accept)
		got := m.serve(r, "QueueUrl=q&Action="+c.form)
		if !strings.Contains(string(got.Body), c.want) || (got.Header["Content-Type"] == asJSON) == (c.want[0] == '<') {
			t.Errorf("%s: %s %s, want %s", c.form, got.Header["Content-Type"], got.Body, c.want)
		}
	}
}
