package store

import "sync/atomic"

const (
	// filterWords makes a keyFilter at least 4 MiB large.
	filterWords = 1 << 19
	// filterGrowth limits it to 64 MiB. With 80 million keys, it still knows nine in ten absent ones.
	filterGrowth = 16
	// filterKeysPerWord sizes a filter. After as many new keys it is replaced, because it cannot forget deleted ones.
	filterKeysPerWord = 4
	// firstFilterShare is filterWords divided by the new keys after which a generation gets a filter.
	firstFilterShare = 128
)

// keyFilter is a Bloom filter of the deduplication keys that are taken or indexed. Most sends have a new key, and the filter spares them a search
// through Pebble's memtables and levels. It decides only whether a read is necessary, so no result depends on it.
type keyFilter struct {
	words    []atomic.Uint64
	found    int         // keys that existed before the filter. Read it only if complete is set
	complete atomic.Bool // it has all of them
}

func isFiltered(key []byte) bool { return key[0] == tableKey || key[0] == tableIndex }

func (f *keyFilter) bits(key []byte) (word *atomic.Uint64, mask uint64) {
	if key[0] == tableIndex { // without the number of the job
		key = key[:max(0, len(key)-8)]
	}
	h := hashOfPage(key)
	return &f.words[(h>>18)%uint64(len(f.words))], 1<<(h%64) | 1<<(h>>6%64) | 1<<(h>>12%64)
}

func (f *keyFilter) add(key []byte) {
	word, mask := f.bits(key)
	word.Or(mask)
}

// lacks reports whether a key is certainly absent. f can be nil.
func (f *keyFilter) lacks(key []byte) bool {
	if !isFiltered(key) || f == nil || !f.complete.Load() {
		return false
	}
	word, mask := f.bits(key)
	return word.Load()&mask != mask
}

// MayBeIndexed returns false if a scan of IndexedUnder would certainly find nothing.
func (b *Batch) MayBeIndexed(queue uint64, text string, ended bool) bool {
	return !b.g.filter.lacks(IndexKey(queue, text, ended, 0))
}

// noteKey must see every key that a batch stores.
func (g *generation) noteKey(key []byte) {
	if !isFiltered(key) {
		return
	}
	if g.newKeys++; g.filter != nil {
		g.filter.add(key)
	}
}

// nextFilter returns the words of a new filter, or 0 if none would pay for its scan yet.
func (g *generation) nextFilter() int {
	f, least := g.filter, g.o.Sizes.FilterWords
	switch {
	case f == nil && g.newKeys > least/firstFilterShare:
		return least
	case f == nil || !f.complete.Load():
		return 0
	}
	words := min(max(least, f.found/filterKeysPerWord), least*filterGrowth)
	isTooSmall := 2*words > 3*len(f.words)
	if isTooSmall || g.newKeys > max(len(f.words)*filterKeysPerWord, f.found) {
		return words
	}
	return 0
}

// renewFilter begins a filter between two batches. Another goroutine adds the keys that exist, and noteKey all later ones.
func (s *Store) renewFilter(g *generation, words int) {
	f, r := &keyFilter{words: make([]atomic.Uint64, words)}, s.NewReader()
	g.filter, g.newKeys = f, 0
	go func() {
		defer r.Close()
		for _, t := range []byte{tableKey, tableIndex} {
			lower, upper := table(t)
			err := scan(r.sn, lower, upper, forward, func(key, _ []byte) bool {
				f.add(key)
				f.found++
				return true
			})
			if err != nil {
				_ = s.o.fail(wrap("scan deduplication keys", err)) // fail reports the error to Fatal
				return
			}
		}
		f.complete.Store(true)
	}()
}
