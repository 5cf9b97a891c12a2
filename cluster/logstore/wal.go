package logstore

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

const (
	walMetaFile = "wal-meta.db"
	walSuffix   = ".wal"
	segmentName = "%020d-%016x" + walSuffix // the first entry and the ID
)

func openWAL(dir string, o Options) (backend, error) {
	if err := repairTail(dir); err != nil {
		return nil, err
	}
	size := cmp.Or(o.SegmentBytes, wal.DefaultSegmentSize)
	var files types.VFS = newPrezeroingFS(sparseFS{fs.New()}, prezeroBytes)
	var meta types.MetaStore = &metadb.BoltMetaDB{}
	if o.marker != nil {
		files, meta = markedFS{files, o.marker}, markedMeta{meta, o.marker}
	}
	return wal.Open(dir, wal.WithLogger(o.Logger), wal.WithSegmentSize(size),
		wal.WithSegmentFiler(segment.NewFiler(dir, files)), wal.WithMetaStore(meta))
}

// walChunkSegments limits one deletion, because raft-wal syncs the directory after each deleted
// file.
const walChunkSegments = 4

// segmentChunks returns chunks of walChunkSegments segments. The name of a segment begins with its
// first entry, so the names are in the order of the log.
func segmentChunks(dir string) chunker {
	return func(from, to uint64) (uint64, error) {
		files, err := os.ReadDir(dir)
		if err != nil {
			return 0, fmt.Errorf("list of segments: %w", err)
		}
		behind := 0
		for _, f := range files {
			var first, id uint64
			if _, err := fmt.Sscanf(f.Name(), segmentName, &first, &id); err != nil || !strings.HasSuffix(f.Name(), walSuffix) || first <= from {
				continue
			}
			if behind++; behind == walChunkSegments {
				return min(to, first-1), nil
			}
		}
		return to, nil
	}
}
