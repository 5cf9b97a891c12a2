package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// ShortEnd is a log that may have lost its last writes, for example in an interrupted copy.
type ShortEnd struct {
	Text   string
	CutOff bool // no single crash explains it
}

// Member is what the rest of a node's data directory says about its log.
type Member struct {
	HadLog    bool
	HadMarker bool
}

// admit rejects the log of a node that may have forgotten confirmed entries or its vote. Such a
// node could elect a leader without these entries. admit repairs nothing, so a restart fails, too.
func (m Member) admit(dir string, present Kind, o Options) error {
	end, err := FindShortEnd(dir)
	if err != nil {
		return err
	}
	if present == "" && (m.HadLog || m.HadMarker) {
		end = ShortEnd{"its files are missing", true}
	}
	_, hasMarker := readMarker(dir)
	if end.CutOff || end.Text != "" && m.HadMarker && !hasMarker {
		return fmt.Errorf("%w: %s, so this node may have forgotten confirmed writes", ErrDamaged, end.Text)
	}
	if end.Text != "" {
		o.Logger.Warn("the log is short, which a crash can cause without harm. If the data directory is a copy, "+
			"stop the node and compare it with the original", "reason", end.Text)
	}
	if m.HadMarker && !hasMarker {
		o.Logger.Warn("the marker of the log is missing or damaged, so a damaged last write would look like an unconfirmed one. "+
			"If the data directory is a copy, stop the node and compare it with the original", "file", markerFile)
	}
	return nil
}

// FindShortEnd examines a log before Open repairs it. The result is zero for a complete log.
func FindShortEnd(dir string) (end ShortEnd, err error) {
	synced, hasMarker := readMarker(dir)
	kind, _ := detectKind(dir) // Open reports the error
	name := map[Kind]string{Bolt: boltFile, WAL: walMetaFile}[kind]
	if name == "" {
		return end, nil
	}
	var list types.PersistentState
	err = recoverPanics(func() error {
		last, err := lastTransaction(filepath.Join(dir, name))
		if err == nil && last < synced.transaction {
			end = ShortEnd{fmt.Sprintf("%s has only %d of %d transactions", name, last, synced.transaction), true}
		}
		if err != nil || end.CutOff || kind == Bolt {
			return err
		}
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
	return shortTail(dir, list.Segments[len(list.Segments)-1], synced, hasMarker)
}

// shortTail examines the last segment. A segment has its full size from its first sync, so a later
// torn write does not shorten it. An earlier crash can leave it missing or short, and releases
// without a marker then let it grow by whole batches.
func shortTail(dir string, tail types.SegmentInfo, synced position, hasMarker bool) (end ShortEnd, err error) {
	name, isMarked := segment.FileName(tail), synced.segments > tail.ID
	if !isMarked {
		synced.bytes = 0
	}
	f, err := os.Open(filepath.Join(dir, name))
	if errors.Is(err, os.ErrNotExist) {
		return ShortEnd{fmt.Sprintf("the last file of the log, %s, is missing", name), isMarked}, nil
	} else if err != nil {
		return end, err
	}
	defer f.Close() // read only
	size, err := f.Seek(0, io.SeekEnd)
	isShort := size < int64(tail.SizeLimit)
	if !isShort {
		size = min(size, int64(synced.bytes))
	}
	b := make([]byte, size)
	if _, readErr := f.ReadAt(b, 0); err != nil || readErr != nil {
		return end, errors.Join(err, readErr)
	}
	found, _ := readBatches(b)
	rest := b[found.end:]
	endsInBatch := len(bytes.TrimRight(rest, "\x00")) > 0
	switch {
	case uint64(found.end) < synced.bytes:
		end.Text = fmt.Sprintf("the last file of the log, %s, has only %d of %d synced bytes", name, found.end, synced.bytes)
		end.CutOff = true
	case isShort && (endsInBatch || len(rest) == 0): // zeros show that no batch has followed
		end.Text = fmt.Sprintf("the last file of the log, %s, has only %d of %d bytes", name, size, tail.SizeLimit)
		isFirstWrite := hasMarker && found.end == 0
		end.CutOff = isMarked || endsInBatch && !isFirstWrite
	}
	return end, nil
}
