package main

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestOnDead(t *testing.T) {
	n := startFieldNode(t)
	for name, test := range map[string]func(fieldTest){
		"pending": fieldTest.pendingNotices,
		"applied": fieldTest.appliedOnDead,
		"wrong":   fieldTest.wrongOnDead,
	} {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.useRights("manage " + name + "*") // so --prune and export leave the other tests alone
			test(f)
		})
	}
}

func (f fieldTest) pendingNotices() {
	f.wantSaid(strings.Fields("queue create pending --on-dead pending.alerts --max-length 1"),
		"there is no queue pending.alerts yet", "notices wait in pending")
	for range 3 {
		id := f.sendKept("x")
		f.out("return", f.name, id, "--dead")
		f.out("delete", f.name, id)
	}
	f.wantOutput("a notice goes to pending.alerts pending notices 2 dropped notices 1", "queue", "show", f.name)
	const want = `
# HELP fastqueue_queue_dropped_notices_total Notices of deaths that were dropped because too many were waiting.
# TYPE fastqueue_queue_dropped_notices_total counter
fastqueue_queue_dropped_notices_total{queue="pending"} 1
# HELP fastqueue_queue_pending_notices Notices of deaths that wait because the queue in on_dead is full or missing.
# TYPE fastqueue_queue_pending_notices gauge
fastqueue_queue_pending_notices{queue="pending"} 2
`
	metrics := f.daemon.Node.QueueMetrics(func(queue string) bool { return queue == f.name })
	f.check(testutil.CollectAndCompare(metrics, strings.NewReader(want),
		"fastqueue_queue_dropped_notices_total", "fastqueue_queue_pending_notices"))
	f.wantSaid([]string{"export"}, "The notice queue of pending is left out")
	f.wantSaid(f.applying("queues: []", "--prune"), "stays, because it has notices to send (2)")
	f.wantFailure(cli.ExitConflict, "--delete-up-to 2", "queue", "update", f.name, "--on-dead", "")
	f.wantFailure(cli.ExitConflict, "--delete-up-to 2", f.applying("queues: [{name: $}]")...)
	f.out("queue", "update", f.name, "--on-dead", "", "--delete-up-to", "2")
	f.wantSettings(settingValues{"on_dead": "", "pending_notices": int64(0)})
}

func (f fieldTest) appliedOnDead() {
	f.wantSaid(f.applying("queues: [{name: $.a, on_dead: $.b}, {name: $.b}]"), "applied.b", "applied.a")
	f.wantOutput("on_dead: applied.b", "export")
	// In another order, each of the next two changes would close a circle.
	f.out(f.applying("queues: [{name: $.a}, {name: $.b, dead_letter_queue: $.a}]")...)
	f.out(f.applying("queues: [{name: $.a, on_dead: $.b}, {name: $.b}]")...)

	f.out(f.applying("queues: [{name: $.a, dead_letter_queue: $.b}]")...)
	f.wantSaid(f.applying("queues: [{name: $.a, on_dead: $.b}]", "--prune"),
		"applied.b is not in the file, but stays, because it is the notice queue of applied.a")
	f.out(f.applying("queues: []", "--prune")...)
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "applied.b")
}

func (f fieldTest) wrongOnDead() {
	for rest, want := range map[string]string{
		"}":                                      "there is no queue wrong.b",
		"}, {name: $.b, topic: true}":            "wrong.b is a topic",
		"}, {name: $.b, fifo: true}":             "must have the same value of fifo",
		"}, {name: $.b, dead_letter_queue: $}":   "form a circle: wrong -> wrong.b -> wrong",
		", dead_letter_queue: $.b}, {name: $.b}": "cannot have both",
	} {
		f.wantFailure(cli.ExitUsage, want, f.applying("queues: [{name: $, on_dead: $.b"+rest+"]")...)
	}
	f.wantFailure(cli.ExitDenied, `"send foreign"`, f.applying("queues: [{name: $, on_dead: foreign}]")...)
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "wrong.b")
}
