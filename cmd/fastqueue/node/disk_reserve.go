package node

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/internal/input"
)

// ParseDiskReserve reads what --disk-reserve says: a size such as 10GiB, a share such as 5%, or
// nothing for the default.
func ParseDiskReserve(text string) (cluster.DiskReserve, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return cluster.DiskReserve{}, nil
	}
	bad := func(why string) (cluster.DiskReserve, error) {
		return cluster.DiskReserve{}, fmt.Errorf("disk reserve %q: %s; give a size (512MiB, 10GiB, 20GB) or a share of the disk (5%%), or leave it out for "+
			"the larger of 5%% and 1GiB", text, why)
	}
	number, percent := strings.CutSuffix(text, "%")
	if percent {
		share, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if err != nil {
			return bad("the share is not a number")
		}
		if !(share > 0 && share <= 90) { // false for NaN, too
			return bad("a share is more than 0% and at most 90%")
		}
		return cluster.DiskReserve{Percent: share}, nil
	}
	size, err := input.Size(text)
	if err != nil {
		return bad(err.Error())
	}
	return cluster.DiskReserve{Bytes: uint64(size)}, nil
}

// doubtOfReserve returns a warning if --disk-reserve is a small number without a unit, or nothing.
func doubtOfReserve(text string) string {
	if n, err := input.Whole(text); err != nil || n >= 1<<20 {
		return ""
	}
	return fmt.Sprintf("--disk-reserve %s has no unit, so the node keeps only %[1]s bytes free: write a size or a share, such as 10%% or 10GiB", strings.TrimSpace(text))
}
