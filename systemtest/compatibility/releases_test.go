//go:build system

package compatibility

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

// fullRelease is the only release whose binary a run compares with the working tree. The other
// releases get the cheap checks, so the cost of a run hardly depends on their number.
var fullRelease string

const releaseVariable = "CHECK_RELEASE"

// chooseRelease returns the commit for a value of releaseVariable.
func chooseRelease(value string, now time.Time) (string, error) {
	switch value {
	case "":
		return release.Latest, nil
	case "rotation":
		older, day := olderReleasesFrom(release.Schema2), int(now.Unix()/(24*hour))
		return older[day%len(older)], nil
	}
	for commit, version := range release.Versions {
		if version == value {
			return commit, nil
		}
	}
	return "", fmt.Errorf(`%s is %q, but must be "rotation" or a released version from 0.1 to %s`,
		releaseVariable, value, release.Versions[release.Latest])
}

func TestSystemQuickRotationReachesEachOlderRelease(t *testing.T) {
	t.Parallel()
	older := olderReleasesFrom(release.Schema2)
	var chosen []string
	for day := range older {
		chosen = append(chosen, get(chooseRelease("rotation", recordedAt.AddDate(0, 0, day)))(t))
	}
	slices.Sort(chosen)
	equal(t, "releases of consecutive nights", chosen, slices.Sorted(slices.Values(older)))
	equal(t, "release 0.3", get(chooseRelease("0.3", recordedAt))(t), release.Level2)
	if _, err := chooseRelease("0.0", recordedAt); err == nil {
		t.Error("an unknown version is accepted")
	}
}

// fullReleaseFrom returns fullRelease, or skips a test of something that came later, with first.
func fullReleaseFrom(t *testing.T, first string) string {
	t.Helper()
	if !releasedSince(fullRelease, first) {
		t.Skipf("needs release %s or later", release.Versions[first])
	}
	return fullRelease
}

// skipUnlessFull is for a test that needs the binary of one particular release.
func skipUnlessFull(t *testing.T, commit string) {
	t.Helper()
	if commit != fullRelease {
		t.Skipf("runs with %s=%s", releaseVariable, release.Versions[commit])
	}
}

// namedReleaseFrom is like fullReleaseFrom, for a test that compares a release with itself. Such a
// test checks the guard's programs and nothing of today's product, so a plain run skips it.
func namedReleaseFrom(t *testing.T, first string) string {
	t.Helper()
	if os.Getenv(releaseVariable) == "" {
		t.Skip("runs with " + releaseVariable)
	}
	return fullReleaseFrom(t, first)
}

// releases are released commits, the oldest first.
type releases []string

// releasesFrom returns first and all later releases.
func releasesFrom(first string) releases {
	return release.Commits[slices.Index(release.Commits, first):]
}

// olderReleasesFrom is like releasesFrom, without the latest release.
func olderReleasesFrom(first string) releases {
	all := releasesFrom(first)
	return all[:slices.Index(all, release.Latest)]
}

// each runs a subtest for one release after the other.
func (r releases) each(t *testing.T, test func(t *testing.T, commit string)) {
	for _, commit := range r {
		t.Run(release.Versions[commit], func(t *testing.T) { test(t, commit) })
	}
}

// eachInParallel runs a parallel subtest for each release.
func (r releases) eachInParallel(t *testing.T, test func(t *testing.T, commit string)) {
	r.each(t, func(t *testing.T, commit string) {
		t.Parallel()
		test(t, commit)
	})
}

// releasedSince reports whether a commit is the release first or a later one.
func releasedSince(commit, first string) bool {
	return slices.Contains(releasesFrom(first), commit)
}
