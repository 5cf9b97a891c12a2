package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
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
	return fmt.Errorf("%s is a copy of a node's data directory, or its copy has taken its place (%s). Only one may run. "+
		"To start a separate cluster with this data, run \"fastqueue restore %[1]s --data-dir NEW\". "+
		"See docs/operations.md#a-node-says-that-it-is-a-copy", filepath.Clean(dir), finding)
}

// addressFile has the cluster address of the node's last start. The state has it too, but only
// after a flush.
const addressFile = "cluster-address"

// lookForOriginal runs before the node talks to any member. Members reject a copy too. The copy of
// a cluster's only node has nobody to harm, so it may run.
//
// The node looks only once. After the members have accepted it, it may have confirmed writes that
// a process at its former address lacks, so from then on the logs decide (see move.go).
func (n *Node) lookForOriginal(r *replica.Replica) error {
	path, current := filepath.Join(n.config.DataDir, addressFile), n.config.AdvertiseCluster
	recorded, _ := os.ReadFile(path) // the first start finds none
	former := string(recorded)
	for _, m := range r.FSM().Members() {
		if m.Id == n.directory.ID && former == "" {
			former = m.ClusterAddress
		}
	}
	if former != "" && len(r.Members()) > 1 {
		if finding := n.port.FindTwin(former); finding != "" {
			return markCopy(n.config.DataDir, finding)
		}
	}
	if err := n.mover.load(former, slices.Concat(r.FSM().Members(), n.members())); err != nil {
		return err
	}
	if string(recorded) == current {
		return nil
	}
	return writeError(n.config.DataDir, WriteFile(path, []byte(current)))
}

// responds reports whether a member has responded lately, and has not ended since. The call to a
// process that has ended fails immediately, while a busy process may only be slow.
func (n *Node) responds(id string) bool {
	if _, isAlive := n.aliveStatus(id); !isAlive {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), pollTimeout/2)
	defer cancel()
	return n.poll(ctx, id) != nil || ctx.Err() != nil
}
