//go:build system

package compatibility

import (
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

// Each chord sends its callback or its error callback once, whichever library starts it, runs its tasks and ends it.
func TestSystemCeleryChordsDuringAnUpgrade(t *testing.T) {
	eachReleaseFrom(t, release.Level2, func(t *testing.T, commit string) {
		for name, program := range map[string]string{"released node": release.Program(t, commit), "today's node": todaysProgram(t)} {
			t.Run(name, func(t *testing.T) {
				c, today := startNode(t, program), todaysSource(t)
				key := get(c.admin().CreateAPIKey(t.Context(), "celery", []string{"manage *"}, 0))(t)
				cmd := python(t, today, get(filepath.Abs("testdata/celery_chords.py"))(t), release.Source(t, commit), today)
				cmd.Dir = t.TempDir()
				outputOf(t, c.withKey(cmd, key))
			})
		}
	})
}
