package fsm

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// The table combines each feature of a queue with each role of a job in a workflow. Each feature has a file of
// scenarios, and each cell a block in that file whose comment begins with the role. TestScenarios runs them.
func TestEveryCellOfTheWorkflowTableHasAScenario(t *testing.T) {
	features := []string{
		"keys", "groups", "fifo", "rates", "limiters", "retention", "sets", "topics", "schedules",
		"dead_letter_queues", "cancel", "purge",
	}
	for _, feature := range features {
		file := "testdata/workflow_table_" + feature + ".txt"
		scenarios, err := os.ReadFile(file)
		if err != nil {
			t.Error(err)
			continue
		}
		blocks := strings.Split(string(scenarios), "\n\n")
		for _, role := range []string{"Waiting job", "Parent", "Child"} {
			isOfCell := func(block string) bool {
				_, results, _ := strings.Cut(block, "\n----\n")
				return strings.HasPrefix(block, "# "+role+": ") && results != ""
			}
			if !slices.ContainsFunc(blocks, isOfCell) {
				t.Errorf("%s has no scenario that begins with %q", file, "# "+role+":")
			}
		}
	}
}
