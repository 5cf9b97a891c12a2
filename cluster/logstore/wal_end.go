package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// ShortEnd is a last segment that may have lost entries in an interrupted copy.
//
// A segment gets its full size before its first write, so a torn write does not shorten it. But a crash just after its creation
// can leave it missing or empty, and an empty one then grows by whole batches.
type ShortEnd struct {
	Text   string
	CutOff bool // it ends within a batch, which no single crash explains
}

// FindShortEnd examines a log before Open repairs it. The result is zero for a complete log, and for the bolt backend, where
// Open finds missing pages.
func FindShortEnd(dir string) (end ShortEnd, err error) {
	if _, err := os.Stat(filepath.Join(dir, walMetaFile)); errors.Is(err, os.ErrNotExist) {
		return end, nil
	}
	var list types.PersistentState
	err = recoverPanics(func() (err error) {
		if err := checkBolt(filepath.Join(dir, walMetaFile), metadb.MetaBucket, metadb.StableBucket); err != nil {
			return err
		}
		var meta metadb.BoltMetaDB
		list, err = meta.Load(dir)
		return errors.Join(err, meta.Close())
	})
	if err != nil || len(list.Segments) == 0 {
		return end, markDamaged(err)
	}
	tail := list.Segments[len(list.Segments)-1]
	name := segment.FileName(tail)
	info, err := os.Stat(filepath.Join(dir, name))
	if errors.Is(err, os.ErrNotExist) {
		return ShortEnd{Text: fmt.Sprintf("the last file of the log, %s, is missing", name)}, nil
	}
	if err != nil || info.Size() >= int64(tail.SizeLimit) {
		return end, err
	}
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		return end, err
	}
	found, _ := readBatches(b)
	rest := b[found.end:]
	end.CutOff = len(bytes.TrimRight(rest, "\x00")) > 0
	if end.CutOff || len(rest) == 0 { // zeros show that no batch has followed
		end.Text = fmt.Sprintf("the last file of the log, %s, has only %d of %d bytes", name, len(b), tail.SizeLimit)
	}
	return end, nil
}
