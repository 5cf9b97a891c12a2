//go:build system

package compatibility

import (
	"slices"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

// expectedFailures lists the known breaks: what worked with a release and fails today.
// An entry that no longer fails makes its test fail, so remove the entry with the repair.
var expectedFailures = slices.Concat(singleFailures, timedFailures, narrowedWarnings)

var singleFailures = []expectedFailure{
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
	{"TestSystemReleasedPythonTests", release.Level5,
		"test_workflows.py: test_replay_warns_once_of_another_order_or_of_dropped_items[<lambda>-None2]",
		intended, "The test expects no warning for a call whose items have all changed, which now gets call_items_changed."},
	{"TestSystemReleasedCeleryTests", release.Level2,
		"test_celery.py: test_what_cannot_work_says_so",
		intended, "The test expects an error from remote control, which now works."},

	{"TestSystemReleasedJavaStarterTests", release.Level3,
		"OutboxTest.java: sendThatCouldBeLostIsRejected",
		intended, outboxTakesKeys},
	{"TestSystemReleasedJavaStarterTests", release.Level4,
		"OutboxTest.java: sendThatCouldBeLostIsRejected",
		intended, outboxTakesKeys},
	{"TestSystemReleasedJavaStarterTests", release.Level5,
		"OutboxTest.java: sendThatCouldBeLostIsRejected",
		intended, outboxTakesKeys},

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
	{"TestSystemBreakOfSignalsBeforeAReplacement", release.Level4,
		"the approval has reached version 2",
		irreparable, "A program for 0.6 may send a replacement, and signal it while the older job runs."},
	{"TestSystemBreakOfTheVariableForDryRuns", release.Level4,
		"queue delete has exited with 2",
		irreparable, "A user of 0.6 may rely on the variable to prevent the deletion."},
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

var timedFailures = slices.Concat(
	expectedFailure{"TestSystemReleasedGoTests", release.Level4, "client: TestSeveralQueues/", dependsOnTiming,
		"It expects a strict order, but in every release a queue loses its turn if its node is slow to respond."}.of(
		"order-stream", "order-http"),
	expectedFailure{"TestSystemReleasedPythonTests", release.Level4, "test_combiner.py: ", dependsOnTiming, lineLeaves}.of(
		"test_cancelled_send_ends_alone", "test_cancelled_send_leaves_a_frozen_node"),
	expectedFailure{"TestSystemReleasedJavaClientTests", release.Level4, "CombinerTest.java: ", dependsOnTiming, lineLeaves}.of(
		"sendsShareRequestsAndGetTheirOwnJobs", "badSendsFailAloneLikeSingleOnes",
		"oversizedSendsFailAlone", "batchesAreSmall", "doubtRemainsAfterTheLastSuccessOfABatch",
		"retryRepeatsTheBatch", "badSendFailsAloneAfterALostResponse",
		"badSendFailsAloneAfterAnInterrupt", "batchThatMayBeStoredIsNotSentAgainInParts",
		"interruptedSendsEndAlone", "batchWithoutCallersFreesItsPlace", "interruptLeavesAFrozenNode"),
	expectedFailure{"TestSystemReleasedPythonTests", release.Level5, "test_combiner.py: ", dependsOnTiming,
		"The file's own proxy can leave a connection open when its loop ends, and pytest blames a later test for that."}.of(
		"test_shutdown_that_cancels_other_tasks_fails_no_send"),
	leftoversInOrder(release.Level3), leftoversInOrder(release.Level4), leftoversInOrder(release.Level5),
)

func leftoversInOrder(commit string) []expectedFailure {
	return expectedFailure{"TestSystemReleasedTypeScriptTests", commit, "leftovers.test.mjs: ", dependsOnTiming, prefetchReturns}.of(
		"a failed attempt ends with its processes, and keeps its child if it has none",
		"a child without file descriptors is replaced")
}

var narrowedWarnings = slices.Concat(
	narrowed("Python", "test_strict.py").of("test_unset_fields_matter_only_to_a_job_that_asks_for_them"),
	narrowed("TypeScript", "app-sends.test.mjs").of("a key that reads a default gets a warning"),
	narrowed("TypeScript", "schema-changes.test.mjs").of(
		"a schema that changes the field a", "a schema that drops the field a.hash",
		"a schema that fills the field a", "so does the schema of a result"),
	narrowed("TypeScript", "strict.test.mjs").of(
		"schema_changes_value fails only the attempt", "step_value_changes fails only the attempt",
		"a mistake inside a step uses none of its tries"),
	narrowed("JavaClient", "MistakesTest.java").of("untypedStepWarnsOnlyIfItsValueChanges"),
	narrowed("JavaStarter", "CodecTest.java").of("senderLearnsOfEachChange"),
	narrowed("JavaStarter", "CodecTest.java").forRelease(release.Level4).of("senderLearnsOfEachChange"),
)

// narrowed is for the tests in a file of 0.6 that expect a warning which no longer appears.
func narrowed(library, file string) expectedFailure {
	const reason = "The check changed correct programs, or warned of them. It is narrower, or needs strict mode."
	return expectedFailure{"TestSystemReleased" + library + "Tests", release.Level5, file + ": ", intended, reason}
}

// forRelease returns a copy of the entry that applies to another release.
func (e expectedFailure) forRelease(commit string) expectedFailure {
	e.commit = commit
	return e
}

// of returns an entry for each of some tests in the file that e.failure names.
func (e expectedFailure) of(tests ...string) (entries []expectedFailure) {
	for _, test := range tests {
		entry := e
		entry.failure += test
		entries = append(entries, entry)
	}
	return entries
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
		"leave after 250 ms, which a busy machine can need for the test's next step. The same tests of 0.6 set that time."
	outboxTakesKeys = "The test expects an error for a key that is no UUID, which the outbox now takes."
	prefetchReturns = "The test expects its jobs in order, but a worker whose event loop stalls " +
		"returns a prefetched job, and begins a later one first."
	streamFirst = "From version 0.3 the client opens a stream in the background, so a mock that " +
		"counts requests sees one more if the handshake arrives in time."
	shorterRetries = "A send with an unknown outcome is retried for only 90 seconds, because a busy " +
		"cluster can forget its idempotency key after two minutes."
)
