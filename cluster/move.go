package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/cluster/transport"
)

// A node that has moved may confirm writes that a frozen process at its former address lacks. A member that has missed
// the move still takes that predecessor for the original, and the two could elect a leader without those writes.
// So until all members know the move, the node tells its predecessors to exit, and ignores members that prefer them.
//
// Copies of several directories also accept each other, but must never end their originals. So a move counts only
// after a member that has not moved has accepted the node, and its log has grown.

// moveFile exists until all members know the node's new address.
const moveFile = "move.json"

// move is the content of moveFile.
type move struct {
	From       []string          `json:"from"`       // the former addresses of this node
	Members    map[string]string `json:"members"`    // the addresses of the other members before the move, by node ID
	LastIndex  uint64            `json:"last_index"` // of the node's log before the move
	IsAccepted bool              `json:"accepted"`
}

// unknownMove is a move that a member may have missed. From is empty if there is none.
type unknownMove struct {
	mu sync.Mutex
	move
}

// loadMove reads moveFile, and adds the move from the address of the last start.
func (n *Node) loadMove(r *replica.Replica, former string) error {
	n.move.mu.Lock()
	defer n.move.mu.Unlock()
	m, path := &n.move.move, filepath.Join(n.config.DataDir, moveFile)
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, m)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is damaged (%w): make sure that no process runs at this node's former address, and delete the file", path, err)
	}
	if former == "" || former == n.config.AdvertiseCluster {
		return nil
	}
	if m.IsAccepted || m.Members == nil { // otherwise the node may know only the addresses of other copies
		m.Members = map[string]string{}
		for _, member := range slices.Concat(r.FSM().Members(), n.members()) {
			m.Members[member.Id] = member.ClusterAddress
		}
	}
	m.From, m.LastIndex, m.IsAccepted = append(m.From, former), r.LastIndex(), false
	return n.saveMove()
}

// saveMove needs the lock of the move.
func (n *Node) saveMove() error {
	b, err := json.Marshal(n.move.move)
	if err == nil {
		err = WriteFile(filepath.Join(n.config.DataDir, moveFile), append(b, '\n'))
	}
	return writeError(n.config.DataDir, err)
}

// predecessors returns the former addresses of an accepted move.
func (n *Node) predecessors() []string {
	n.move.mu.Lock()
	defer n.move.mu.Unlock()
	m := &n.move.move
	hasNewEntries := n.replica.Load().LastIndex() > m.LastIndex
	for id, address := range m.Members {
		if s, _ := n.aliveStatus(id); !m.IsAccepted && hasNewEntries && s.GetMember().GetClusterAddress() == address {
			m.IsAccepted = true
			if err := n.saveMove(); err != nil {
				n.config.Exit(ExitStorage, err.Error())
			}
		}
	}
	if !m.IsAccepted {
		return nil
	}
	return m.From
}

// unknownMoves returns how often the node has moved since all members last knew its address.
func (n *Node) unknownMoves() int {
	n.move.mu.Lock()
	defer n.move.mu.Unlock()
	return len(n.move.From)
}

// finishMove dismisses the predecessors until all members know the move.
func (n *Node) finishMove(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for isKnown := false; !isKnown; {
		isKnown = n.haveAllResponded() // one more round lets their earlier rejections arrive
		from := n.predecessors()
		for _, address := range from {
			calls.Go(func() { n.port.Dismiss(ctx, address, len(from)) })
		}
		select {
		case <-time.After(transport.DismissInterval):
		case <-ctx.Done():
			return
		}
	}
	n.move.mu.Lock()
	defer n.move.mu.Unlock()
	n.move.move = move{}
	if err := removeFile(filepath.Join(n.config.DataDir, moveFile)); err != nil {
		n.config.Exit(ExitStorage, writeError(n.config.DataDir, err).Error())
	}
}

// haveAllResponded reports whether each member has answered a poll, which has told it this node's address.
func (n *Node) haveAllResponded() bool {
	for _, m := range n.members() {
		if s, _ := n.aliveStatus(m.Id); s.StatusResult == nil && m.Id != n.directory.ID {
			return false
		}
	}
	return true
}

// yieldToSuccessor ends the process, unless this node is the one that has moved last.
func (n *Node) yieldToSuccessor(moves int, finding string) {
	if moves > n.unknownMoves() {
		n.exitAsCopy(finding)
	}
}

// obeyMember ends the process after a member has found the original, unless that is a predecessor.
func (n *Node) obeyMember(finding string) {
	if !slices.ContainsFunc(n.predecessors(), func(address string) bool { return finding == transport.TwinFinding(address) }) {
		n.exitAsCopy(finding)
	}
}
