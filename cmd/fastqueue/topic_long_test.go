//go:build long

package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestTopics(t *testing.T) {
	n := startFieldNode(t)
	for name, test := range map[string]func(fieldTest){
		"commands":  fieldTest.topicCommands,
		"missed":    fieldTest.missedMessages,
		"applied":   fieldTest.appliedTopics,
		"wrong":     fieldTest.wrongSubscriptions,
		"pruned":    fieldTest.prunedTopics,
		"temporary": fieldTest.temporaryQueues,
	} {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.useRights("manage " + name + "*") // so --prune and export leave the other tests alone
			test(f)
		})
	}
}

func (f fieldTest) topicCommands() {
	f.wantFailure(cli.ExitNotFound, "The topic commands does not exist", "queue", "create", "commands.a", "--topics", "commands")
	f.out("queue", "create", "commands", "--topic")
	f.out("send", "commands", "unheard")
	f.wantSaid(strings.Fields("queue create commands.a --topics commands --max-length 1"), "The subscription to commands is blocking")
	f.out("queue", "create", "commands.b", "--topics", "commands")
	f.out("send", "commands", "x")
	f.wantOutput("published messages 2 without a subscriber 1 subscribers 2 commands.a blocking commands.b blocking deduplication",
		"queue", "show", "commands")
	f.wantOutput("subscribes to commands, blocking", "queue", "show", "commands.a")
	f.wantOutput("commands - - - - topic commands.a 1", "queue", "list")
	for m, err := range f.api.Peek(f.Context(), "commands.a", client.Filter{}) {
		f.check(err)
		f.wantOutput("from topic commands", "peek", "commands.a", m.MessageID)
	}
	f.wantOutput("[commands]", "receive", "commands.b", "--until-empty", "--exec", `echo "[$FASTQUEUE_MESSAGE_TOPIC]"`)
	f.Setenv(cli.WebhookSecretVariable, "whsec_"+strings.Repeat("A", 32))
	topics := make(chan string, 1)
	application := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { topics <- r.Header.Get("Fastqueue-Topic") }))
	defer application.Close()
	f.out("receive", "commands.a", "--until-empty", "--post", application.URL)
	if got := <-topics; got != "commands" {
		f.Errorf("the request names the topic %q", got)
	}
	f.wantFailure(cli.ExitUsage, "commands is a topic", "receive", "commands", "--exec", "true")
	f.wantFailure(cli.ExitConflict, "has 2 subscribers", "queue", "delete", "commands", "--yes")
	f.wantSaid([]string{"peek", "commands"}, "commands is a topic")
	f.wantSaid([]string{"queue", "update", "commands.a", "--topics", ""}, "Ended the subscription of commands.a to commands.")
	f.wantFailure(cli.ExitUsage, "commands.c is no subscriber", "queue", "update", "commands", "--remove-subscriber", "commands.c")
	f.wantSaid(strings.Fields("queue update commands --remove-subscriber commands.b"), "TOPIC SUBSCRIBERS commands 0", "Ended")
	f.out("queue", "delete", "commands", "--yes")
}

func (f fieldTest) missedMessages() {
	f.out("queue", "create", "missed", "--topic")
	f.useRights("manage missed.*", "receive missed", "send missed")
	f.wantSaid(strings.Fields("queue create missed.a --topics missed --max-length 1"), "is not blocking", `"manage missed"`)
	f.wantSaid(f.applying("queues: [{name: $.b, topics: [$]}]"), "missed.b will miss messages of missed")
	for range 10 {
		f.out("send", "missed", "stored")
	}
	f.out("send", "missed", "missed")
	f.wantOutput("subscribes to missed, not blocking missed messages 1", "queue", "show", "missed.a")
	const want = `# HELP fastqueue_queue_missed_messages_total Messages that a subscriber could not take. A topic counts those of its temporary subscribers.
# TYPE fastqueue_queue_missed_messages_total counter
fastqueue_queue_missed_messages_total{queue="missed.a"} 1
`
	metrics := f.daemon.Node.QueueMetrics(func(queue string) bool { return queue == "missed.a" })
	f.check(testutil.CollectAndCompare(metrics, strings.NewReader(want), "fastqueue_queue_missed_messages_total"))

	f.useRights("manage missed*")
	file := f.applying("queues: [{name: $.b, topics: [$]}]")
	f.wantSaid(file, "the subscription to missed becomes blocking")
	f.wantOutput("missed.a not blocking missed.b blocking", "queue", "show", "missed")
	f.wantOutput(`"changes": []`, append(file, "-o", "json")...)

	exported := f.out("export")
	f.wantOutput(`"changes": []`, append(f.applying(exported), "-o", "json")...)
	const kind = "topics: [$], nonblocking_topics: [$]"
	f.wantSaid(f.applying("queues: [{name: $.b, "+kind+"}, {name: $.c, "+kind+"}]"), "the subscription to missed stops blocking")
	f.out("queue", "update", "missed.a", "--topics", "missed", "--nonblocking-topics", "missed")
	f.wantOutput("missed.a not blocking missed.b not blocking missed.c not blocking", "queue", "show", "missed")
	f.wantFailure(cli.ExitUsage, "also in the topics", "queue", "update", "missed.a", "--nonblocking-topics", "missed")
}

func (f fieldTest) temporaryQueues() {
	f.wantFailure(cli.ExitUsage, "use 10s to ", "queue", "create", "temporary.a", "--delete-when-idle", "9s")
	f.out("queue", "create", "temporary", "--topic")
	f.wantSaid(strings.Fields("queue create temporary.a --topics temporary --delete-when-idle 1h --max-length 1"), "is not blocking")
	f.out("send", "temporary", "stored")
	f.out("send", "temporary", "missed")
	f.wantOutput("missed by temporary queues 1 subscribers 1 temporary.a not blocking, temporary", "queue", "show", "temporary")
	f.wantOutput("temporary.a 1 0 1 30s active, temporary", "queue", "list", "--temporary")
	if got := f.out("queue", "list") + f.out("export"); strings.Contains(got, "temporary.a") {
		f.Errorf("a temporary queue is in:\n%s", got)
	}
	f.wantFailure(cli.ExitUsage, ":2: the queue temporary.a is temporary", f.applying("queues: [{name: temporary.b},\n{name: temporary.a}]")...)
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "temporary.b")
	f.out(f.applying("queues: []", "--prune")...)
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "temporary")
	f.wantOutput("deleted after 1h without a consumer", "queue", "show", "temporary.a")
}

func (f fieldTest) appliedTopics() {
	f.wantSaid(f.applying("queues: [{name: $.a, topics: [$.z, $.y]}, {name: $.y, topic: true}, {name: $.z, topic: true}]"),
		"applied.y", "applied.z", "applied.a")
	exported := f.out("export")
	if !strings.Contains(exported, "topics: [applied.y, applied.z]") || strings.Count(exported, "topic: true") != 2 {
		f.Errorf("the export is:\n%s", exported)
	}
	f.wantOutput(`"changes": []`, f.applying(exported, "-o", "json")...)
	f.wantFailure(cli.ExitUsage, "exists with topic: true, which cannot change", f.applying("queues: [{name: $.y}]")...)
	f.wantSaid(f.applying("queues: [{name: $.a}]"), `topics: ["applied.y", "applied.z"] -> []`)
	f.wantOutput("subscribers 0", "queue", "show", "applied.y")
}

func (f fieldTest) wrongSubscriptions() {
	for _, c := range [][2]string{
		{"{name: $.a, topics: [$.none]}]", "there is no topic wrong.none"},
		{"{name: $.a, topics: [$.a]}]", "wrong.a is a queue and not a topic"},
		{"{name: $.a, topics: [$], fifo: true}]", "must have the same value of fifo"},
		{"{name: $.a, topics: [$], topic: true}]", "topics would have no effect"},
		{"{name: $.a, dead_letter_queue: $}]", "wrong is a topic"},
		{"{name: $.a, delete_when_idle: 1m}]", `"delete_when_idle" is not a field`},
		{"]\nschedules: [{name: $, queue: $, cron: '@daily', message: {MessageBody: x, KeepSeconds: 1}}]", "The queue is a topic"},
	} {
		f.wantFailure(cli.ExitUsage, c[1], f.applying("queues: [{name: $, topic: true}, "+c[0])...)
	}
	f.wantFailure(cli.ExitDenied, `"receive foreign"`, f.applying("queues: [{name: $, topic: true}, {name: $.a, topics: [foreign]}]")...)
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "wrong")
}

func (f fieldTest) prunedTopics() {
	f.out(f.applying(`queues: [{name: $.a, topic: true}, {name: $.b, topic: true}, {name: $.c, topic: true}, {name: $.d, topic: true},
  {name: $.gone, topics: [$.a], dead_letter_queue: $.gone.failed}, {name: $.gone.failed, topics: [$.a]},
  {name: $.busy, topics: [$.b]}, {name: $.kept, topics: [$.a, $.c]}]`)...)
	f.out("send", "pruned.b", "x")
	f.done(f.api.CreateQueue(f.Context(), "hidden", client.QueueSettings{Topics: []string{"pruned.d"}}))
	f.out("queue", "create", "pruned.celery.bus.celery.pidbox", "--topic")
	f.out("queue", "create", "pruned.celery.chords")
	f.out("queue", "create", "pruned_celery.bus.celeryev", "--topic")
	f.wantSaid(f.applying("queues: [{name: $.kept, topics: [$.c]}]", "--prune"),
		"pruned.b is not in the file, but stays, because the queue pruned.busy subscribes to it",
		"pruned.c is not in the file, but stays, because the queue pruned.kept subscribes to it",
		"pruned.celery.bus.celery.pidbox is not in the file, but stays, because it belongs to Celery",
		"pruned.celery.chords is not in the file, but stays, because it belongs to Celery",
		"pruned.d is not in the file, but stays, because a queue that the caller cannot see subscribes to it",
		"pruned_celery.bus.celeryev is not in the file, but stays, because it belongs to Celery")
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "pruned.a")
}
