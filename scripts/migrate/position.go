package main

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
)

// position says where the log of a node ends. Operators carry it between machines as NODE:TERM:ENTRY:CHECKSUM.
//
// The rule is that of Raft's elections. A confirmed write is in the logs of a majority, so the newest log of any majority has it.
type position struct {
	node        string // ID
	term, entry uint64
	checksum    string // also of the cluster ID
}

func newPosition(clusterID, node string, term, entry uint64) position {
	sum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %s %d %d", clusterID, node, term, entry))
	return position{node, term, entry, fmt.Sprintf("%08x", sum)}
}

func (p position) String() string {
	return fmt.Sprintf("%s:%d:%d:%s", p.node, p.term, p.entry, p.checksum)
}

func parsePositions(texts []string) (all []position, err error) {
	for _, text := range texts {
		bad := fmt.Errorf("%q is not a position: give one DATA_DIR, and then the lines that --position prints", text)
		parts := strings.Split(text, ":")
		if len(parts) != 4 {
			return nil, bad
		}
		term, termErr := strconv.ParseUint(parts[1], 10, 64)
		entry, entryErr := strconv.ParseUint(parts[2], 10, 64)
		if errors.Join(termErr, entryErr) != nil {
			return nil, bad
		}
		all = append(all, position{parts[0], term, entry, parts[3]})
	}
	return all, nil
}

// checkNewest returns an error if another node must be migrated. Among equal logs it chooses the first node in alphabetical
// order, so that only one node accepts a list.
func checkNewest(clusterID string, own position, others []position) error {
	known := map[string]position{own.node: own}
	for _, p := range others {
		if p != newPosition(clusterID, p.node, p.term, p.entry) {
			return fmt.Errorf("the position %s has a typing error or belongs to another cluster: copy it again", p)
		}
		if earlier, ok := known[p.node]; ok && earlier != p {
			return fmt.Errorf("%s has the positions %s and %s, so it has run in the meantime: stop all nodes, and get all positions again", p.node, p, earlier)
		}
		known[p.node] = p
	}
	best := slices.MaxFunc(append([]position{own}, others...), func(a, b position) int {
		return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.entry, b.entry), cmp.Compare(b.node, a.node))
	})
	if best == own {
		return nil
	}
	reason := fmt.Sprintf("has newer data (term %d, entry %d) than this node (term %d, entry %d)", best.term, best.entry, own.term, own.entry)
	if best.term == own.term && best.entry == own.entry {
		reason = "has the same data, and only one node can be migrated"
	}
	return fmt.Errorf("%s %s: run this command on that node. Nothing has changed here. This node joins later (docs/upgrading.md)", best.node, reason)
}

// checkMajority returns an error unless the positions are those of a majority of the voters.
func checkMajority(own position, others []position, voters []string) error {
	if len(voters) == 0 {
		return errors.New("this node has never received the data of its cluster: migrate another node")
	}
	missing := slices.DeleteFunc(slices.Clone(voters), func(id string) bool {
		return id == own.node || slices.ContainsFunc(others, func(p position) bool { return p.node == id })
	})
	if len(voters)-len(missing) > len(voters)/2 {
		return nil
	}
	return fmt.Errorf("this node can lack confirmed writes, so the migration needs the positions of %d of the %d voters. Stop all nodes, run "+
		"\"scripts/migrate/run.sh --position DATA_DIR\" on %s, and add the lines that it prints to this command. This node has the position %s",
		len(voters)/2+1, len(voters), strings.Join(missing, " and "), own)
}
