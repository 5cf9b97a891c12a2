package httpd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const cronMessage = `{"MessageBody":"null","MessageDeduplicationId":"cron","IfExists":"ignore"}`

// jobType declares the queue shop.NAME. Each setting begins with a comma.
func jobType(name, settings string) string {
	return `{"name":"shop.` + name + `","app":"shop/python"` + settings + `}`
}

func cronOf(name, cron string) string {
	return `,"schedules":[{"name":"shop.` + name + `","queue":"shop.` + name + `","cron":"` + cron + `","time_zone":"UTC","message":` + cronMessage + `}]`
}

func declarations(mode, more string, queues ...string) string {
	return `{"mode":"` + mode + `","app":"shop/python","queues":[` + strings.Join(queues, ",") + `]` + more + `}`
}

func (a *testAPI) deploy(mode, more string, queues ...string) reply {
	a.t.Helper()
	return a.must("POST", deploymentsPath, declarations(mode, more, queues...))
}

func (r reply) list(field string) (texts []string) {
	for _, one := range r.fields[field].([]any) {
		texts = append(texts, one.(string))
	}
	return texts
}

func (a *testAPI) lists(r reply, field string, want ...string) {
	a.t.Helper()
	if got := r.list(field); !slices.Equal(got, want) {
		a.t.Errorf("got the %s %q, want %q", field, got, want)
	}
}

func (a *testAPI) notes(r reply, part string) {
	a.t.Helper()
	if !strings.Contains(strings.Join(r.list("notes"), "\n"), part) {
		a.t.Errorf("no note has %q: %s", part, r.body)
	}
}

func (a *testAPI) queueHas(name, fields string) {
	a.t.Helper()
	a.shows(a.do("GET", "/v1/queues/"+name, ""), fields)
}

func TestDeploymentCreatesInOrderWithDefaults(t *testing.T) {
	for name, newAPI := range map[string]func(*testing.T) *testAPI{"today": newStateAPI, "during an upgrade": newUpgradingAPI} {
		t.Run(name, func(t *testing.T) {
			a := newAPI(t)
			queues := []string{
				jobType("pay", `,"on_dead":"shop.alarm","limited_by":"shop.bank","topics":["shop.paid"],"if_exists":"once","retry_delay":7200`),
				jobType("alarm", `,"max_attempts":0,"delay":null`), jobType("bank", `,"limiter":true,"max_leased":1`), jobType("paid", `,"topic":true`),
			}
			a.lists(a.deploy("plan", cronOf("alarm", "0 2 * * *"), queues...), "ready")
			a.lists(a.deploy("sync", cronOf("alarm", "0 2 * * *"), queues...), "changes",
				"create queue shop.bank", "create queue shop.paid", "create queue shop.alarm", "create queue shop.pay", "create schedule shop.alarm")
			a.queueHas("shop.pay", `{"max_attempts":20,"max_length":1000000,"keep_finished":86400,"max_retry_delay":7200,"deduplication_window":86400}`)
			a.queueHas("shop.alarm", `{"max_attempts":0,"max_retry_delay":3600,"deduplication_window":300}`)
			a.queueHas("shop.paid", `{"max_attempts":0,"keep_finished":0}`)
			for _, mode := range []string{"sync", "prune", "work", "send", "plan"} {
				again := a.deploy(mode, cronOf("alarm", "0 0 2 * * *"), queues...)
				a.lists(again, "changes")
				a.lists(again, "notes")
				a.lists(again, "ready", "shop.pay", "shop.alarm", "shop.bank", "shop.paid")
			}
		})
	}
}

func TestDefaultsOfClients(t *testing.T) {
	a := newStateAPI(t)
	for i, one := range [][2]string{
		{``, `{"max_attempts":0,"max_length":10000,"max_retry_delay":300,"keep_finished":0}`},
		{`,"defaults":"client"`, `{"max_attempts":20,"max_length":1000000,"max_retry_delay":3600,"keep_finished":0}`},
		{`,"defaults":"job","max_attempts":0`, `{"max_attempts":0,"keep_finished":86400}`},
		{`,"defaults":"job","delete_when_idle":60`, `{"max_attempts":0,"keep_finished":0}`},
		{`,"defaults":"job","topic":true`, `{"max_attempts":0,"keep_finished":0}`},
	} {
		a.must("POST", "/v1/queues", fmt.Sprintf(`{"name":"direct%d"%s}`, i, one[0]))
		a.must("POST", deploymentsPath, fmt.Sprintf(`{"mode":"create","queues":[{"name":"planned%d"%s}]}`, i, one[0]))
		a.queueHas(fmt.Sprint("direct", i), one[1])
		a.queueHas(fmt.Sprint("planned", i), one[1])
	}
	a.rejectsWith(a.do("POST", "/v1/queues", `{"name":"x","defaults":"app"}`), 400, "invalid", "defaults must be client or job")
}

func TestCreateChangesNoQueue(t *testing.T) {
	a := newQueueAPI(t, `,"max_attempts":3`)
	a.must("POST", "/v1/queues", `{"name":"news","topic":true}`)
	create := func(fields string) reply {
		return a.do("POST", deploymentsPath, `{"mode":"create","queues":[{"name":"q","defaults":"client"`+fields+`}]}`)
	}
	a.as(a.keyWith("send q"), func() {
		a.lists(create(""), "notes")
		a.notes(create(`,"max_attempts":4,"fifo":true`), "fifo: false -> true; max_attempts: 3 -> 4")
		a.rejectsWith(create(`,"topic":true`), 409, "queue_exists", "topic: false")
		a.rejectsWith(create(`,"topics":["news"]`), 409, "queue_exists", "does not subscribe to news")
	})
	a.notes(create(`,"dead_letter_queue":"later"`), "There is no queue later yet")
	a.queueHas("q", `{"max_attempts":3,"topics":[],"dead_letter_queue":""}`)
	a.must("PATCH", "/v1/queues/q", `{"topics":["news"]}`)
	a.notes(create(`,"topics":[]`), `topics: ["news"] -> []`)
}

func TestBadDeclarationChangesNothing(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true
	good := jobType("good", "")
	for body, detail := range map[string]string{
		declarations("sync", "", good, jobType("bad", `,"max_attempts":1001`)):     "queue shop.bad: max_attempts must",
		declarations("sync", "", good, jobType("bad", `,"max_attempts":"3"`)):      "queue shop.bad: max_attempts must",
		declarations("sync", "", good, jobType("bad", `,"max_atempts":3`)):         "max_atempts",
		declarations("sync", "", good, jobType("bad", `,"on_dead":["a"]`)):         "on_dead",
		declarations("sync", "", good, jobType("bad", `,"if_exists":"twice"`)):     "if_exists must",
		declarations("sync", "", good, good):                                       "given only once",
		declarations("sync", cronOf("good", "61 * * * *"), good):                   "schedule shop.good: cron must",
		declarations("sync", cronOf("good", "CRON_TZ=EST 0 9 * * *"), good):        "America/New_York",
		declarations("sync", `,"remote":["a b"]`, good):                            "remote must",
		declarations("sync", "", slices.Repeat([]string{"{}"}, 200_000)...):        "at most 100000 commas",
		declarations("deploy", "", good):                                           "mode must",
		`{"mode":"sync","app":"shop","queues":[` + good + `]}`:                     "app must",
		declarations("sync", "", good, jobType("bad", `,"nonblocking_topics":[]`)): "nonblocking_topics must",
	} {
		a.rejectsWith(a.do("POST", deploymentsPath, body), 400, "invalid", detail)
	}
	a.shows(a.do("GET", "/v1/queues", ""), `{"queues":[]}`)
}

func TestMistakeOfAnotherJobTypeStopsNoSenderOrWorker(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true
	queues := []string{jobType("good", ""), jobType("bad", `,"max_attempts":1001`), jobType("report", "")}
	for _, mode := range []string{"send", "work"} {
		r := a.deploy(mode, cronOf("report", "61 * * * *")+`,"needs":["shop.good"]`, queues...)
		a.notes(r, "queue shop.bad: max_attempts must")
		a.lists(r, "ready", "shop.good", "shop.report")
		a.expectError(a.do("POST", deploymentsPath, declarations(mode, `,"needs":["shop.bad"]`, queues...)), 400, "invalid")
	}
	queues = []string{jobType("good", ""), jobType("paid", `,"topic":true`), jobType("bad", `,"max_attempts":1001,"topics":["shop.paid"]`)}
	a.deploy("sync", "", queues[:2]...)
	a.lists(a.deploy("send", `,"needs":["shop.good"]`, queues...), "ready", "shop.good")
	a.expectError(a.do("POST", deploymentsPath, declarations("send", `,"needs":["shop.paid"]`, queues...)), 400, "invalid")
}

func TestErrorListsEarlierChanges(t *testing.T) {
	a := newStateAPI(t)
	body := declarations("sync", "", jobType("bank", `,"limiter":true`), jobType("pay", `,"topics":["other.paid"]`))
	a.rejectsWith(a.do("POST", deploymentsPath, body), 404, "queue_not_found", "Changes made before that (1): create queue shop.bank.")
	a.must("POST", "/v1/queues", `{"name":"other.paid","topic":true}`)
	a.lists(a.must("POST", deploymentsPath, body), "changes", "create queue shop.pay")
}

func TestOnlySyncChangesSettings(t *testing.T) {
	a := newStateAPI(t)
	a.deploy("sync", cronOf("mail", "0 2 * * *"), jobType("mail", `,"max_attempts":5`))
	a.must("PATCH", "/v1/queues/shop.mail", `{"paused":true,"tags":{"team":"a"},"delay":3}`)
	a.must("PATCH", "/v1/schedules/shop.mail", `{"paused":true}`)
	more := cronOf("mail", "0 3 * * *") + `,"needs":["shop.mail"]`
	a.lists(a.deploy("send", more, jobType("mail", "")), "notes")
	worker := a.deploy("work", more, jobType("mail", ""))
	a.notes(worker, "max_attempts: 5 -> 20")
	a.notes(worker, `cron: "0 2 * * *" -> "0 3 * * *"`)
	a.lists(a.deploy("prune", more, jobType("mail", "")), "changes",
		"update queue shop.mail: max_attempts: 5 -> 20", `update schedule shop.mail: cron: "0 2 * * *" -> "0 3 * * *"`)
	a.queueHas("shop.mail", `{"paused":true,"delay":3,"tags":{"team":"a"}}`)
	a.shows(a.do("GET", "/v1/schedules/shop.mail", ""), `{"paused":true}`)
}

func TestRemovedSettingReturnsOnlyWithPrune(t *testing.T) {
	a := newStateAPI(t)
	old := jobType("mail", `,"max_per_second":5,"max_leased_per_group":2,"fresh_attempts":true`)
	a.deploy("sync", "", old)
	a.must("PATCH", "/v1/queues/shop.mail", `{"max_leased_per_group":1}`)
	a.lists(a.deploy("sync", "", jobType("mail", "")), "changes")
	a.lists(a.deploy("prune", "", jobType("mail", "")), "changes",
		"update queue shop.mail: max_per_second: 5 -> 0", "update queue shop.mail: fresh_attempts: true -> false")
	a.lists(a.deploy("work", `,"needs":["shop.mail"]`, old), "changes")
	a.must("PATCH", "/v1/queues/shop.mail", `{"max_per_second":5}`)
	a.lists(a.deploy("prune", "", jobType("mail", "")), "changes")
	a.queueHas("shop.mail", `{"max_per_second":5,"max_leased_per_group":1}`)
}

func TestWorkerAddsOnlyLimitsThatAQueueHasNeverHad(t *testing.T) {
	const needs = `,"needs":["shop.pay"]`
	others := []string{jobType("bank", `,"limiter":true,"max_leased":1`), jobType("alarm", "")}
	limited := append(others, jobType("pay", `,"limited_by":"shop.bank","on_dead":"shop.alarm","max_per_period":3,"rate_period":10,"delay":9`))
	const with, without = `{"limited_by":"shop.bank","on_dead":"shop.alarm","max_per_period":3,"rate_period":10,"delay":0}`, `{"limited_by":"","on_dead":"","max_per_period":0}`

	a := newStateAPI(t)
	a.deploy("send", needs, append(others, jobType("pay", ""))...)
	a.as(a.keyWith("receive shop.*"), func() { a.notes(a.deploy("work", needs, limited...), "without the limits of shop.bank") })
	a.queueHas("shop.pay", without)
	a.notes(a.deploy("work", needs, limited...), "delay: 0 -> 9s")
	a.queueHas("shop.pay", with)
	a.deploy("sync", "", append(others, jobType("pay", `,"max_per_period":0`))...)
	a.deploy("work", needs, limited...)
	a.queueHas("shop.pay", without)

	a = newStateAPI(t) // the previous release kept no record, so an operator may have removed these limits
	a.must("POST", "/v1/queues", `{"name":"shop.pay","tags":{"fastqueue.app":"shop/python"}}`)
	for range 2 {
		a.deploy("work", needs, limited...)
		a.queueHas("shop.pay", without)
	}
	a.deploy("work", needs, jobType("pay", `,"max_per_second":2`))
	a.queueHas("shop.pay", `{"max_per_second":2}`)
}

func TestWorkerAddsNoRateWithAnotherPeriod(t *testing.T) {
	a := newStateAPI(t)
	a.deploy("sync", "", jobType("pay", `,"max_per_period":5000,"rate_period":3600`))
	for _, one := range [][2]string{{`,"rate_period":1`, "0"}, {"", "0"}, {`,"rate_period":3600`, "2"}} {
		a.deploy("work", `,"needs":["shop.pay"]`, jobType("pay", `,"max_per_period":100,"max_per_period_per_group":2`+one[0]))
		a.queueHas("shop.pay", `{"max_per_period":5000,"rate_period":3600,"max_per_period_per_group":`+one[1]+`}`)
	}
}

func TestOldCodeRestoresNothingThatSyncHasStopped(t *testing.T) {
	a := newStateAPI(t)
	topic, more := jobType("paid", `,"topic":true`), cronOf("report", "0 2 * * *")+`,"needs":["shop.paid","shop.report"]`
	old := []string{topic, jobType("ship", `,"topics":["shop.paid"]`), jobType("report", "")}
	for _, newer := range [][]string{{topic, jobType("ship", ""), jobType("report", "")}, {topic}} {
		a.deploy("sync", more, old...)
		a.queueHas("shop.ship", `{"topics":["shop.paid"]}`)
		a.shows(a.do("GET", "/v1/schedules/shop.report", ""), `{"paused":false}`)
		if a.deploy("sync", "", newer...); len(newer) == 1 {
			a.queueHas("shop.ship", `{"topics":["shop.paid"]}`)
			a.shows(a.deploy("prune", "", newer...), `{"notes":[],"undeclared":[{"name":"shop.report","open_jobs":0},{"name":"shop.ship","open_jobs":0}]}`)
		}
		a.lists(a.deploy("send", more, old...), "changes")
		a.notes(a.deploy("work", more, old...), "paused: true -> false")
		a.queueHas("shop.ship", `{"topics":[]}`)
		a.shows(a.do("GET", "/v1/schedules/shop.report", ""), `{"paused":true}`)
	}
}

func TestSyncRefusesARenameThatStrandsJobs(t *testing.T) {
	for _, before := range []string{"plan", "send", "work"} { // new programs can start before the sync
		a := newStateAPI(t)
		keep, renamed := jobType("keep", ""), []string{jobType("keep", `,"max_attempts":3`), jobType("send_mail", "")}
		a.deploy("sync", "", keep, jobType("mail", ""))
		a.sendTo("shop.mail", "")
		a.deploy(before, "", renamed...)
		a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", renamed...)), 409, confirmationNeeded, "adds shop.send_mail, and no longer has shop.mail")
		a.queueHas("shop.keep", `{"max_attempts":20}`)
		a.deploy("sync", `,"remote":["shop.mail"]`, keep, jobType("other", ""))
		a.notes(a.deploy("sync", "", keep), "No job type handles shop.mail, which has 1 open jobs")
		a.deploy("sync", "", renamed...) // an earlier sync has abandoned it
		a.deploy("sync", "", append(renamed, jobType("mail", ""))...)
		a.deploy("prune", "", keep, jobType("third", ""))
	}
}

func TestSyncRefusesARenameThatLosesEvents(t *testing.T) {
	paid, settled := jobType("paid", `,"topic":true`), jobType("settled", `,"topic":true`)
	ship := func(topics string) string { return jobType("ship", `,"topics":[`+topics+`]`) }
	for _, before := range []string{"plan", "send", "work"} { // new programs can start before the sync
		for _, renamed := range [][]string{{settled, ship(`"shop.settled"`)}, {paid, settled, ship(`"shop.settled"`)}, {ship(`"billing.paid"`)}} {
			a := newStateAPI(t)
			a.must("POST", "/v1/queues", `{"name":"billing.paid","topic":true}`)
			a.deploy("sync", "", paid, ship(`"shop.paid"`))
			a.deploy(before, `,"needs":["shop.settled"]`, renamed...)
			a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", renamed...)), 409, confirmationNeeded, "instead of shop.paid")
			a.sendTo("shop.paid", "")
			a.queueHas("shop.ship", `{"ready":1}`)

			a.deploy("sync", "", paid, settled, ship(`"shop.paid","shop.settled","billing.paid"`))
			a.deploy("sync", "", settled, ship(`"shop.settled"`))
			a.deploy("sync", "", paid, settled, ship(`"shop.paid"`)) // both topics stay, so this is no rename
			a.deploy("prune", "", ship(`"billing.paid"`))
			a.queueHas("shop.ship", `{"topics":["billing.paid"]}`)
		}
	}
}

func TestSyncRefusesARenameThatLosesTheEventsOfOthers(t *testing.T) {
	paid, settled := jobType("paid", `,"topic":true`), jobType("settled", `,"topic":true`)
	for _, newAPI := range []func(*testing.T) *testAPI{newStateAPI, newUpgradingAPI} {
		for _, before := range []string{"plan", "send", "work"} { // new programs can start before the sync
			a := newAPI(t)
			a.deploy("sync", "", paid)
			a.must("POST", "/v1/queues", `{"name":"billing.bill","topics":["shop.paid"]}`)
			a.deploy(before, `,"needs":["shop.settled"]`, settled)
			key := a.must("POST", "/v1/auth/api-keys", `{"name":"shop","can":["manage shop.*"]}`).text("key") // it cannot see the subscriber
			a.as(key, func() {
				a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", settled)), 409, confirmationNeeded,
					"adds the topic shop.settled, and no longer has shop.paid")
			})
			a.deploy("sync", "", paid, settled)
			a.notes(a.deploy("sync", "", settled), "no longer has the topic shop.paid")
			a.deploy("sync", "", settled, jobType("later", `,"topic":true`)) // an earlier sync has abandoned it
			a.must("DELETE", "/v1/queues/billing.bill", "")
			a.lists(a.deploy("sync", "", settled), "notes")
		}
	}

	a := newStateAPI(t)
	a.deploy("sync", "", paid)
	a.deploy("sync", "", settled) // nobody subscribes
	a.must("POST", "/v1/queues", `{"name":"billing.bill","topics":["shop.settled"]}`)
	a.must("POST", deploymentsPath, `{"mode":"sync","queues":[{"name":"shop.shipped","app":"shop/go","topic":true}]}`) // another part of the App
	a.notes(a.deploy("prune", "", paid), "no longer has the topic shop.settled")

	a = newStateAPI(t)
	a.deploy("sync", "", paid)
	a.must("POST", "/v1/queues", `{"name":"billing.bill","topics":["shop.paid"]}`)
	a.must("POST", "/v1/queues", `{"name":"shop.settled","topic":true}`) // by hand, so it has no record
	a.deploy("work", `,"needs":["shop.settled"]`, settled)
	a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", settled)), 409, confirmationNeeded, "no longer has shop.paid")
	a.deploy("sync", `,"remote":["shop.paid"]`, settled) // another program has taken it over
}

func TestSyncRefusesARenameThatLiftsALimit(t *testing.T) {
	limiter := func(name string) string {
		return jobType(name, `,"limiter":true,"max_per_period":9,"rate_period":86400`)
	}
	pay := func(limiter string) string { return jobType("pay", `,"limited_by":"`+limiter+`"`) }
	for _, before := range []string{"plan", "send", "work"} { // new programs can start before the sync
		a, renamed := newStateAPI(t), []string{limiter("psp"), pay("shop.psp")}
		a.deploy("sync", "", limiter("bank"), pay("shop.bank"))
		a.deploy(before, `,"needs":["shop.pay"]`, renamed...)
		a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", renamed...)), 409, confirmationNeeded, "instead of shop.bank")
		a.queueHas("shop.pay", `{"limited_by":"shop.bank"}`)

		a.deploy("prune", "", renamed...)
		a.queueHas("shop.pay", `{"limited_by":"shop.psp"}`)
		a.deploy("sync", "", limiter("bank"), pay("shop.bank"))                  // the rollback of that deploy
		a.deploy("sync", "", limiter("bank"), limiter("card"), pay("shop.card")) // both limiters stay, so this is no rename
	}
}

func TestSenderFailsOnlyForWhatItNeeds(t *testing.T) {
	a := newStateAPI(t)
	queues := []string{jobType("paid", `,"topic":true`), jobType("mail", ""), jobType("ship", `,"topics":["shop.paid"]`)}
	a.deploy("sync", "", queues[:2]...)
	a.as(a.keyWith("send shop.*"), func() {
		a.lists(a.deploy("send", `,"needs":["shop.mail"]`, queues...), "ready", "shop.mail")
		for _, mode := range []string{"send", "work"} {
			a.rejectsWith(a.do("POST", deploymentsPath, declarations(mode, `,"needs":["shop.paid"]`, queues...)), 403, "forbidden", `"manage shop.ship"`)
		}
	})
	a.as(a.keyWith("send shop.paid"), func() {
		r := a.deploy("send", `,"needs":["shop.paid"]`, queues...)
		a.notes(r, "may not read the subscriber shop.ship")
		a.rejectsWith(a.do("POST", deploymentsPath, declarations("work", `,"needs":["shop.mail"]`, queues...)), 403, "forbidden", `"receive shop.mail"`)
	})
}

func TestSendToAnExistingQueueChangesNothing(t *testing.T) {
	a := newStateAPI(t)
	a.deploy("sync", "", jobType("paid", `,"topic":true`), jobType("mail", ""))
	queues := []string{jobType("paid", `,"topic":true`), jobType("mail", `,"topics":["shop.paid","billing.later"]`), jobType("deleted", "")}
	for _, right := range []string{"send shop.*", "manage *"} {
		a.as(a.keyWith(right), func() {
			a.shows(a.deploy("send", `,"needs":["shop.mail"]`, queues...), `{"changes":[],"notes":[],"ready":["shop.mail"]}`)
		})
	}
}

func TestSyncPausesNoScheduleOfOthers(t *testing.T) {
	a := newStateAPI(t)
	a.deploy("sync", "", jobType("report", ""))
	for name, key := range map[string]string{"acme": "schedule:acme", "shop.report": "cron"} {
		a.must("POST", "/v1/schedules", `{"name":"`+name+`","queue":"shop.report","cron":"0 1 * * *","message":{"MessageBody":"7","MessageDeduplicationId":"`+key+`"}}`)
	}
	a.lists(a.deploy("prune", "", jobType("report", "")), "changes")
	a.lists(a.deploy("prune", ""), "changes")
}

func TestRecordLeavesRoomForAllTags(t *testing.T) {
	leaveRoomForAllTags(newUpgradingAPI(t))
	a := newStateAPI(t)
	leaveRoomForAllTags(a)
	for _, name := range []string{"shop.old", "shop.new"} {
		a.queueHas(name, `{"deploy_record":{"fastqueue.setting.max_per_second":"5"}}`)
	}
}

func leaveRoomForAllTags(a *testAPI) {
	tagged := func(name string, n int) string {
		var tags []string
		for i := range n {
			tags = append(tags, fmt.Sprintf(`"t%d":""`, i))
		}
		return jobType(name, `,"max_per_second":5,"delay":1,"tags":{`+strings.Join(tags, ",")+`}`)
	}
	a.deploy("sync", "", tagged("old", 1))
	for _, mode := range []string{"sync", "work", "sync"} {
		a.lists(a.deploy(mode, "", tagged("old", limits.MaxTags-1), tagged("new", limits.MaxTags-1)), "notes")
	}
}

func TestSyncEndsAnyNumberOfSubscriptions(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true // for speed
	subscribed := func(from, to int) (queues []string) {
		var names []string
		for i := from; i < to; i++ {
			queues, names = append(queues, jobType(fmt.Sprint("t", i), `,"topic":true`)), append(names, fmt.Sprintf(`"shop.t%d"`, i))
		}
		return append(queues, jobType("audit", `,"topics":[`+strings.Join(names, ",")+`]`))
	}
	a.deploy("sync", "", subscribed(10, 110)...)
	a.deploy("sync", "", subscribed(10, 105)...)
	a.deploy("sync", "", subscribed(0, 0)...)
	a.lists(a.deploy("work", "", subscribed(10, 110)...), "changes")

	a.deploy("sync", "", subscribed(0, 5)...)
	a.deploy("sync", "", subscribed(0, 0)...)
	a.deploy("work", "", subscribed(10, 110)...) // the record has forgotten the oldest five
	a.lists(a.must("GET", "/v1/queues/shop.audit", ""), "topics", "shop.t105", "shop.t106", "shop.t107", "shop.t108", "shop.t109")
}

func TestRecordKeepsItsMeaningWhenTheLevelRises(t *testing.T) {
	a := newUpgradingAPI(t)
	topic, more := jobType("paid", `,"topic":true`), cronOf("ship", "0 2 * * *")+`,"needs":["shop.ship"]`
	old := []string{topic, jobType("ship", `,"topics":["shop.paid"],"max_per_second":5`)}
	a.deploy("sync", more, old...)
	a.deploy("sync", "", topic, jobType("ship", ""))
	a.queueHas("shop.ship", `{"tags":{"fastqueue.state":"synced"}}`)

	node := a.server.node.(upgradingNode).stateNode
	a.use(node)
	a.propose(&fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: fsm.MaxLevel}}})
	a.wantIn("GET", "/v1/queues/shop.ship", "", 200, `"tags":{"fastqueue.app":"shop/python"}`)
	a.lists(a.deploy("work", more, old...), "changes")
	a.lists(a.deploy("prune", more, topic, jobType("ship", "")), "changes",
		"update queue shop.ship: max_per_second: 5 -> 0", "update schedule shop.ship: paused: true -> false")
}

func TestRecordHasLimits(t *testing.T) {
	a := newQueueAPI(t, "")
	a.undocumented = true
	a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", jobType("mail", `,"tags":{"fastqueue.state":"mine"}`))),
		400, "invalid", `tags must not have "fastqueue.state"`)
	write := func(entries int, value string) reply {
		var tags []string
		for i := range entries {
			tags = append(tags, fmt.Sprintf(`"fastqueue.paused.%d":%q`, i, value))
		}
		return a.do("PATCH", "/v1/queues/q", `{"tags":{`+strings.Join(tags, ",")+`}}`)
	}
	a.shows(write(limits.MaxRecordEntries, ""), `{"name":"q"}`)
	a.rejectsWith(write(limits.MaxRecordEntries+1, ""), 409, errcode.LimitReached, "deploy_record")
	a.rejectsWith(write(100, strings.Repeat("x", 200)), 409, errcode.LimitReached, "deploy_record")
	a.rejectsWith(write(1_000, ""), 400, "invalid", "at most 50")
}

func TestDeploymentKeepsTheGuards(t *testing.T) {
	a := newQueueAPI(t, "")
	a.deploy("sync", "", jobType("mail", ""))
	a.sendTo("shop.mail", "")
	a.pass(2 * time.Minute)
	a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", jobType("mail", `,"retention":60`))), 409, confirmationNeeded, "--delete-up-to 1")
	a.rejectsWith(a.do("POST", deploymentsPath, declarations("sync", "", jobType("mail", `,"fifo":true`))), 409, "queue_exists", "fifo: false")

	a.as(a.stranger("eve"), func() { a.must("POST", "/v1/queues", `{"name":"shop.pay","tags":{"fastqueue.app":"shop/python"}}`) })
	for _, mode := range []string{"create", "send", "work", "sync"} {
		a.rejectsWith(a.do("POST", deploymentsPath, declarations(mode, `,"needs":["shop.pay"]`, jobType("pay", ""))), 409, "queue_exists", "self-registered")
	}

	a.must("POST", "/v1/queues", `{"name":"other"}`)
	a.must("POST", "/v1/schedules", `{"name":"shop.mail","queue":"other","cron":"0 1 * * *","message":`+cronMessage+`}`)
	for _, right := range []string{"manage *", "manage shop.*"} {
		a.as(a.keyWith(right), func() {
			a.expectError(a.do("POST", deploymentsPath, declarations("sync", cronOf("mail", "0 2 * * *"), jobType("mail", ""))), 409, "schedule_exists")
		})
	}
}

func TestSpringKeepsWhatOthersHaveSetUp(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"news","topic":true,"fifo":true}`)
	a.must("POST", "/v1/queues", `{"name":"orders","fifo":true,"max_attempts":3,"topics":["news"]}`)
	listener := func(mode, settings, more string) reply {
		return a.must("POST", deploymentsPath, `{"mode":"`+mode+`","app":"shop/java","needs":["orders"],"queues":[{"name":"orders","app":"shop/java"`+settings+`}]`+more+`}`)
	}
	a.lists(listener("work", "", ""), "notes")
	both := `{"mode":"work","needs":["news","orders"],"queues":[{"name":"news"},{"name":"orders"}]}`
	a.lists(a.must("POST", deploymentsPath, both), "ready", "orders") // a topic has no jobs for a worker
	a.lists(listener("prune", "", ""), "changes")
	a.queueHas("orders", `{"max_attempts":3,"topics":["news"]}`)

	listener("sync", `,"max_attempts":4,"topics":["news"]`,
		`,"schedules":[{"name":"digest","queue":"orders","cron":"0 2 * * *","message":{"MessageBody":"{}","MessageGroupId":"g","MessageDeduplicationId":"schedule:digest"}}]`)
	a.must("POST", "/v1/schedules", `{"name":"manual","queue":"orders","cron":"0 1 * * *","message":{"MessageBody":"{}","MessageGroupId":"g"}}`)
	a.lists(listener("prune", "", ""), "changes", "update queue orders: max_attempts: 4 -> 20",
		`update queue orders: topics: ["news"] -> []`, "update schedule digest: paused: false -> true")
	a.must("POST", deploymentsPath, `{"mode":"create","queues":[{"name":"orders","topics":["news"]}]}`) // an old instance restarts

	a.must("POST", "/v1/queues", `{"name":"other"}`)
	a.must("PATCH", "/v1/schedules/manual", `{"queue":"other"}`)
	moved := `,"schedules":[{"name":"manual","queue":"orders","cron":"0 1 * * *","message":{"MessageBody":"{}","MessageGroupId":"g"}}]`
	a.notes(listener("sync", "", moved), "now sends to orders")
}

type fullNode struct{ *stateNode }

func (fullNode) Propose(context.Context, *fsmpb.Command) (*fsmpb.Result, error) {
	return nil, &errcode.Error{Code: errcode.DiskLow}
}

func TestWorkerStartsOnAFullDisk(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"shop.mail"}`)
	a.use(fullNode{a.server.node.(*stateNode)})
	a.notes(a.deploy("work", `,"needs":["shop.mail"]`, jobType("mail", ""), jobType("other", "")), "Cannot set up the queue shop.other")
	a.expectError(a.do("POST", deploymentsPath, declarations("sync", "", jobType("mail", ""))), 507, "disk_low")
}
