package cluster

import (
	"errors"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm"
)

// The steps after an fsm.OldLevelError. The last release has the rules of all earlier levels. In each text, the first
// argument is the data directory, the second its level, and the third fsm.MinLevel.
const (
	oldStateSteps = `%[1]s has level %[2]d, and this version needs level %[3]d. Nothing was changed. Run FastQueue 0.7 on all nodes ` +
		`until "fastqueue cluster status -o json" shows level %[3]d, stop it with SIGTERM, and start this version again. ` +
		`For a single node or a lost cluster, run "scripts/migrate/run.sh %[1]s" in a clone of FastQueue`
	oldEntriesSteps = `%[1]s has log entries of level %[2]d, which this version cannot apply. ` +
		`Run "fastqueue restore %[1]s --data-dir NEW" with FastQueue 0.7, and then restore NEW with this version`
	oldLogSteps = `the log begins at level %[2]d, which this version cannot apply. If this node has just joined, upgrade the other nodes, ` +
		`empty %[1]s and join again. Otherwise run FastQueue 0.7 until "fastqueue cluster status -o json" shows level %[3]d, and stop it with SIGTERM`
)

// oldLevelError is an fsm.OldLevelError with its steps.
type oldLevelError struct{ text string }

func (e oldLevelError) Error() string { return e.text }

// Refused distinguishes the error from those of the disk.
func (oldLevelError) Refused() bool { return true }

// withUpgradeSteps replaces an fsm.OldLevelError by the steps, and returns any other error as it is.
func withUpgradeSteps(err error, steps, dir string) error {
	if old, ok := errors.AsType[*fsm.OldLevelError](err); ok {
		return oldLevelError{fmt.Sprintf(steps, dir, old.Level, fsm.MinLevel) + ". See docs/upgrading.md"}
	}
	return err
}

// secondEntry is where a log with old entries must begin at the earliest. A new member then starts from a snapshot, and
// does not replay entries of a level whose rules it lacks.
const secondEntry = 2

// mayHaveOldEntries reports whether the log can still begin below fsm.MinLevel. Each member shortens its log before the
// level rises, and a new cluster has no such entries.
func (n *Node) mayHaveOldEntries() bool { return n.FSM().Level() == fsm.MinLevel }
