//go:build linux

package faultfs

import (
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
)

const (
	pageBytes   = 4096
	sectorBytes = 512
)

// content remembers how a file was at its last sync.
type content struct {
	size  int64
	pages map[int64][]byte // old content of each changed page, by page number
}

// keep saves the bytes between off and end before they change.
func (d *Disk) keep(ino uint64, f *os.File, off, end int64) error {
	c := d.files[ino]
	if c == nil {
		size, err := sizeOf(f)
		if err != nil {
			return err
		}
		c = &content{size: size, pages: map[int64][]byte{}}
		d.files[ino] = c
	}
	for p := off / pageBytes; p*pageBytes < end; p++ {
		if _, ok := c.pages[p]; ok {
			continue
		}
		old := make([]byte, max(0, min(pageBytes, c.size-p*pageBytes)))
		// Truncation saves all deleted pages, so missing bytes were never written.
		if _, err := f.ReadAt(old, p*pageBytes); err != nil && err != io.EOF {
			return err
		}
		c.pages[p] = old
	}
	return nil
}

// restore returns a file to its last synced state. If chance is not nil, a random part of the later
// changes survives. lost is the number of reverted bytes.
func (c *content) restore(path string, chance *rand.Rand) (lost int64, err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	size, err := sizeOf(f)
	for _, p := range slices.Sorted(maps.Keys(c.pages)) {
		if err != nil {
			break
		}
		from, end := p*pageBytes, min((p+1)*pageBytes, max(size, c.size))
		if chance != nil { // this part of the page was written before the power loss
			reached := []int64{0, pageBytes, sectorBytes * chance.Int64N(pageBytes/sectorBytes)}[chance.IntN(3)]
			from = max(from, min(from+reached, size))
		}
		if from < end {
			old, back := c.pages[p], make([]byte, end-from)
			copy(back, old[min(from-p*pageBytes, int64(len(old))):])
			_, err = f.WriteAt(back, from)
			lost += end - from
		}
	}
	if err == nil {
		if chance == nil || chance.IntN(2) == 0 {
			size = c.size
		}
		err = f.Truncate(size)
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	return lost, err
}

func sizeOf(f *os.File) (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}
