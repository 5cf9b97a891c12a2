package sqs

import (
	"regexp"
	"strings"
	"testing"
)

// SDKs of different ages write the same list in different ways.
func TestListsInForms(t *testing.T) {
	const entry = "SendMessageBatchRequestEntry"
	for _, c := range []struct{ form, then, want string }{
		{"TagQueue&Tags.1.Key=k&Tags.1.Value=v", "ListQueueTags", "<Tag><Key>k</Key><Value>v</Value></Tag>"},
		{"TagQueue&Tag.Key=k&Tag.Value=v", "ListQueueTags", "<Tag><Key>k</Key><Value>v</Value></Tag>"},
		{"TagQueue&Tag.0.Key=a&Tag.1.Key=b", "ListQueueTags", "<Key>a</Key><Value></Value></Tag><Tag><Key>b</Key>"},
		{"UntagQueue&TagKey=old", "ListQueueTags", "<ListQueueTagsResult/>"},
		{"UntagQueue&TagKeys.1=old", "ListQueueTags", "<ListQueueTagsResult/>"},
		{"CreateQueue&QueueName=r&Tags.1.Key=k&Tags.1.Value=v", "ListQueueTags&QueueUrl=r", "<Key>k</Key>"},
		{"CreateQueue&QueueName=r&tags.1.Key=k&tags.1.Value=v", "ListQueueTags&QueueUrl=r", "<Key>k</Key>"},
		{"SetQueueAttributes&Attribute.Name=DelaySeconds&Attribute.Value=7", "GetQueueAttributes&AttributeName=DelaySeconds", "<Value>7</Value>"},
		{"SetQueueAttributes&Attributes.1.Name=DelaySeconds&Attributes.1.Value=7", "GetQueueAttributes&AttributeNames.1=DelaySeconds", "<Value>7</Value>"},
		{"GetQueueAttributes&AttributeName=All", "", "<Name>QueueArn</Name>"},
		{"GetQueueAttributes&AttributeName=&AttributeNames=", "", "<GetQueueAttributesResult/>"}, // an empty list
		{"SendMessage&MessageBody=x", "ReceiveMessage&AttributeName=All", "<Name>SentTimestamp</Name>"},
		{"SendMessageBatch&" + entry + ".01.Id=a&" + entry + ".01.MessageBody=x", "ReceiveMessage", "<Body>x</Body>"},
		{
			"SendMessageBatch&" + entry + ".10.Id=d&" + entry + ".2.Id=c&" + entry + ".1.Id=b&" + entry + ".01.Id=a&" + entry + ".99999999999999999999.Id=e",
			"", "<Id>a</Id>.*<Id>b</Id>.*<Id>c</Id>.*<Id>d</Id>.*<Id>e</Id>",
		},
		{"SendMessageBatch&Entries.member.1.Id=a&Entries.member.1.MessageBody=x", "ReceiveMessage", "<Body>x</Body>"},
	} {
		m := newMachine(t)
		m.must("CreateQueue", `{"QueueName":"q","tags":{"old":""}}`)
		var got Response
		for form := range strings.FieldsSeq(c.form + " " + c.then) {
			if !strings.Contains(form, "QueueUrl") {
				form += "&QueueUrl=q"
			}
			if got = m.query("/", "Action="+form); got.Status != 200 {
				t.Errorf("%s: %d %s", form, got.Status, got.Body)
			}
		}
		if !regexp.MustCompile(c.want).Match(got.Body) {
			t.Errorf("%s: %s, want %s", c.form, got.Body, c.want)
		}
	}
}

func TestItemWithAnInvalidNumber(t *testing.T) {
	m := newMachine(t)
	m.create("q", "")
	for _, number := range []string{"%2B1", "-1", "x", ""} {
		if got := m.query("/000000000000/q", "Action=DeleteMessageBatch&DeleteMessageBatchRequestEntry."+number+".Id=a"); got.Status != 400 {
			t.Errorf("%s: %d %s", number, got.Status, got.Body)
		}
	}
}
