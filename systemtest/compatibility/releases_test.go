//go:build system

package compatibility

import (
	"os"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

// releases are the released commits with which a test compares the working tree.
//
// A quick test takes only the latest release, so that the quick checks do not get slower with each
// release. Its counterpart, whose name begins with TestSystemOlder, takes the other releases.
type releases []string

var latestRelease = releases{release.Latest}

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
		t.Run(commit, func(t *testing.T) { test(t, commit) })
	}
}

// eachInParallel runs a parallel subtest for each release.
func (r releases) eachInParallel(t *testing.T, test func(t *testing.T, commit string)) {
	r.each(t, func(t *testing.T, commit string) {
		t.Parallel()
		test(t, commit)
	})
}

// eachReleaseInParallel runs a parallel subtest for each release from first on.
func eachReleaseInParallel(t *testing.T, first string, test func(t *testing.T, commit string)) {
	releasesFrom(first).eachInParallel(t, test)
}

// isSelected reports whether the longest tests take a release. All other tests ignore CHECK_RELEASES.
func isSelected(commit string) bool {
	return commit == release.Latest || os.Getenv("CHECK_RELEASES") != "latest"
}

func skipUnlessSelected(t *testing.T, commit string) {
	t.Helper()
	if !isSelected(commit) {
		t.Skip("CHECK_RELEASES=latest")
	}
}

// releasedSince reports whether a commit is the release first or a later one.
func releasedSince(commit, first string) bool {
	return slices.Contains(releasesFrom(first), commit)
}
