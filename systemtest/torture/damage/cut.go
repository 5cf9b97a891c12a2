package damage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
)

// Cut shortens, empties or deletes the newest file with log entries, as an interrupted copy does.
func Cut(dir string, rng *rand.Rand) (Done, error) {
	files, err := filesOf(dir, Log)
	if err != nil {
		return Done{}, err
	}
	way, part := rng.IntN(4), rng.Float64()/2
	for _, file := range slices.Backward(files) {
		if filepath.Ext(file) != ".wal" && filepath.Base(file) != "raft.db" {
			continue
		}
		path := filepath.Join(dir, file)
		b, err := os.ReadFile(path)
		if err != nil {
			return Done{}, err
		}
		used := len(bytes.TrimRight(b, "\x00"))
		switch {
		case used == 0:
			continue
		case way == 0:
			return Done{file, "deleted"}, os.Remove(path)
		case way == 1:
			part = 0
		}
		size := int64(part * float64(used))
		return Done{file, fmt.Sprintf("cut to %d of %d used bytes", size, used)}, os.Truncate(path, size)
	}
	return Done{}, fmt.Errorf("%s has no log entries", dir)
}
