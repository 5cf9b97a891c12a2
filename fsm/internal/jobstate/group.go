package jobstate

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Group is the working copy of a group. The messages of a queue without a group are one more group, whose
// record is part of the queue record. It has a window over its ready messages. The others have their first
// ready messages in the record, because there can be a million of them.
type Group struct {
	Rec  *fsmpb.Group
	Hash uint64 // of the name, for keys; 0: messages without a group

	Stored  bool // the store has a record
	Dirty   bool // the record must be written at the end of the batch
	Changed bool // its place in the order may be wrong (see fsm/order.go)

	Turn    store.Turn // its place in the order
	Listed  bool       // it has a place, because it can deliver
	Counted uint64     // ready messages that Queue.grouped includes

	StoredTurn   store.Turn // the place that the store has. A receive changes the order after each message, so it follows later
	StoredListed bool
}

// HashOfGroup returns the number that stands for a group in keys.
func HashOfGroup(name string) uint64 {
	if name == "" {
		return 0
	}
	sum := sha256.Sum256([]byte(name))
	return max(1, binary.BigEndian.Uint64(sum[:]))
}

// MaxFirst is the number of ready messages in the record of a group.
const MaxFirst = 32

// inheritedBit follows the 32 bits of the size in Group.details.
const inheritedBit = 1 << 41

// Hold adds n to the counters of the messages for which holds returns true.
func (g *Group) Hold(m *Message, n int) {
	g.Rec.Held += uint64(n)
	if m.State == Delayed {
		g.Rec.Delayed += uint64(n)
	}
}

// At returns one of the messages in the record.
func (g *Group) At(i int) ReadyMessage {
	d := g.Rec.Details[i]
	return ReadyMessage{Number: g.Rec.First[i], Size: uint32(d >> 9), Stored: d>>8&1 == 1, Priority: int8(d), inherited: d&inheritedBit != 0}
}

func (r ReadyMessage) details() uint64 {
	d := uint64(r.Size)<<9 | uint64(uint8(r.Priority))
	if r.Stored {
		d |= 1 << 8
	}
	if r.inherited {
		d |= inheritedBit
	}
	return d
}

// search returns the number of messages in the record before this one.
func (g *Group) search(item ReadyMessage) int {
	return sort.Search(len(g.Rec.First), func(i int) bool { return !ReadyBefore(g.At(i), item) })
}

// Insert adds a new ready message to the record, unless it belongs behind those that are there.
func (g *Group) Insert(item ReadyMessage, most int) {
	i, n := g.search(item), len(g.Rec.First)
	if i == most || i == n && uint64(n) < g.Rec.Ready {
		return
	}
	g.Rec.First, g.Rec.Details = slices.Insert(g.Rec.First, i, item.Number), slices.Insert(g.Rec.Details, i, item.details())
	if n == most {
		g.Rec.First, g.Rec.Details = g.Rec.First[:n], g.Rec.Details[:n]
	}
}

// Remove takes a message out of the first ready ones, if it is among them.
func (g *Group) Remove(item ReadyMessage) {
	if i := g.search(item); i < len(g.Rec.First) && g.Rec.First[i] == item.Number {
		g.Rec.First, g.Rec.Details = slices.Delete(g.Rec.First, i, i+1), slices.Delete(g.Rec.Details, i, i+1)
	}
}

// Fill appends ready messages to the first ones.
func (g *Group) Fill(items []ReadyMessage) {
	for _, item := range items {
		g.Rec.First, g.Rec.Details = append(g.Rec.First, item.Number), append(g.Rec.Details, item.details())
	}
}

// IsBlocked reports whether a pause or the holders in r keep a group from delivering. r can be nil.
func (g *Group) IsBlocked(r *fsmpb.GroupRate) bool {
	return r.GetPause() != nil || r.GetErasureMs() != 0 || len(r.GetHolders()) > 0 && (len(g.Rec.First) == 0 || !PassesHold(g.At(0).Priority))
}
