package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/fastqueue/fastqueue/cluster/replica"
)

// copyFile marks a data directory whose original was seen running (see transport/twin.go). Without
// the mark, the copy would take the place of the original during the original's next restart.
const copyFile = "is-copy"

// rejectMarkedCopy returns an error if a data directory has the mark.
func rejectMarkedCopy(dir string) error {
	finding, err := os.ReadFile(filepath.Join(dir, copyFile))
	if err != nil {
		return nil
	}
	return copyError(dir, strings.TrimSpace(string(finding)))
}

func markCopy(dir, finding string) error {
	return errors.Join(copyError(dir, finding), WriteFile(filepath.Join(dir, copyFile), []byte(finding+"\n")))
}

func copyError(dir, finding string) error {
	return fmt.Errorf("%s is a copy of another node's data directory (%s), and would damage that node's cluster. "+
		"To start a separate cluster with this data, run \"fastqueue restore %[1]s --paused --data-dir NEW\". "+
		"See docs/operations.md#a-node-says-that-it-is-a-copy", filepath.Clean(dir), finding)
}

// lookForOriginal runs before the node talks to any member. Members reject a copy too, but only
// from version 0.7. The copy of a cluster's only node has nobody to harm, so it may run.
func (n *Node) lookForOriginal(r *replica.Replica) error {
	for _, m := range r.FSM().Members() {
		if m.Id == n.directory.ID && len(r.Members()) > 1 && n.port.IsCopy(m.ClusterAddress) {
			return markCopy(n.config.DataDir, "the original of this node runs at "+m.ClusterAddress)
		}
	}
	return nil
}

// exitAsCopy ends the process after a member has found the original.
func (n *Node) exitAsCopy(finding string) {
	n.config.Exit(ExitFailed, markCopy(n.config.DataDir, finding).Error())
}
