package store

import (
	"encoding/binary"
	"slices"
	"sort"
	"sync"
)

// The numbers of messages are shared by all queues, so with many queues a page would have only one or two writes. A layer
// therefore keeps the writes of each series in the order of their keys. Most come at the end or after the previous one, so
// they need no hash, and a pass needs no sort.

const (
	chunkEntries = 64
	// fewEntries fit into a chunk itself, so that many queues with few writes take little memory.
	fewEntries = 8
	// These are the approximate bytes of an entry without its value, and of a chunk without its entries.
	entryOverhead = 56
	chunkOverhead = 200

	maxSeriesKeyBytes = 34
)

// rank is the part of a key after the name of its series, as its first, middle and last eight bytes. The first and the last can overlap.
type rank struct{ first, middle, last uint64 }

func (r rank) before(o rank) bool {
	return r.first < o.first || r.first == o.first && (r.middle < o.middle || r.middle == o.middle && r.last < o.last)
}

type entry struct {
	rank
	value          []byte
	deleted, added bool
	written        bool // It is false after an added key was deleted.
}

func (e *entry) write() write { return write{e.value, e.deleted, e.added} }

// chunk has up to chunkEntries entries in ascending order, of which at least one is written.
type chunk struct {
	end     rank // of the last entry
	entries []entry
	written int
	few     [fewEntries]entry
}

var (
	freeChunks = sync.Pool{New: func() any {
		c := new(chunk)
		c.entries = c.few[:0]
		return c
	}}
	freeEntries = sync.Pool{New: func() any { return new([chunkEntries]entry) }}
)

// reserve makes room for n entries.
func (c *chunk) reserve(n int) {
	if n > cap(c.entries) {
		c.entries = append(freeEntries.Get().(*[chunkEntries]entry)[:0], c.entries...)
		clear(c.few[:])
	}
}

func (c *chunk) free() {
	if clear(c.entries); cap(c.entries) == chunkEntries {
		freeEntries.Put((*[chunkEntries]entry)(c.entries[:chunkEntries]))
	}
	c.entries, c.written = c.few[:0], 0
	freeChunks.Put(c)
}

// bytes returns what the chunk counts for the size of a layer.
func (c *chunk) bytes() int {
	n := chunkOverhead
	for i := range c.entries {
		n += entryOverhead + len(c.entries[i].value)/valueShare
	}
	return n
}

// cut moves the entries from an index on to a new chunk.
func (c *chunk) cut(from int) *chunk {
	next := freeChunks.Get().(*chunk)
	next.reserve(chunkEntries)
	next.entries, next.end = append(next.entries, c.entries[from:]...), c.end
	for i := range next.entries {
		if next.entries[i].written {
			next.written++
		}
	}
	clear(c.entries[from:])
	c.entries, c.end, c.written = c.entries[:from], c.entries[from-1].rank, c.written-next.written
	return next
}

// sortedWrites has the writes of a layer to one series.
type sortedWrites struct {
	chunks             []*chunk
	atChunk, atEntry   int // where the latest write was, which is only a hint
	isListed           bool
	nameBytes, keySize uint8
	anyKey             [maxSeriesKeyBytes]byte
}

func (s *sortedWrites) key() []byte { return s.anyKey[:s.keySize] }

func (s *sortedWrites) rankOf(key []byte) rank {
	r := rank{first: binary.BigEndian.Uint64(key[s.nameBytes:]), last: binary.BigEndian.Uint64(key[len(key)-8:])}
	if len(key) == maxSeriesKeyBytes {
		r.middle = binary.BigEndian.Uint64(key[len(key)-16:])
	}
	return r
}

func (s *sortedWrites) appendKey(b []byte, r rank) []byte {
	b = append(b, s.key()...)
	key := b[len(b)-int(s.keySize):]
	binary.BigEndian.PutUint64(key[s.nameBytes:], r.first)
	binary.BigEndian.PutUint64(key[len(key)-8:], r.last)
	if len(key) == maxSeriesKeyBytes {
		binary.BigEndian.PutUint64(key[len(key)-16:], r.middle)
	}
	return b
}

// search returns the chunk and the index at which a rank is or belongs. There must be a chunk. It changes nothing, so readers can share a lock.
func (s *sortedWrites) search(r rank) (at, i int) {
	last := len(s.chunks) - 1
	if s.chunks[last].end.before(r) {
		return last, len(s.chunks[last].entries)
	}
	if s.atChunk <= last {
		if all, next := s.chunks[s.atChunk].entries, s.atEntry+1; next < len(all) && all[next-1].before(r) && !all[next].before(r) {
			return s.atChunk, next
		}
	}
	if at = last; last > 0 && !s.chunks[last-1].end.before(r) {
		at = sort.Search(last-1, func(c int) bool { return !s.chunks[c].end.before(r) })
	}
	all := s.chunks[at].entries
	if at > 0 && r.before(all[0].rank) && len(s.chunks[at-1].entries) < chunkEntries { // Appending to the previous chunk moves no entry.
		return at - 1, len(s.chunks[at-1].entries)
	}
	for end := len(all); i < end; {
		if middle := (i + end) / 2; all[middle].before(r) {
			i = middle + 1
		} else {
			end = middle
		}
	}
	return at, i
}

// get returns the write of a key, or false if there is none.
func (s *sortedWrites) get(key []byte) (write, bool) {
	if len(s.chunks) == 0 {
		return write{}, false
	}
	r := s.rankOf(key)
	at, i := s.search(r)
	if all := s.chunks[at].entries; i < len(all) && all[i].rank == r && all[i].written {
		return all[i].write(), true
	}
	return write{}, false
}

// put stores a write, which can replace an older one. It returns by how many bytes the layer has grown.
func (s *sortedWrites) put(r rank, w write) (grown int) {
	grown = s.moveTo(r)
	c := s.chunks[s.atChunk]
	e := &c.entries[s.atEntry]
	if !e.written {
		e.written, e.added = true, w.added
		c.written++
	}
	grown += len(w.value)/valueShare - len(e.value)/valueShare
	if e.value, e.deleted = w.value, w.deleted; e.deleted && e.added {
		e.written = false
		c.written--
	}
	return grown - s.dropIfEmpty(s.atChunk)
}

// moveTo sets atChunk and atEntry to the entry of a rank, which it inserts if necessary. It returns by how many bytes the layer has grown.
func (s *sortedWrites) moveTo(r rank) (grown int) {
	at, i := 0, 0
	if len(s.chunks) == 0 {
		s.chunks, grown = append(s.chunks, freeChunks.Get().(*chunk)), chunkOverhead
	} else {
		at, i = s.search(r)
	}
	if c := s.chunks[at]; i == len(c.entries) || c.entries[i].rank != r {
		if len(c.entries) == chunkEntries {
			next := c.cut(max(i, chunkEntries/4))
			s.chunks, grown = slices.Insert(s.chunks, at+1, next), chunkOverhead
			if i == chunkEntries {
				c, at, i = next, at+1, 0
			} else {
				grown -= s.dropIfEmpty(at + 1)
			}
		}
		c.reserve(len(c.entries) + 1)
		if grown += entryOverhead; i == len(c.entries) {
			c.entries, c.end = append(c.entries, entry{rank: r}), r
		} else {
			c.entries = slices.Insert(c.entries, i, entry{rank: r})
		}
	}
	s.atChunk, s.atEntry = at, i
	return grown
}

// dropIfEmpty frees a chunk without writes, and returns what it counted.
func (s *sortedWrites) dropIfEmpty(at int) (bytes int) {
	if c := s.chunks[at]; c.written == 0 {
		bytes = chunkOverhead + len(c.entries)*entryOverhead
		c.free()
		s.chunks = slices.Delete(s.chunks, at, at+1)
	}
	return bytes
}

// take moves the writes of a newer layer here. It returns by how many bytes this layer has grown.
func (s *sortedWrites) take(newer *sortedWrites) (grown int) {
	for _, c := range newer.chunks {
		if n := len(s.chunks); c.written >= chunkEntries/4 && (n == 0 || s.chunks[n-1].end.before(c.entries[0].rank)) {
			s.chunks, grown = append(s.chunks, c), grown+c.bytes()
			continue
		}
		for i := range c.entries {
			if e := &c.entries[i]; e.written {
				grown += s.put(e.rank, e.write())
			}
		}
		c.free()
	}
	clear(newer.chunks)
	newer.chunks = newer.chunks[:0]
	return grown
}

func countWrites(chunks []*chunk) (n int) {
	for _, c := range chunks {
		n += c.written
	}
	return n
}

func (s *sortedWrites) empty() {
	for _, c := range s.chunks {
		c.free()
	}
	clear(s.chunks)
	s.chunks, s.isListed = s.chunks[:0], false
}
