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
}

func TestSystemQuickBreaksAreInTheChangelog(t *testing.T) {
	t.Parallel()
	_, newest, _ := strings.Cut(readFile(t, tree, "CHANGELOG.md"), "\n## ")
	newest, _, _ = strings.Cut(newest, "\n## ")
	newest = strings.Join(strings.Fields(newest), " ")
	for _, b := range intendedBreaks {
		if b.changelog == "" || !strings.Contains(newest, b.changelog) {
			t.Errorf("the newest section of CHANGELOG.md lacks the break %q", b.changelog)
		}
	}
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
