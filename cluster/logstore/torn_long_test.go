//go:build long

package logstore

import (
	"testing"
)

// The last writes of a WAL are torn and followed by nothing, zeros or random bytes. Earlier entries
// must remain, and the log must accept more. The second log ends with the index of a full segment.
func TestTornWALKeepsEarlierEntries(t *testing.T) {
	t.Parallel()
	tearWAL(t, 7) // TestSystemWALTornAtEveryByte tries all
}
