package node

import "testing"

func TestGarbageStaysNearItsUsualSize(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 30 << 20: 210, 60 << 20: 100, 100 << 20: 60, 150 << 20: 40, 4 << 30: 30} {
		if got := garbagePercent(live); got != want {
			t.Errorf("%d MiB: GOGC is %d, want %d", live>>20, got, want)
		}
	}
}
