//go:build long

package logstore

import (
	"math/rand/v2"
	"testing"
)

// sample chooses positions at random from a seed.
func sample(rng *rand.Rand, count int) func(string, []byte) (int, bool) {
	left := map[string]int{}
	return func(name string, content []byte) (int, bool) {
		if _, ok := left[name]; !ok {
			left[name] = count
		}
		left[name]--
		return rng.IntN(len(content) * 8), left[name] >= 0
	}
}

func TestFlippedBitIsDetected(t *testing.T) {
	t.Parallel()
	kinds(t, func(t *testing.T, kind Kind) {
		flips(t, kind, sample(rand.New(rand.NewPCG(17, 18)), 150))
	})
}
