package app

import (
	"os"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
)

// checkKey warns of the first job that "once" cannot protect. The other modes get no warning: they
// suit child jobs and compensations, whose deliveries look like those of a send without a key.
func (j *Job[In, Out]) checkKey(d client.Delivery) {
	if j.ifExists != client.IfExistsOnce || d.Key() != "" {
		return
	}
	_, endsSet := d.Attributes["fastqueue.set"]
	sender := d.SystemAttributes["SenderId"] // schedules, notices of OnDead and tests have none
	if sender == "" || d.Topic != "" || d.DiedIn() != "" || endsSet || j.hasMissedKey.Swap(true) {
		return
	}
	j.app.warn("missing_key", `a job has no key, so "once" does not apply, and duplicates can run. `+
		"Give each sender the Key and IfExists, also in app.Remote. "+
		"A child job or compensation never has a key, and needs an idempotent handler",
		"queue", j.name, "id", d.MessageID, "sender", sender)
}

// warn logs the mistake of another program, which is no error even in strict mode.
func (a *App) warn(code, text string, attributes ...any) {
	silenced := strings.Fields(strings.ReplaceAll(os.Getenv("FASTQUEUE_SILENCE"), ",", " "))
	if !slices.Contains(silenced, code) {
		a.log().Warn("fastqueue: "+text, append(attributes, "code", code)...)
	}
}
