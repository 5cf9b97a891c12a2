package stream

import (
	"bytes"
	"reflect"
	"testing"
)

const usualFrame = `{"Time":5,"LowestOpen":1,"SendMessage":[{"Number":1,"QueueName":"q","MessageBody":"{\"a\":\u00e9}"},` +
	`{"Number":2,"QueueName":"r","MessageBody":"}","MessageAttributes":{"a":"b"}},` +
	`{"Number":4,"QueueName":"r","KeepSeconds":60,"MessageBody":"b","Priority":1,"MessageGroupId":"g","MessageDeduplicationId":"k"}],` +
	`"DeleteMessage":[{"Number":3,"QueueName":"r","ReceiptHandle":"h"},{"Number":5,"QueueName":"r","ReceiptHandle":"h","Result":"1"}],` +
	`"SetCredit":[{"Number":9,"Credit":-1,"Ahead":0},{"Number":8,"Credit":12,"Ahead":3}],"Heartbeat":[]}`

func TestUsualFrameIsDecodedQuickly(t *testing.T) {
	if f := new(frame); !f.decodeQuickly([]byte(usualFrame)) || len(f.operations) != 7 {
		t.Errorf("it has read %d operations", len(f.operations))
	}
}

func FuzzBothDecodersOfFramesAgree(f *testing.F) {
	for i := range usualFrame {
		f.Add([]byte(usualFrame[:i] + usualFrame[i+1:]))
	}
	f.Add([]byte(usualFrame))
	f.Fuzz(func(t *testing.T, text []byte) {
		var quick, slow frame
		if !quick.decodeQuickly(text) {
			return
		}
		err := slow.decode(bytes.NewBuffer(text))
		if err != nil || quick.time != slow.time || quick.lowestOpen != slow.lowestOpen || !reflect.DeepEqual(quick.operations, slow.operations) {
			t.Errorf("%+v, want %+v, %v", quick.operations, slow.operations, err)
		}
	})
}
