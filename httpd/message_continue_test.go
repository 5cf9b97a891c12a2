package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

const continuingFields = `"MessageBody":"x","Continues":"q"`

func TestContinuingSendNeedsReceive(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("PATCH", "/v1/quotas/q", `{"full":true}`)
	a.expectError(a.action("q", "SendMessage", `"MessageBody":"x"`), 429, errcode.QueueFull)
	a.shows(a.action("q", "SendMessage", continuingFields), `{"status":"sent"}`)
	a.shows(a.action("q", "SendMessageBatch", `"Entries":[{"Id":"a",%s}]`, continuingFields), `{"Failed":[]}`)
	a.rejectsWith(a.action("q", "SendMessage", `"MessageBody":"x","Continues":"q*"`), 400, errcode.Invalid, "Continues must")
	a.token = a.keyWith("send q")
	a.rejectsWith(a.action("q", "SendMessage", continuingFields), 403, errcode.Forbidden, "receive q")
}

const overflowingFields = continuingFields + `,"OverflowOwnQueue":true`

func TestOverflowOfTheOwnQueueHasABound(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("PATCH", "/v1/queues/q", `{"max_length":1}`)
	entries := make([]string, 999)
	for i := range entries {
		entries[i] = fmt.Sprintf(`{"Id":"%d",%s}`, i, overflowingFields)
	}
	a.shows(a.action("q", "SendMessageBatch", `"Entries":[%s]`, strings.Join(entries, ",")), `{"Failed":[]}`)
	a.expectError(a.action("q", "SendMessage", continuingFields), 429, errcode.QueueFull)
	a.shows(a.action("q", "SendMessage", overflowingFields), `{"status":"sent"}`)
	a.expectError(a.action("q", "SendMessage", overflowingFields), 429, errcode.QueueFull)
}
