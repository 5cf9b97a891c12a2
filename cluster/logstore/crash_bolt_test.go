package logstore

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
)

// A bolt transaction writes unused pages, syncs, writes one of the two meta pages and syncs again.
// torn returns files that a power loss may leave during a transaction. They contain some sectors of
// the first write, or all of them and some bytes of the meta page.
func torn(rng *rand.Rand, before, after []byte, more int) map[string][]byte {
	const sector = 512
	first := 2 * os.Getpagesize()
	grown := append(bytes.Clone(before), make([]byte, max(0, len(after)-len(before)))...)
	var pages, meta []int // positions of changed sectors and changed bytes
	for at := first; at < len(after); at += sector {
		if !bytes.Equal(grown[at:at+sector], after[at:at+sector]) {
			pages = append(pages, at)
		}
	}
	for at := range first {
		if grown[at] != after[at] {
			meta = append(meta, at)
		}
	}
	images := map[string][]byte{"only longer": grown}
	some := func(sectors []int) []byte {
		b := bytes.Clone(grown)
		for _, at := range sectors {
			copy(b[at:], after[at:at+sector])
		}
		return b
	}
	for i := range more {
		n := len(pages) * (i + 1) / more
		images[fmt.Sprintf("%d of %d sectors", n, len(pages))] = some(pages[:n])
		subset := slices.DeleteFunc(slices.Clone(pages), func(int) bool { return rng.IntN(2) == 0 })
		images[fmt.Sprintf("sectors %d", subset)] = some(subset)
	}
	for i := range min(more, len(meta)) {
		n := len(meta) * (i + 1) / min(more, len(meta))
		b := some(pages)
		for _, at := range meta[:n] {
			b[at] = after[at]
		}
		images[fmt.Sprintf("all sectors and %d of %d bytes behind them", n, len(meta))] = b
	}
	return images
}
