//go:build long

package cluster

import (
	"testing"
)

// TestOneEffectPerRequest checks that an acknowledged send is stored once, a rejected one never,
// and one with an unknown outcome at most once.
func TestOneEffectPerRequest(t *testing.T) {
	oneEffectForSeeds(t, 4) // TestSystemOneEffectPerRequest tries more
}
