//go:build system

package compatibility

import (
	"slices"
	"strings"
	"testing"
)

// intendedBreak is a way in which a program of the latest release no longer works.
type intendedBreak struct {
	// changelog has words of its line in CHANGELOG.md, which gives the upgrade step.
	changelog string
	// findings has the beginnings of what the comparisons report, by the name of their test. It is
	// empty for a break that no comparison sees.
	findings map[string][]string
	// was is a part of an output in the release's guides, for which today's libraries print is.
	was, is string
}

// The tests that have findings.
const (
	apiTest     = "TestSystemQuickRoutesFieldsAndErrors"
	applyTest   = "TestSystemQuickFilesOfApply"
	metricsTest = "TestSystemQuickMetrics"
	chartTest   = "TestSystemKubernetesReleasedValues"
	helmTest    = "TestSystemQuickHelmValues"
)

// intendedBreaks is the only list of exceptions. Each release empties it.
var intendedBreaks = []intendedBreak{
	{changelog: "Only a cluster of 0.7 upgrades directly"},
	{changelog: "The libraries need Go 1.27"},
	{changelog: "runs no step, wait or call until the cluster has level 7"},
	{
		changelog: "Programs without `edition=2` get the rules",
		findings: map[string][]string{applyTest: {
			"$.queues.*.edition has the default 1",
			"$.queues.*.workflow has the default false",
		}},
	},
	{
		// The API keeps these fields, which the rolling upgrade uses. Only OpenAPI hides them.
		changelog: "Edition 1 no longer exists",
		findings: map[string][]string{apiTest: {
			"GET /v1/queues, response 200 .queues[].edition",
			"GET /v1/queues, response 200 .queues[].workflow",
			"GET /v1/queues/{}, response 200 .edition",
			"GET /v1/queues/{}, response 200 .workflow",
			"PATCH /v1/queues/{}, request .edition",
			"PATCH /v1/queues/{}, request .workflow",
			"POST /v1/queues, request .edition",
			"POST /v1/queues, request .workflow",
			"POST /v1/queue/{}, response 200 .Edition",
			"POST /v1/queue/{}, response 200 .Workflow",
		}},
	},
	{changelog: "where registration is open gets `manage @registered`"},
	{changelog: "A new schedule or a changed zone cannot be `EST`"},
	{changelog: "A new API key has no SQS credential"},
	{changelog: "`Sync` returns no changes together with an error"},
	{changelog: "A new queue from Go's `CreateQueue`"},
	{changelog: "no longer poll over HTTP"},
	{changelog: "A job's `retry()` takes only a failure"},
	{changelog: "with a filter but no `--state` takes only failures"},
	{changelog: "a stop is no longer a subclass of a failed step"},
	{changelog: "TypeScript's `Job` has `turnId`"},
	{changelog: "no longer declare `edition` and `workflow`"},
	{changelog: "Java and Spring always have the safe defaults"},
	{changelog: "Java's `create` keeps results only"},
	{changelog: "Java loses `FastQueue.edition()`"},
	{changelog: "In Spring, a send, signal, stop or cancel inside a transaction throws `InTransactionException`"},
	{changelog: "Every `Worker` of a `FastQueue` bean has the listeners' rules for transactions"},
	{changelog: "Java rejects a value that would arrive changed"},
	{changelog: "A Spring application refuses to start if it cannot check a listener's `@Valid`"},
	{changelog: "In Java, an unfinished future in a returned list, or from middleware, makes the job dead"},
	{changelog: "Celery's `global_keyprefix` applies"},
	{changelog: "no longer guess whether an error comes from a mock"},
	{changelog: "The retention ends the lease of a plain HTTP consumer"},
	{changelog: "a blocking `job.step` in one of several asyncio tasks"},
	{changelog: "Go's deprecated names are gone"},
	{changelog: "Go loses `clienttest.WithEdition`"},
	{changelog: "In Go's `clienttest.Run`, a call whose items have shifted"},
	{
		changelog: "A new API key needs `can`",
		findings:  map[string][]string{apiTest: {"POST /v1/auth/api-keys, request .can was not required"}},
	},
	{
		changelog: "The API's aliases from 0.1 are gone",
		findings: map[string][]string{apiTest: {
			"DELETE /v1/auth/api-keys/{}, query parameter username",
			"GET /v1/auth/api-keys, query parameter username",
			"GET /v1/auth/users, response 200 .users[].api_keys",
			"GET /v1/auth/users, response 200 .users[].role",
			"GET /v1/cluster, response 200 .age_ms",
			"PATCH /v1/auth/users/{}, request .can was not required",
			"PATCH /v1/auth/users/{}, request .role",
			"PATCH /v1/auth/users/{}, response 200 .role",
		}},
	},
	{
		changelog: "never has the reason `older`",
		findings: map[string][]string{apiTest: {
			"GET /v1/cluster/callers, response 200 .missing_nodes[].reason can be older",
			"GET /v1/queues/{}/workers, response 200 .missing_nodes[].reason can be older",
			"GET /v1/workers, response 200 .missing_nodes[].reason can be older",
		}},
	},
	{changelog: "rejects `\"limiter\": false`"},
	{
		changelog: "Six metrics lose their names from 0.1",
		findings: map[string][]string{metricsTest: {
			"fastqueue_disk_limit_bytes ",
			"fastqueue_node_up ",
			"fastqueue_queue_limit_messages ",
			"fastqueue_queue_waiters ",
			"fastqueue_repeated_commands_remembered_total ",
			"fastqueue_repeated_commands_total ",
		}},
	},
	{
		changelog: "start the new cluster paused",
		findings: map[string][]string{
			helmTest:  {"default .restore.paused = false"},
			chartTest: {"Pod fastqueue-restore .containers[restore].args[] = --paused"}, // now the default
		},
	},
	{
		changelog: "A set's `jobs` yields the members in the order of their sends",
		was:       "small-b.png\nsmall-a.png", is: "small-a.png\nsmall-b.png",
	},
	{changelog: "`find --group` also lists finished jobs"},
	{changelog: "An edit no longer starts a scheduled or snoozed job"},
	{changelog: "A stop no longer cancels a compensation"},
	{changelog: "also holds a job if you rename a step or call that ran in parallel"},
	{changelog: "also holds unchanged code that cancels a pausing branch"},
	{changelog: "A rerun refuses a job without a key"},
	{changelog: "A rerun refuses a job that has restarted"},
	{changelog: "The time filters refuse an age with a sign"},
	{changelog: "would delete waiting messages fails"},
	{changelog: "refuse a queue that holds compensations"},
	{changelog: "`apply --prune` keeps the queues and `cron` schedules of an `App`"},
	{changelog: "takes copies up to ten times"},
	{changelog: "The hidden commands and flags from 0.1 are gone"},
	{changelog: "`config show -o json` no longer has `verbs`"},
	{changelog: "only without its byte-order mark and line end"},
	{changelog: "follow the same rules of YAML"},
	{changelog: "refuse a PEM file with an incomplete or indented block"},
	{changelog: "`send --lines` refuses a line with a NUL character"},
	{changelog: "The relay rejects `PGREQUIRESSL`"},
	{
		changelog: "The chart's relays have the Prometheus job",
		findings: map[string][]string{chartTest: {
			"PodMonitor fastqueue-relay .podMetricsEndpoints[].relabelings[].replacement = fastqueue-relay ",
		}},
	},
	{
		changelog: "`helm upgrade --reuse-values` fails",
		findings: map[string][]string{helmTest: {
			"$ has the rule required jobs,",
			"$ has the rule required relay,",
			"$ has the rule required standby,",
			"$.ingress has the rule required controller,",
			"$.relay has the rule required replicas,",
			"$.relay has the rule required table,",
		}},
	},

	{changelog: "Strict mode and the warnings about mistakes are gone"},
	{changelog: "The retry of a dead job fails with `key_taken`"},
	{changelog: "A new job no longer overtakes an unfinished rollback"},
	{changelog: "A cancel by key cancels all open jobs with that key"},
	{changelog: "only follow-up job in its own queue is no duplicate"},
	{changelog: "A set counts the original of a duplicate"},
	{changelog: "A signal by key fails with `key_taken`"},
	{changelog: "A commit keeps the compensation of a step or call that has failed"},
	{changelog: "A retry keeps the signal of which its job has died"},
	{changelog: "is dead with `stop_swallowed`"},
	{changelog: "A stop no longer ends a call that follows a caught failure"},
	{changelog: "Dead children with steps stay dead"},
	{changelog: "A group's pause by a job without a group"},
	{changelog: "A progress text above 1 KiB keeps its end"},

	{changelog: "creates and checks queues through `POST /v1/deployments`"},
	{changelog: "A queue that a library's client creates gets"},
	{changelog: "would add one job type and abandon another"},
	{changelog: "would exchange a topic for a renamed one"},
	{changelog: "`sync` fails if an app renames its limiter"},
	{changelog: "`sync --prune` resets a setting"},
	{changelog: "An export leaves out the defaults"},
	{changelog: "A worker of `App` [applies the declared key]"},
	{changelog: "refuse one key for different payloads"},
	{changelog: "The relay rejects a stop or cancel for a job type"},
	{changelog: "The lines of `sync` have the same text"},
	{changelog: "A wait for a signal makes the job dead if it follows a `job.send`"},
	{changelog: "A replayed `call_many` makes the job dead"},
	{changelog: "holds a job that has got its signal and meets a renamed wait"},
	{changelog: "If a handler raises a failure or stop again"},
	{changelog: "`job.send` makes the job dead in a thread"},

	{changelog: "a job waits for a task that its handler returns"},
	{changelog: "raises `InTransactionError`"},
	{changelog: "a step inside a transaction of Django"},
	{changelog: "a step's value [keeps its types]"},
	{changelog: "Python [checks types with Pydantic]"},
	{changelog: "Python stores only the declared fields"},
	{changelog: "a typed payload with a `ZoneInfo`"},
	{changelog: "a job whose untyped result is too large"},
	{changelog: "Python refuses `time_limit=0`"},
	{changelog: "A rollback of Django's `atomic` drops the `job.send`"},
	{changelog: "Django's `enqueue` retries its task in the background"},
	{changelog: "a worker closes the connection after each job"},
	{changelog: "Celery's `MessageGroupId` is the group of its task"},
	{changelog: "A running Celery task counts towards `max_length`"},

	{changelog: "so a `Date` or a `Temporal.Instant` no longer arrives as a string"},
	{changelog: "TypeScript stores only the fields that a schema declares"},
	{changelog: "TypeScript refuses `NaN`"},
	{changelog: "the types of TypeScript's results and signals"},
	{changelog: "returns an Observable or a query builder"},
	{changelog: "reading a class's getter from a step's value"},
	{changelog: "an object whose JSON is a string"},
	{changelog: "`sendMany` stops after a request"},
	{changelog: "the error of a batch that has stored some of its jobs"},
	{changelog: "TypeScript's outbox refuses a database object"},
	{changelog: "TypeScript refuses two different handlers"},

	{changelog: "Go's `SendBatch` returns an error beside its results"},
	{changelog: "Go rejects a payload or result that JSON would change"},
	{changelog: "Go's outbox rejects a pool"},
	{changelog: "Go's `Handle` panics while `Work` runs"},

	{changelog: "The alerts link to [their own page]"},
	{changelog: "A command of `receive --exec` has its own session"},
	{changelog: "`fastqueue return --waits-for NAME --delay 24h` extends"},
}

func TestSystemQuickBreaksAreInTheChangelog(t *testing.T) {
	t.Parallel()
	lines := breakingLines(t)
	for _, b := range intendedBreaks {
		if !slices.ContainsFunc(lines, b.quotes) {
			t.Errorf("the newest section of CHANGELOG.md lacks the break %q", b.changelog)
		}
	}
	for _, line := range lines {
		if !slices.ContainsFunc(intendedBreaks, func(b intendedBreak) bool { return b.quotes(line) }) {
			t.Errorf("intendedBreaks lacks an entry for this line of CHANGELOG.md: %s", line)
		}
	}
}

func (b intendedBreak) quotes(line string) bool {
	return b.changelog != "" && strings.Contains(line, b.changelog)
}

// breakingLines returns the items under "Breaking changes" in the newest section of the changelog.
func breakingLines(t *testing.T) (lines []string) {
	_, newest, _ := strings.Cut(readFile(t, tree, "CHANGELOG.md"), "\n## ")
	newest, _, _ = strings.Cut(newest, "\n## ")
	_, breaking, _ := strings.Cut(newest, "\n### Breaking changes\n")
	breaking, _, _ = strings.Cut(breaking, "\n### ")
	for _, item := range strings.Split(breaking, "\n- ")[1:] {
		item, _, _ = strings.Cut(item, "\n\n")
		lines = append(lines, strings.Join(strings.Fields(item), " "))
	}
	return lines
}

// reportLost takes all findings of a test. It fails for each one that is no intended break, and for
// each intended one that is missing.
func reportLost(t *testing.T, lost []string) {
	t.Helper()
	var intended []string
	for _, b := range intendedBreaks {
		intended = append(intended, b.findings[t.Name()]...)
	}
	found := map[string]bool{}
	for _, fact := range lost {
		i := slices.IndexFunc(intended, func(start string) bool { return strings.HasPrefix(fact, start) })
		if i < 0 {
			t.Errorf("incompatible with the release: %s", fact)
		} else {
			found[intended[i]] = true
		}
	}
	for _, start := range intended {
		if !found[start] {
			t.Errorf("remove %q from intendedBreaks, because nothing is lost", start)
		}
	}
}
