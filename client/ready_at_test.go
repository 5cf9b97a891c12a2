package client

import (
	"encoding/json/v2"
	"testing"
	"time"
)

var christmas = time.Date(2026, 12, 25, 10, 0, 0, 0, time.FixedZone("", 3600))

func TestSendWithReadyAt(t *testing.T) {
	node := newFakeNode(t, says(200, `{"MessageId":"7","Duplicate":true}`))
	m := Message{Body: "x", ReadyAt: christmas}
	if sent, err := newTestClient(t, node.URL).Send(t.Context(), "q", m); err != nil || sent != (Sent{"7", true}) {
		t.Errorf("got %+v, %v", sent, err)
	}
	var again Message
	text, err := json.Marshal(m)
	if err != nil || json.Unmarshal(text, &again) != nil || !again.ReadyAt.Equal(christmas) {
		t.Errorf("%s became %+v, %v", text, again, err)
	}
}
