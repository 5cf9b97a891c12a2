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
		if _, name, _ := strings.Cut(entry.failure, ": "); strings.HasSuffix(entry.test, "Tests") && !namesOneTest(name) {
			t.Errorf("%q must name one test, and no whole file", entry.failure)
		}
		hasOutlook := slices.Contains([]outlook{awaitsRepair, irreparable, dependsOnTiming, intended}, entry.outlook)
		hasRelease := slices.Contains(release.Commits, entry.commit)
		if !hasRelease || entry.failure == "" || !hasOutlook || entry.reason == "" {
			t.Errorf("%+v needs a released commit, a failure, an outlook and a reason", entry)
		}
	}
}

// namesOneTest rejects what all tests of a file begin with.
func namesOneTest(name string) bool {
	return name != "" && !strings.EqualFold(name, "test") && !strings.HasSuffix(name, "_")
}
