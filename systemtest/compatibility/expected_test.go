//go:build system

package compatibility

import (
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

// expectedFailures lists the known breaks: what worked with a release and fails today.
// An entry that no longer fails makes its test fail, so remove the entry with the repair.
var expectedFailures = []expectedFailure{
	// Libraries
	{"TestSystemReleasedGoTests", release.Level1,
		"client: TestFailoverOnlyWithoutASecondEffect/send,_not_found",
		irreparable, errorWithoutCode},
	{"TestSystemReleasedGoTests", release.Level2,
		"client: TestFailoverOnlyWithoutASecondEffect/send,_not_found",
		irreparable, errorWithoutCode},
	{"TestSystemReleasedGoTests", release.Level1,
		"client: TestFailoverOnlyWithoutASecondEffect/send,_server's_fault",
		irreparable, errorWithoutCode},
	{"TestSystemReleasedGoTests", release.Level2,
		"client: TestFailoverOnlyWithoutASecondEffect/send,_server's_fault",
		irreparable, errorWithoutCode},
	{"TestSystemReleasedGoTests", release.Level1,
		"client: TestClientLeavesAStoppingNode",
		dependsOnTiming, streamFirst},
	{"TestSystemReleasedGoTests", release.Level1,
		"client: TestLostConnectionStaysUnknownAfterARefusedOne",
		dependsOnTiming, streamFirst},
	{"TestSystemReleasedGoTests", release.Schema2,
		"client: TestALostConnectionIsUnknownThoughTheNextIsRefused",
		dependsOnTiming, streamFirst},
	{"TestSystemReleasedGoTests", release.Schema2,
		"client: TestPatienceEndsBeforeTheKeyIsForgotten",
		intended, shorterRetries},
	{"TestSystemReleasedGoTests", release.Level1,
		"client: TestRetriesEndBeforeTheKeyExpires",
		intended, shorterRetries},
	{"TestSystemReleasedGoTests", release.Level2,
		"client: TestRetriesEndBeforeTheKeyExpires",
		intended, shorterRetries},
	{"TestSystemReleasedGoTests", release.Level1,
		"client: TestRejectedFollowUpFailsTheAttempt",
		intended, handlerRunsOnce},
	{"TestSystemReleasedGoTests", release.Level2,
		"client: TestRejectedFollowUpFailsTheAttempt",
		intended, handlerRunsOnce},
	{"TestSystemReleasedGoTests", release.Level2,
		"client: TestResultsAndSets/sealed-",
		intended, "A job that sends to a sealed set is dead at once, because no retry can succeed."},

	{"TestSystemReleasedPythonTests", release.Level2,
		"test_types.py: test_invalid_payload_is_dead_at_once",
		irreparable, "A missing result in a text queue was None, and is now the empty text."},
	{"TestSystemReleasedPythonTests", release.Level2,
		"test_bad_input.py: test_wrong_message[1-{'priority': 10}-Priority]",
		irreparable, "The error began with the field Priority, and now with the option priority."},
	{"TestSystemReleasedPythonTests", release.Level4,
		"test_combiner.py: test_cancelled_send_",
		dependsOnTiming, lineLeaves},
	{"TestSystemReleasedJavaClientTests", release.Level4,
		"CombinerTest.java: ",
		dependsOnTiming, lineLeaves},
	{"TestSystemReleasedCeleryTests", release.Level2,
		"test_celery.py: test_what_cannot_work_says_so",
		intended, "The test expects an error from remote control, which now works."},

	{"TestSystemReleasedTypeScriptTests", release.Level4,
		"step-rules.test.mjs: items get their own results, and a changed list is reported",
		intended, "The test expects an empty log for items in another order, which now get a warning."},
	{"TestSystemReleasedTypeScriptTests", release.Level2,
		"bad-input.test.mjs: an address that is not FastQueue",
		intended, "A send that got a foreign response may have run, so its outcome is unknown."},
	{"TestSystemReleasedTypeScriptTests", release.Level2,
		"worker.test.mjs: follow-up jobs are sent only with a success",
		intended, "The test expects an error for 11 follow-up jobs, and the limit is now 500."},
	{"TestSystemQuickTypeScriptNames", release.Level2,
		"151b220-fakes.mts:6:",
		irreparable, "Job has ten more required members, which a user's fake lacks."},
	{"TestSystemQuickTypeScriptNames", release.Level2,
		"151b220-fakes.mts:22: Property 'errors' is missing",
		irreparable, "JobStatus has one more required member, which a user's fake lacks."},

	// The lines of the upgrade guide in admittedBreaks
	{"TestSystemBreakOfWritesToDeadLetters", release.Level4,
		"the stop needs send pay",
		intended, "Security: a shared dead-letter queue gave access to the queues of other teams."},
	{"TestSystemBreakOfReadingASuccessor", release.Level4,
		"the peek needs receive carts",
		intended, "Security: a producer could read the payload of another one."},
	{"TestSystemBreakOnAFullDisk", release.Level3,
		"1/5 of the reserve rejects [follow-up child]",
		irreparable, diskStages},
	{"TestSystemBreakOnAFullDisk", release.Level3,
		"1/10 of the reserve rejects [small-follow-up small-child follow-up child step result]",
		irreparable, diskStages},
	{"TestSystemBreakOfJavaLifecycleBeans", release.Level3,
		"PlainBean has not started",
		irreparable, "An application for 0.5 may start such a bean itself, as without the starter."},
	{"TestSystemBreakOfWebhooksWithOneAttempt", release.Level3,
		"each failed request has killed a job",
		irreparable, "Since 0.5, one attempt means one run, even if all jobs fail."},
	{"TestSystemBreakOfPythonCallItems", release.Level3,
		"steps that are named by position have paid ada ada",
		irreparable, itemsOfEachRun},
	{"TestSystemBreakOfPythonCallItems", release.Level3,
		"a generator has lost the rows 2 3",
		irreparable, itemsOfEachRun},
	{"TestSystemBreakOfJavaTimes", release.Level3,
		"the date is 2027-01-01",
		irreparable, "An application for 0.5 may rely on the offset of the sender."},

	// Helm values and alerts
	{
		test: "TestSystemKubernetesReleasedValues", commit: release.Level2,
		failure: "lost StatefulSet fastqueue .template.spec.containers[fastqueue].image = fastqueue (",
		outlook: irreparable,
		reason:  "since 0.4, an image without a tag gets the version of the chart",
	},
	{
		test: "TestSystemKubernetesReleasedValues", commit: release.Level2,
		failure: "lost installation without a Job",
		outlook: irreparable,
		reason:  "since 0.4, a Job waits for the nodes, and a sidecar can keep that Job running",
	},
	{
		test: "TestSystemReleasedAlerts", commit: release.Level2,
		failure: "false alert FastQueueNoConsumers for celery.chords",
		outlook: irreparable,
		reason:  "since 0.4, chords count their tasks in a queue without consumers",
	},
	{
		test: "TestSystemReleasedAlerts", commit: release.Schema2,
		failure: "missing alert FastQueueNoConsumers for full",
		outlook: irreparable,
		reason:  "since 0.2, the states visible and in_flight are called ready and leased",
	},
}

// The reasons that several entries share.
const (
	diskStages       = "The writes of workers could fill the disks of 0.4, which stops the cluster."
	errorWithoutCode = "A mock's error without a code looks like the page of a proxy, after which a " +
		"client of 0.4 tries its other addresses."
	handlerRunsOnce = "The test creates a missing follow-up queue only in the third run of its " +
		"handler. The worker waits for the queue instead of repeating finished work."
	itemsOfEachRun = "A program for 0.5 may pair the items of each run with the results."
	lineLeaves     = "The tests hold requests, and expect later sends to wait for them. Those sends now " +
		"leave after 250 ms, which a busy machine can need for the test's next step."
	streamFirst = "From version 0.3 the client opens a stream in the background, so a mock that " +
		"counts requests sees one more if the handshake arrives in time."
	shorterRetries = "A send with an unknown outcome is retried for only 90 seconds, because a busy " +
		"cluster can forget its idempotency key after two minutes."
)

type expectedFailure struct {
	// test is the name of a top-level test that calls expectFailures.
	test   string
	commit string
	// failure is the beginning of the text that the test reports.
	failure string
	outlook outlook
	reason  string
}

// outlook says what will become of a break.
type outlook string

const (
	awaitsRepair outlook = "awaits a repair"
	// The programs for two releases need opposite things, and the later release wins.
	irreparable outlook = "cannot be repaired for both releases"
	// Like irreparable, but a race decides whether the test notices, so it can also pass.
	dependsOnTiming outlook = "depends on timing"
	// The test insists on a limit that was lifted, or on a wrong result that was corrected.
	intended outlook = "is intended"
)

// expectations are the expected failures of one top-level test. Parallel subtests can share them.
type expectations struct {
	entries  []expectedFailure
	occurred []atomic.Bool
	// coversAllReleases says that the test also finds all failures of the other releases.
	coversAllReleases bool
}

// expectFailures returns the entries of a top-level test. After the test and all its subtests,
// each entry of fullRelease must have matched a reported failure.
func expectFailures(t *testing.T) *expectations {
	e := &expectations{}
	for _, entry := range expectedFailures {
		if entry.test == t.Name() {
			e.entries = append(e.entries, entry)
		}
	}
	e.occurred = make([]atomic.Bool, len(e.entries))
	t.Cleanup(func() {
		if t.Skipped() || selectsSubtests() {
			return
		}
		for i, entry := range e.entries {
			isCovered := e.coversAllReleases || entry.commit == fullRelease
			if isCovered && !e.occurred[i].Load() && entry.outlook != dependsOnTiming {
				t.Errorf("the expected failure %q of release %s did not occur: "+
					"if it is repaired, remove it from expectedFailures", entry.failure, entry.commit)
			}
		}
	})
	return e
}

// selectsSubtests tells whether the command line leaves out some subtests, and so their failures.
func selectsSubtests() bool {
	patterns := flag.Lookup("test.run").Value.String() + flag.Lookup("test.skip").Value.String()
	return strings.Contains(patterns, "/")
}

// report fails the test for each of the failures that is not expected for the release.
func (e *expectations) report(t *testing.T, commit string, failures ...string) {
	t.Helper()
	for _, failure := range failures {
		i := slices.IndexFunc(e.entries, func(entry expectedFailure) bool {
			return entry.commit == commit && strings.HasPrefix(failure, entry.failure)
		})
		if i < 0 {
			t.Errorf("incompatible with release %s: %s", commit, failure)
			continue
		}
		e.occurred[i].Store(true)
		entry := e.entries[i]
		t.Logf("expected failure, which %s: %s: %s", entry.outlook, entry.failure, entry.reason)
	}
}

// No other test would notice an entry with the name of a test that does not read the list.
func TestSystemQuickExpectedFailuresHaveTests(t *testing.T) {
	t.Parallel()
	var code strings.Builder
	for _, file := range get(filepath.Glob("*_test.go"))(t) {
		code.WriteString(readFile(t, file))
	}
	for _, entry := range expectedFailures {
		_, rest, _ := strings.Cut(code.String(), "\nfunc "+entry.test+"(t *testing.T) {")
		body, _, _ := strings.Cut(rest, "\n}\n")
		if !strings.Contains(body, "expectFailures(t)") {
			t.Errorf("%q: there is no test %s that calls expectFailures", entry.failure, entry.test)
		}
		hasOutlook := slices.Contains([]outlook{awaitsRepair, irreparable, dependsOnTiming, intended}, entry.outlook)
		hasRelease := slices.Contains(release.Commits, entry.commit)
		if !hasRelease || entry.failure == "" || !hasOutlook || entry.reason == "" {
			t.Errorf("%+v needs a released commit, a failure, an outlook and a reason", entry)
		}
	}
}
