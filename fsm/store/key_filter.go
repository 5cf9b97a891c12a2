package store

import "sync/atomic"

const (
	// filterWords makes a keyFilter 4 MiB large. With five million keys, it still knows nine in ten absent ones.
	filterWords = 1 << 19
	// filterKeysPerWord says after how many new keys a filter is replaced, because it cannot forget deleted ones.
	filterKeysPerWord = 4
	// firstFilterShare is filterWords divided by the new keys after which a generation gets a filter.
	firstFilterShare = 128
)

// keyFilter is a Bloom filter of the table of deduplication keys. Most sends have a new key, and the filter spares them a search
// through Pebble's memtables and levels. It decides only whether a read is necessary, so no result depends on it.
type keyFilter struct {
	words    []atomic.Uint64
	found    int         // keys that existed before the filter. Read it only if complete is set
	complete atomic.Bool // it has all of them
}

func (f *keyFilter) bits(key []byte) (word *atomic.Uint64, mask uint64) {
	h := hashOfPage(key)
	return &f.words[(h>>18)%uint64(len(f.words))], 1<<(h%64) | 1<<(h>>6%64) | 1<<(h>>12%64)
}

func (f *keyFilter) add(key []byte) {
	word, mask := f.bits(key)
	word.Or(mask)
}

// lacks reports whether a key is certainly absent. f can be nil.
func (f *keyFilter) lacks(key []byte) bool {
	if key[0] != tableKey || f == nil || !f.complete.Load() {
		return false
	}
	word, mask := f.bits(key)
	return word.Load()&mask != mask
}

// noteKey must see every key that a batch stores.
func (g *generation) noteKey(key []byte) {
	if key[0] != tableKey {
		return
	}
	if g.newKeys++; g.filter != nil {
		g.filter.add(key)
	}
}

// needsFilter reports whether enough keys are new to pay for a scan of their table.
func (g *generation) needsFilter() bool {
	words := g.o.Sizes.FilterWords
	if g.filter == nil {
		return g.newKeys > words/firstFilterShare
	}
	return g.filter.complete.Load() && g.newKeys > max(words*filterKeysPerWord, g.filter.found)
}

// renewFilter begins a filter between two batches. Another goroutine adds the keys that exist, and noteKey all later ones.
func (s *Store) renewFilter(g *generation) {
	f, r := &keyFilter{words: make([]atomic.Uint64, s.o.Sizes.FilterWords)}, s.NewReader()
	g.filter, g.newKeys = f, 0
	go func() {
		defer r.Close()
		lower, upper := table(tableKey)
		err := scan(r.sn, lower, upper, forward, func(key, _ []byte) bool {
			f.add(key)
			f.found++
			return true
		})
		if f.complete.Store(err == nil); err != nil {
			_ = s.o.fail(wrap("scan deduplication keys", err)) // fail reports the error to Fatal
		}
	}()
}
