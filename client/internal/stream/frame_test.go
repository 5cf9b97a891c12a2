package stream

import (
	"encoding/json/v2"
	"reflect"
	"testing"
)

func TestBothDecodersOfResultsAgree(t *testing.T) {
	for _, whole := range []string{
		`{"Time":7}`,
		`{"Time":7,"Results":[{"Number":1,"MessageId":"1"},{"Number":2},{"Number":3,"MessageId":"2","Duplicate":true},{"Number":4,"Error":{"code":"}"}}]}`,
	} {
		for i := range len(whole) + 1 { // without one byte, and at last the whole frame
			text := []byte(whole[:i] + whole[min(i+1, len(whole)):])
			var quick, slow nodeFrame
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
