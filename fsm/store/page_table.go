package store

import "hash/maphash"

// minBuckets is a power of two, like every size of a pageTable.
const minBuckets = 64

// pageSeed keeps users from choosing keys that share a bucket. As in a map, no result depends on it.
var pageSeed = maphash.MakeSeed()

// pageTable finds pages by their keys. With many queues, groups or keys, most pages have a single write, and pass through two
// layers. Unlike a map, the table hashes such a key once, and allocates nothing for it.
type pageTable []*page // each is the first of a chain

func hashOfPage(key []byte) uint64 { return maphash.Bytes(pageSeed, key) }

func (t pageTable) bucket(hash uint64) **page { return &t[hash&uint64(len(t)-1)] }

// find returns the page with this key of slot 0, or nil.
func (t pageTable) find(key []byte, hash uint64) *page {
	p := *t.bucket(hash)
	for p != nil && (p.hash != hash || string(p.key) != string(key)) {
		p = p.next
	}
	return p
}

func (t pageTable) insert(p *page) {
	first := t.bucket(p.hash)
	p.next, *first = *first, p
}

func (t pageTable) remove(p *page) {
	link := t.bucket(p.hash)
	for *link != p {
		link = &(*link).next
	}
	*link = p.next
}

// drop empties the bucket of a page. Dropping all pages costs less than clearing a large table.
func (t pageTable) drop(p *page) { *t.bucket(p.hash) = nil }

// grown returns a table of twice the size with these pages.
func (t pageTable) grown(pages []*page) pageTable {
	larger := make(pageTable, 2*len(t))
	for _, p := range pages {
		larger.insert(p)
	}
	return larger
}
