package httpd

import (
	"testing"
	"time"
)

const confirmationNeeded = "confirmation_needed"

func TestRetentionThatDeletesNeedsTheirNumber(t *testing.T) {
	a := newQueueAPI(t, "")
	for range 3 {
		a.sendTo("q", "")
	}
	a.pass(2 * time.Minute)
	a.sendTo("q", "")
	a.must("PATCH", "/v1/queues/q", `{"retention":3600}`)
	for _, body := range []string{`{"retention":60}`, `{"retention":60,"delete_up_to":2}`} {
		a.rejectsWith(a.do("PATCH", "/v1/queues/q", body), 409, confirmationNeeded, "queue update q --delete-up-to 3")
	}
	a.expectError(a.do("PATCH", "/v1/queues/q", `{"retention":60,"delete_up_to":-1}`), 400, "invalid")
	a.pass(time.Second)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"message_count":4,"retention":3600}`)
	a.must("PATCH", "/v1/queues/q", `{"retention":60,"delete_up_to":3}`)
	a.pass(time.Second)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"message_count":1,"retention":60}`)
}

func TestCompensationsNeedForce(t *testing.T) {
	for _, forced := range [][2]string{{"POST", "/v1/queues/q/purge?force=true"}, {"DELETE", "/v1/queues/q"}} {
		c := newCheckout(t)
		c.charge()
		c.rejectsWith(c.do("POST", "/v1/queues/q/purge", ""), 409, confirmationNeeded, "force=true")
		c.expectError(c.do("DELETE", "/v1/queues/q?force=false", ""), 409, confirmationNeeded)
		c.expectError(c.do("DELETE", "/v1/queues/q?force=no", ""), 400, "invalid")
		c.shows(c.do("GET", "/v1/queues/q", ""), `{"message_count":1}`)
		c.must(forced[0], forced[1], "")
	}
}

func TestOnceKeysNeedForce(t *testing.T) {
	for _, keep := range []string{"0", "600"} {
		a := newQueueAPI(t, `,"keep_finished":`+keep)
		_, receipt := a.startJob("q", `,"MessageDeduplicationId":"k","IfExists":"once"`)
		a.finishJob("q", receipt, "")
		a.expectError(a.do("POST", "/v1/queues/q/purge", ""), 409, confirmationNeeded)
		for _, condition := range []string{"if-empty", "if-unused"} {
			a.expectError(a.do("DELETE", "/v1/queues/q/"+condition, ""), 409, confirmationNeeded)
		}
		a.pass(time.Hour)
		a.must("DELETE", "/v1/queues/q/if-unused", "")
	}
}
