package cluster

import (
	"context"
	"encoding/json" // v2 would change the stored text of move.json
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A node that has moved may confirm writes that a process at its former address lacks, and the other way round.
// So when two processes with one key learn of each other, the one whose log is less up to date exits.
// They learn it from a member that both have called, or because a node calls its former addresses until all members
// know the move.
//
// Copies of several directories accept each other and write a log of their own, but must never end their originals.
// So a log counts only after a member that has not moved has accepted the node.

// standingLevel is the first level at which every member tells its standing.
const standingLevel = 8

// standingOf returns the rank of a process whose log ends at a position.
func standingOf(position transport.Standing, isUnaccepted bool) transport.Standing {
	if isUnaccepted {
		return transport.Standing{}
	}
	return position
}

// yields reports whether a process must exit. Equal logs end only a process that the other one has called.
func yields(own, other transport.Standing, isCalled bool) bool {
	order := own.Compare(other)
	return order < 0 || order == 0 && isCalled
}

// moveFile exists until all members know the node's new address, and the move is accepted.
const moveFile = "move.json"

// move is the content of moveFile. From is empty if no member can have missed a move.
type move struct {
	From       []string          `json:"from"`    // the former addresses of this node
	Members    map[string]string `json:"members"` // the addresses of all members before the move, by node ID
	IsAccepted bool              `json:"accepted"`

	// HaveAllMoved says that all members know the move, but each has moved, too. They can be staging copies.
	HaveAllMoved bool `json:"all_moved,omitempty"`
}

func (m move) isUnaccepted() bool { return len(m.From) > 0 && !m.IsAccepted }

// mover records the moves of this node, and decides between this process and others with its key.
type mover struct {
	config   *Config
	position func() transport.Standing // returns the term and index of the last log entry
	level    func() uint32
	exit     sync.Once

	mu   sync.Mutex
	move move
}

func (m *mover) path() string { return filepath.Join(m.config.DataDir, moveFile) }

// load reads moveFile, and adds the move from the address of the last start.
func (m *mover) load(former string, members []*fsmpb.Member) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := os.ReadFile(m.path())
	if err == nil {
		err = json.Unmarshal(b, &m.move)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is damaged (%w): make sure that no process runs at this node's former address, and delete the file", m.path(), err)
	}
	if former == "" || former == m.config.AdvertiseCluster {
		return nil
	}
	if m.move.IsAccepted || m.move.Members == nil { // otherwise the node may know only the addresses of other copies
		m.move.Members = map[string]string{}
		for _, member := range members {
			m.move.Members[member.Id] = member.ClusterAddress
		}
	}
	m.move = move{From: append(m.move.From, former), Members: m.move.Members}
	return m.save()
}

// save needs the lock.
func (m *mover) save() error {
	b, err := json.Marshal(m.move)
	if err == nil {
		err = WriteFile(m.path(), append(b, '\n'))
	}
	return writeError(m.config.DataDir, err)
}

func (m *mover) current() move {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.move
}

// noteMember records that a member at an address talks to this process. It runs before the first
// message of a connection, so that the log counts before this node confirms a write there.
func (m *mover) noteMember(id, address string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.move.IsAccepted || m.move.Members[id] != address {
		return
	}
	m.move.IsAccepted = true
	if err := m.save(); err != nil {
		m.config.Exit(ExitStorage, err.Error())
	}
}

func (m *mover) standing() transport.Standing {
	return standingOf(m.position(), m.current().isUnaccepted())
}

// meet marks the data directory and ends the process, if it must yield to the twin.
func (m *mover) meet(twin transport.Twin) (hasYielded bool) {
	current := m.current()
	// The log of a copy can have grown apart from the cluster's. A clone has the address of its original.
	mayBeCopy := current.isUnaccepted() || current.HaveAllMoved || twin.Address == m.config.AdvertiseCluster
	switch {
	case mayBeCopy && !twin.IsCaller:
		hasYielded = true
	case twin.Standing != nil:
		hasYielded = yields(m.standing(), *twin.Standing, twin.IsCaller)
	case m.level() < standingLevel:
		hasYielded = !current.IsAccepted
	}
	if hasYielded {
		m.exit.Do(func() { m.config.Exit(ExitFailed, markCopy(m.config.DataDir, twin.Finding).Error()) })
	}
	return hasYielded
}

// finish calls the former addresses until all members know the move.
func (m *mover) finish(ctx context.Context, port *transport.Port, haveAllResponded func() bool) {
	if len(m.current().From) == 0 {
		return
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	for isKnown := false; !isKnown; {
		isKnown = haveAllResponded() // one more round lets their earlier rejections arrive
		if current := m.current(); current.IsAccepted {
			for _, address := range current.From {
				calls.Go(func() { port.Dismiss(ctx, address) })
			}
		}
		select {
		case <-time.After(transport.DismissInterval):
		case <-ctx.Done():
			return
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.move = move{HaveAllMoved: !m.move.IsAccepted && len(m.move.Members) > 1}
	var err error
	if m.move.HaveAllMoved {
		err = m.save()
	} else {
		err = writeError(m.config.DataDir, removeFile(m.path()))
	}
	if err != nil {
		m.config.Exit(ExitStorage, err.Error())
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
