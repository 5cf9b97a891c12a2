package cluster

import (
	"errors"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm"
)

// The steps after an fsm.OldLevelError. In each text, the first argument is the data directory, the second its level, the
// third fsm.MinLevel, the fourth the version that has the rules of that level, and the fifth what raises it to fsm.MinLevel.
const (
	oldStateSteps = `%[1]s has level %[2]d, and this version needs level %[3]d. Nothing was changed. %[5]s, stop it with SIGTERM, ` +
		`and start this version again. For a single node or a lost cluster, run "scripts/migrate/run.sh %[1]s" in a clone of FastQueue`
	oldEntriesSteps = `%[1]s has log entries of level %[2]d, which this version cannot apply. ` +
		`Run "fastqueue restore %[1]s --data-dir NEW" with FastQueue %[4]s, and then restore NEW with this version`
	oldLogSteps = `the log begins at level %[2]d, which this version cannot apply. If this node has just joined, upgrade the other nodes, ` +
		`empty %[1]s and join again. Otherwise: %[5]s, and stop it with SIGTERM`
)

// olderReleases returns the version that has the rules of a level below fsm.MinLevel, and the steps that raise that level.
// 0.7 has the rules of the levels 1 to 6, and 0.8 those of 6 and 7.
func olderReleases(level uint32) (version, raise string) {
	const run = `FastQueue %s on all nodes until "fastqueue cluster status -o json" shows level %d`
	if level < 6 {
		return "0.7", fmt.Sprintf("Run "+run+". Then run "+run, "0.7", 6, "0.8", 7)
	}
	return "0.8", fmt.Sprintf("Run "+run, "0.8", 7)
}

// oldLevelError is an fsm.OldLevelError with its steps.
type oldLevelError struct{ text string }

func (e oldLevelError) Error() string { return e.text }

// Refused distinguishes the error from those of the disk.
func (oldLevelError) Refused() bool { return true }

// withUpgradeSteps replaces an fsm.OldLevelError by the steps, and returns any other error as it is.
func withUpgradeSteps(err error, steps, dir string) error {
	if old, ok := errors.AsType[*fsm.OldLevelError](err); ok {
		version, raise := olderReleases(old.Level)
		return oldLevelError{fmt.Sprintf(steps, dir, old.Level, fsm.MinLevel, version, raise) + ". See docs/upgrading.md"}
	}
	return err
}

// secondEntry is where a log with old entries must begin at the earliest. A new member then starts from a snapshot, and
// does not replay entries of a level whose rules it lacks.
const secondEntry = 2

// mayHaveOldEntries reports whether the log can still begin below fsm.MinLevel. Each member shortens its log before the
// level rises, and a new cluster has no such entries.
func (n *Node) mayHaveOldEntries() bool { return n.FSM().Level() == fsm.MinLevel }
