package memory

import "testing"

func TestShare(t *testing.T) {
	const full = 2_000
	for limit, want := range map[Limit]int{
		0: full, Ample: full, 1 << 50: full,
		548 << 20: 500,
		Least:     208,
		1 << 20:   208, // a restore runs with any limit, and no budget may become 0
	} {
		if got := limit.Share(full); got != want {
			t.Errorf("with the limit %s, the share is %d, want %d", limit, got, want)
		}
	}
}
