package client

import (
	"encoding/json/v2"
	"testing"
)

// TestEmptyTextsAreSent checks texts for which empty is a value, unlike a missing one.
func TestEmptyTextsAreSent(t *testing.T) {
	none := ""
	for want, value := range map[string]any{
		`{"dead_letter_queue":""}`:               QueueUpdate{DeadLetterQueue: &none},
		`{"DataType":"String","StringValue":""}`: Attribute{DataType: "String"},
	} {
		if got, err := json.Marshal(value); err != nil || string(got) != want {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
}
