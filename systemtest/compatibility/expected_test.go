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

	// Helm values and alerts
	{
		test: "TestSystemKubernetesReleasedValues", commit: release.Level2,
		failure: "number as a tag: rejected",
		outlook: awaitsRepair,
		reason:  "the chart demands quotes around each number that stands for a text",
	},
	{
		test: "TestSystemKubernetesReleasedValues", commit: release.Level2,
		failure: "boolean as a tag: rejected",
		outlook: awaitsRepair,
		reason:  "the chart demands quotes around each boolean that stands for a text",
	},
	{
		test: "TestSystemKubernetesReleasedValues", commit: release.Level2,
		failure: "number as the name of a tag: rejected",
		outlook: awaitsRepair,
		reason:  "the chart rejects a name that looks like a number, even in quotes",
	},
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
)

// expectations are the expected failures of one top-level test. Parallel subtests can share them.
type expectations struct {
	entries  []expectedFailure
	occurred []atomic.Bool
}

// expectFailures returns the entries of a top-level test. After the test and all its subtests,
// each entry must have matched a reported failure.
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
			if !e.occurred[i].Load() {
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
		t.Logf("known break, which %s: %s: %s", entry.outlook, entry.failure, entry.reason)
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
		hasOutlook := entry.outlook == awaitsRepair || entry.outlook == irreparable
		hasRelease := slices.Contains(release.Commits, entry.commit)
		if !hasRelease || entry.failure == "" || !hasOutlook || entry.reason == "" {
			t.Errorf("%+v needs a released commit, a failure, an outlook and a reason", entry)
		}
	}
}
