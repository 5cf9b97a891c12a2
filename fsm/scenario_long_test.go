//go:build long

package fsm

import "testing"

// TestScenariosWithRestarts applies the log of each scenario again, with a restart after each
// command. It must end with the same stored bytes.
func TestScenariosWithRestarts(t *testing.T) {
	eachScenario(t, func(t *testing.T, _, text string) {
		s := newScenario(t)
		s.run(text)
		want := finalContents(t, s.fsm)
		if got := finalContents(t, replayReopened(t, s.logs)); got != want {
			t.Errorf("opened again after each command the state is\n%s", firstDifference(got, want))
		}
	})
}
