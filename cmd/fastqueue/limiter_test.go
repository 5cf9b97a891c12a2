//go:build long

package main

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestLimiters(t *testing.T) {
	n := startFieldNode(t)
	for name, test := range map[string]func(fieldTest){
		"shown":   fieldTest.shownLimiter,
		"paused":  fieldTest.pausedLimiter,
		"applied": fieldTest.appliedLimiter,
		"wrong":   fieldTest.wrongLimiter,
		"hidden":  fieldTest.hiddenMember,
	} {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.useRights("manage " + name + "*") // so --prune and export leave the other tests alone
			test(f)
		})
	}
}

// fillLimiter creates the limiter NAME.api with one slot, which the member NAME.busy holds. It returns
// the ID of a job that waits in the member NAME.idle. The limiter is the first of the three by name.
func (f fieldTest) fillLimiter() (id string) {
	limiter, busy, idle := f.name+".api", f.name+".busy", f.name+".idle"
	f.wantOutput("LIMITER MEMBERS "+limiter+" 0", "queue", "create", limiter, "--limiter", "--max-leased", "1")
	f.out("queue", "create", busy, "--limited-by", limiter)
	f.out("queue", "create", idle)
	f.out("queue", "update", idle, "--limited-by", limiter)
	f.out("send", busy, "x")
	f.done(f.api.Receive(f.Context(), busy, client.ReceiveOptions{}))
	return strings.TrimSpace(f.out("send", idle, "x"))
}

func (f fieldTest) shownLimiter() {
	id := f.fillLimiter()
	f.wantOutput("shown.api - - - - limiter, at its max_leased", "queue", "list")
	f.wantOutput("30s active shown.idle 1 0 10000 30s active, waits for shown.api (max_leased)", "queue", "list")
	f.wantOutput("at its limit max_leased members 2, with 1 leased and 1 ready shown.busy 1 leased, 0 ready "+
		"shown.idle 0 leased, 1 ready, waits (max_leased) max leased 1", "queue", "show", "shown.api")
	f.wantOutput("waits for shown.api (max_leased)", "queue", "show", "shown.idle")
	f.wantOutput("limited by shown.api", "queue", "show", "shown.busy")
	f.wantSaid([]string{"peek", "shown.idle", id}, "The queues of the limiter shown.api have together reached its max_leased.")
	f.wantSaid([]string{"peek", "shown.api"}, "shown.api is a limiter")
	for _, command := range []string{"purge", "purge --yes", "groups", "workers"} {
		f.wantFailure(cli.ExitUsage, "fastqueue queue show shown.api", strings.Fields("queue "+command+" shown.api")...)
	}

	const want = `
# HELP fastqueue_queue_limiter_at_limit 1 if the limiter is paused, at max_leased or at a rate, otherwise 0. Limiters only.
# TYPE fastqueue_queue_limiter_at_limit gauge
fastqueue_queue_limiter_at_limit{queue="shown.api"} 1
# HELP fastqueue_queue_limiter_jobs Jobs of all members of the limiter by state: ready or leased. Limiters only.
# TYPE fastqueue_queue_limiter_jobs gauge
fastqueue_queue_limiter_jobs{queue="shown.api",state="leased"} 1
fastqueue_queue_limiter_jobs{queue="shown.api",state="ready"} 2
# HELP fastqueue_queue_waits_for_limiter 1 if ready jobs of the queue wait for its limiter, otherwise 0. Members only.
# TYPE fastqueue_queue_waits_for_limiter gauge
fastqueue_queue_waits_for_limiter{limiter="shown.api",queue="shown.busy"} 0
fastqueue_queue_waits_for_limiter{limiter="shown.api",queue="shown.idle"} 1
`
	f.out("send", "shown.idle", "y")
	metrics := f.daemon.Node.QueueMetrics(func(queue string) bool { return strings.HasPrefix(queue, f.name) })
	f.check(testutil.CollectAndCompare(metrics, strings.NewReader(want),
		"fastqueue_queue_limiter_at_limit", "fastqueue_queue_limiter_jobs", "fastqueue_queue_waits_for_limiter"))

	f.wantFailure(cli.ExitConflict, "queues still use it (2)", "queue", "delete", "shown.api", "--yes")
	f.wantSaid([]string{"queue", "update", "shown.idle", "--limited-by", ""}, "has left the limiter shown.api")
	f.wantSaid(strings.Fields("queue delete --prefix shown. --yes"), "1 member", "Deleted 3 of 3 queues")
}

func (f fieldTest) pausedLimiter() {
	f.fillLimiter()
	f.out("queue", "pause", "--prefix", "paused.")
	f.wantOutput("limiter, paused", "queue", "list")
	const note = "paused.busy still delivers nothing, because its limiter is paused. To continue: fastqueue queue resume paused.api"
	f.wantSaid(strings.Fields("queue resume paused.busy"), note)
	f.wantSaid(strings.Fields("queue resume --prefix paused.b"), note)
	f.out("queue", "resume", "--prefix", "paused.")
	f.wantOutput("limiter, at its max_leased", "queue", "list")
}

func (f fieldTest) appliedLimiter() {
	const limiters = "{name: $.x, limiter: true, max_per_second: 5}, {name: $.y, limiter: true}]"
	f.wantSaid(f.applying("queues: [{name: $, limited_by: $.x}, "+limiters), "applied.x", "applied.y", "applied")
	f.wantOutput("- name: applied limited_by: applied.x - name: applied.x max_per_second: 5 limiter: true", "export")
	f.wantFailure(cli.ExitUsage, "exists with limiter: true, which cannot change", f.applying("queues: [{name: $.x}]")...)

	f.wantSaid(f.applying("queues: [{name: $, limited_by: $.y}]", "--prune"),
		"applied.y is not in the file, but stays, because it is the limiter of applied")
	f.wantSettings(settingValues{"limited_by": "applied.y"})
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "applied.x")
	f.out(f.applying("queues: [{name: $}]")...)
	f.wantSettings(settingValues{"limited_by": ""})

	f.out(f.applying("queues: [{name: $.z, limited_by: $.y}]")...)
	f.wantSaid(f.applying("queues: []", "--prune"), "applied.z", "applied.y")
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "applied.y")
}

func (f fieldTest) wrongLimiter() {
	const limiter = "{name: $.b, limiter: true}]"
	for file, want := range map[string]string{
		"[{name: $, limited_by: $.b}]":                                                                    "there is no limiter wrong.b",
		"[{name: $, limited_by: $.b}, {name: $.b}]":                                                       "wrong.b is not a limiter",
		"[{name: $, limited_by: $.b, limiter: true}, " + limiter:                                          "A limiter cannot have limited_by",
		"[{name: $, limited_by: $.b, topic: true}, " + limiter:                                            "limited_by would have no effect",
		"[{name: $, on_dead: $.b}, " + limiter:                                                            "wrong.b is a limiter",
		"[{name: $, limiter: true, max_attempts: 3}]":                                                     "A limiter cannot have max_attempts",
		"[" + limiter + "\nschedules: [{name: $, queue: $.b, cron: '@daily', message: {MessageBody: x}}]": "wrong.b is a limiter",
	} {
		f.wantFailure(cli.ExitUsage, want, f.applying("queues: "+file)...)
	}
	f.wantFailure(cli.ExitUsage, "cannot be both", "queue", "create", "wrong.b", "--topic", "--limiter")
	f.wantFailure(cli.ExitDenied, `"send foreign"`, f.applying("queues: [{name: $, limited_by: foreign}]")...)
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "wrong.b")
}

func (f fieldTest) hiddenMember() {
	f.out("queue", "create", f.name, "--limiter")
	f.done(f.api.CreateQueue(f.Context(), "of-another-team", client.QueueSettings{LimitedBy: f.name}))
	f.wantSaid(f.applying("queues: []", "--prune"), "it is the limiter of a queue that the caller cannot see")
}
