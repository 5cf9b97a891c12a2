package auth

import (
	"runtime"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/memory"
)

func TestHashesFitIntoTheMemoryLimit(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(64))
	for limit, want := range map[memory.Limit]int{0: 32, 64 << 30: 32, 2 << 30: 13, 512 << 20: 3, 100 << 20: 1} {
		if got := NewHasherWithin(limit).free; got != want {
			t.Errorf("with 64 cores and the limit %s, %d hashes run concurrently, want %d", limit, got, want)
		}
	}
}
