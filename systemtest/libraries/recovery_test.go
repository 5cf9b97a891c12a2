//go:build system

package libraries

import "testing"

// These tests cause trouble for the programs of the guides, and then remove the cause. They check
// what the user ends up with: the ledgers, the number of calls, and the time on the test clock.

func TestSystemRecoveryInPython(t *testing.T) {
	t.Parallel()
	requireRecovery(t, pythonRecovery)
}

func TestSystemRecoveryInTypeScript(t *testing.T) {
	t.Parallel()
	requireRecovery(t, typeScriptRecovery)
}

func TestSystemRecoveryInGo(t *testing.T) {
	t.Parallel()
	requireRecovery(t, goRecovery)
}

func requireRecovery(t *testing.T, l recoveryLanguage) {
	program := l.worker(t)
	for name, play := range map[string]func(*scene){
		"outage of the bank":   outageOfTheBank,
		"outage under cron":    outageUnderCron,
		"outage under batches": outageUnderBatches,
		"poison job":           poisonJob,
		"killed deploys":       killedDeploys,
		"renamed step":         renamedStep,
		"missing variable":     missingVariable,
		"stop and send":        stopAndSend,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(newScene(t, l, program))
		})
	}
}
