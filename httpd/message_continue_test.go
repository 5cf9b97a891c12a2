package httpd

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
)

const continuingFields = `"MessageBody":"x","Continues":"q"`

func TestContinuingSendNeedsReceive(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("PATCH", "/v1/quotas/q", `{"full":true}`)
	a.expectError(a.action("q", "SendMessage", `"MessageBody":"x"`), 429, fsm.CodeQueueFull)
	a.shows(a.action("q", "SendMessage", continuingFields), `{"status":"sent"}`)
	a.shows(a.action("q", "SendMessageBatch", `"Entries":[{"Id":"a",%s}]`, continuingFields), `{"Failed":[]}`)
	a.rejectsWith(a.action("q", "SendMessage", `"MessageBody":"x","Continues":"q*"`), 400, fsm.CodeInvalid, "Continues must")
	a.token = a.keyWith("send q")
	a.rejectsWith(a.action("q", "SendMessage", continuingFields), 403, fsm.CodeForbidden, "receive q")
}

// Nodes of 0.5 ignore the field in a single send, and reject it in a batch.
func TestContinuingSendDuringAnUpgrade(t *testing.T) {
	a := newUpgradingAPI(t, 4)
	r := a.action("q", "SendMessage", continuingFields+`,"MessageDeduplicationId":"k","IfExists":"once"`)
	if ignored := r.header.Get(ignoredHeader); r.status != 200 || ignored != `["Continues"]` {
		t.Errorf("%d %s, ignored %s", r.status, r.body, ignored)
	}
	a.expectError(a.action("q", "SendMessageBatch", `"Entries":[{"Id":"a",%s}]`, continuingFields), 409, fsm.CodeUpgradeUnfinished)
}
