package sqs

import (
	"encoding/json/v2"
	"net/url"
	"strings"
	"testing"
)

func TestCharactersOfAttributes(t *testing.T) {
	const accepted, rejected = "MD5OfMessageAttributes", "InvalidParameterValue"
	m := newMachine(t)
	q := m.create("q", "")
	for _, c := range []struct{ name, value, want string }{
		{"größe.1", "v", accepted},
		{"注文.नाम", "v", accepted},
		{strings.Repeat("ä", 256), "v", accepted},
		{strings.Repeat("ä", 257), "v", rejected},
		{"a§", "v", rejected},
		{"ä..ö", "v", rejected},
		{"a\b", "v", rejected},
		{"a", "v\b", rejected},
		{"a", "v\t\r\n", accepted},
	} {
		attributes, _ := json.Marshal(map[string]attribute{c.name: {DataType: "String", StringValue: &c.value}})
		fields := `"MessageBody":"x","MessageAttributes":` + string(attributes)
		form := "&MessageBody=x&MessageAttribute.1.Value.DataType=String&MessageAttribute.1.Name=" + url.QueryEscape(c.name) +
			"&MessageAttribute.1.Value.StringValue=" + url.QueryEscape(c.value)
		for i, got := range []Response{
			m.json("SendMessage", q+","+fields+"}"),
			m.json("SendMessageBatch", q+`,"Entries":[{"Id":"a",`+fields+"}]}"),
			m.query("/", "QueueUrl=q&Action=SendMessage"+form),
			m.query("/", "QueueUrl=q&Action=SendMessageBatch"+strings.ReplaceAll("&Id=a"+form, "&", "&SendMessageBatchRequestEntry.1.")),
		} {
			if !strings.Contains(string(got.Body), c.want) {
				t.Errorf("%q=%q in request %d: %s, want %s", c.name, c.value, i, got.Body, c.want)
			} else if c.want == accepted && m.receive(q + `,"MessageAttributeNames":["All"]`)[0].Attributes[c.name].StringValue == nil {
				t.Errorf("%q of request %d has not arrived", c.name, i)
			}
		}
	}
}
