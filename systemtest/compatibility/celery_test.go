//go:build system

package compatibility

import (
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// Each chord sends its callback or its error callback once, whichever library starts it, runs its tasks and ends it.
func TestSystemCeleryChordsDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Level2)
	for name, program := range map[string]string{"released node": release.Program(t, commit), "today's node": harness.Program(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // it mostly waits for the checks of the chords
			c, today := newCluster(t, program, 1), todaysSource(t)
			must(t, c.Open(t.Context()))
			key := get(c.admin().CreateAPIKey(t.Context(), "celery", []string{"manage *"}, 0))(t)
			cmd := python(t, today, get(filepath.Abs("testdata/celery_chords.py"))(t), release.Source(t, commit), today)
			cmd.Dir = t.TempDir()
			outputOf(t, c.withKey(cmd, key))
		})
	}
}

// Real workers finish their tasks at each limit. In a cluster of 0.5, they wait for room.
func TestSystemCeleryAtEveryLimit(t *testing.T) {
	t.Parallel()
	today := todaysSource(t)
	cmd := python(t, today, "-m", "pytest", "--quiet", filepath.Join(today, "sdk/python/limit_tests"))
	cmd.Env = append(cmd.Environ(), "PROGRAM="+harness.Program(t), "OLD_PROGRAM="+release.Program(t, release.Level4))
	outputOf(t, cmd)
}
