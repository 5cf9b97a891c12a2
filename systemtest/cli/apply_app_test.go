//go:build long || system

package cli

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const appExport = `{"queues": [
  {"name": "shop.paid", "app": "shop/python", "topic": true},
  {"name": "shop.mail", "app": "shop/python", "topics": ["shop.paid"], "if_exists": "once", "max_per_second": 5}],
 "schedules": [{"name": "shop.mail", "queue": "shop.mail", "cron": "0 0 0 29 2 *",
   "message": {"MessageBody": "null", "MessageDeduplicationId": "cron", "IfExists": "ignore"}}]}`

func TestApplyAnExportOfAnApp(t *testing.T) {
	t.Parallel()
	a := newApplier(t)
	a.apply(appExport, "", "create queue shop.paid\ncreate queue shop.mail\ncreate schedule shop.mail")
	a.apply(appExport, "--dry-run", "")
	q, err := a.api.Queue(t.Context(), "shop.mail")
	if must(t, err); q.MaxAttempts != 20 || q.KeepFinished != 86_400 || q.DeduplicationWindow != 86_400 || q.Tags["fastqueue.app"] != "shop/python" {
		t.Errorf("got the queue %+v", q)
	}

	const bare = `queues: [{name: shop.mail, app: shop/python, if_exists: once}]`
	a.apply(bare, "", "update queue shop.mail\n  max_per_second: 5 -> 0\n  topics: [\"shop.paid\"] -> []\nupdate schedule shop.mail\n  paused: false -> true")
	// The export of the previous release has the defaults and the tag instead of app.
	a.apply(`queues: [{name: shop.mail, max_length: 1000000, max_attempts: 20, max_retry_delay: 1h, keep_finished: 1d, deduplication_window: 1d,
		tags: {fastqueue.app: shop/python}}]`, "", "")
	q, err = a.api.Queue(t.Context(), "shop.mail")
	if must(t, err); q.DeployRecord["fastqueue.ended.shop.paid"] == "" || q.DeployRecord["fastqueue.paused"] == "" {
		t.Errorf("got the record %v", q.DeployRecord)
	}
	exported := a.OK("export")
	if !strings.Contains(exported, "fastqueue.ended.shop.paid") {
		t.Errorf("the export lacks the record: %s", exported)
	}
	a.apply(exported, "--dry-run", "")

	a.OK("send", "shop.mail", "null")
	renamed := strings.ReplaceAll(bare, "shop.mail", "shop.send_mail")
	a.rejects(renamed, harness.ExitUsage, "no longer has shop.mail")
	a.apply(renamed+"\nremote: [shop.mail]", "", "create queue shop.send_mail")
}

func TestApplyPrunesNoScheduleOfAnotherPart(t *testing.T) {
	t.Parallel()
	a := newApplier(t)
	a.OK("apply", "-f", a.File("python.json", appExport))
	a.apply("{queues: [{name: shop.stock, app: shop/go}], schedules: []}", "--prune", "create queue shop.stock",
		"The schedule shop.mail is not in the file, but stays")
	a.apply("{queues: [{name: shop.other, app: shop/python}], schedules: []}", "--prune", `create queue shop.other
update schedule shop.mail
  paused: false -> true
update queue shop.mail
  topics: ["shop.paid"] -> []`)
}
