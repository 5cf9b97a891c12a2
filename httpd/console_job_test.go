package httpd

import (
	"fmt"
	"testing"
	"time"
)

func TestAJobThatPollsCanBeStopped(t *testing.T) {
	const pause = `"Wait":{"Kind":"sleep","Name":"pause-%d"},"DelaySeconds":5`
	for action, says := range map[string]string{"stop-job": "The job has got the stop", "stop": "1 message is stopped"} {
		c := newCheckout(t)
		c.charge()
		c.returnAs("delayed", fmt.Sprintf(pause, 1))
		page := c.openPage("/queue?name=q")
		if action == "stop-job" {
			page = c.openPage("/queue/message?name=q&id=" + c.id)
		}
		dialog := page.pressButton(action, page.checkboxes()...)
		dialog.says("rolls back")

		c.pass(6 * time.Second)
		c.receive()
		c.returnAs("delayed", fmt.Sprintf(pause, 2))
		dialog.confirm().says(says)
		c.shows(c.do("GET", "/v1/queues/refunds", ""), `{"ready":1}`)
	}
}

func TestARefusedSignalPromisesNothingAndKeepsItsValue(t *testing.T) {
	c := newCheckout(t)
	c.returnAs("delayed", `"Wait":{"Kind":"signal","Name":"approval"}`)
	dialog := c.openPage("/queue/message?name=q&id=" + c.id).pressButton("signal")
	c.pass(time.Second)
	c.shows(c.action("q", "SignalMessage", `"MessageId":%q,"Name":"approval"`, c.id), `{}`)
	dialog.confirm("value", "checked by Ada").says("has moved on", "checked by Ada").omits("The signal stays")
}
