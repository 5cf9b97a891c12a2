package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/archive"
)

func TestRetentionCountsPlannedTimes(t *testing.T) {
	at := func(hour int64, encrypted bool) archive.Backup {
		return archive.NewBackup("aa", time.Unix(hour*3600, 0), encrypted, 1)
	}
	stored := []archive.Backup{at(1, false), at(2, false), at(3, false), at(3, true)}
	for keep, want := range map[int]int{1: 2, 2: 1, 3: 0, 4: 0} {
		if got := surplus(stored, keep); !slices.Equal(got, stored[:want]) {
			t.Errorf("to keep %d, the node deletes %v", keep, got)
		}
	}
}

func TestDailyBackupsOutlastFrequentOnes(t *testing.T) {
	var stored []archive.Backup
	for hour := 20; hour < 4*24; hour++ {
		if hour/24 == 2 { // a day without backups
			continue
		}
		stored = append(stored, archive.NewBackup("aa", time.Unix(int64(hour)*3600, 0), false, 1))
		old := withoutDaily(surplus(stored, 2), stored, 2)
		stored = slices.DeleteFunc(stored, func(b archive.Backup) bool { return slices.Contains(old, b) })
	}
	var hours []int64
	for _, b := range stored {
		hours = append(hours, b.Planned.Unix()/3600)
	}
	if want := []int64{24, 72, 94, 95}; !slices.Equal(hours, want) {
		t.Errorf("the backups of the hours %v are left, want %v", hours, want)
	}
}
