package sqs

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

// FuzzRequests sends hostile requests of both protocols to a queue. Each one must get a response that clients can read.
func FuzzRequests(f *testing.F) {
	names := Actions()
	slices.Sort(names)
	for i := range names {
		f.Add(uint8(i), false, "QueueUrl=%eb&QueueName=%eb")
		f.Add(uint8(i), true, `{"QueueUrl":"%eb"}`)
		f.Add(uint8(i), true, `{"QueueUrl":"http://h/000000000000/q","MessageBody":"x","Entries":[{"Id":"a","MessageBody":"y"}],"Attributes":{"Policy":"{}"}}`)
		f.Add(uint8(i), false, "QueueUrl=q&MessageBody=x&SendMessageBatchRequestEntry.1.Id=a&Attribute.1.Name=Policy&Attribute.1.Value=1&Tag.2.Key=k&TagKey.1=k")
	}
	f.Add(uint8(0), false, "A.1.2.3=4&A=5&A..=6&MessageAttribute.1.Value.BinaryValue=%&SendMessageBatchRequestEntry.99999999999999999999.Id=1")
	m := newMachine(f)
	f.Fuzz(func(t *testing.T, action uint8, isJSON bool, body string) {
		m.t = t
		m.json("CreateQueue", `{"QueueName":"q"}`) // an earlier request may have deleted it
		name := names[int(action)%len(names)]
		r := httptest.NewRequest(http.MethodPost, "/000000000000/q", nil)
		if isJSON {
			r.Header.Set(TargetHeader, targetPrefix+name)
		} else {
			body = "Action=" + name + "&" + body
		}
		out := m.serve(r, body)
		if out.Status != http.StatusOK && out.Status/100 != 4 {
			t.Fatalf("%s %q: %d %s", name, body, out.Status, out.Body)
		}
		if isJSON && len(out.Body) > 0 && !jsontext.Value(out.Body).IsValid() {
			t.Fatalf("%s %q gives invalid JSON: %s", name, body, out.Body)
		}
		if err := checkXML(out.Body); !isJSON && err != nil {
			t.Fatalf("%s %q gives invalid XML: %v in %s", name, body, err, out.Body)
		}
	})
}

func checkXML(text []byte) error {
	d := xml.NewDecoder(bytes.NewReader(text))
	for {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}
