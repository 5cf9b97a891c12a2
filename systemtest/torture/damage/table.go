package damage

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Tables returns the paths of the .sst files in the state of a data directory.
func Tables(dir string) ([]string, error) {
	return filepath.Glob(filepath.Join(dir, "state", "g-*", "*.sst"))
}

// Spot is a position in a file.
type Spot struct {
	Path   string
	Offset int64
}

// FindInTables returns where the state stores a text that cannot be compressed. It fails unless
// exactly one table has the text, as it may during a compaction.
func FindInTables(dir, text string) (Spot, error) {
	tables, err := Tables(dir)
	if err != nil {
		return Spot{}, err
	}
	var spots []Spot
	for _, path := range tables {
		content, err := os.ReadFile(path)
		if err != nil {
			return Spot{}, err
		}
		if at := bytes.Index(content, []byte(text)); at >= 0 {
			spots = append(spots, Spot{path, int64(at)})
		}
	}
	if len(spots) != 1 {
		return Spot{}, fmt.Errorf("%d of %d tables have the text, want 1", len(spots), len(tables))
	}
	return spots[0], nil
}

// FlipBit flips one bit in place, so a process that has the file open sees the change.
func (s Spot) FlipBit() error {
	f, err := os.OpenFile(s.Path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	var b [1]byte
	if _, err = f.ReadAt(b[:], s.Offset); err == nil {
		b[0] ^= 1
		_, err = f.WriteAt(b[:], s.Offset)
	}
	return errors.Join(err, f.Sync(), f.Close())
}
