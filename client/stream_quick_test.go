package client

import (
	"encoding/json/v2"
	"reflect"
	"strings"
	"testing"
)

func TestBothDecodersOfJobsAgree(t *testing.T) {
	const job = `{"MessageId":"1","ReceiptHandle":"h","Body":"{\"a\":\u00e9}","Attributes":{"a":"b"},"SystemAttributes":{"Priority":"0","Set":"s"}`
	for _, whole := range []string{
		`{"Time":7,"Subscription":3,"Workflow":true,"Rollbacks":true,"Level":7,"Messages":[` + job +
			`,"Compensates":{"Step":"a","Values":[null,"1"]}}]}`,
		`{"Time":7,"Subscription":3,"Workflow":true,"Rollbacks":true,"Messages":[` + job + `,"Restarts":2}]}`,
		`{"Time":7,"Subscription":3,"MaxAttempts":0,"Workflow":false,"Messages":[` + job + `}]}`,
		`{"Time":7,"Subscription":3,"MaxAttempts":2,"Workflow":true,"Messages":[` + job +
			`,"Tries":[{"Name":"a","Count":1}],"Uncounted":true}]}`,
		`{"Time":7,"Subscription":3,"MaxAttempts":0,"Messages":[` + job + `}]}`,
		`{"Time":7,"Subscription":3,"Messages":[` + job + `,"Topic":"t"},` + job + `,"Topic":"u","Confirm":true},` + job + `}]}`,
		`{"Time":7,"Subscription":3,"MaxAttempts":12,"Messages":[` + job + `,"Steps":[{"Kind":"child","Name":"a","Index":0}]}]}`,
		`{"Time":7,"Subscription":3,"Messages":[` + job + `},` + job + `,"Confirm":true,"Alone":true},` + job + `,"New":1},` +
			strings.Replace(job, `"b"`, `{"DataType":"Number","StringValue":"1"}`, 1) + `}]}`,
	} {
		for i := range len(whole) + 1 { // without one byte, and at last the whole frame
			text := []byte(whole[:i] + whole[min(i+1, len(whole)):])
			var quick, slow jobFrame
			if !quick.decodeQuickly(text) {
				if i == len(whole) {
					t.Errorf("%s was not read", text)
				}
			} else if err := json.Unmarshal(text, &slow); err != nil || !reflect.DeepEqual(quick, slow) {
				t.Errorf("%s is %+v, want %+v, %v", text, quick, slow, err)
			}
		}
	}
}
