package idempotency

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Almost every idempotency key is new. So an index in memory leads from the hash of a key to its record, and only a retry reads
// the store. The keys of a caller in one log entry share a record, which also has their hashes for the next start.
//
// If the index is full, or another key has the same hash, a key is stored with its position in the store.
// So the index changes no result.

const (
	// A retry reads a whole record, so a record ends at this many keys, or bytes of results.
	MaxRecordKeys  = 100
	MaxRecordBytes = 16 << 10
)

// KeyHash is the hash of a caller and the name of a result. As an array, it needs no padding in the index.
type KeyHash [8]byte

// keyIndex has the hashes of all records.
type keyIndex struct {
	Places map[KeyHash]uint32 // the lower half of the position in the scope
	peak   int                // highest length of places
	open   []*Scope           // that have opened a record in the current entry
}

// keyRecord is a record that is not in the store yet.
type keyRecord struct {
	fsmpb.StoredResults
	place uint64
	bytes int
}

// recordHead is a StoredResults without its results.
type recordHead struct {
	bornMS int64
	hashes []byte
}

// HashOfName returns the hash under which the index has the result of a caller.
func HashOfName(by uint64, name []byte) (sum KeyHash) {
	h := fnv.New64a()
	binary.BigEndian.PutUint64(sum[:], by)
	h.Write(sum[:])
	h.Write(name)
	binary.BigEndian.PutUint64(sum[:], h.Sum64())
	return sum
}

// indexedResult returns the result that the index has for a name, or nil.
func (all *Results) indexedResult(c *Scope, name []byte) *fsmpb.StoredResult {
	low, ok := all.KeyIndex.Places[HashOfName(c.Rec.Id, name)]
	place := c.Rec.First + uint64(low-uint32(c.Rec.First))
	if !ok || place >= c.Rec.Next { // the hash can be that of another caller's key
		return nil
	}
	for _, r := range all.resultsAt(c, place) {
		if bytes.Equal(r.Name, name) {
			return r
		}
	}
	return nil
}

// StoreKey stores the result of an idempotency key that has none.
func (all *Results) StoreKey(by uint64, r *fsmpb.StoredResult) {
	index, hash := &all.KeyIndex, HashOfName(by, r.Name)
	if _, isTaken := index.Places[hash]; isTaken || len(index.Places) >= all.budget.IndexedKeys {
		all.StoreByName(by, r)
		return
	}
	c := all.scopeOfCaller(by)
	if c.open == nil {
		c.open = &keyRecord{StoredResults: fsmpb.StoredResults{BornMs: all.Now}, place: all.nextPlace(c)}
		c.Rec.HashedRecords++
		index.open = append(index.open, c)
	}
	record := c.open
	record.Results, record.Hashes = append(record.Results, r), append(record.Hashes, hash[:]...)
	index.Places[hash] = uint32(record.place)
	c.Rec.HashedKeys++
	if record.bytes += len(r.Result); len(record.Results) == all.budget.RecordKeys || record.bytes >= all.budget.RecordBytes {
		all.closeKeyRecord(c)
	}
	all.keyAdded(c)
}

// closeKeyRecords stores the records of an entry.
func (all *Results) closeKeyRecords() {
	for _, c := range all.KeyIndex.open {
		all.closeKeyRecord(c)
	}
	clear(all.KeyIndex.open)
	all.KeyIndex.open = all.KeyIndex.open[:0]
}

func (all *Results) closeKeyRecord(c *Scope) {
	if c.open != nil {
		all.Batch.Add(store.ResultKey(c.Rec.Id, c.open.place), all.Encode(&c.open.StoredResults))
		c.open = nil
	}
}

// unindex removes the hashes of a record from the index.
func (all *Results) unindex(c *Scope, hashes []byte) {
	index := &all.KeyIndex
	index.peak = max(index.peak, len(index.Places))
	c.Rec.HashedRecords--
	for hash := range slices.Chunk(hashes, len(KeyHash{})) {
		delete(index.Places, KeyHash(hash))
		c.Rec.HashedKeys--
	}
	if len(index.Places) < index.peak/32 { // a map never shrinks
		rest := make(map[KeyHash]uint32, len(index.Places))
		maps.Copy(rest, index.Places)
		index.Places, index.peak = rest, 0
	}
}

// LoadKeyIndex fills the index from the store. It runs after LoadScopes.
func (all *Results) LoadKeyIndex(r txn.Scanner) error {
	for _, id := range slices.Sorted(maps.Keys(all.Scopes)) {
		err := scanHashes(r, all.Scopes[id], func(place uint64, hashes []byte) {
			for hash := range slices.Chunk(hashes, len(KeyHash{})) {
				all.KeyIndex.Places[KeyHash(hash)] = uint32(place)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// scanHashes calls f for each record of a scope that has hashes.
func scanHashes(r txn.Scanner, c *Scope, f func(place uint64, hashes []byte)) (err error) {
	if c.Rec.HashedRecords == 0 {
		return nil
	}
	r.Scan(store.ResultKey(c.Rec.Id, c.Rec.First), store.ResultKey(c.Rec.Id, c.Rec.Next), func(key, value []byte) bool {
		var head recordHead
		if head, err = readHead(key, value); err == nil && len(head.hashes) > 0 {
			f(store.Number(key), head.hashes)
		}
		return err == nil
	})
	return err
}

// readHead reads an encoded StoredResults and skips its results. The hashes are a part of value.
func readHead(key, value []byte) (head recordHead, _ error) {
	const bornMS, hashes protowire.Number = 1, 3
	for len(value) > 0 {
		number, _, n := protowire.ConsumeField(value)
		switch {
		case n < 0:
		case number == bornMS:
			born, _ := protowire.ConsumeVarint(value[1:n])
			head.bornMS = int64(born)
		case number == hashes:
			head.hashes, _ = protowire.ConsumeBytes(value[1:n])
		}
		if n < 0 || len(head.hashes)%len(KeyHash{}) != 0 {
			return head, fmt.Errorf("the stored results under %q are damaged", string(key))
		}
		value = value[n:]
	}
	return head, nil
}
